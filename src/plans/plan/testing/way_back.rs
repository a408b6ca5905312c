//! What an import says about the way back of its file, and what comes back.

use super::*;
use crate::formats::ini_writer;
use crate::formats::way_back::Writer;

fn options(namespace: &str, name: &str) -> FileOptions {
    FileOptions { name: Some(name.into()), namespace: Some(namespace.to_owned()), ..FileOptions::default() }
}

/// Plans an import, and writes it.
fn import(model: &mut Model, text: &str, options: FileOptions) -> Plan {
    let plan = model.plan(Wish::Files(vec![File::read(text.as_bytes(), options).unwrap()]));
    for op in plan.transaction(&Vec::from_iter(0..plan.steps.len())).ops {
        model.apply(op);
    }
    plan
}

fn notes<'a>(plan: &'a Plan, kind: &str) -> Vec<&'a PlanNote> {
    plan.notes.warnings.iter().filter(|note| note.kind == kind).collect()
}

#[test]
fn these_files_come_back_as_they_are() {
    for (name, text) in [
        (".env", "A='pa$word'\nB='two words'\nC='a#b'\nD='a&b'\n"),
        (".env", "HOST=db\nADDRESS=$HOST:80\nB=\"at ${HOST}\"\nC='pa$WORD'\nD=$HOME/bin\n"),
        (".env", "A='$HOST'\nB='${X}'\nHOST=db\n"),
        (".env", "A='a&b'\n"),
        (".env", "A=a&b\n"),
        (".env", "A=$JAVA_HOME/bin:$M2/bin\nB='$2y$10$ABC'\nC='$Word'\n"),
        (".env", "Z=1\nA=${Z:-2}\n"),
        ("a.yml", ":queues:\n  -\n    - :a\n    - 2\n"),
        ("a.yml", ":queues: [[\"a\", 2]]\n"),
        ("a.yml", "a: \"<%= ENV['A'] %>\"\nb: \"{{ .Values.b }}\"\nc: \"${C:1}\"\n"),
        ("a.ini", "top.name = 1\n\n[auth]\nsession.path = x\n\n[auth.github]\na.b = 1\n\n[program:web]\nc = 2\n"),
        ("a.yml", ":listen: \":8080\"\n:mode: :linear\n:queues:\n  - :a\n  - \"b\"\n"),
        ("a.yml", "a:\n  \"404\": \":http\"\n  \":path\": 1.0e+6\n"),
        ("a.toml", "[a]\n404 = [{z = 1, a = 2}]\n"),
        ("a.properties", "a=1\na.b=${a}\n"),
    ] {
        let mut model = Model::default();
        let plan = import(&mut model, text, options("n", name));
        assert!(notes(&plan, kind::ROUND_TRIP).is_empty() && notes(&plan, kind::LAYOUT).is_empty(), "{text}");
        let entries = Vec::from_iter(model.entries.values().cloned());
        let written = match plan.notes.way_back.expect(text).writer {
            Writer::Layout(layout) => layout.write(&entries, usize::MAX).unwrap(),
            _ => ini_writer::write(&entries, ".").unwrap(),
        };
        assert_eq!(written, text);
        assert!(import(&mut model, text, options("n", name)).is_empty(), "{text}");
    }
}

#[test]
fn a_change_is_one_warning_with_its_line() {
    for (name, text) in [
        (".env", "A=1\nB=$hunter2\n"),
        (".env", "HOST=db\nA='hunter2$HOST'\nB=$HOST\n"),
        (".env", "host=db\nurl=hunter2$host\n"),
        ("a.ini", "[a]\nb = hunter2 & ~E_NOTICE\n"),
        ("a.ini", "[remote \"origin\"]\nurl = hunter2\n"),
        ("a.yml", "pages:\n  404:\n    a: hunter2\n    b: 2\n"),
        ("a.yml", "list:\n  - true: hunter2\n"),
        ("a.yml", "a: 1\nb: :hunter2\n"),
        ("a.yml", "a: 1\nb: !!float 1\n"),
        ("a.yml", "a: app_<%= Rails.env %>\nb: <%= ENV.fetch('hunter2') { 5 } %>\n"),
        ("a.yml", "a: 1\nb: ['<%= ENV[\"hunter2\"] %>']\n"),
    ] {
        let plan = import(&mut Model::default(), text, options("n", name));
        let [warning] = notes(&plan, kind::ROUND_TRIP)[..] else { panic!("{text}: {:?}", plan.notes) };
        assert_eq!(warning.line, Some(2), "{text}");
        assert!(!warning.message.contains("hunter2"));
    }
}

