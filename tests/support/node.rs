//! One `confman serve` process.

use std::fs::{self, File, OpenOptions};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use super::{SuchThat, binary, wait_for};

pub struct Node {
    pub id: u64,
    pub url: String,
    pub config: PathBuf,
    pub data: PathBuf,
    pub log: PathBuf,
    process: Option<Child>,
}

impl Node {
    /// Writes the configuration file.
    pub fn prepare(id: u64, url: String, home: &Path, text: &str) -> Node {
        fs::create_dir_all(home).expect("a folder for the node");
        let config = home.join("node.toml");
        fs::write(&config, text).expect("a configuration file");
        Node { id, url, config, data: home.join("data"), log: home.join("node.log"), process: None }
    }

    /// Changes the configuration file.
    pub fn edit(&self, change: impl FnOnce(String) -> String) {
        let text = fs::read_to_string(&self.config).expect("a configuration file");
        fs::write(&self.config, change(text)).expect("a configuration file");
    }

    /// Starts the process, and does not wait until it is ready.
    pub fn run(&mut self) {
        let log = OpenOptions::new().create(true).append(true).open(&self.log).expect("a log file");
        self.run_logging_to(log);
    }

    /// Starts the process, and writes its output to `log`.
    pub fn run_logging_to(&mut self, log: File) {
        let mut command = Command::new(binary());
        command.arg("serve").arg("--config").arg(&self.config);
        self.spawn(command, log);
    }

    /// Starts the process with another command.
    pub fn run_command(&mut self, command: Command) {
        let log = OpenOptions::new().create(true).append(true).open(&self.log).expect("a log file");
        self.spawn(command, log);
    }

    fn spawn(&mut self, mut command: Command, log: File) {
        assert!(!self.is_running(), "node {} runs already", self.id);
        command.stdin(Stdio::null());
        command.stdout(log.try_clone().expect("a log file")).stderr(log);
        self.process = Some(command.spawn().expect("the binary starts"));
    }

    pub fn is_running(&self) -> bool {
        self.process.is_some()
    }

    pub fn pid(&self) -> u32 {
        self.process.as_ref().expect("a running node").id()
    }

    /// Ends the process with SIGKILL.
    pub fn kill(&mut self) {
        let mut process = self.process.take().expect("a running node");
        process.kill().expect("it can be killed");
        process.wait().expect("it ends");
    }

    /// Ends the process with SIGTERM, and returns its exit status.
    pub fn stop(&mut self) -> ExitStatus {
        signal(self.pid(), libc::SIGTERM);
        self.wait_end()
    }

    /// Waits until the process has ended by itself.
    #[track_caller]
    pub fn wait_end(&mut self) -> ExitStatus {
        wait_for(&format!("node {} to end", self.id), || self.ended().ok_or_else(|| self.log_text()))
    }

    /// The exit status, if the process ended by itself.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        let status = self.process.as_mut()?.try_wait().expect("its status can be read")?;
        self.process = None;
        Some(status)
    }

    /// The log so far. No response waits for its lines, so wait for a line that you expect, or stop the node first.
    pub fn log_text(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Waits until the log contains a text. Returns the log.
    #[track_caller]
    pub fn wait_log(&self, text: &str) -> String {
        wait_for(&format!("{text:?} in the log of node {}", self.id), || {
            let log = self.log_text();
            if log.contains(text) { Ok(log) } else { Err(log) }
        })
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if self.is_running() {
            self.kill();
        }
        if std::thread::panicking() {
            let text = self.log_text();
            let tail: Vec<&str> = text.lines().rev().take(15).collect();
            eprintln!("---- the end of node {}'s log", self.id);
            tail.into_iter().rev().for_each(|line| eprintln!("{line}"));
        }
    }
}

/// Waits until a process has ended.
#[track_caller]
pub fn wait_end(name: &str, process: &mut Child) -> ExitStatus {
    let stat = format!("/proc/{}/stat", process.id());
    wait_for(&format!("{name} to end"), || {
        process.try_wait().expect("its status can be read").ok_or_else(|| fs::read_to_string(&stat).unwrap_or_default())
    })
}

/// Sends SIGSTOP, and waits until all threads have stopped. Each thread continues until it receives the signal.
pub fn pause(pid: u32) {
    signal(pid, libc::SIGSTOP);
    let state = |thread: &Path| {
        let text = fs::read_to_string(thread.join("stat")).ok()?;
        // The name before the state is in parentheses, and may contain parentheses itself.
        text.rsplit_once(") ")?.1.chars().next()
    };
    wait_for("the process to stand still", || {
        let threads = fs::read_dir(format!("/proc/{pid}/task")).expect("a process has threads");
        let states = Vec::from_iter(threads.filter_map(|thread| state(&thread.expect("a thread's folder").path())));
        states.such_that(|states| states.iter().all(|state| *state == 'T'))
    });
}

/// Restores the default action of SIGINT. Scripts ignore it in background jobs, and child processes inherit this.
pub fn heed_interrupts() {
    // SAFETY: the default action needs no handler.
    unsafe { libc::signal(libc::SIGINT, libc::SIG_DFL) };
}

pub fn signal(pid: u32, signal: i32) {
    // SAFETY: kill(2) accesses no memory of this process.
    unsafe { libc::kill(pid as libc::pid_t, signal) };
}
