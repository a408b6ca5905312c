//! Scenes by their names.

use sim_tests::schedule::{Scene, Schedule};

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

#[test]
fn a_schedule_of_version_3_gets_the_scenes_of_its_checks() {
    let mut old = serde_json::to_value(crate::faults::ordinary(1)).unwrap();
    let members = old.as_object_mut().unwrap();
    members.retain(|name, _| name != "dense" && name != "scenes");
    members.insert("version".to_owned(), 3.into());
    members.insert("checks".to_owned(), serde_json::json!(["apiKeys", "reports", "storage"]));
    members.insert("drill".to_owned(), "space".into());
    let schedule = Schedule::parse(&old.to_string()).unwrap();
    assert!(schedule.is_dense);
    assert_eq!(schedule.scenes, [Scene::KeyRotation, Scene::Log, Scene::Snapshots, Scene::Space].into());
    assert_eq!(Schedule::parse(&schedule.print()), Ok(schedule));
}
