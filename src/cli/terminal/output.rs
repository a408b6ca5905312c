//! Output on stdout: a table with a heading on a terminal; otherwise, for other programs, complete cells separated by
//! tabs.

use std::borrow::Cow;
use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use confman_client::{Client, Error, Pages};
use confman_core::base::limits::PAGE_ITEMS_MAX;
use confman_core::base::with_short_quotes;
use confman_real::output::STDERR;
use rustix::event::{PollFd, PollFlags, poll};
use serde::Serialize;
use serde::de::DeserializeOwned;
use unicode_width::UnicodeWidthStr;

use super::names;
use crate::Failure;
use crate::connection::Format;

/// Exit code: standard output cannot be written (`EX_IOERR` of sysexits.h).
const UNWRITABLE: u8 = 74;
/// Longer cells are truncated on a terminal.
const CELL_COLUMNS_MAX: usize = 60;
/// The same for the name of a person.
const NAME_COLUMNS_MAX: usize = 30;
/// Enough for a letter with several combining marks, or half an emoji of several people.
const COLUMN_BYTES_MAX: usize = 16;

/// Writes all of the text to stdout. If the reader has closed the pipe, the process exits with 0: use this only for
/// commands that have nothing left to do but print.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    print_painted(&for_stdout(text))
}

/// Like [`print()`], for the text of a [`Screen`], which may have colours.
pub(crate) fn print_painted(text: &str) -> Result<(), Failure> {
    match write(text) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => std::process::exit(0),
        written => written.map_err(unwritable),
    }
}

/// Programs get the text as it is.
fn for_stdout(text: &str) -> Cow<'_, str> {
    if io::stdout().is_terminal() { harmless(text).into() } else { text.into() }
}

/// Escapes the characters that a terminal would execute, or that would reorder the text. JSON stays valid.
pub(crate) fn harmless(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        let is_layout = matches!(c, '\n' | '\t') || text[at..].starts_with("\r\n");
        if is_command(c) && !is_layout {
            shown += &format!("\\u{:04x}", u32::from(c));
        } else {
            shown.push(c);
        }
    }
    shown
}

fn is_command(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn write(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes()).and_then(|()| out.flush())
}

fn unwritable(error: io::Error) -> Failure {
    Failure { exit_code: UNWRITABLE, ..Failure::failed(format!("cannot write to standard output: {error}")) }
}

/// Completes when stdout has lost its reader: the pipe was closed or the terminal is gone. Never completes for a file.
pub(crate) async fn closed() {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let wait_for_hangup = move || {
        let mut stdout = [PollFd::from_borrowed_fd(rustix::stdio::stdout(), PollFlags::empty())];
        if rustix::io::retry_on_intr(|| poll(&mut stdout, None)).is_err() {
            return;
        }
        // Without a receiver, the command has ended already.
        let _ = sender.send(());
    };
    // Without this thread, the next write notices the closed pipe.
    let _ = std::thread::Builder::new().name("stdout".to_owned()).spawn(wait_for_hangup);
    if receiver.await.is_err() {
        std::future::pending().await
    }
}

/// Progress lines on stdout. The command's work continues if nobody reads them.
pub(crate) struct ProgressLines {
    /// The first failed write. Nothing is written after it.
    error: Option<io::Error>,
}

impl ProgressLines {
    pub fn new() -> ProgressLines {
        ProgressLines { error: None }
    }

    pub fn print(&mut self, text: &str) {
        self.print_painted(&for_stdout(text));
    }

    /// Like [`ProgressLines::print`], for the text of a [`Screen`].
    pub fn print_painted(&mut self, text: &str) {
        if self.error.is_none() {
            self.error = write(text).err();
        }
    }

    /// To be called when the work is done. Returns the first write error, unless the reader has closed the pipe.
    pub fn finish(self) -> Result<(), Failure> {
        match self.error.filter(|error| error.kind() != io::ErrorKind::BrokenPipe) {
            Some(error) => Err(unwritable(error)),
            None => Ok(()),
        }
    }
}

/// Prints a line on stderr, ignoring write errors.
pub(crate) fn remark(text: &str) {
    if STDERR.is_started() {
        return super::detached::print_line(&STDERR, &harmless(text));
    }
    let _ = writeln!(io::stderr(), "{}", harmless(text));
}

/// A [`remark`] that names this program.
pub(crate) fn note(text: &str) {
    remark(&format!("confman: {}", with_short_quotes(text)));
}

/// Names the secrets that a node has left out.
pub(crate) fn note_withheld(keys: &[String]) {
    if !keys.is_empty() {
        note(&format!(
            "left out the secrets that your key may not read, or the node cannot decrypt: {}",
            keys.join(", ")
        ));
    }
}

