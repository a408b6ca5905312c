//! The lines in which two long texts differ.

use std::time::{Duration, Instant};

use similar::{Algorithm, DiffTag};

/// The number of equal lines that are shown around the changed ones.
const CONTEXT_LINES: usize = 2;
/// After this time, the rest of two texts is shown as removed and added.
const SEARCH_TIME: Duration = Duration::from_secs(1);
/// A longer line is compared in pieces.
const LINE_BYTES_MAX: usize = 200;
/// Texts with at most this many lines each are shown whole.
const SHORT_LINES: usize = 8;

/// `+`, `-` or a space, and a text.
pub(crate) type Line<'a> = (char, &'a str);

/// Stands for equal lines that are left out.
pub(crate) const GAP: Line<'static> = (' ', "  ...");

/// The lines of a text. A long one is divided after each comma and each escaped line break.
pub(crate) fn pieces(text: &str) -> Vec<&str> {
    let mut all = Vec::new();
    for line in text.split('\n') {
        if line.len() <= LINE_BYTES_MAX {
            all.push(line);
        } else {
            all.extend(line.split_inclusive("\\n").flat_map(|part| part.split_inclusive(',')));
        }
    }
    all
}

/// The difference of two values, unless both are short, or equal.
pub(crate) fn of_long<'a>(old: &'a str, new: &'a str) -> Option<Vec<Line<'a>>> {
    let (old, new) = (pieces(old), pieces(new));
    (old.len().max(new.len()) > SHORT_LINES).then(|| lines(&old, &new))
}

/// The difference of two values under a heading, if one has several lines. A cell of a table cannot show that.
pub(crate) fn section(heading: &str, old: &str, new: &str) -> String {
    if old == new || ![old, new].iter().any(|value| value.trim_end().contains('\n')) {
        return String::new();
    }
    let [old, new] = [old, new].map(|value| if value.is_empty() { Vec::new() } else { pieces(value) });
    let mut text = format!("\n{heading}\n");
    text.extend(lines(&old, &new).iter().map(|(sign, line)| format!("{sign} {line}\n")));
    text
}

/// The first line, the lines that differ, and a few equal ones around those.
pub(crate) fn lines<'a>(old: &[&'a str], new: &[&'a str]) -> Vec<Line<'a>> {
    let ops = similar::capture_diff_slices_deadline(Algorithm::Myers, old, new, Some(Instant::now() + SEARCH_TIME));
    let (mut lines, mut shown) = (Vec::new(), 0);
    for (tag, in_old, in_new) in
        similar::group_diff_ops(ops, CONTEXT_LINES).iter().flatten().map(|op| op.as_tag_tuple())
    {
        if shown == 0 && in_old.start > 0 && tag == DiffTag::Equal {
            lines.push((' ', old[0]));
            shown = 1;
        }
        match &old[shown.min(in_old.start)..in_old.start] {
            [] => {}
            [only] => lines.push((' ', *only)),
            _ => lines.push(GAP),
        }
        shown = shown.max(in_old.end);
        let sign = if tag == DiffTag::Equal { ' ' } else { '-' };
        lines.extend(old[in_old].iter().map(|line| (sign, *line)));
        if tag != DiffTag::Equal {
            lines.extend(new[in_new].iter().map(|line| ('+', *line)));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(old: &str, new: &str) -> Option<String> {
        of_long(old, new)
            .map(|lines| Vec::from_iter(lines.iter().map(|(sign, line)| format!("{sign}{line}"))).join("|"))
    }

    #[test]
    fn only_the_surroundings_of_each_change_are_shown() {
        let old = String::from_iter((0..300).map(|n| format!("{n}\n")));
        let new = old.replace("\n10\n", "\nten\n").replace("\n290\n", "\n");
        let expected = " 0|   ...| 8| 9|-10|+ten| 11| 12|   ...| 288| 289|-290| 291| 292";
        assert_eq!(shown(&old, &new).as_deref(), Some(expected));
        assert_eq!(shown("a\nb", "a\nc"), None);
        let (old, new) = (old.replace('\n', ","), old.replace("\n150\n", "\nx\n").replace('\n', ","));
        assert_eq!(shown(&old, &new).as_deref(), Some(" 0,|   ...| 148,| 149,|-150,|+x,| 151,| 152,"));
    }
}
