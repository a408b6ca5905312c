use expect_test::{Expect, expect};

use super::*;

const INTO_N: Destination<'static> = Destination::namespace("n");

/// The entries of a file, one per line, and its problems.
fn parsed(name: &str, text: &str) -> String {
    match read(Some(Path::new(name)), text, None, &INTO_N) {
        Ok(Parsed { lines, problems, .. }) => {
            let line = |line: &Line| format!("{} {:?} {:?}\n", line.key, line.value_type, line.value);
            lines.iter().map(line).collect::<String>() + &problems.text()
        }
        Err(failure) => failure.what,
    }
}

fn check(name: &str, text: &str, expected: Expect) {
    expected.assert_eq(&parsed(name, text));
    // Windows editors end lines with CRLF.
    assert_eq!(parsed(name, &text.replace('\n', "\r\n")), parsed(name, text), "{name}");
}

#[test]
fn env_files() {
    let text = r##"
# of the team
DB_URL=postgres://db-1:5432/pay?ssl=on # the first
export POOL = 10
EMPTY=
THEME=dark#fff
GREETING="it's $HOME\n"
SHELL_SAYS='it'\''s $5'
PLAIN=it's "x" y
KEY="-----BEGIN
-----END"   # two lines
no assignment
POOL=11
OPEN='x
"##;
    check(
        ".env.production",
        text,
        expect![[r#"
            DB_URL String "postgres://db-1:5432/pay?ssl=on"
            POOL String "11"
            EMPTY String ""
            THEME String "dark#fff"
            GREETING String "it's $HOME\n"
            SHELL_SAYS String "it's $5"
            PLAIN String "it's \"x\" y"
            KEY String "-----BEGIN\n-----END"
            line 12: missing =
            line 14: "OPEN": missing closing quote: the rest of the file is not read"#]],
    );
    assert_eq!(parsed(".env", "A='a\r\nb'\nB=c\r\n"), "A String \"a\\r\\nb\"\nB String \"c\"\n");
}

#[test]
fn properties_files() {
    let text = "# c\n! c\ndb.url = jdbc:x://y\nlong=a,\\\n     b\nname:Zo\\u00eb\n\nflag\nspring.routes[0].id=x\nbad=\\u00e\npath=C:\\\\x\n";
    check(
        "application.properties",
        text,
        expect![[r#"
            db.url String "jdbc:x://y"
            long String "a,b"
            name String "Zoë"
            flag String ""
            spring.routes[0].id String "x"
            path String "C:\\x"
            line 10: "bad": invalid \u escape: expected four hexadecimal digits of a character"#]],
    );
}

#[test]
fn ini_files() {
    check(
        "app.ini",
        "top=1\n; c\n[mysqld]\nport = 3306\npath = \"/var/lib\"\n[remote \"origin\"]\nurl: x\nskip-name\nretries = 3 # or 4\npath2 = \"a # b\"\n",
        expect![[r#"
            top String "1"
            mysqld.port String "3306"
            mysqld.path String "/var/lib"
            remote.origin.url String "x"
            remote.origin.path2 String "a # b"
            line 8: expected [section] or name = value
            line 9: "remote.origin.retries": some programs read a comment here, others do not: remove it, or put the value in quotes"#]],
    );
    check(
        "prometheus.ini",
        "[metrics]\ntargets =\n    http://a:1/x\n    # c\njob = a\n[rules]\n  all = \"x\" and \"y\"\n  one = 'x'\n",
        expect![[r#"
            metrics.job String "a"
            rules.all String "\"x\" and \"y\""
            rules.one String "x"
            line 2: "metrics.targets": some programs read the next line as part of this value, others do not: remove its indentation"#]],
    );
    // Old Macintosh editors end lines with CR.
    assert_eq!(parsed("a.ini", "[a]\rb = 1\rc = 2\r"), parsed("a.ini", "[a]\nb = 1\nc = 2\n"));
}

#[test]
fn yaml_and_json_documents() {
    let yaml = "defaults: &defaults\n  pool: 10\n  ssl: true\ndb:\n  <<: *defaults\n  pool: 20\n  url: \"postgres://x\"\n  hosts: [a, 1, {b: c}]\n  none:\n  mode: 0644\n  answer: yes\n  empty: {}\n  secret: !vault x\n";
    check(
        "application.yaml",
        yaml,
        expect![[r#"
        defaults.pool Number "10"
        defaults.ssl Boolean "true"
        db.pool Number "20"
        db.url String "postgres://x"
        db.hosts Json "[\"a\",1,{\"b\":\"c\"}]"
        db.none Json "null"
        db.mode String "0644"
        db.answer Boolean "true"
        db.empty Json "{}"
        db.ssl Boolean "true"
        line 13: "db.secret": unsupported tag: quote a text that begins with !"#]],
    );
    check(
        "tags.yaml",
        "a: !!str null\nb: !!str 8080\nc: !!str True\nd: !!str\ne: [!!str 1, 2]\nf: !!int 3\n",
        expect![[r#"
            a String "null"
            b String "8080"
            c String "True"
            d String ""
            e Json "[\"1\",2]"
            f Number "3"
        "#]],
    );
    let json = "{\n \"Logging\": {\"LogLevel\": {\"Default\": \"Warning\"}},\n \"Big\": 123456789012345678901234567890,\n \"On\": true,\n \"Hosts\": [\"a\", 1],\n \"None\": null,\n \"A b\": 1,\n \"Big\": 2\n}";
    check(
        "appsettings.json",
        json,
        expect![[r#"
            Logging.LogLevel.Default String "Warning"
            On Boolean "true"
            Hosts Json "[\"a\",1]"
            None Json "null"
            A b Number "1"
            line 8: duplicate key "Big" in "n": first set on line 3"#]],
    );
    // It is not an export of Azure App Configuration.
    check(
        "menu.json",
        r#"{"port":8080,"items":[{"key":"home","label":"Start"}]}"#,
        expect![[r#"
            port Number "8080"
            items Json "[{\"key\":\"home\",\"label\":\"Start\"}]"
        "#]],
    );
    // .NET accepts comments and trailing commas.
    let json = "{\n // none\n \"Url\": \"http://x//y\", /* a\n b */\n \"Hosts\": [1, 2 // last\n ,],\n \"Quote\": \"\\\",}\",\n}\n";
    check(
        "appsettings.Development.json",
        json,
        expect![[r#"
            Url String "http://x//y"
            Hosts Json "[1,2]"
            Quote String "\",}"
        "#]],
    );
    check("list.json", "[1]", expect!["line 1: the document is not a mapping"]);
    check("broken.yaml", "a: [1", expect!["line 2: while parsing a flow sequence, expected ',' or ']'"]);
    check("text.yaml", "just text", expect!["line 1: the document is not a mapping"]);
    // Aliases that multiply each other, and aliases that contain themselves.
    let names: Vec<String> = (1..30).map(|n| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1)).collect();
    let bomb = parsed("bomb.yaml", &format!("a0: &a0 x\n{}", names.concat()));
    assert!(bomb.contains("more than 1000000 nodes"), "{bomb}");
    for text in ["a: &a [*a]", "a: &a {b: *a}", "a: &a {<<: *a}"] {
        let refused = parsed("round.yaml", text);
        assert!(refused.starts_with("line 1: "), "{refused}");
    }
}

#[test]
fn exports_of_other_stores() {
    let consul = r#"[
 {"key":"app/","flags":0,"value":""},
 {"key":"app/db/url","flags":0,"value":"cG9zdGdyZXM6Ly94"},
 {"key":"app/raw","flags":0,"value":"/w=="}
]"#;
    check(
        "consul",
        consul,
        expect![[r#"
        app/db/url String "postgres://x"
        line 4: "app/raw": the value is not text: line 1 is not valid UTF-8 at byte 1: save it as UTF-8 (Windows-1252 and Latin-1 are other encodings)"#]],
    );
    let etcd =
        r#"{"header":{"revision":5},"kvs":[{"key":"L2FwcC9kYg==","create_revision":2,"value":"eA=="}],"count":1}"#;
    check(
        "-",
        etcd,
        expect![[r#"
        /app/db String "x"
    "#]],
    );
    let azure = r#"[{"key":"app:db","value":"x","label":null,"contentType":""},
{"key":"app:limits","value":"{\"a\":1}","contentType":"application/json"},{"key":"app:db","value":"y","label":"prod"}]"#;
    check(
        "azure.json",
        azure,
        expect![[r#"
            app:limits Json "{\"a\":1}"
            line 2: duplicate key "app:db" (label "prod") in "n": first set on line 1 (no label)"#]],
    );
    check(
        "kvset.json",
        &format!("{{\"items\":{azure}}}"),
        expect![[r#"
            app:limits Json "{\"a\":1}"
            line 2: duplicate key "app:db" (label "prod") in "n": first set on line 1 (no label)"#]],
    );
}

#[test]
fn kubernetes_objects() {
    let yaml = "apiVersion: v1\ndata:\n  port: \"5432\"\n  app.conf: |\n    a=1\nkind: ConfigMap\n---\napiVersion: v1\ndata:\n  password: aHVudGVy\nkind: Secret\nstringData:\n  user: me\n---\napiVersion: v1\nkind: Service\n";
    check(
        "objects.yaml",
        yaml,
        expect![[r#"
            port String "5432"
            app.conf String "a=1\n"
            password String "hunter"
            user String "me"
            line 16: unsupported kind "Service": expected ConfigMap or Secret"#]],
    );
    check(
        "empty.yaml",
        "apiVersion: v1\nkind: ConfigMap\ndata:\n  EMPTY:\n  TEXT: \"null\"\n",
        expect![[r#"
            EMPTY String ""
            TEXT String "null"
        "#]],
    );
    let json = r#"{"apiVersion":"v1","items":[{"apiVersion":"v1","data":{"a":"1"},"kind":"ConfigMap"}],"kind":"List"}"#;
    check(
        "-",
        json,
        expect![[r#"
        a String "1"
    "#]],
    );
}

#[test]
fn exports_of_confman() {
    let good = r#"{"namespace":"n","key":"a","type":"number","value":"1"}"#;
    let plain = r#"{"namespace":"n","key":"b","value":"x"}"#;
    check(
        "all.ndjson",
        &format!("{good}\n\n{plain}\n"),
        expect![[r#"
        a Number "1"
        b String "x"
    "#]],
    );
    // Lists with all members of an entry, and the output of `jq`.
    let listed = r#"[{"namespace":"n","key":"a","value":"1","type":"number","version":3,"revision":"5:1"}]"#;
    check(
        "list.json",
        listed,
        expect![[r#"
        a Number "1"
    "#]],
    );
    let pretty = [good, plain].map(|line| {
        let value: serde_json::Value = serde_json::from_str(line).expect("JSON");
        serde_json::to_string_pretty(&value).expect("JSON")
    });
    check(
        "pretty.json",
        &pretty.join("\n"),
        expect![[r#"
        a Number "1"
        b String "x"
    "#]],
    );
    for (bad, says) in [
        ("{", "EOF while parsing an object at column 1"),
        (r#"{"namespace":"n","key":"c"}"#, "missing field `value`"),
        (r#"{"namespace":"n","key":"c","value":"x","sion":1}"#, r#"unknown field "sion""#),
        (r#"["n","c","string","x"]"#, "expected a JSON object"),
        (r#"{"namespace":"n","key":"c","type":"number","value":"x"}"#, "invalid value for its type"),
        (r#"{"namespace":"n","key":"../c","value":"x"}"#, "a key has no empty, '.' or '..' segment"),
        (r#"{"namespace":"n","key":"c\t","value":"x"}"#, "invalid character U+0009"),
        (&plain.replace('x', &"x".repeat(VALUE_BYTES_MAX + 1)), "the limit is 1048576"),
        (good, "first set on line 1"),
    ] {
        let output = parsed("all.ndjson", &format!("{good}\n{plain}\n{bad}\n"));
        let last = output.lines().last().expect("a problem");
        assert!(last.starts_with("line 3: ") && last.contains(says), "{output}");
    }
}

#[test]
fn errors_contain_no_control_characters() {
    for (name, text) in [
        ("a.yaml", "apiVersion: v1\nkind: \"\\e[31mX\"\n"),
        ("a.yaml", "a: !%1B x\n"),
        ("a.ndjson", r#"{"namespace":"n","key":"k","value":"","\u001b":1}"#),
        ("a.ndjson", r#"{"namespace":"n","key":"k","value":"","type":"\u001b"}"#),
    ] {
        let output = parsed(name, text);
        assert!(output.starts_with("line ") && !output.contains('\x1b'), "{output:?}");
    }
}

#[test]
fn namespace_prefix_and_separator_are_applied() {
    let read = |text: &str, destination: &Destination<'_>| {
        let parsed = read(Some(Path::new("x.json")), text, None, destination).map_err(|failure| failure.what);
        parsed.map(|parsed| parsed.lines.into_iter().map(|line| (line.namespace, line.key)).collect::<Vec<_>>())
    };
    let name = |namespace: &str, key: &str| Ok(vec![(namespace.to_owned(), key.to_owned())]);
    let of = |namespace, prefix, separator| Destination { namespace, prefix, separator, ..INTO_N };
    assert_eq!(read(r#"{"a":{"b":1}}"#, &of(Some("m"), "p/", ":")), name("m", "p/a:b"));
    let entry = r#"{"namespace":"n","key":"k","value":""}"#;
    assert_eq!(read(entry, &of(None, "", ".")), name("n", "k"));
    assert_eq!(read(entry, &of(Some("m"), "p.", ".")), name("m", "p.k"));
    assert!(read(r#"{"a":1}"#, &of(None, "", ".")).is_err_and(|why| why.contains("does not name a namespace")));
}

#[test]
fn a_pasted_private_key_does_not_become_names() {
    let pem = "-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBg\nc2VjcmV0IQ==\n-----END PRIVATE KEY-----";
    for name in ["a.properties", ".env", "a.ini"] {
        let refusal = parsed(name, &format!("a=1\nKEY={pem}\n"));
        assert!(refusal.starts_with("line 2: ") && !refusal.contains("MIIE") && !refusal.contains("c2Vj"), "{refusal}");
    }
    let whole = parsed(".env", &format!("HEAD=-----BEGIN PRIVATE KEY-----\nKEY='{pem}'\n"));
    assert!(whole.starts_with("HEAD String") && whole.contains("KEY String"), "{whole}");
}

#[test]
fn a_mistyped_line_does_not_become_a_key_silently() {
    for (name, text, says) in [
        ("piped", "Error from server (NotFound): x\n", "looks like a sentence"),
        ("a.env", "PASSWORD: aHVudGVyMg==\n", "invalid character"),
        ("a.properties", "password=\n S3cr$t!x\n", "requires ="),
        ("a.properties", "\"a\": 1,\n", "unusual characters"),
        ("a.ini", "Note that this is: prose\n", "unusual characters"),
        ("a.yaml", "a: {y=2}\n", "unusual characters"),
    ] {
        let parsed = read(Some(Path::new(name)), text, None, &Destination::namespace("n"));
        let told = parsed.map_or_else(|error| error.what, |it| it.problems.text() + &it.warnings.text());
        assert!(told.contains(says), "{text}: {told}");
    }
}