/// Asks whether to go on, if a person is there to answer.
pub(crate) fn confirm(question: &str) -> Result<(), Failure> {
    if !can_ask() {
        return Ok(());
    }
    HAS_ASKED.store(true, Ordering::Relaxed);
    // If stderr is closed, the answer is empty: no confirmation.
    let _ = write!(io::stderr(), "{} [y/N] ", harmless(question));
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).map_err(|error| Failure::invalid(format!("no confirmation: {error}")))?;
    let agrees = matches!(answer.trim().to_lowercase().as_str(), "y" | "yes");
    if agrees { Ok(()) } else { Err(Failure::failed("cancelled: nothing was changed")) }
}

/// Whether a person is there to answer a question.
pub(crate) fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

static HAS_ASKED: AtomicBool = AtomicBool::new(false);

/// Whether this process has waited for a person. Its running time then says nothing about the cluster.
pub(crate) fn has_asked() -> bool {
    HAS_ASKED.load(Ordering::Relaxed)
}

/// Whether a person is there, and agrees.
pub(crate) fn offer(question: &str) -> bool {
    can_ask() && confirm(question).is_ok()
}

/// Like [`confirm`], for what cannot be undone. Without a terminal, only `--yes` agrees.
pub(crate) fn confirm_loss(question: &str, yes: bool) -> Result<(), Failure> {
    match (yes, can_ask()) {
        (true, _) => Ok(()),
        (false, true) => confirm(question),
        (false, false) => {
            Err(Failure::invalid("nothing was changed: this cannot be undone. Add --yes, or use a terminal"))
        }
    }
}

/// Lets a `set` remove limits that it does not name only if the caller agrees. Each has its option, and says whether it
/// would be lost.
pub(crate) fn confirm_lost_limits(limits: &[(&str, bool)], yes: bool) -> Result<(), Failure> {
    let lost: Vec<&str> = limits.iter().filter(|(_, is_lost)| *is_lost).map(|(option, _)| *option).collect();
    let what = format!("the earlier {}", lost.join(" and "));
    if lost.is_empty() || yes {
        Ok(())
    } else if can_ask() {
        confirm(&format!("Remove {what}?"))
    } else {
        Err(Failure::refused(format!("nothing was changed: this would remove {what}"))
            .advise("Name it again, or add --yes"))
    }
}

/// The first names, and the number of the others: `a, b and 3 more`.
pub(crate) fn some_of(names: &[String], named_max: usize) -> String {
    match names.split_at_checked(named_max) {
        Some((first, rest)) if !rest.is_empty() => format!("{} and {} more", first.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

/// A number with its noun: `1 change`, `2 changes`.
pub(crate) fn count(number: usize, singular: &str, plural: &str) -> String {
    format!("{number} {}", if number == 1 { singular } else { plural })
}

/// Prints a JSON document on one line.
pub(crate) fn print_json(value: &impl Serialize) -> Result<(), Failure> {
    print(&(json(value) + "\n"))
}

fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("responses are plain data with string keys")
}

/// Prints the result of a command: the value as JSON, or the text.
pub(crate) fn print_result(format: Format, value: &impl Serialize, text: &str) -> Result<(), Failure> {
    match format {
        Format::Json => print_json(value),
        Format::Text => print(text),
    }
}

/// Like [`print_result`], for the text of a [`Screen`].
pub(crate) fn print_painted_result(format: Format, value: &impl Serialize, text: &str) -> Result<(), Failure> {
    match format {
        Format::Json => print_json(value),
        Format::Text => print_painted(text),
    }
}

/// A list that is printed page by page: as a table, or as a JSON array with one line per item.
pub(crate) struct Listing {
    screen: Screen,
    format: Format,
    heading: &'static [&'static str],
    /// The column with principals, and the client that knows their names.
    authors: Option<(usize, Client)>,
    pub is_empty: bool,
}

impl Listing {
    pub fn new(format: Format, heading: &'static [&'static str]) -> Listing {
        Listing { screen: Screen::stdout(), format, heading, authors: None, is_empty: true }
    }

    /// Shows the names of the principals in a column of the pages. In a pipe, the column stays as programs know it, and
    /// the name follows at the end of the line.
    pub fn show_names(&mut self, column: &str, client: &Client) {
        let position = self.heading.iter().position(|heading| *heading == column).expect("the listing has the column");
        self.authors = Some((position, client.clone()));
    }

    pub fn print<T: Serialize>(&mut self, items: Vec<T>, row: impl Fn(T) -> Vec<Cell>) -> Result<(), Failure> {
        if items.is_empty() {
            return Ok(());
        }
        match self.format {
            Format::Json => {
                let start = if std::mem::take(&mut self.is_empty) { "[" } else { ",\n" };
                let items: Vec<String> = items.iter().map(json).collect();
                print(&format!("{start}{}", items.join(",\n")))
            }
            Format::Text => self.print_rows(&Vec::from_iter(items.into_iter().map(row))),
        }
    }

    /// Prints these pages, up to `limit` items. `refused` converts the errors of the client.
    pub async fn print_pages<T: Serialize + DeserializeOwned>(
        &mut self,
        pages: Pages<T>,
        limit: Option<usize>,
        row: impl Fn(T) -> Vec<Cell>,
        refused: impl Fn(Error) -> Failure,
    ) -> Result<(), Failure> {
        let mut left = limit.unwrap_or(usize::MAX);
        let mut pages = pages.with_page_size(left.clamp(1, PAGE_ITEMS_MAX));
        while left > 0 {
            let Some(mut page) = pages.next_page_despite_erasure().await.map_err(&refused)? else { break };
            note_withheld(&page.withheld);
            page.items.truncate(left);
            left -= page.items.len();
            self.print_page(page.items, &row).await?;
        }
        Ok(())
    }

    /// Like [`Listing::print`], with the names of [`Listing::show_names`].
    pub async fn print_page<T: Serialize>(
        &mut self,
        items: Vec<T>,
        row: impl Fn(T) -> Vec<Cell>,
    ) -> Result<(), Failure> {
        let Some((column, client)) = self.authors.as_ref().filter(|_| self.format == Format::Text) else {
            return self.print(items, row);
        };
        let mut rows = Vec::from_iter(items.into_iter().map(row));
        let names = names::find(client, rows.iter().map(|row| &row[*column].0)).await;
        for row in &mut rows {
            let (principal, _) = &row[*column];
            if self.screen.is_terminal {
                row[*column] = person(principal, names.names.get(principal));
            } else if let Some(name) = names.names.get(principal) {
                row.push(plain(name));
            }
        }
        self.print_rows(&rows)
    }

    fn print_rows(&mut self, rows: &[Vec<Cell>]) -> Result<(), Failure> {
        if rows.is_empty() {
            return Ok(());
        }
        let is_first = std::mem::take(&mut self.is_empty);
        print_painted(&self.screen.table(if is_first { self.heading } else { &[] }, rows))
    }

    pub fn end(self) -> Result<(), Failure> {
        match self.format {
            Format::Json => print(if self.is_empty { "[]\n" } else { "]\n" }),
            Format::Text => Ok(()),
        }
    }
}

