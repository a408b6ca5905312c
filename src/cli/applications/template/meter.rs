//! Counts the memory of one rendering. MiniJinja counts only steps, and one step can double a value.
//!
//! A new value counts as if all that it shares or repeats were copied, so later steps may copy it. It counts until its
//! statement has written its text. If it gets a name, it counts until the end of the round of its loop. In a
//! `namespace()`, it counts until it is replaced.

use std::cell::RefCell;
use std::io;

use minijinja::value::ValueKind;
use minijinja::{Error, ErrorKind, Value};

use super::lists::Sum;
use super::namespace::Namespace;

/// The kind of the errors of this module. They quote no value.
pub(super) const EXCEEDED: ErrorKind = ErrorKind::WriteFailure;

/// The unit of the limits. It is low in unit tests, so that they reach them quickly.
const UNIT_BYTES: usize = if cfg!(test) { 64 << 10 } else { 16 << 20 };
/// What each entry adds to the size of the entries, besides its key and its value.
const ENTRY_BYTES: usize = 64;
/// The memory of any value, and what a list and a mapping need in addition.
pub(super) const VALUE_BYTES: usize = size_of::<Value>();
pub(super) const LIST_BYTES: usize = 48;
const MAP_BYTES: usize = 384;
/// Twice that of a stored value.
const DEPTH_MAX: usize = 256;

thread_local! {
    static METER: RefCell<Meter> = RefCell::default();
}

#[derive(Default)]
struct Meter {
    /// The limits: the text within one value, the file, and all values.
    text_max: usize,
    output_max: usize,
    used_max: usize,
    output: usize,
    used: usize,
    /// The part of `used` that outlasts the current statement.
    kept: usize,
    /// What namespaces hold, in addition to `used`.
    reserved: usize,
    rounds: Vec<Round>,
}

/// The counts at the start of a round of a loop.
struct Round {
    used: usize,
    kept: usize,
}

/// The size of a value, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Size {
    pub text: usize,
    /// The memory besides the text.
    pub structure: usize,
}

impl Size {
    pub fn of(value: &Value) -> Result<Size, Error> {
        Ok(Extent::of(value, 0)?.size)
    }

    pub fn of_text(text: usize) -> Size {
        Size { text, structure: 0 }
    }

    pub fn times(self, factor: usize) -> Size {
        Size { text: self.text.saturating_mul(factor), structure: self.structure.saturating_mul(factor) }
    }

    pub fn total(self) -> usize {
        self.text.saturating_add(self.structure)
    }

    /// Fails if a new value of this size would exceed a limit.
    pub fn check(self) -> Result<(), Error> {
        METER.with_borrow(|meter| {
            within(self.text, meter.text_max, "a text")?;
            within((meter.used + meter.reserved).saturating_add(self.total()), meter.used_max, "the values")
        })
    }

    /// Counts a new value of this size.
    pub fn count(self) -> Result<(), Error> {
        self.check()?;
        METER.with_borrow_mut(|meter| meter.used += self.total());
        Ok(())
    }
}

/// The result of measuring a value.
#[derive(Debug, Default)]
pub(super) struct Extent {
    pub size: Size,
    depth: usize,
    /// Whether it contains a namespace.
    may_change: bool,
}

impl Extent {
    /// Measures a value that is at this depth within another one.
    pub fn of(value: &Value, depth: usize) -> Result<Extent, Error> {
        let mut extent = Extent::default();
        extent.add(value, depth)?;
        Ok(extent)
    }

    fn reach(&mut self, depth: usize) -> Result<(), Error> {
        if depth > DEPTH_MAX {
            return Err(Error::new(EXCEEDED, format!("a value would be more than {DEPTH_MAX} levels deep")));
        }
        self.depth = self.depth.max(depth);
        Ok(())
    }

