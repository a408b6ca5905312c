//! Assignments of the POSIX shell (XCU 2.9.1), one for each key.
//!
//! `docker --env-file` knows no quotes: it takes all that follows `=`, to the end of the line. So a value stands as it
//! is wherever the shell leaves it as it is too, and in single quotes otherwise (XCU 2.2.2): there nothing means
//! anything but the quote itself, which is written `'\''`. A line break within them is one. Other readers of such
//! files (systemd, Node) do not know that, so an apostrophe stands in double quotes wherever nothing means anything
//! there either (XCU 2.2.3).

use std::collections::BTreeMap;

use super::Unrepresentable;
use crate::wire::Labels;

/// The variables that a namespace becomes, key by key.
#[derive(Default)]
pub struct Variables {
    /// Of which key each is.
    keys: BTreeMap<String, String>,
}

impl Variables {
    /// The name and the value of the label with which a key like `TF_VAR_region` is its own variable.
    #[doc(hidden)]
    pub const KEEP: (&str, &str) = ("env.name", "keep");

    /// Whether shells take a key as the name of a variable.
    #[doc(hidden)]
    pub fn is_name(key: &str) -> bool {
        variable(key).is_ok_and(|name| name.eq_ignore_ascii_case(key))
    }

    /// Whether the labels of an entry say that its key is its variable.
    #[doc(hidden)]
    pub fn keeps_name(labels: Option<&Labels>) -> bool {
        let (name, value) = Variables::KEEP;
        labels.and_then(|labels| labels.get(name)).is_some_and(|found| found == value)
    }

    /// These labels with [`Variables::KEEP`], unless they have another value for it.
    #[doc(hidden)]
    pub fn with_kept_name(labels: Option<Labels>) -> Labels {
        let (name, value) = Variables::KEEP;
        let mut labels = labels.unwrap_or_default();
        labels.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        labels
    }

    /// The variable of an entry. The error says why there is none.
    #[doc(hidden)]
    pub fn name_of(key: &str, keeps_name: bool) -> Result<String, String> {
        if keeps_name && Variables::is_name(key) { Ok(key.to_owned()) } else { variable(key) }
    }

    /// The variable of a key. The error says why there is none.
    #[doc(hidden)]
    pub fn name(key: &str) -> Result<String, String> {
        variable(key)
    }

    /// Whether a key would set a variable of the system only because it is renamed.
    #[doc(hidden)]
    pub fn is_of_system(name: &str, key: &str) -> bool {
        name != key && OF_SYSTEM.contains(&name)
    }

    /// The name of the next entry's variable, whose value is the entry's.
    pub fn add(&mut self, key: &str, value: &str) -> Result<String, Unrepresentable> {
        self.add_named(key, false, value)
    }

    pub(super) fn add_named(&mut self, key: &str, keeps_name: bool, value: &str) -> Result<String, Unrepresentable> {
        let unrepresentable = |why: String| Unrepresentable { keys: vec![key.to_owned()], why };
        let mut name = Variables::name_of(key, keeps_name).map_err(unrepresentable)?;
        if Variables::is_of_system(&name, key) {
            name.make_ascii_lowercase();
        }
        if let Some(other) = self.keys.insert(name.clone(), key.to_owned()) {
            let why = format!("the keys {other:?} and {key:?} would be one variable, {name}");
            return Err(Unrepresentable { keys: vec![other, key.to_owned()], why });
        }
        if value.contains('\0') {
            return Err(unrepresentable(format!(
                "the value of the key {key:?} has a zero byte, which ends a variable"
            )));
        }
        Ok(name)
    }
}

/// The variable of a key: upper case, and `_` for what a name cannot have. The error says why there is none.
fn variable(key: &str) -> Result<String, String> {
    let upper = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_uppercase() } else { '_' };
    let name: String = key.chars().map(upper).collect();
    if name.starts_with(|c: char| c.is_ascii_digit()) {
        return Err(format!("the key {key:?} is not a valid variable name: it starts with a digit"));
    }
    if name.bytes().all(|byte| byte == b'_') {
        return Err(format!("the key {key:?} is not a valid variable name: it has no letter or digit"));
    }
    Ok(name)
}

/// The variables with which the system finds programs, libraries and files. Only a key with that very name sets one.
#[rustfmt::skip]
const OF_SYSTEM: &[&str] = &[
    "BASH_ENV", "DYLD_INSERT_LIBRARIES", "DYLD_LIBRARY_PATH", "HOME", "IFS", "LD_AUDIT", "LD_LIBRARY_PATH", "LD_PRELOAD",
    "PATH", "PWD", "SHELL",
];

/// Variables that bash or dash do not set, or not to what they are told to. bash as `sh` reads no further behind some.
#[rustfmt::skip]
const OF_SHELLS: &[&str] = &[
    "BASHOPTS", "BASHPID", "BASH_ALIASES", "BASH_ARGC", "BASH_ARGV", "BASH_ARGV0", "BASH_CMDS", "BASH_LINENO",
    "BASH_SOURCE", "BASH_SUBSHELL", "BASH_VERSINFO", "COMP_WORDBREAKS", "DIRSTACK", "EPOCHREALTIME", "EPOCHSECONDS",
    "EUID", "FUNCNAME", "GROUPS", "HISTCMD", "LINENO", "OPTIND", "PIPESTATUS", "PPID", "RANDOM", "SECONDS", "SHELLOPTS",
    "SHLVL", "SRANDOM", "UID",
];