/// A cell of a table.
pub(crate) type Cell = (String, Tone);

/// The capabilities of stdout.
#[derive(Clone, Copy)]
pub(crate) struct Screen {
    is_terminal: bool,
    colours: bool,
}

/// The style of a cell.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    Plain,
    /// Plain, and never cut.
    Whole,
    Heading,
    Good,
    Bad,
}

impl Screen {
    /// Detects whether stdout is a terminal. Colours are off if `NO_COLOR` is set (no-color.org) or `TERM` is `dumb`.
    pub fn stdout() -> Screen {
        let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        let is_terminal = io::stdout().is_terminal();
        let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
        Screen { is_terminal, colours: is_terminal && !is_set("NO_COLOR") && !is_dumb }
    }

    pub fn is_terminal(self) -> bool {
        self.is_terminal
    }

    pub fn paint(self, text: &str, tone: Tone) -> String {
        let text = if self.is_terminal { harmless(text) } else { text.to_owned() };
        let code = match tone {
            Tone::Plain | Tone::Whole => return text,
            _ if !self.colours => return text,
            Tone::Heading => "1",
            Tone::Good => "32",
            Tone::Bad => "31",
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }

    /// Formats rows as a table. An empty heading is omitted.
    pub fn table(self, heading: &[&str], rows: &[Vec<Cell>]) -> String {
        let mut lines = String::new();
        if !self.is_terminal {
            for row in rows {
                let cells: Vec<String> = row.iter().map(|(cell, _)| one_line(cell)).collect();
                lines += &(cells.join("\t") + "\n");
            }
            return lines;
        }
        let heading: Vec<_> = heading.iter().map(|cell| ((*cell).to_owned(), Tone::Heading)).collect();
        let rows: Vec<Vec<Cell>> = Some(heading)
            .into_iter()
            .filter(|heading| !heading.is_empty())
            .chain(rows.iter().cloned())
            .map(|row| row.into_iter().map(|(cell, tone)| fitted(&cell, tone)).collect())
            .collect();
        let columns = rows.iter().map(Vec::len).max().unwrap_or_default();
        let width = |column: usize| {
            rows.iter().filter_map(|row| row.get(column)).map(|(cell, _)| cell.width()).max().unwrap_or_default()
        };
        let widths: Vec<usize> = (0..columns).map(width).collect();
        for row in &rows {
            let mut line = String::new();
            for (column, (cell, tone)) in row.iter().enumerate() {
                let is_last = column + 1 == row.len();
                line += &self.paint(cell, *tone);
                if !is_last {
                    line += &" ".repeat(widths[column] - cell.width() + 2);
                }
            }
            lines += &(line + "\n");
        }
        lines
    }
}

/// A cell without a style.
pub(crate) fn plain(text: impl Into<String>) -> Cell {
    (text.into(), Tone::Plain)
}

/// Escapes line breaks, tabs and control characters, which would end the line or the cell, or be interpreted by the
/// terminal.
pub(crate) fn one_line(text: &str) -> String {
    let mut line = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\\' => line.push_str("\\\\"),
            '\n' => line.push_str("\\n"),
            '\r' => line.push_str("\\r"),
            '\t' => line.push_str("\\t"),
            c if c.is_control() => line.extend(c.escape_unicode()),
            c => line.push(c),
        }
    }
    line
}

