//! The folder of an application, in which `confman run` and `confman render` work.

use std::fs;
use std::process::{Child, Command};

use crate::cli::{addresses, confman};
use crate::support::{ADMIN, Cluster, SuchThat, node, wait_for};

/// Runs commands in a folder.
pub struct App {
    pub addresses: String,
    pub folder: tempfile::TempDir,
}

impl App {
    pub fn of(cluster: &Cluster) -> App {
        App { addresses: addresses(cluster), folder: tempfile::tempdir().expect("a temporary folder") }
    }

    pub fn command(&self, words: &str) -> Command {
        let mut command = confman(&self.addresses, ADMIN, &Vec::from_iter(words.split(' ')));
        command.current_dir(&self.folder);
        command
    }

    /// Returns standard output. Standard error must contain `note`.
    #[track_caller]
    pub fn says(&self, words: &str, code: i32, note: &str) -> String {
        let output = self.command(words).output().expect("it runs");
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(code) && error.contains(note), "{words}: {}: {error}", output.status);
        String::from_utf8(output.stdout).expect("text")
    }

    /// Starts a command whose output goes to the file `log`.
    pub fn start(&self, words: &str, last: &str) -> Running {
        let log = fs::File::create(self.folder.path().join("log")).expect("a file");
        let mut command = self.command(words);
        Running(command.arg(last).stdout(log.try_clone().expect("a handle")).stderr(log).spawn().expect("it runs"))
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.path().join(name), text).expect("a file");
    }

    pub fn metadata(&self, name: &str) -> fs::Metadata {
        fs::metadata(self.folder.path().join(name)).expect("a file")
    }

    pub fn wait_until_has(&self, name: &str, part: &str) {
        wait_for(&format!("{part:?} in {name}"), || self.read(name).such_that(|text| text.contains(part)));
    }
}

/// A process that is killed if a test fails.
pub struct Running(pub Child);

impl Running {
    pub fn stop(mut self) -> Option<i32> {
        node::signal(self.0.id(), libc::SIGTERM);
        node::wait_end("confman", &mut self.0).code()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}
