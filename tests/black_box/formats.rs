//! `confman import` and `export` with the formats of other programs: round trips, `--prune` and `--strict`.

use crate::cli::{addresses, confman, expect_code, run};
use crate::support::{ADMIN, Cluster};

struct User(Cluster);

impl User {
    fn new() -> User {
        User(Cluster::start(1, ""))
    }

    /// Standard output and standard error.
    #[track_caller]
    fn run(&self, arguments: &[&str], code: i32) -> (String, String) {
        let output = confman(&addresses(&self.0), ADMIN, arguments).output().expect("it runs");
        expect_code(&output, code);
        (String::from_utf8(output.stdout).expect("UTF-8"), String::from_utf8(output.stderr).expect("UTF-8"))
    }

    #[track_caller]
    fn import(&self, name: &str, text: impl AsRef<[u8]>, options: &[&str], code: i32) -> (String, String) {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join(name);
        std::fs::write(&path, text).expect("a file");
        self.run(&[&["import", path.to_str().expect("UTF-8"), "-n", "app"], options].concat(), code)
    }

    fn get(&self, key: &str) -> String {
        self.run(&["get", "app", key], 0).0
    }
}

#[test]
fn an_import_of_an_export_changes_nothing_or_the_export_says_so() {
    let user = User::new();
    for (key, value_type, value) in [
        ("limits", "json", r#"{"per day": 1e6, "a": {"b": null}}"#),
        ("limits.a", "number", "1e6"),
        ("list", "json", "[1,  2]"),
        ("nothing", "json", "null"),
        ("quoted", "json", r#""5""#),
        ("ready", "boolean", "true"),
        ("rules", "yaml", "a: 1"),
        ("text", "string", "a=b;c"),
    ] {
        user.run(&["set", "app", key, value, "--type", value_type, "--label", "team:pay"], 0);
    }
    for format in ["properties", "yaml", "json", "consul", "etcd", "azure", "kubernetes", "ini"] {
        if format == "ini" {
            assert!(user.run(&["export", "app", "--format", format], 3).1.contains("\"quoted\""));
            user.run(&["delete", "app", "quoted"], 0);
        }
        let (file, notes) = user.run(&["export", "app", "--format", format], 0);
        assert!(notes.contains("another namespace loses the types of: "), "{format}: {notes}");
        assert!(!notes.contains("an import changes") && !notes.contains("does not restore"), "{format}: {notes}");
        assert_eq!(user.import("file", file, &["--format", format, "--prune"], 0).0, "", "{format}");
    }
    for format in ["env", "dotenv"] {
        let (file, notes) = user.run(&["export", "app", "--format", format], 0);
        assert!(notes.contains("has the names of the variables for: limits, limits.a"), "{format}: {notes}");
        assert_eq!(user.import(".env", file, &["--prune"], 0).0, "", "{format}");
    }
    assert_eq!(user.import(".env", "TEXT=other\n", &[], 0).0, "updated\tapp\ttext\n");
    // A changed member changes the one entry.
    assert_eq!(user.import("a.yaml", "limits:\n  per day: 5\n", &[], 0).0, "updated\tapp\tlimits\n");
    assert_eq!(user.get("limits"), r#"{"per day":5}"#);
    assert!(user.import("a.yaml", "other:\n  per//day: 5\n", &[], 2).1.contains("line 2"));
    // An entry that is null is replaced by its members.
    assert_eq!(user.import("a.yaml", "nothing:\n  a: 5\n", &[], 0).0, "created\tapp\tnothing.a\n");
    let notes = user.import("a.properties", "limits.a=5\nready=maybe\n", &[], 3).1;
    assert!(notes.contains("app/ready: the entry has the type boolean") && !notes.contains("limits.a"), "{notes}");
    assert_eq!(user.get("ready"), "true");
}

#[test]
fn prune_refuses_empty_and_partial_files() {
    let user = User::new();
    user.0.set("app", "keep", "1");
    let header = r#""header":{"cluster_id":1,"revision":4}"#;
    for (name, text, says) in [
        ("file", String::new(), "--allow-empty"),
        ("a.yaml", "# keep: 1\n".to_owned(), "--allow-empty"),
        ("a.yaml", "{}\n".to_owned(), "--allow-empty"),
        ("file", format!("{{{header}}}"), "--allow-empty"),
        ("file", format!(r#"{{{header},"kvs":[{{"key":"YQ==","value":"MQ=="}}],"more":true}}"#), "only a part"),
        ("file", format!(r#"{{{header},"count":3}}"#), "only a part"),
        ("file", r#"{"items":[{"key":"a","value":"","label":null}],"@nextLink":"/kv"}"#.to_owned(), "only a part"),
        ("file", "apiVersion: v1\nkind: List\nmetadata: {continue: x}\nitems: []\n".to_owned(), "only a part"),
    ] {
        let error = user.import(name, &text, &["--prune"], 2).1;
        assert!(error.contains(says), "{text}: {error}");
    }
    assert_eq!(user.import("a.yaml", "", &["--prune", "--allow-empty"], 0).0, "deleted\tapp\tkeep\n");
}

#[test]
fn warnings_have_their_line_and_strict_refuses_them() {
    let user = User::new();
    let text = "file:\n  mode: 0644\n";
    assert!(user.import("a.yaml", text, &["--strict"], 2).1.contains("line 2: \"file.mode\""));
    user.run(&["get", "app", "file.mode"], 1);
    assert!(user.import("a.yaml", text, &[], 0).1.contains("warning: line 2: \"file.mode\": imported as a string"));
    let text = b"name=Zo\xeb\n#---\nspring.config.activate.on-profile=dev\nport=2\n";
    assert!(user.import("a.properties", text, &["--strict", "--encoding", "latin1"], 2).1.contains("--spring-profile"));
    user.import("a.properties", text, &["--strict", "--encoding", "latin1", "--spring-profile", "dev"], 0);
    assert_eq!((user.get("name"), user.get("port")), ("Zoë".to_owned(), "2".to_owned()));
}

#[test]
fn a_file_that_is_not_utf8_needs_a_byte_order_mark_or_its_encoding() {
    let user = User::new();
    let (windows, unmarked) = (&b"price=5 \x80\n"[..], &b"a\0=\0b\0\n\0"[..]);
    for text in [windows, unmarked] {
        let error = user.import("a.properties", text, &[], 2).1;
        assert!(error.contains("a.properties") && error.contains("--encoding"), "{error}");
    }
    for options in
        [&["--encoding", "nonsense"][..], &["--encoding", "replacement"], &["--encoding", "latin1", "--whole"]]
    {
        assert!(user.import("a.properties", "a=1", options, 2).1.contains("--encoding"), "{options:?}");
    }
    user.import("a.properties", windows, &["--encoding", "latin1"], 0);
    user.import("a.properties", unmarked, &["--encoding", "utf-16le"], 0);
    user.import("a.env", b"\xfe\xff\0C\0=\0\xe4", &["--encoding", "shift_jis"], 0);
    assert_eq!(["price", "a", "C"].map(|key| user.get(key)), ["5 €", "b", "ä"]);

    let folder = tempfile::tempdir().expect("a folder");
    let (top, file) = (folder.path().to_str().expect("UTF-8"), folder.path().join("other.properties"));
    std::fs::write(&file, windows).expect("a file");
    let set = ["set", "app", "line", "--file", file.to_str().expect("UTF-8")];
    user.run(&["pull", top], 0);
    for command in [&["apply", top][..], &set] {
        let error = user.run(command, 2).1;
        assert!(error.contains("other.properties") && error.contains("--encoding"), "{error}");
        user.run(&[command, &["--encoding", "latin1"]].concat(), 0);
    }
    assert_eq!(user.run(&["get", "other", "price"], 0).0, "5 €");
    // The pulled file of `app` was read as UTF-8.
    assert_eq!(["price", "line"].map(|key| user.get(key)), ["5 €", "price=5 €\n"]);
}

#[test]
fn null_is_empty_where_values_are_text() {
    let user = User::new();
    user.import("a.yaml", "password:\nword: 'null'\n", &[], 0);
    assert_eq!(user.run(&["export", "app", "--format", "properties"], 0).0, "password=\nword=null\n");
    assert_eq!(user.run(&["export", "app", "--format", "env"], 0).0, "PASSWORD=\nWORD=null\n");
    let printenv = ["run", "--namespace", "app", "--", "printenv", "PASSWORD", "WORD"];
    assert_eq!(run(confman(&addresses(&user.0), ADMIN, &printenv), 0), "\nnull\n");
}

#[test]
fn labels_content_types_and_tags_of_azure_are_kept() {
    let user = User::new();
    let content_type = "application/vnd.microsoft.appconfig.ff+json;charset=utf-8";
    let file = serde_json::json!({ "items": [
        { "key": "flag", "value": "{}", "label": "prod", "content_type": content_type, "tags": { "team": "pay" } },
    ] });
    user.import("a.json", file.to_string(), &["--strict"], 0);
    let exported = user.run(&["export", "app", "--format", "azure"], 0).0;
    assert_eq!(serde_json::from_str::<serde_json::Value>(&exported).expect("JSON"), file);
}
