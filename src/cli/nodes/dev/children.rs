//! The nodes of a local cluster as child processes.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use confman_core::config::SETTINGS;
use rustix::process::{Pid, Signal, kill_process};

use super::folder::{Cluster, DevNode};
use crate::Failure;

/// How long a node may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// The processes of all nodes. Those that are still running when this is dropped are killed.
pub(super) struct Children(BTreeMap<u64, Node>);

struct Node {
    process: Child,
    state: State,
    log: std::path::PathBuf,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// The child process is running.
    Running,
    /// The node is not running.
    Stopped,
    /// The child process has exited, but the node responds: somebody has started it in another terminal.
    StartedManually,
}

impl Children {
    /// Starts all nodes of a cluster.
    pub fn start(cluster: &Cluster) -> Result<Children, Failure> {
        let mut children = Children(BTreeMap::new());
        for node in &cluster.nodes {
            let process = spawn(node).map_err(|error| {
                Failure::failed(format!("cannot start node {}: {error}", node.id))
                    .advise(format!("Its log file is {}", node.log.display()))
            })?;
            children.0.insert(node.id, Node { process, state: State::Running, log: node.log.clone() });
        }
        Ok(children)
    }

    pub fn pid(&self, id: u64) -> Option<u32> {
        self.0.get(&id).map(|node| node.process.id())
    }

    /// The nodes whose child process is running, as of the last [`Children::newly_stopped`].
    pub fn running(&self) -> Vec<u64> {
        self.in_state(|state| state == State::Running)
    }

    /// All running nodes, including those that were started manually.
    pub fn serving(&self) -> Vec<u64> {
        self.in_state(|state| state != State::Stopped)
    }

    /// The nodes that were started in another terminal.
    pub fn started_manually(&self) -> Vec<u64> {
        self.in_state(|state| state == State::StartedManually)
    }

    fn in_state(&self, wanted: impl Fn(State) -> bool) -> Vec<u64> {
        self.0.iter().filter(|(_, node)| wanted(node.state)).map(|(id, _)| *id).collect()
    }

    pub fn is_stopped(&self, id: u64) -> bool {
        self.0.get(&id).is_some_and(|node| node.state == State::Stopped)
    }

    pub fn is_started_manually(&self, id: u64) -> bool {
        self.0.get(&id).is_some_and(|node| node.state == State::StartedManually)
    }

    pub fn mark_started_manually(&mut self, id: u64) {
        self.mark(id, State::StartedManually);
    }

    pub fn mark_stopped(&mut self, id: u64) {
        self.mark(id, State::Stopped);
    }

    fn mark(&mut self, id: u64, state: State) {
        if let Some(node) = self.0.get_mut(&id) {
            node.state = state;
        }
    }

    /// The child processes that have exited since the last call: node ID, PID and a description.
    pub fn newly_stopped(&mut self) -> Vec<(u64, u32, String)> {
        let mut stopped = Vec::new();
        for (id, node) in self.0.iter_mut().filter(|(_, node)| node.state == State::Running) {
            if let Ok(Some(status)) = node.process.try_wait() {
                node.state = State::Stopped;
                stopped.push((*id, node.process.id(), describe_exit(status, &node.log)));
            }
        }
        stopped
    }

    /// Sends SIGTERM to all child processes. Kills them after a timeout, or if another signal arrives.
    pub fn stop(&mut self, stops: &Receiver<&'static str>) {
        for node in self.0.values_mut() {
            if let Ok(None) = node.process.try_wait() {
                // The child is not reaped yet, so its PID was not reused.
                let _ = kill_process(Pid::from_child(&node.process), Signal::TERM);
            }
        }
        let started_at = Instant::now();
        while self.0.values_mut().any(|node| matches!(node.process.try_wait(), Ok(None))) {
            if started_at.elapsed() > STOP_TIMEOUT || stops.try_recv().is_ok() {
                self.kill();
            }
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    fn kill(&mut self) {
        for node in self.0.values_mut() {
            // Fails only if the child has already exited.
            let _ = node.process.kill();
        }
    }
}

impl Drop for Children {
    fn drop(&mut self) {
        self.kill();
        for node in self.0.values_mut() {
            let _ = node.process.wait();
        }
    }
}

fn spawn(node: &DevNode) -> io::Result<Child> {
    let log = OpenOptions::new().create(true).append(true).mode(0o600).open(&node.log)?;
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("serve").arg("--config").arg(&node.config);
    // A setting in the environment would apply to all nodes, also ports and data directories.
    for setting in SETTINGS.iter().filter(|setting| setting.name != "log") {
        setting.variable().into_iter().for_each(|variable| _ = command.env_remove(variable));
    }
    // Rollouts wait less than usual, unless the user has configured them.
    if !fs::read_to_string(&node.config)?
        .lines()
        .any(|line| line.trim_start_matches([' ', '[']).starts_with("rollouts"))
    {
        command.envs([("CONFMAN_ROLLOUTS_LEADER_WAIT", "3s"), ("CONFMAN_ROLLOUTS_NODE_WAIT", "3s")]);
    }
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    // Its own process group: Ctrl-C reaches only `confman dev`, which then stops the nodes.
    command.process_group(0);
    #[cfg(target_os = "linux")]
    crate::signals::stop_with_parent(&mut command);
    command.spawn()
}

fn describe_exit(status: ExitStatus, log: &Path) -> String {
    match (status.signal(), status.code()) {
        (Some(signal), _) => format!("was killed by signal {signal}"),
        (None, Some(0)) => "stopped".to_owned(),
        (None, code) => {
            let code = code.map_or_else(|| "unknown".to_owned(), |code| code.to_string());
            let error = last_error(&fs::read(log).unwrap_or_default());
            let error = error.map(|error| format!(": {error}")).unwrap_or_default();
            format!("stopped with exit code {code}{error}")
        }
    }
}

/// The last error in a log: the message of a JSON line, or a line that begins with `error:` and the lines after it.
fn last_error(log: &[u8]) -> Option<String> {
    let tail = String::from_utf8_lossy(&log[log.len().saturating_sub(64 << 10)..]);
    let lines: Vec<&str> = tail.lines().collect();
    let message = |line: &str| {
        let line: serde_json::Value = serde_json::from_str(line).ok()?;
        (line["level"] == "ERROR").then(|| line["message"].as_str().map(str::to_owned))?
    };
    let last = lines.iter().rposition(|line| line.starts_with("error: ") || message(line).is_some())?;
    message(lines[last])
        .or_else(|| Some(lines[last..].iter().take(3).map(|line| line.trim()).collect::<Vec<_>>().join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_error_of_a_log_is_found() {
        assert_eq!(last_error(b""), None);
        assert_eq!(last_error(b"{\"level\":\"INFO\",\"message\":\"hello\"}\n"), None);
        let json = b"{\"level\":\"ERROR\",\"message\":\"disk gone\"}\n{\"level\":\"INFO\",\"message\":\"bye\"}\n";
        assert_eq!(last_error(json).as_deref(), Some("disk gone"));
        assert_eq!(
            last_error(b"x\nerror: port taken\n  use another\n").as_deref(),
            Some("error: port taken use another")
        );
    }
}
