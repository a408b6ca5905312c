//! `java.util.Properties`, as its `load` reads them: only ASCII, so that it is the same to readers of ISO-8859-1 (all
//! before Java 9, and a stream still) and of UTF-8.

use std::fmt::Write;

/// Appends a line. Everything can be said.
pub(super) fn write(text: &mut String, key: &str, value: &str) {
    escape(text, key, |_, c| " :=#!".contains(c));
    text.push('=');
    // Spaces at the beginning are skipped.
    escape(text, value, |at, c| at == 0 && c == ' ');
    text.push('\n');
}

fn escape(text: &mut String, part: &str, is_special: fn(usize, char) -> bool) {
    for (at, c) in part.chars().enumerate() {
        match c {
            c if is_special(at, c) => text.extend(['\\', c]),
            '\\' => text.push_str(r"\\"),
            '\n' => text.push_str(r"\n"),
            '\r' => text.push_str(r"\r"),
            '\t' => text.push_str(r"\t"),
            '\x0c' => text.push_str(r"\f"),
            ' '..='~' => text.push(c),
            c => {
                for unit in c.encode_utf16(&mut [0; 2]) {
                    let _ = write!(text, "\\u{unit:04x}");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::super::FileFormat::Properties;
    use super::super::tests::file;
    use crate::wire::ValueType::String as Text;

    #[test]
    fn it_looks_like_properties() {
        let entries = [("db.url", Text, "jdbc:x://y?a=b#c"), ("name", Text, " Zoë\n"), ("ns:key", Text, "")];
        expect![[r"
            db.url=jdbc:x://y?a=b#c
            name=\ Zo\u00eb\n
            ns\:key=
        "]]
        .assert_eq(&file(Properties, &entries).expect("everything can be said"));
    }
}
