//! The format of `java.util.Properties`, as documented for its method `load`.

use super::{Budget, Leaf, Unreadable};

pub(super) const INVALID_ESCAPE: &str = r"invalid \u escape: expected four hexadecimal digits of a character";
const SHORT_LIST: &str = "Spring reads [] as a list only in a file: remove the brackets, or write [0], [1] and so on";

/// The items of each document. Spring separates documents with `#---`, which is a comment for Java.
pub(super) fn documents(from: &str, budget: &mut Budget) -> Result<Vec<Vec<Leaf>>, Unreadable> {
    let skipped = [' ', '\t', '\x0c'];
    let from = from.replace("\r\n", "\n");
    let (mut lines, mut documents, mut leaves) = ((1..).zip(from.split(['\n', '\r'])), Vec::new(), Vec::<Leaf>::new());
    let mut comment_before = None;
    while let Some((number, line)) = lines.next() {
        let mut part = line.trim_start_matches(skipped);
        let comment = part.chars().next().filter(|c| ['#', '!'].contains(c));
        // Within a block of comments, Spring reads the separator as a comment too.
        if comment.is_some() && comment != comment_before && line.trim_end().get(1..) == Some("---") {
            if !leaves.is_empty() {
                // A file can have a million documents of one item, and an empty vector would grow to room for four.
                documents.push(std::mem::replace(&mut leaves, Vec::with_capacity(1)));
            }
            continue;
        }
        if comment.is_some() && leaves.is_empty() {
            // A comment before the first item of a document cancels the separator.
            leaves = documents.pop().unwrap_or_default();
        }
        comment_before = comment;
        if part.is_empty() || part == "\\" || comment.is_some() {
            continue;
        }
        let mut logical = String::new();
        while (part.len() - part.trim_end_matches('\\').len()) % 2 == 1 {
            logical.push_str(&part[..part.len() - 1]);
            part = lines.next().map_or("", |(_, next)| next.trim_start_matches(skipped));
        }
        logical.push_str(part);
        let mut is_escaped = false;
        let end = logical.find(|c: char| {
            let ends = !is_escaped && (['=', ':'].contains(&c) || skipped.contains(&c));
            is_escaped = c == '\\' && !is_escaped;
            ends
        });
        let (key, rest) = logical.split_at(end.unwrap_or(logical.len()));
        let rest = rest.trim_start_matches(skipped);
        let value = rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start_matches(skipped);
        let invalid = || INVALID_ESCAPE.to_owned();
        let leaf = match unescaped(key) {
            Some(key) if super::is_unusual(&key) && !rest.starts_with(['=', ':']) => {
                Leaf::text(number, key, Err("a name with such characters requires = after it".to_owned()))
            }
            Some(key) => Leaf::text(number, key, unescaped(value).ok_or_else(invalid)),
            None => Leaf::text(number, key.to_owned(), Err(invalid())),
        };
        let warning = leaf.key.ends_with("[]").then_some(SHORT_LIST);
        leaves.push(budget.admit(leaf.with_warning(warning))?);
    }
    documents.push(leaves);
    Ok(documents)
}

/// Resolves the escapes of Java properties.
fn unescaped(text: &str) -> Option<String> {
    let (mut units, mut chars) = (Vec::new(), text.chars());
    while let Some(c) = chars.next() {
        let c = match c {
            '\\' => match chars.next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'f' => '\x0c',
                'u' => {
                    let digits: String = chars.by_ref().take(4).collect();
                    let is_whole = digits.len() == 4 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
                    units.push(u16::from_str_radix(&digits, 16).ok().filter(|_| is_whole)?);
                    continue;
                }
                other => other,
            },
            c => c,
        };
        units.extend_from_slice(c.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16(&units).ok()
}
