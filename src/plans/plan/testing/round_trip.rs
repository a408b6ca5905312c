//! What an import says about the round trip of its file, and what comes back.

use confman_core::wire::Variables;

use super::*;
use crate::formats::ini_writer;
use crate::formats::layout::Layout;
use crate::formats::round_trip::Writer;

fn options(namespace: &str, name: &str) -> FileOptions {
    FileOptions { name: Some(name.into()), namespace: Some(namespace.to_owned()), ..FileOptions::default() }
}

/// Plans an import, and writes it.
fn import(model: &mut Model, text: &str, options: FileOptions) -> Plan {
    let plan = model.plan(Goal::Files(vec![File::read(text.as_bytes(), options).unwrap()]));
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
        (".env", "HTTP_PROXY=a\nTF_VAR_region=eu\nhttp_proxy=a\n"),
        (".env", "A='$HOST'\nB='${X}'\nHOST=db\n"),
        (".env", "A='a&b'\n"),
        (".env", "A=a&b\n"),
        (".env", "B='$2y$10$ABC'\nC='$Word'\n"),
        ("a.yml", "country: NO\nday: 2026-01-02\ndebug: no\nmode: 0644\nrate: 1e-3\ntext: \"no\"\ntls: On\n"),
        ("a.yml", "a:\n  b:\n    -\n      jobs: <%= ENV.fetch(\"JOBS\", 1) %>\n      name: \"*\"\n    - 22:22\n"),
        ("a.yml", "on:\n  404:\n    a: :symbol\n"),
        ("a.yml", "a:\n  b: <%= ENV.fetch(\"POOL\") { 5 } %>\n  c: '<%= ENV[\"C\"] %>'\n"),
        ("a.ini", "[a]\nb = E_ALL & ~E_NOTICE\nc = \"UTF-8\"\nd = 'x'\n"),
        ("a.toml", "day = 1979-05-27\ntext = \"1979-05-27\"\n"),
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
        assert!(plan.notes.warnings.iter().all(|note| note.kind == kind::FILE), "{text}: {:?}", plan.notes);
        let entries = Vec::from_iter(model.entries.values().cloned());
        let written = match plan.notes.round_trip.expect(text).writer {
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
        (".env", "A=1\nmy.name=hunter2\n"),
        ("a.ini", "[remote \"origin\"]\nurl = hunter2\n"),
        ("a.yml", "pages:\n  '404': hunter2\n  500: 2\n"),
        ("a.yml", "list:\n  - true: hunter2\n"),
        ("a.yml", "a: 1\nb: [0644, '0644', hunter2]\n"),
        ("a.yml", "a: 1\nb: !!float 1\n"),
        ("a.yml", "a: 1\nb: ['<%= ENV[\"hunter2\"] %>']\n"),
    ] {
        let plan = import(&mut Model::default(), text, options("n", name));
        let [warning] = notes(&plan, kind::CHANGES_MEANING)[..] else { panic!("{text}: {:?}", plan.notes) };
        assert_eq!(warning.line, Some(2), "{text}");
        assert!(warning.stops && !warning.message.contains("hunter2"));
    }
}

#[test]
fn a_value_that_copies_a_secret_is_one() {
    let mut model = Model::default();
    model.put("n:OLD", "!old");
    let text = "NEW=a\nOLD=b\nHOST=c\nA=$NEW\nB=${OLD}\nC=x$A\nD=$HOST\n";
    let plan = import(&mut model, text, FileOptions { secret_keys: vec!["NEW".to_owned()], ..options("n", ".env") });
    let secrets = plan.steps.iter().filter(|step| step.new.as_ref().unwrap().secret == Some(true));
    assert_eq!(secrets.map(|step| step.key.as_str()).collect::<Vec<_>>(), ["NEW", "OLD", "A", "B", "C"]);

    let plan = import(&mut model, "DB_PASSWORD=correct-horse-7\nLOGIN=me/$DB_PASSWORD\n", options("n", ".env"));
    assert_eq!(notes(&plan, kind::CREDENTIAL).len(), 2);
}

#[test]
fn an_item_that_its_entry_already_has_changes_nothing() {
    let mut model = Model::default();
    model.put("n:HOST", "db").put("n:URL", "${HOST}/shop").put("n:BIN", "$HOME/bin").put("n:lower", "1");
    let plan = import(&mut model, "HOST=db\nURL=${HOST}/shop\nBIN=$HOME/bin\nlower=1\n", options("n", ".env"));
    assert!(plan.is_empty() && plan.notes.warnings.iter().all(|note| !note.stops), "{:?}", plan.notes);
}

#[test]
fn a_spelling_follows_the_file_and_never_changes_a_later_value() {
    let mut model = Model::default();
    let written = |model: &Model| {
        let entries: Vec<Entry> = model.entries.values().cloned().collect();
        Layout::Yaml(".".to_owned()).write(&entries, usize::MAX).unwrap()
    };
    for text in ["a: no\nb: 0644\n", "a: false\nb: \"0644\"\n", "a: on\nb: 0755\n"] {
        import(&mut model, text, options("n", "a.yml"));
        assert_eq!(written(&model), text);
    }
    import(&mut model, "a=false\nb=no\n", options("n", "a.properties"));
    assert_eq!(written(&model), "a: off\nb: \"no\"\n");
    import(&mut model, "c: [{d: yes}, 1_000]\n", options("n", "a.yml"));
    assert_eq!(model.effective("n")["c"].value, r#"[{"d":true},1000]"#);
}

#[test]
fn an_import_stores_no_item_that_the_namespace_inherits() {
    let mut model = Model::default();
    let object = r#"{"namespace":"base","key":"m","type":"json","value":"{\"a\":1,\"b\":2}"}"#;
    import(&mut model, object, options("base", "all.ndjson"));
    import(&mut model, "TF_VAR_x=1\n", options("base", ".env"));
    model.put("base:db.url", "x").put("base:pool", "1").put("n:m.a", "3");
    model.inherit("n", &["base"]);
    let is_tracked = true;
    for (text, options, keys) in [
        ("db.url=x\npool=2\n", options("n", "a.properties"), "pool"),
        ("DB_URL=x\nPOOL=1\nTF_VAR_x=1\n", options("n", ".env"), ""),
        ("db: {url: x}\nm: {a: 3, b: 2}\n", options("n", "a.yml"), ""),
        ("pool=1\n", FileOptions { is_tracked, ..options("n", "a.properties") }, "pool"),
        ("pool=1\n", FileOptions { secret_keys: vec!["pool".to_owned()], ..options("n", "a.properties") }, "pool"),
        (r#"{"namespace":"n","key":"pool","value":"1"}"#, options("n", "all.ndjson"), "pool"),
    ] {
        let plan = import(&mut model.clone(), text, options);
        assert_eq!(plan.steps.iter().map(|step| step.key.as_str()).collect::<String>(), keys, "{text}");
    }
    import(&mut model, "TF_VAR_x=2\n", options("n", ".env"));
    assert!(Variables::keeps_name(model.effective("n")["TF_VAR_x"].labels.as_ref()));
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
fn the_round_trip_depends_on_the_entries_that_stay() {
    let mut model = Model::default();
    model.put("n:db", "old").put("n:db.password", "!old");
    let text = "db:\n  password: new\n";
    assert!(import(&mut model, text, options("n", "a.yml")).notes.round_trip.is_none());
    let pruned = import(&mut model, text, FileOptions { prune: true, ..options("n", "a.yml") });
    assert!(pruned.notes.round_trip.unwrap().has_secrets);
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
