//! Instances of `run` and `render` in a namespace of their own, whose entry `a` changes from `old` to `new`.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::{Duration, Instant};

use super::*;
use crate::app::{App, Running};
use crate::support::wait_up_to;

/// The leader waits up to 30 s for instances that come and go, and may do so several times.
const ROLLOUT_PATIENCE: Duration = Duration::from_secs(180);
/// Many cases wait at the same time, which must cost little processor time.
const SHOW_EVERY: Duration = Duration::from_millis(500);

pub const LIVES: &str = "exec sleep 600";
pub const DIES: &str = "[ $A = old ] && exec sleep 600";

pub struct Fleet {
    pub app: App,
    pub namespace: String,
}

impl Fleet {
    pub fn new(cluster: &Cluster, namespace: &str) -> Fleet {
        cluster.set(namespace, "a", "old");
        Fleet { app: App::of(cluster), namespace: namespace.to_owned() }
    }

    /// Starts an instance in its own process group. It logs to `NAME.log`.
    fn start(&self, name: &str, verb: &str, arguments: &[&str]) -> Running {
        let log = File::create(self.app.folder.path().join(format!("{name}.log"))).unwrap();
        let mut command = self.app.command(&format!("{verb} -n {} --watch", self.namespace));
        command.args(arguments).env("CONFMAN_INSTANCE", name).stderr(log).process_group(0);
        Running(command.spawn().unwrap())
    }

    /// Runs a script. The file `NAME` has its value.
    pub fn run(&self, name: &str, options: &[&str], script: &str) -> Running {
        self.start(name, "run", &[options, &["/bin/sh", "-c", &format!("echo $A > {name}; {script}")]].concat())
    }

    /// Like [`Fleet::run`], but the new value is not healthy before [`Fleet::release`], so its stage cannot pass.
    pub fn run_held(&self, name: &str, script: &str) -> Running {
        self.run(name, &["--health", "[ $A = old ] || [ -e released ]", "--health-grace", "10m"], script)
    }

    pub fn release(&self) {
        self.app.write("released", "");
    }

    /// Renders the file `NAME`.
    pub fn render(&self, name: &str, options: &str) -> Running {
        self.start(name, "render", &Vec::from_iter(options.split(' ').chain(["--out", name])))
    }

    /// Starts `server.py`, which reads the file `pod`.
    pub fn server(&self, address: &str, times: &[&str]) -> Running {
        let mut command = Command::new("python3");
        command.args(["-S", "-c", include_str!("server.py"), address, "pod"]).args(times);
        Running(command.current_dir(&self.app.folder).spawn().unwrap())
    }

    /// Waits until the instances are current, and starts the rollout.
    pub fn roll_out(&self, admin: &User, instances: usize, stages: &str) -> Value {
        let namespace = &self.namespace;
        wait_for("current instances", || {
            let is_current = |it: &&Value| it["status"] == "current";
            self.instances(admin).such_that(|all| all.iter().filter(is_current).count() == instances)
        });
        let draft = self.app.says(&format!("set {namespace} a new --propose test --rollout {stages} -o json"), 0, "");
        admin.step("publish", &serde_json::from_str(&draft).unwrap()).expect(200).json()
    }

    pub fn instances(&self, admin: &User) -> Vec<Value> {
        admin.get(&format!("instances/{}", self.namespace))["items"].as_array().unwrap().clone()
    }

    pub fn has_new_value(&self, name: &str) -> bool {
        self.app.read(name).contains("new")
    }

    /// Waits until this many of the instances have the new value, and returns their indexes.
    pub fn canaries(&self, names: &[&str], count: usize) -> Vec<usize> {
        wait_for("the canaries", || {
            let canaries = Vec::from_iter((0..names.len()).filter(|index| self.has_new_value(names[*index])));
            canaries.such_that(|it| it.len() == count)
        })
    }
}

impl User<'_> {
    /// The change after its rollout. Calls `meanwhile` until then.
    pub(super) fn rolled(&self, change: &Value, mut meanwhile: impl FnMut()) -> Value {
        let mut last = change.clone();
        let mut shown_at = Instant::now();
        wait_up_to(ROLLOUT_PATIENCE, "the end of the rollout", || {
            meanwhile();
            if shown_at.elapsed() >= SHOW_EVERY {
                last = self.show(change);
                shown_at = Instant::now();
            }
            (&last).such_that(|it| it["state"] != "scheduled").cloned()
        })
    }

    #[track_caller]
    pub(super) fn expect_publication(&self, change: &Value) {
        let change = self.rolled(change, || ());
        assert_eq!(change["state"], "published", "{change}");
    }

    #[track_caller]
    pub(super) fn expect_abort(&self, change: &Value, notice: &str) {
        let change = self.rolled(change, || ());
        assert!(change["state"] == "draft" && text(&change["notice"]).contains(notice), "{change}");
    }
}
