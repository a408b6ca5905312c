//! The applications of a run. After the faults and the clients, each must become current, and follow three more changes.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use madsim::task::JoinHandle;
use rand::RngExt;
use serde_json::json;

use super::Course;
use crate::clients::{Program, Scan, Team};
use crate::cluster::Cluster;
use crate::cluster::leaders::who_leads;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::applications::{Late, WITHIN};
use crate::laws::served;
use crate::model::shorten;
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Application, NAMESPACES};
use crate::seed::stream;

const PLACE: Place = FIRST_CLIENT + 965;

type Running = Vec<(Arc<Program>, JoinHandle<()>)>;

impl Course {
    pub(super) fn applications_begin(&self, team: &Arc<Team>) -> Running {
        let all =
            self.schedule.workload.applications.iter().zip(1..).map(|(kind, n)| Arc::new(Program::new(n, *kind, team)));
        all.map(|program| (program.clone(), spawn(program.runs()))).collect()
    }

    pub(super) async fn applications_end(&self, cluster: &Cluster, running: Running) -> Result<(), Stopped> {
        if running.is_empty() {
            return Ok(());
        }
        self.phase("applications");
        let (mut rng, scan) =
            (stream(self.schedule.seed, "applications"), Scan { cluster, node: cluster.members()[0] });
        let mut any = || NAMESPACES[rng.random_range(0..self.schedule.workload.namespaces.min(4))].replace('/', "%2F");
        let changes = [
            Plain::put(format!("/api/v1/config/{}/k0", any()), json!({ "type": "number", "value": "2" })),
            Plain::delete(format!("/api/v1/config/{}/k0", any())),
            Plain::put("/api/v1/namespaces/a%2Fx", json!({ "parents": [] })),
        ];
        for change in [None].into_iter().chain(changes.map(Some)) {
            if let Some(change) = change.clone() {
                change.asking("override", ["last"]).send(cluster, PLACE, scan.node, ADMIN_KEY).await;
            }
            let all = running.iter().map(|(program, _)| self.becomes_current(program, scan, change.as_ref()));
            if let Some((what, (program, _))) =
                join_all(all).await.into_iter().zip(&running).find_map(|(it, of)| Some((it.err()?, of)))
            {
                self.history.add_late(Late { at: elapsed(), path: program.path(), what });
                break;
            }
        }
        for (program, task) in running {
            task.abort();
            self.history.add_lives(program.lives());
        }
        self.stop_if_violated()
    }

    async fn becomes_current(&self, program: &Program, scan: Scan<'_>, change: Option<&Plain>) -> Result<(), String> {
        let (leads, mut wanted) = (who_leads(scan.cluster), program.wanted(scan).await);
        let (mut began, name) = (elapsed(), &program.name);
        let pauses = program.pauses();
        let after = change.map_or("the faults".to_owned(), |it| format!("{} {}", it.method, it.path));
        while wanted.is_some() && program.value() != wanted {
            if elapsed() > began + served::WITHIN {
                // A write whose client has given up can take effect late.
                let newest = program.wanted(scan).await;
                if std::mem::replace(&mut wanted, newest) != wanted {
                    began = elapsed();
                    continue;
                }
                let [held, wanted] = [program.value(), wanted].map(|it| shorten(&json!(it).to_string()));
                return Err(format!(
                    "after {after}, {name} holds {held}\n  instead of {wanted}\n  {:?}",
                    program.trouble()
                ));
            }
            sleep(Duration::from_millis(20)).await;
        }
        // The library does not report a poll that a fault has lost, or a machine that does not respond.
        let schedule = &self.schedule;
        let reports_all = program.kind == Application::Consul || schedule.faults.is_empty();
        let is_calm = reports_all && !schedule.changes_members() && leads.is_some() && who_leads(scan.cluster) == leads;
        if change.is_some()
            && is_calm
            && !pauses
            && program.trouble().is_none_or(|(at, _)| at + WITHIN < began)
            && elapsed() > began + WITHIN
        {
            return Err(format!("after {after}, {name} has needed {:?}", elapsed() - began));
        }
        Ok(())
    }
}
