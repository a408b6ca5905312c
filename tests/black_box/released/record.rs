//! The files that record a release: its data, its backup, what it showed of them, a whole log, and its interfaces.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

/// Python unpacks the files, because `make test` requires neither xz nor tar.
const DECOMPRESS: &str = "import lzma, sys; sys.stdout.buffer.write(lzma.open(sys.argv[1]).read())";
const READ_MEMBER: &str =
    "import sys, tarfile; sys.stdout.buffer.write(tarfile.open(sys.argv[1]).extractfile(sys.argv[2]).read())";
const EXTRACT: &str = "
import sys, tarfile
archive = tarfile.open(sys.argv[1])
for member in archive:
    member.name = member.name.partition('/')[2]
    if member.name:
        archive.extract(member, sys.argv[2])
";

pub(super) struct Record {
    pub folder: PathBuf,
    /// The number of nodes that its data has.
    pub nodes: u64,
}

impl Record {
    /// Reads a file, which may be compressed.
    pub fn read(&self, name: &str) -> Vec<u8> {
        let compressed = self.folder.join(format!("{name}.xz"));
        std::fs::read(self.folder.join(name)).unwrap_or_else(|_| python(DECOMPRESS, &[&compressed]))
    }

    pub fn json(&self, name: &str) -> Value {
        serde_json::from_slice(&self.read(name)).expect("JSON")
    }

    /// Unpacks the folders of the nodes in an archive into `folder`.
    pub fn unpack(&self, archive: &str, folder: &Path) {
        python(EXTRACT, &[&self.folder.join(archive), folder]);
    }

    pub fn master_key(&self) -> String {
        let key = python(READ_MEMBER, &[&self.folder.join("data.tar.xz"), Path::new("data/master.key")]);
        String::from_utf8(key).expect("text")
    }
}

fn python(program: &str, arguments: &[&Path]) -> Vec<u8> {
    let output = Command::new("python3").args(["-c", program]).args(arguments).output().expect("Python runs");
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}
