//! Text from files and standard input.

use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::path::Path;

use confman_core::base::Encoding;
use confman_core::base::limits::BODY_BYTES_MAX;

use crate::Failure;

/// The maximum size of a value, a transaction, a schema, a template or a file of settings: a request in UTF-16, with
/// as much white space.
const TEXT_BYTES_MAX: usize = 4 * BODY_BYTES_MAX;

/// The line editor of a terminal drops the rest of a longer line.
pub(super) const TERMINAL_LINE_BYTES_MAX: usize = if cfg!(target_os = "linux") { 4095 } else { 1023 };

/// Reads a file for which the command has no `--encoding`, like a key file.
pub(crate) fn file(path: &Path) -> io::Result<String> {
    decode(&bounded(File::open(path)?)?, Encoding::UTF_8, "save it as UTF-8")
}

/// Like [`file()`], for standard input.
pub(crate) fn stdin() -> io::Result<String> {
    decode(&bounded(io::stdin().lock())?, Encoding::UTF_8, "convert it to UTF-8")
}

pub(crate) fn stdin_bytes() -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    io::stdin().lock().read_to_end(&mut bytes)?;
    refuse_cut_line(io::stdin().is_terminal(), &bytes)?;
    Ok(bytes)
}

fn refuse_cut_line(is_terminal: bool, bytes: &[u8]) -> io::Result<()> {
    if is_terminal && bytes.split(|byte| *byte == b'\n').any(|line| line.len() >= TERMINAL_LINE_BYTES_MAX) {
        return Err(io::Error::other("the terminal has cut a long line: use a file or a pipe"));
    }
    Ok(())
}

/// How a command reads the files that a user gives it.
#[derive(clap::Args)]
pub(crate) struct InputOptions {
    /// The encoding of the input, like windows-1252. A byte order mark overrides it.
    #[arg(long, value_name = "LABEL", default_value = "utf-8")]
    pub encoding: Encoding,
}

impl InputOptions {
    pub fn file(&self, path: &Path) -> io::Result<String> {
        self.decode(&bounded(File::open(path)?)?)
    }

    /// Reads standard input if the path is `-`.
    pub fn file_or_stdin(&self, path: &Path) -> io::Result<String> {
        if path == Path::new("-") { self.decode(&bounded(io::stdin().lock())?) } else { self.file(path) }
    }

    /// Standard input as the value or the body of one request.
    pub fn stdin_of_request(&self) -> Result<String, Failure> {
        let mut bytes = Vec::new();
        // One byte more than the limit is enough: the node refuses it with an explanation.
        let read = io::stdin().lock().take(BODY_BYTES_MAX as u64 + 1).read_to_end(&mut bytes);
        let read = read.and_then(|_| refuse_cut_line(io::stdin().is_terminal(), &bytes));
        read.and_then(|()| self.decode(&bytes)).map_err(|error| {
            let failure = Failure::invalid(format!("cannot read standard input: {error}"));
            match error.kind() {
                io::ErrorKind::InvalidData => {
                    failure.advise("Values are text: encode binary data, for example with base64")
                }
                _ => failure,
            }
        })
    }

    fn decode(&self, bytes: &[u8]) -> io::Result<String> {
        decode(bytes, self.encoding, "save it as UTF-8, or name its encoding with --encoding")
    }
}

fn bounded(from: impl Read + IsTerminal) -> io::Result<Vec<u8>> {
    let is_terminal = from.is_terminal();
    let mut bytes = Vec::new();
    if from.take(TEXT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)? > TEXT_BYTES_MAX {
        return Err(io::Error::other(format!("it has more than {} MiB", TEXT_BYTES_MAX >> 20)));
    }
    refuse_cut_line(is_terminal, &bytes)?;
    Ok(bytes)
}

fn decode(bytes: &[u8], encoding: Encoding, advice: &str) -> io::Result<String> {
    let invalid = |why: String| io::Error::new(io::ErrorKind::InvalidData, format!("{why}: {advice}"));
    let text = encoding.decode(bytes).map_err(|why| invalid(why.to_string()))?;
    // No text has one, but UTF-16 without a byte order mark does, and is valid UTF-8.
    if text.contains('\0') { Err(invalid("it has a zero byte".to_owned())) } else { Ok(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utf16_without_a_byte_order_mark_needs_its_name() {
        let read = |label: &str| InputOptions { encoding: label.parse().unwrap() }.decode(b"a\0b\0");
        assert_eq!(read("utf-16le").unwrap(), "ab");
        assert!(read("utf-8").unwrap_err().to_string().contains("--encoding"));
    }
}