/// Whether shells set a variable that a file of theirs sets; the error says why not.
pub(super) fn settable(key: &str, name: &str) -> Result<(), String> {
    if OF_SHELLS.contains(&name) {
        return Err(format!("the key {key:?} would be the variable {name}, which shells keep for themselves"));
    }
    Ok(())
}

/// Appends a line.
pub(super) fn write(text: &mut String, name: &str, value: &str) {
    text.push_str(name);
    text.push('=');
    if is_plain(value) {
        text.push_str(value);
    } else if value.contains('\'') && !value.contains(['"', '$', '`', '\\']) {
        text.extend(["\"", value, "\""]);
    } else {
        text.push('\'');
        text.push_str(&value.replace('\'', r"'\''"));
        text.push('\'');
    }
    text.push('\n');
}

/// Whether the shell takes it as it stands: in an assignment words are not split and names of files are not looked for
/// (XCU 2.9.1), but a `~` may become a folder.
fn is_plain(value: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_-.,:/@%+=*?[]".contains(&byte);
    // A `#` within a word begins no comment.
    value.bytes().enumerate().all(|(at, byte)| is_plain(byte) || (byte == b'#' && at > 0))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use expect_test::expect;

    use super::super::FileFormat::Env;
    use super::super::tests::file;
    use crate::wire::ValueType::{Boolean, Json, Number, String as Text};

    #[test]
    fn plain_values_are_plain() {
        let entries = [
            ("db.url", Text, "postgres://db-1:5432/pay?ssl=on&x=1"),
            ("db/pool-size", Number, "10"),
            ("empty", Text, ""),
            ("feature:x", Boolean, "true"),
            ("greeting", Text, "it's"),
            ("greeting-of-5", Text, "it's $5"),
            ("limits", Json, r#"{"perDay":100}"#),
            ("theme", Text, "dark#fff"),
            ("url", Text, "http://x/y?a=b"),
        ];
        expect![[r#"
            DB_URL='postgres://db-1:5432/pay?ssl=on&x=1'
            DB_POOL_SIZE=10
            EMPTY=
            FEATURE_X=true
            GREETING="it's"
            GREETING_OF_5='it'\''s $5'
            LIMITS='{"perDay":100}'
            THEME=dark#fff
            URL=http://x/y?a=b
        "#]]
        .assert_eq(&file(Env, &entries).expect("all of it can be said"));
    }

    #[test]
    fn a_key_without_a_variable_of_its_own_is_named() {
        let why = |entries: &[_]| file(Env, entries).expect_err("it cannot be said");
        let collision = why(&[("db-url", Text, "a"), ("db.url", Text, "b")]);
        assert_eq!(collision.keys, ["db-url", "db.url"]);
        assert_eq!(collision.to_string(), r#"the keys "db-url" and "db.url" would be one variable, DB_URL"#);
        for (key, value, says) in
            [("9.lives", "a", "digit"), ("-", "a", "letter"), ("k", "a\0b", "zero byte"), ("uid", "5", "UID")]
        {
            let error = why(&[(key, Text, value)]);
            assert_eq!(error.keys, [key]);
            assert!(error.why.contains(says) && error.why.contains(key), "{error}");
        }
    }

    /// Every value comes through a real shell as it is, in each there is.
    #[test]
    fn a_shell_reads_the_values_as_they_are() {
        let mut values: Vec<String> = (1..128u8).map(|byte| char::from(byte).to_string()).collect();
        values.extend((1..128u8).map(|byte| format!("a{}b", char::from(byte))));
        let harder = [
            "",
            " ",
            "  two  ",
            "a\nb\n",
            "\n",
            "\r\n",
            "'",
            "''",
            r"'\''",
            "it's! #5 * ~ a\nb",
            r#""$HOME" `id` $(id) ${X}"#,
            "~",
            "a:~",
            "~root",
            "a=~",
            "#no comment",
            "a #b",
            "*",
            "/etc/*",
            "[a-z]?",
            "{a,b}",
            "a\\",
            "\\n",
            "!x",
            "(a b)",
            "a;b|c&d",
            "<a>",
            "ä€😀",
            "\u{a0}",
            "-n",
            "-e x",
            "export A=b",
            "\u{7f}",
        ];
        values.extend(harder.map(str::to_owned));
        let entries: Vec<(String, &String)> =
            values.iter().enumerate().map(|(n, value)| (format!("k{n}"), value)).collect();
        let entries: Vec<_> = entries.iter().map(|(key, value)| (key.as_str(), Text, value.as_str())).collect();
        let text = file(Env, &entries).expect("all of it can be said");
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join("file"), text).expect("a file");
        for shell in ["sh", "bash", "dash", "zsh", "ksh", "busybox"] {
            let mut command = Command::new(shell);
            if shell == "busybox" {
                command.arg("sh");
            }
            let script = "set -a; . ./file; exec env -0";
            let output = match command.args(["-c", script]).current_dir(folder.path()).output() {
                Ok(output) => output,
                Err(_) if shell != "sh" => continue,
                Err(error) => panic!("there is no sh: {error}"),
            };
            assert!(output.status.success(), "{shell}: {}", String::from_utf8_lossy(&output.stderr));
            let printed = String::from_utf8(output.stdout).expect("UTF-8");
            let printed: std::collections::BTreeMap<&str, &str> =
                printed.split('\0').filter_map(|line| line.split_once('=')).collect();
            for (n, value) in values.iter().enumerate() {
                assert_eq!(printed.get(format!("K{n}").as_str()), Some(&value.as_str()), "{shell} {value:?}");
            }
        }
    }
}
