//! The prompt for a secret. It takes a pasted text whole or not at all, and leaves nothing for the shell to run.
//!
//! The terminal's own line editor ends at the first line break, and cuts long lines. So this reads single bytes. Most
//! terminals can mark the beginning and the end of a paste ("bracketed paste"). With the others, a line break ends the
//! secret only if nothing follows it at once. A text that has several lines then ends with Ctrl-D.

use std::fs::OpenOptions;
use std::io::{self, Write};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::stdio::stdin;
use rustix::termios::{InputModes, LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcsetattr};

use super::input::TERMINAL_LINE_BYTES_MAX;
use super::signals;
use crate::Failure;

/// A paste has ended when nothing arrives for this time.
const QUIET: Timespec = Timespec { tv_sec: 0, tv_nsec: 500_000_000 };

const MARK_PASTES: &str = "\x1b[?2004h";
const STOP_MARKING_PASTES: &str = "\x1b[?2004l";
const PASTE_BEGINS: &[u8] = b"\x1b[200~";
const PASTE_ENDS: &[u8] = b"\x1b[201~";

const CTRL_C: u8 = 0x03;
const CTRL_D: u8 = 0x04;
const CTRL_H: u8 = 0x08;
const CTRL_U: u8 = 0x15;
const CTRL_Z: u8 = 0x1a;
const BACKSPACE: u8 = 0x7f;

/// Asks for a secret, and does not show it. Standard input must be a terminal. One line is returned without its line
/// break, and several lines with at most one at their end.
pub(crate) fn prompt(question: &str) -> Result<String, Failure> {
    let typed = read(question).map_err(|error| Failure::invalid(format!("cannot read the secret: {error}")))?;
    if typed.is_cancelled {
        return Err(signals::interrupted("SIGINT"));
    }
    typed.into_text().map_err(|why| {
        Failure::invalid(format!("the secret was not taken: {why}")).advise("Try again, or give it in a file or a pipe")
    })
}

fn read(question: &str) -> io::Result<Typed> {
    let mut terminal = Terminal::open()?;
    // What was pasted before the prompt has passed the line editor.
    let may_be_cut = rustix::io::ioctl_fionread(stdin())? >= TERMINAL_LINE_BYTES_MAX as u64;
    let mut typed = Typed { may_be_cut, ..Typed::default() };
    terminal.show(question);
    let mut has_explained = false;
    let mut buffer = [0; 4096];
    loop {
        let length = match rustix::io::read(stdin(), &mut buffer) {
            Ok(0) => return Err(io::Error::other("the terminal was closed")),
            Err(Errno::INTR) => continue,
            read => read?,
        };
        buffer[..length].iter().for_each(|byte| typed.push(*byte));
        if has_input_soon()? {
            continue;
        }
        match typed.after_pause() {
            Next::End => return Ok(typed),
            Next::MoreLines if !has_explained => {
                has_explained = true;
                terminal.show("(several lines: end with Ctrl-D) ");
            }
            Next::MoreLines | Next::More => {}
        }
    }
}

fn has_input_soon() -> io::Result<bool> {
    let input = stdin();
    Ok(rustix::io::retry_on_intr(|| poll(&mut [PollFd::new(&input, PollFlags::IN)], Some(&QUIET)))? > 0)
}

/// The terminal without echo, line editor and signals, until this is dropped.
struct Terminal {
    before: Termios,
    screen: Box<dyn Write>,
    marks_pastes: bool,
}

impl Terminal {
    fn open() -> io::Result<Terminal> {
        let before = tcgetattr(stdin())?;
        let mut raw = before.clone();
        raw.local_modes -= LocalModes::ECHO | LocalModes::ICANON | LocalModes::ISIG | LocalModes::IEXTEN;
        raw.input_modes -= InputModes::ICRNL | InputModes::INLCR | InputModes::IGNCR | InputModes::IXON;
        raw.special_codes[SpecialCodeIndex::VMIN] = 1;
        raw.special_codes[SpecialCodeIndex::VTIME] = 0;
        tcsetattr(stdin(), OptionalActions::Now, &raw)?;
        let tty = OpenOptions::new().write(true).open("/dev/tty");
        let marks_pastes = tty.is_ok() && std::env::var_os("TERM").is_none_or(|name| name != "dumb");
        let screen: Box<dyn Write> = match tty {
            Ok(tty) => Box::new(tty),
            Err(_) => Box::new(io::stderr()),
        };
        let mut terminal = Terminal { before, screen, marks_pastes };
        if marks_pastes {
            terminal.show(MARK_PASTES);
        }
        Ok(terminal)
    }

    fn show(&mut self, text: &str) {
        // The secret can be read without a prompt.
        let _ = self.screen.write_all(text.as_bytes());
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        if self.marks_pastes {
            self.show(STOP_MARKING_PASTES);
        }
        // This also discards unread input. It fails only if the terminal is gone.
        let _ = tcsetattr(stdin(), OptionalActions::Flush, &self.before);
        self.show("\n");
    }
}

