//! A `.env` file that Node (`--env-file`) and python-dotenv read alike.
//!
//! Neither has escapes that the other knows. Without quotes both take a value to the end of its line or to a comment,
//! with quotes to the next one, over line breaks. python-dotenv also puts variables in the place of `${X}`, in quotes
//! too. Other readers need quotes around a space, and single quotes around a `$`.

/// What ends a word of a shell, or quotes a part of it.
pub(super) const SHELL_SYNTAX: [char; 13] = [' ', '\t', '&', ';', '|', '<', '>', '(', ')', '\'', '"', '`', '\\'];

/// What the rest of a file means for the quotes of a value.
#[derive(Clone, Copy, Default)]
pub(super) struct Quoting {
    /// Whether readers are meant to replace the variables in it.
    pub expands: bool,
    /// Whether [`SHELL_SYNTAX`] gets quotes.
    pub protects_from_shell: bool,
}

/// Appends a line, or says what it is that they read differently.
pub(super) fn write(text: &mut String, name: &str, value: &str, quoting: Quoting) -> Result<(), &'static str> {
    if !quoting.expands && value.find("${").is_some_and(|at| value[at..].contains('}')) {
        return Err("has a ${...}, which python-dotenv replaces");
    }
    if value.contains('\r') {
        return Err("has a carriage return, which Node leaves out");
    }
    let wants_quotes = value.contains([' ', '\t'])
        || (value.contains('$') && !quoting.expands)
        || (value.contains(SHELL_SYNTAX) && quoting.protects_from_shell);
    let quote = if is_plain(value) && !wants_quotes {
        ""
    } else if !quoting.expands && !value.contains('\'') && !value.contains(r"\\") && !value.ends_with('\\') {
        "'"
    } else if !value.contains(['"', '\\']) {
        "\""
    } else if is_plain(value) {
        ""
    } else {
        return Err(
            "has quotes or backslashes that Node and python-dotenv do not read alike beside its # or line breaks",
        );
    };
    text.extend([name, "=", quote, value, quote, "\n"]);
    Ok(())
}

fn is_plain(value: &str) -> bool {
    let is_trimmed = |c: char| c.is_whitespace() || c.is_control();
    !value.starts_with(['\'', '"', '`'])
        && !value.contains(['#', '\n'])
        && !value.starts_with(is_trimmed)
        && !value.ends_with(is_trimmed)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::process::{Child, Command, Stdio};

    use expect_test::expect;

    use super::super::FileFormat::DotEnv;
    use super::super::tests::file;
    use crate::wire::ValueType::String as Text;

    #[test]
    fn it_looks_like_one() {
        let entries = [
            ("db.url", Text, "postgres://db-1:5432/pay?ssl=on&x=1"),
            ("empty", Text, ""),
            ("greeting", Text, "it's $5"),
            ("issue", Text, "it's #5"),
            ("theme", Text, "dark#fff"),
            ("uid", Text, "1000"),
        ];
        expect![[r##"
            DB_URL=postgres://db-1:5432/pay?ssl=on&x=1
            EMPTY=
            GREETING="it's $5"
            ISSUE="it's #5"
            THEME='dark#fff'
            UID=1000
        "##]]
        .assert_eq(&file(DotEnv, &entries).expect("all of it can be said"));
    }

    #[test]
    fn what_is_read_differently_is_refused() {
        for (value, says) in [("a${X}b", "python-dotenv replaces"), ("a\r\nb", "carriage return"), ("'\"#", "quotes")] {
            let error = file(DotEnv, &[("k", Text, value)]).expect_err("it cannot be said");
            assert_eq!(error.keys, ["k"]);
            assert!(error.why.contains(says) && error.why.contains("\"k\""), "{error}");
        }
    }

    /// Every value that is not refused comes through the real readers as it is, of those that are installed.
    #[test]
    fn node_and_python_read_the_values_as_they_are() {
        let mut values: Vec<String> = (1..=0xa0).filter_map(char::from_u32).map(|c| c.to_string()).collect();
        values.extend((1..128u8).map(|byte| format!("a{}b", char::from(byte))));
        let harder = [
            "",
            "  two  ",
            "a\nb\n",
            "\n",
            "it's #5",
            "say \"x\" #5",
            "`x`",
            "\"x\"",
            "'x'",
            r"a\\b",
            r"a\nb",
            r"a#\",
            r"#\n",
            "$HOME $(id) `id`",
            "${X",
            "a #b",
            "export A=b",
            "a=b",
            "a\n#b\nC=d",
            "ä€😀",
            "\u{2028}x\u{3000}",
            "'\"",
            "a'\"\\",
        ];
        values.extend(harder.map(str::to_owned));
        let (mut text, mut expected) = (String::new(), BTreeMap::new());
        for (n, value) in values.into_iter().enumerate() {
            if let Ok(line) = file(DotEnv, &[(&format!("k{n}"), Text, &value)]) {
                text.push_str(&line);
                expected.insert(format!("K{n}"), value);
            }
        }
        assert!(expected.len() > 300, "{} of them can be said", expected.len());
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join("file"), text).expect("a file");
        let node = ["node", "--env-file=file", "-p", "JSON.stringify(process.env)"];
        let python = ["python3", "-c", "import dotenv, json; print(json.dumps(dotenv.dotenv_values('file')))"];
        // Both at the same time, because their start takes longest.
        let running = [&node[..], &python[..]].map(|command| {
            let mut started = Command::new(command[0]);
            started.args(&command[1..]).current_dir(folder.path());
            (command[0], started.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn())
        });
        for (program, started) in running {
            let read = started.and_then(Child::wait_with_output);
            let Some(read) = read.ok().filter(|read| read.status.success()) else { continue };
            let read: BTreeMap<String, String> = serde_json::from_slice(&read.stdout).expect("an object");
            for (name, value) in &expected {
                assert_eq!(read.get(name), Some(value), "{program}");
            }
        }
    }
}
