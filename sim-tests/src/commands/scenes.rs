use std::process::ExitCode;

use clap::ValueEnum;

use crate::scenes::row;
use crate::schedule::Scene;

pub fn list() -> ExitCode {
    for scene in Scene::value_variants() {
        let row = row(*scene);
        println!("{:18} {:9} {}", scene.name(), format!("{:?}", row.when).to_lowercase(), row.law);
    }
    ExitCode::SUCCESS
}