#[test]
fn a_variable_in_a_secret_requires_braces() {
    for (value, warnings) in [("'pa$DB'", 0), ("'pa$USER'", 0), ("'$WORD'", 0), ("pa${DB}", 0), ("pa$DB", 1)] {
        let mut model = Model::default();
        model.put("n:PW", "!old");
        // Only `dotenv` gives the last line back.
        let plan = import(&mut model, &format!("DB=shop\nPW={value}\nURL=$DB\n"), options("n", ".env"));
        assert_eq!(notes(&plan, kind::ROUND_TRIP).len(), warnings, "{value}");
    }
}

#[test]
fn lost_order_and_comments_are_one_note() {
    for (name, text, lost) in [
        ("a.json", r#"{"r": {"b": "http://x", "a": 1}}"#, "loses the order"),
        ("a.json", "{\"a\": 1 // one\n}", "loses comments."),
        ("a.yml", "b: '#fff' # white\na: 1\n", "loses comments and the order"),
        ("a.ini", "[a]\n[b]\nc = 1\n", "loses empty sections."),
    ] {
        let plan = import(&mut Model::default(), text, options("n", name));
        let [note] = &plan.notes.warnings[..] else { panic!("{text}: {:?}", plan.notes) };
        assert!(kind::only_informs(&note.kind) && note.message.contains(lost), "{note:?}");
    }
}

#[test]
fn variables_have_no_order_to_lose() {
    let plan = import(&mut Model::default(), "POOL=4\nHOST=db\n", options("n", ".env"));
    assert!(plan.notes.warnings.is_empty(), "{:?}", plan.notes);
}

#[test]
fn the_white_space_of_a_json_file_is_no_part_of_its_lists() {
    let text = "{\r\n  \"a\": [\r\n    \"x \\\" y\",\r\n\t{ \"b\" : 1.10 }\r\n  ]\r\n}\r\n";
    let plan = import(&mut Model::default(), text, options("n", "a.json"));
    assert_eq!(plan.steps[0].new.as_ref().unwrap().value, r#"["x \" y",{"b":1.10}]"#);
}

#[test]
fn the_way_back_depends_on_the_entries_that_stay() {
    let mut model = Model::default();
    model.put("n:db", "old").put("n:db.password", "!old");
    let text = "db:\n  password: new\n";
    assert!(import(&mut model, text, options("n", "a.yml")).notes.way_back.is_none());
    let pruned = import(&mut model, text, FileOptions { prune: true, ..options("n", "a.yml") });
    assert!(pruned.notes.way_back.unwrap().has_secrets);
}

#[test]
fn a_mapping_hides_no_member_of_an_inherited_object() {
    let mut model = Model::default();
    let object = r#"{"namespace":"base","key":"m","type":"json","value":"{\"a\":1,\"b\":2}"}"#;
    import(&mut model, object, options("base", "all.ndjson"));
    model.inherit("n", &["base"]);
    for (text, keys) in [("m: {a: 3}", "m.a"), ("m: {a: 3, b: 4}", "m"), ("m: {}", ""), ("m: []", "m"), ("m:", "m")] {
        let plan = import(&mut model.clone(), text, options("n", "a.yml"));
        assert_eq!(String::from_iter(plan.steps.iter().map(|step| step.key.as_str())), keys, "{text}");
    }
}

#[test]
fn a_whole_file_keeps_its_bytes_if_its_programs_accept_it() {
    let whole = |name: &str| FileOptions { whole_key: Some(name.to_owned()), ..options("n", name) };
    for (name, text) in [
        ("a.yml", "\u{feff}a: !Ref b\r\n---\r\n- c"),
        ("a.json", "[1, /* two */ 2,]"),
        ("a.ini", "[a]\nflag\nb =\n  c ; d\n"),
        (".env", "FROM_HOST\nA=1\nA=2\n"),
        ("a.yml", "<% if a %>\nb: <%= c ? 1 : 2 %>\n<% end %>\n"),
        ("nginx.conf", "events {\r"),
    ] {
        let mut model = Model::default();
        assert_eq!(import(&mut model, text, whole(name)).notes.warnings, []);
        assert_eq!(model.effective("n")[name].value, text);
    }
    for (name, bytes) in [
        ("a.yml", &b"a: [1"[..]),
        ("a.json", b"{"),
        ("a.toml", b"a ="),
        ("a.ini", b"[a\n"),
        (".env", b"A='1\n"),
        ("a.properties", b"a=\\u1"),
        ("latin", b"\xe4"),
        ("empty", b""),
    ] {
        assert!(File::read(bytes, whole(name)).is_err(), "{name}");
    }
    let plan = import(&mut Model::default(), "db:\n  password: hunter2\n", whole("a.yml"));
    assert_eq!(notes(&plan, kind::CREDENTIAL).len(), 1);
    let plan = import(&mut Model::default(), "a: 1\na: 2\n", whole("a.yml"));
    assert_eq!(notes(&plan, kind::FILE).len(), 1);
}
