//! Text that must be UTF-8, and quotations in messages.

/// The place of the first byte that is not UTF-8.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "line {line} is not valid UTF-8 at byte {byte}: save it as UTF-8 (Windows-1252 and Latin-1 are other encodings)"
)]
pub struct NotText {
    line: usize,
    byte: usize,
}

/// The text of bytes that must be UTF-8, like the body of a request, without a byte order mark at its start. Files can
/// have other encodings: see [`Encoding`](super::Encoding).
pub fn text(bytes: &[u8]) -> Result<&str, NotText> {
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    std::str::from_utf8(bytes).map_err(|error| {
        let good = &bytes[..error.valid_up_to()];
        let line_start = good.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let line = 1 + good.iter().filter(|byte| **byte == b'\n').count();
        NotText { line, byte: good.len() - line_start + 1 }
    })
}

/// A message in which each quotation has at most a line of text. Parsers quote all of what they did not expect.
pub fn with_short_quotes(message: &str) -> String {
    let (mut short, mut rest) = (String::new(), message);
    while let Some(open) = rest.find(['"', '`']) {
        let (quote, quoted) = (rest.as_bytes()[open], &rest[open + 1..]);
        let mut is_escaped = false;
        let closes = |byte: u8| {
            let was_escaped = std::mem::take(&mut is_escaped);
            is_escaped = !was_escaped && quote == b'"' && byte == b'\\';
            !was_escaped && byte == quote
        };
        let Some(close) = quoted.bytes().position(closes) else { break };
        // Backticks also quote the commands that a message recommends.
        let chars_max = if quote == b'"' { 100 } else { 200 };
        short.push_str(&rest[..=open]);
        match quoted[..close].char_indices().nth(chars_max) {
            Some((cut, _)) => short.extend([&quoted[..cut], "…"]),
            None => short.push_str(&quoted[..close]),
        }
        short.push(quote.into());
        rest = &quoted[close + 1..];
    }
    short.push_str(rest);
    // Text without quotes, or with quotes of its own.
    if short.len() > MESSAGE_BYTES_MAX {
        let kept = MESSAGE_BYTES_MAX / 4;
        short.replace_range(short.floor_char_boundary(kept)..short.ceil_char_boundary(short.len() - kept), " … ");
    }
    short
}

/// More than the longest key, or the errors of five nodes, need.
const MESSAGE_BYTES_MAX: usize = 1600;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_quotes_at_most_a_line() {
        let long = "ä".repeat(5_000);
        for kept in ["", "no \"quote", r#"invalid "a\"b": run `confman x`"#] {
            assert_eq!(with_short_quotes(kept), kept);
        }
        assert_eq!(with_short_quotes(&format!("key \"{long}\" twice")), format!("key \"{}…\" twice", "ä".repeat(100)));
        for message in [
            format!("field `{long}`: remove it"),
            format!("{long}: remove it"),
            format!("{}: remove it", "``".repeat(9_000)),
        ] {
            let short = with_short_quotes(&message);
            assert!(short.len() < 900 && short.ends_with(": remove it"), "{short}");
        }
    }

    #[test]
    fn a_byte_order_mark_is_skipped_and_other_encodings_are_refused() {
        assert_eq!(text(b"\xef\xbb\xbfa\r\nb"), Ok("a\r\nb"));
        assert_eq!(text("\u{feff}".as_bytes()), Ok(""));
        // Further byte order marks, and zeros, are text.
        assert_eq!(text("\u{feff}\u{feff}a\0b".as_bytes()), Ok("\u{feff}a\0b"));
        assert_eq!(text(b"\xff\xfea\0"), Err(NotText { line: 1, byte: 1 }));
        assert_eq!(text(b"M\xfcller"), Err(NotText { line: 1, byte: 2 }));
        assert_eq!(text(b"\xef\xbb\xbfa\n\nb=\xe4"), Err(NotText { line: 3, byte: 3 }));
    }
}