/// What the prompt does when the input pauses.
#[derive(Debug, PartialEq, Eq)]
enum Next {
    More,
    /// It waits for Ctrl-D.
    MoreLines,
    End,
}

/// The input so far.
#[derive(Default)]
struct Typed {
    /// Each line break is `\n`.
    text: Vec<u8>,
    previous: u8,
    is_in_paste: bool,
    /// The length of the text at the end of the last marked paste.
    pasted_bytes: usize,
    is_cancelled: bool,
    may_be_cut: bool,
}

impl Typed {
    fn push(&mut self, byte: u8) {
        match byte {
            b'\n' if self.previous == b'\r' => {}
            b'\r' => self.text.push(b'\n'),
            CTRL_C | CTRL_Z => self.is_cancelled = true,
            _ if self.is_in_paste => self.text.push(byte),
            // The bytes of one character after its first one are 10xxxxxx.
            BACKSPACE | CTRL_H => while self.text.pop().is_some_and(|last| last & 0xc0 == 0x80) {},
            CTRL_U => self.text.clear(),
            _ => self.text.push(byte),
        }
        self.previous = byte;
        if self.text.ends_with(PASTE_BEGINS) {
            self.text.truncate(self.text.len() - PASTE_BEGINS.len());
            self.is_in_paste = true;
        } else if self.text.ends_with(PASTE_ENDS) {
            self.text.truncate(self.text.len() - PASTE_ENDS.len());
            self.is_in_paste = false;
            self.pasted_bytes = self.text.len();
        }
        self.pasted_bytes = self.pasted_bytes.min(self.text.len());
    }

    fn after_pause(&self) -> Next {
        if self.is_cancelled || self.text.ends_with(&[CTRL_D]) {
            return Next::End;
        }
        if self.is_in_paste || !self.text.ends_with(b"\n") {
            return Next::More;
        }
        let unmarked = self.text[self.pasted_bytes..].trim_ascii_end();
        // A slow connection can pause after the first line of a PEM or JSON file.
        let begins_file = unmarked.starts_with(b"-----BEGIN ") || unmarked == b"{";
        if begins_file || unmarked.contains(&b'\n') { Next::MoreLines } else { Next::End }
    }

    /// The secret, or why it may differ from what the person meant.
    fn into_text(self) -> Result<String, &'static str> {
        if self.may_be_cut {
            return Err("it was pasted before the prompt, where the terminal cuts long lines");
        }
        let text = String::from_utf8(self.text).map_err(|_| "it is not UTF-8")?;
        let text = text.trim_end_matches(char::from(CTRL_D));
        if text.contains(|character: char| character.is_control() && !matches!(character, '\n' | '\t')) {
            return Err("it has a control character, like that of an arrow key");
        }
        let lines = text.trim_end_matches('\n');
        // The Enter after a marked paste is not a part of it.
        let has_last_break = lines.len() < text.len() && lines.len() != self.pasted_bytes;
        Ok(if lines.contains('\n') && has_last_break { format!("{lines}\n") } else { lines.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The input pauses after each piece, and the prompt must end after the last one.
    #[track_caller]
    fn enter(pieces: &[&str]) -> Result<String, &'static str> {
        let mut typed = Typed::default();
        for (number, piece) in (1..).zip(pieces) {
            piece.bytes().for_each(|byte| typed.push(byte));
            assert_eq!(typed.after_pause() == Next::End, number == pieces.len(), "after {piece:?}");
        }
        typed.into_text()
    }

    #[test]
    fn one_line_ends_with_enter() {
        assert_eq!(enter(&["wrong\x15", "aü\x7f", "b\r"]).unwrap(), "ab");
        assert_eq!(enter(&["a\r\r"]).unwrap(), "a");
        assert_eq!(enter(&["\x1b[200~a\r\x1b[201~"]).unwrap(), "a");
    }

    #[test]
    fn a_marked_paste_is_taken_whole() {
        assert_eq!(enter(&["\x1b[200~a\r", "\rb\x1b[2", "01~", "\r"]).unwrap(), "a\n\nb");
        assert_eq!(enter(&["\x1b[200~a\r\n\tb\r\n\x1b[201~"]).unwrap(), "a\n\tb\n");
    }

    #[test]
    fn several_unmarked_lines_end_with_ctrl_d() {
        assert_eq!(enter(&["a\rb\r", "c\r", "\r", "\x04"]).unwrap(), "a\nb\nc\n");
        assert_eq!(enter(&["-----BEGIN A-----\r", "b", "\x04"]).unwrap(), "-----BEGIN A-----\nb");
    }

    #[test]
    fn a_control_character_is_refused() {
        assert!(enter(&["a\x1b[Db\r"]).is_err());
        assert!(enter(&["a\x04b\r"]).is_err());
    }
}
