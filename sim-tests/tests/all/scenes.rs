//! Scenes by their names.

use crate::commands::expect;
use crate::program::sim;

/// The corpus has the drills, which take longer.
#[test]
fn each_scene_plays_alone() {
    let table = String::from_utf8(sim(&["scenes"]).stdout).unwrap();
    let rows = Vec::from_iter(table.lines().map(|row| Vec::from_iter(row.split_whitespace())));
    assert!(rows.len() > 40, "{table}");
    for row in rows.iter().filter(|row| row[1] != "drill") {
        expect(&["run", "--seed", "1", "--scene", row[0]], 0, &["scenes played", "holds"]);
    }
    // The nodes of this seed export no traces.
    expect(&["run", "--seed", "3", "--scene", "traced-write"], 3, &["does not suit the scene traced-write"]);
}