    /// Ends as soon as the value is too large: a list can repeat another one without end.
    pub fn add(&mut self, value: &Value, depth: usize) -> Result<(), Error> {
        if let Some(Sum { extent: known, .. }) = value.downcast_object_ref()
            && !known.may_change
        {
            self.reach(depth + known.depth)?;
            self.size.text += known.size.text;
            self.size.structure += known.size.structure;
            return self.size.check();
        }
        if let Some(namespace) = value.downcast_object_ref::<Namespace>() {
            namespace.note_depth(depth);
            self.may_change = true;
        }
        self.reach(depth)?;
        self.size.structure += VALUE_BYTES;
        match value.kind() {
            ValueKind::Seq | ValueKind::Iterable => {
                self.size.structure += LIST_BYTES;
                value.try_iter()?.try_for_each(|item| self.add(&item, depth + 1))?;
            }
            ValueKind::Map => {
                self.size.structure += MAP_BYTES;
                for name in value.try_iter().into_iter().flatten() {
                    self.add(&name, depth + 1)?;
                    self.add(&value.get_item(&name)?, depth + 1)?;
                }
            }
            ValueKind::Plain => self.size.text += value.to_string().len(),
            _ => self.size.text += value.as_str().map_or(0, str::len),
        }
        self.size.check()
    }
}

/// Memory that counts until this is dropped.
#[derive(Debug)]
pub(super) struct Reservation(Size);

impl Reservation {
    pub fn new(size: Size) -> Reservation {
        METER.with_borrow_mut(|meter| meter.reserved += size.total());
        Reservation(size)
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        METER.with_borrow_mut(|meter| meter.reserved = meter.reserved.saturating_sub(self.0.total()));
    }
}

fn within(bytes: usize, max: usize, what: &str) -> Result<(), Error> {
    if bytes > max {
        return Err(Error::new(EXCEEDED, format!("{what} would have more than {} MiB", max >> 20)));
    }
    Ok(())
}

/// Starts a rendering on this thread. The limits grow with the sizes of its entries.
pub(super) fn start(entries: impl Iterator<Item = usize>) {
    let unit = UNIT_BYTES + 2 * entries.map(|bytes| bytes + ENTRY_BYTES).sum::<usize>();
    METER.set(Meter { text_max: unit, output_max: 4 * unit, used_max: 8 * unit, ..Meter::default() });
}

/// Counts a new value, and returns it.
pub(super) fn made(value: Value) -> Result<Value, Error> {
    Size::of(&value)?.count()?;
    Ok(value)
}

/// Counts text for the file or for a block. That ends a statement.
pub(super) fn write(bytes: usize) -> Result<(), Error> {
    METER.with_borrow_mut(|meter| {
        meter.used = meter.kept;
        meter.output += bytes;
        within(meter.output, meter.output_max, "the file")
    })
}

/// The values so far outlast their statement.
pub(super) fn keep() {
    METER.with_borrow_mut(|meter| meter.kept = meter.used);
}

pub(super) fn begin_round() {
    METER.with_borrow_mut(|meter| {
        meter.rounds.push(Round { used: meter.used, kept: meter.kept });
        meter.kept = meter.used;
    });
}

/// MiniJinja drops the names of the round.
pub(super) fn end_round() {
    METER.with_borrow_mut(|meter| {
        let start = meter.rounds.pop().expect("the round has begun");
        meter.used = start.used;
        meter.kept = start.kept;
    });
}

/// Checks a value before it is copied. It may have grown since it was counted, if it contains a namespace.
pub(super) fn check_again(value: &Value) -> Result<(), Error> {
    if value.as_object().is_some() && METER.with_borrow(|meter| meter.reserved > 0) {
        Size::of(value)?;
    }
    Ok(())
}

/// A text that cannot grow beyond the limit.
#[derive(Default)]
pub(super) struct Text {
    bytes: Vec<u8>,
    refusal: Option<Error>,
}

impl Text {
    pub fn finish(self) -> Result<String, Error> {
        self.refusal.map_or_else(|| Ok(String::from_utf8(self.bytes).expect("only text was written")), Err)
    }
}

impl io::Write for Text {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Err(refusal) = Size::of_text(self.bytes.len() + bytes.len()).check() {
            self.refusal = Some(refusal);
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        self.bytes.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