/// A person chooses the name, so a long one must not push the principal out of the cell.
fn person(principal: &str, name: Option<&String>) -> Cell {
    let with_name = |name: &String| format!("{} ({principal})", truncated(name, NAME_COLUMNS_MAX));
    (name.map_or_else(|| principal.to_owned(), with_name), Tone::Whole)
}

fn fitted(text: &str, tone: Tone) -> Cell {
    let line = one_line(text);
    (if tone == Tone::Whole { line } else { truncated(&line, CELL_COLUMNS_MAX) }, tone)
}

/// Cuts a line that needs more columns of a terminal. A wide character takes two, and a combining one none.
fn truncated(line: &str, columns_max: usize) -> String {
    // Characters without a width must not make a cell endless.
    let bounded = &line[..line.floor_char_boundary(columns_max * COLUMN_BYTES_MAX)];
    if bounded == line && line.width() <= columns_max {
        return line.to_owned();
    }
    let starts = bounded.char_indices().map(|(end, _)| &bounded[..end]);
    format!("{}…", starts.take_while(|start| start.width() < columns_max).last().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn text_cannot_command_a_terminal() {
        assert_eq!(harmless("a\tä\r\nb\n"), "a\tä\r\nb\n");
        assert_eq!(harmless("\x1b[2J\r\u{9b}\u{202e}"), r"\u001b[2J\u000d\u009b\u202e");
    }

    fn rows() -> Vec<Vec<Cell>> {
        vec![
            vec![plain("a"), ("bad".to_owned(), Tone::Bad), plain("x\ty\n\x1b[2J\\")],
            vec![plain("longer"), plain("1"), plain("z".repeat(70))],
        ]
    }

    #[test]
    fn without_a_terminal_cells_are_complete_and_separated_by_tabs() {
        let screen = Screen { is_terminal: false, colours: false };
        let table = screen.table(&["A", "B", "C"], &rows());
        let lines: Vec<&str> = table.lines().collect();
        assert_eq!(lines[0], "a\tbad\tx\\ty\\n\\u{1b}[2J\\\\");
        assert_eq!((lines.len(), lines[1].len()), (2, "longer\t1\t".len() + 70));
    }

    #[test]
    fn a_long_name_is_cut_and_its_principal_is_not() {
        let (name, principal) = (format!("Bob oidc:1{}", "\u{2800}".repeat(54)), format!("ci:{}", "m".repeat(70)));
        let table = Screen { is_terminal: true, colours: false }.table(&[], &[vec![person(&principal, Some(&name))]]);
        assert!(table.starts_with("Bob oidc:1") && table.ends_with(&format!("… ({principal})\n")), "{table}");
    }

    #[test]
    fn cells_are_measured_in_columns() {
        let rows = ["日本語", "e\u{301}", "abc"].map(|text| vec![plain(text), plain("|")]);
        let table = Screen { is_terminal: true, colours: false }.table(&[], &rows);
        assert_eq!(table, "日本語  |\ne\u{301}       |\nabc     |\n");
        assert_eq!([5, 6].map(|columns| truncated("日本語", columns)), ["日本…", "日本語"]);
        assert_eq!(truncated("日本語", 4), "日…");
        assert_eq!(truncated("e\u{301}e\u{301}ee", 3), "e\u{301}e\u{301}…");
        assert!(truncated(&"\u{301}".repeat(1000), 3).len() < 100);
    }

    #[test]
    fn a_terminal_gets_an_aligned_table() {
        let screen = Screen { is_terminal: true, colours: false };
        expect![[r#"
            A       B    C
            a       bad  x\ty\n\u{1b}[2J\\
            longer  1    zzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzz…
        "#]]
        .assert_eq(&screen.table(&["A", "B", "C"], &rows()));
        let colours = Screen { is_terminal: true, colours: true }.table(&["A", "B", "C"], &rows());
        assert!(colours.contains("\x1b[31mbad\x1b[0m"), "{colours}");
    }
}
