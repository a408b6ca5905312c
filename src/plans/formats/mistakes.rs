//! Tests of files that are easy to misread.

use expect_test::expect;

use super::*;

/// The entries, problems and warnings of a file.
pub(super) fn with_profiles(name: &str, text: &str, profiles: &[&str]) -> String {
    let profiles: Vec<String> = profiles.iter().map(|profile| (*profile).to_owned()).collect();
    match read(Some(Path::new(name)), text, None, &Destination { profiles: &profiles, ..Destination::namespace("n") }) {
        Ok(Parsed { lines, problems, warnings, changes, .. }) => {
            let lines = lines.iter().map(|line| match line.value_type {
                ValueType::String => format!("{}={:?}\n", line.key, line.value),
                _ => format!("{}={}\n", line.key, line.value),
            });
            let problems = problems.iter().map(|(line, why)| format!("problem {line}: {why}\n"));
            let warnings = warnings.iter().map(|(line, why)| format!("warning {line}: {why}\n"));
            let changes = changes.iter().map(|(line, why)| format!("change {line}: {why}\n"));
            lines.chain(problems).chain(warnings).chain(changes).collect()
        }
        Err(failure) => failure.what + "\n",
    }
}

fn parsed(name: &str, text: &str) -> String {
    with_profiles(name, text, &[])
}

#[test]
fn a_format_is_detected_by_all_of_its_shape() {
    for (name, text, expected) in [
        ("setup.cfg", "[a]\nb = 1\n", Some(Source::Ini)),
        ("my.cnf", "# c\n[a]\nb = 1\n", Some(Source::Ini)),
        ("-", "[a]\nb = x\n", Some(Source::Ini)),
        ("-", "[a]\nb = 1\n", None),
        ("-", "export A=x\nB='y'\n", Some(Source::Env)),
        ("-", "A=x\n", Some(Source::Env)),
        ("-", "A=x\\ty\n", None),
        ("-", "a:\n  b: 1\n", Some(Source::Yaml)),
        ("-", "some text\n", None),
        ("-", "// c\n{\"a\": 1}", Some(Source::Json)),
        ("-", "\"apiVersion\": v1\n\"kind\": Secret\n", Some(Source::Kubernetes)),
        ("a.yaml", "apiVersion: 1\n---\nkind: x\n", Some(Source::Yaml)),
        ("a.yaml", "apiVersion: v1\nkind: Secret\n---\na: 1\n", None),
        ("-", r#"{"header":{"cluster_id":1,"revision":2}}"#, Some(Source::Etcd)),
        ("-", r#"{"header":{"title":"x"}}"#, Some(Source::Json)),
        ("-", r#"{"header":{"revision":2}}"#, None),
        ("-", r#"{"header":{},"kvs":[],"port":1}"#, None),
        ("-", r#"[{"key":"a","flags":0,"value":"","namespace":"default"}]"#, Some(Source::Consul)),
        ("-", r#"[{"key":"a","flags":0,"value":""},{"key":"b","value":"","label":"l"}]"#, None),
        ("-", r#"[{"key":"a","value":"eA=="}]"#, None),
        ("-", r#"{"items":[{"key":"a","value":"b"}]}"#, None),
        ("-", r#"{"items":[{"key":"a","label":"b"}]}"#, Some(Source::Json)),
        ("-", r#"{"items":[{"namespace":"n","key":"a","value":"b"}],"pagination":{}}"#, None),
    ] {
        match detect(Some(Path::new(name)), text, super::ITEMS_MAX) {
            Ok(source) => assert_eq!(Some(source), expected, "{text}"),
            Err(failure) => {
                assert!(expected.is_none() && failure.option == Some(Remedy::Format), "{text}: {failure:?}")
            }
        }
    }
}

#[test]
fn no_part_or_earlier_version_of_an_invalid_item_is_taken() {
    for (name, text) in [
        ("a.ini", "[a]\nb =\n  one\n\n  two = 2\n"),
        ("a.ini", "a = 1\na = 2 ; c\n"),
        ("a.ini", "[a\nb = 1\n"),
        ("a.properties", "a=1\na=\\u00\n"),
        (".env", "A=1\nA=\"one\nB=two\n"),
        (".env", "A=\"one\nB=two\" three\n"),
        ("a.yaml", "a: 1\na: 2\n"),
        ("a.yaml", "a: {b: 1}\na: {c: 2}\n"),
        ("a.yaml", "a: [1, !Ref b]\nc: !If {d: 1}\ne: !!int x\n"),
        ("a.json", r#"{"a": {"b": 1}, "a": 2, "c": 1e999}"#),
        ("a.yaml", "apiVersion: v1\nkind: ConfigMap\ndata: {a: {b: c}}\n"),
        ("-", r#"{"header":{},"kvs":[{"key":"YQ=="},{"key":"Yg=="}]}"#),
        ("-", r#"[{"key":"a","value":1,"label":null}]"#),
        ("-", r#"[{"namespace":"n","key":"a","value":"","secret":true,"masked":true}]"#),
    ] {
        let output = parsed(name, text);
        assert!(output.starts_with("problem "), "{text}: {output}");
    }
}

#[test]
fn meaning_is_kept_or_its_loss_is_named() {
    let files = [
        (
            "a.yaml",
            "a: [.5, 0x10, +1, 1., 1.10]\nb: 0644\nc: no\nd: 1e3\ne: [2026-01-02, .inf]\nf: '0644'\n---\ng: 1\n",
        ),
        ("a.yaml", "a: &a {x: 1, y: 1}\nb:\n  - <<: [{x: 2}, *a]\n    z: 3\n"),
        ("a.toml", "z = 0xff\na = 1979-05-27\n[t]\nb = [1_0, +1.5, {c = 'd'}]\n"),
        (".env", "export\tA=1\nA=2\nB=a#b\nC=`x`\n"),
        ("a.ini", "[DEFAULT]\na = b;c\n"),
        ("-", r#"[{"key":"a","flags":2,"value":"eA=="}]"#),
        ("-", r#"[{"key":"a","value":"","label":"x","tags":{"a b":""}},{"key":"b","value":"","label":"y"}]"#),
        ("a.yaml", "apiVersion: v1\nkind: SecretList\nitems:\n- data: {a: eA==}\n  stringData: {a: y}\n"),
        (
            "a.yaml",
            "apiVersion: v1\nkind: ConfigMapList\nitems:\n- metadata: {name: one}\n  data: {a: x}\n\
             - metadata: {name: two}\n  data: {a: y}\n",
        ),
    ];
    expect![[r#"
        a=[0.5,16,1,1.0,1.10]
        b="0644"
        c=false
        d=1e3
        e=["2026-01-02",".inf"]
        f="0644"
        g=1
        warning 2: "b": imported as a string, but some programs read a number: write a decimal number, or put it in quotes
        warning 3: "c": imported as a boolean or a number, but YAML 1.2 reads a string: put it in quotes if it is one
        warning 4: "d": imported as a number, but YAML 1.1 reads a string: write it like 0.5 or 1.0e+3
        warning 5: "e": imported as a string, but YAML 1.1 reads a date: put it in quotes
        warning 5: "e": imported as a string, but some programs read a number: write a decimal number, or put it in quotes
        change 8: the file has several documents, which are merged

        a.x=1
        a.y=1
        b=[{"z":3,"x":2,"y":1}]

        z=255
        a="1979-05-27"
        t.b=[10,1.5,{"c":"d"}]
        warning 2: "a": a date, a time, inf or nan is imported as a string

        A="2"
        B="a#b"
        C="`x`"
        warning 2: "A": replaces the value on line 1
        warning 3: "B": Node and python-dotenv read this # differently: put the value in quotes
        change 4: "C": a shell runs the text in backticks, and Node reads them as quotes: use single quotes

        DEFAULT.a="b;c"
        warning 1: [DEFAULT] is imported as a section, but Python adds its values to all sections
        warning 2: "DEFAULT.a": imported to the end of the line, but some programs read a comment: put the value in quotes

        a="x"
        change 1: "a": its flags are left out

        a=""
        b=""
        warning 1: "a": left out a label, content type or tag that breaks the rules for labels
        change 1: items with different labels are merged: export one label at a time

        a="y"

        problem 7: duplicate key "a" (ConfigMap "two") in "n": first set on line 5 (ConfigMap "one")
    "#]].assert_eq(&files.map(|(name, text)| parsed(name, text)).join("\n"));
}

#[test]
fn the_variables_of_earlier_lines_are_replaced() {
    for (value, expected) in [
        ("postgres://${HOST}/shop", "postgres://db/shop"),
        ("\"$HOST:80 ${EMPTY:-x} ${HOST:-y}\"", "db:80 x db"),
        ("$BOTH$", "db+db$"),
        ("'${HOST}'", "${HOST}"),
        (r#""\$HOST""#, "$HOST"),
        ("5$ or $.", "5$ or $."),
    ] {
        let output = parsed(".env", &format!("HOST=db\nEMPTY=\nBOTH=$HOST+$HOST\nA={value}\n"));
        assert!(output.contains(&format!("A={expected:?}\n")) && !output.contains("change 4"), "{value}: {output}");
    }
}

#[test]
fn an_item_without_one_sensible_reading_changes_the_meaning() {
    for (name, text) in [
        (".env", "A=${LATER}\nLATER=1\n"),
        (".env", "A=\"$HOME/bin\"\n"),
        (".env", "A=${PORT:-80}\n"),
        (".env", "A=$(date)\n"),
        (".env", "export A=~/bin\n"),
        (".env", "A=#fff\n"),
        (".env", "A=\"C:\\temp\"\n"),
        ("a.yml", "countries: [NO, SE]\n"),
        ("a.yml", "confman: namespace/v1\nentries: {debug: no}\n"),
        ("a.toml", "days = [1979-05-27]\n"),
        ("application.yml", "version: '@project.version@'\n"),
        ("-", r#"{"header":{},"kvs":[{"key":"YQ==","value":"MQ==","lease":7}]}"#),
    ] {
        let output = parsed(name, text);
        assert!(output.contains("\nchange "), "{text}: {output}");
    }
    let doubling: String = (1..40).map(|n| format!("A{n}=$A{0}$A{0}\n", n - 1)).collect();
    assert!(parsed(".env", &format!("A0=x\n{doubling}")).contains("would be too large"));
}

#[test]
fn spring_profiles_select_documents() {
    let on =
        |expression: &str, value: &str| format!("---\nspring.config.activate.on-profile: {expression}\na: {value}\n");
    let text = [
        "spring.profiles.group.live: [prod, eu]\na: 0\n".to_owned(),
        on("'!test & default'", "1"),
        on("[dev, test]", "2"),
        on("prod & (eu | us)", "3"),
        "---\nspring:\n  profiles: old\na: 4\n".to_owned(),
    ];
    for (profiles, value) in
        [(&["default"][..], 1), (&["test"], 2), (&["prod"], 0), (&["live"], 3), (&["old", "dev"], 4)]
    {
        let expected = format!("spring.profiles.group.live=[\"prod\",\"eu\"]\na={value}\n");
        assert_eq!(with_profiles("a.yaml", &text.concat(), profiles), expected, "{profiles:?}");
    }
    assert!(parsed("a.yaml", &on("a & b | c", "1")).contains("line 2: invalid Spring profile expression"));
    let text = "l[0]=a\nl[1]=b\n#---\nspring.config.activate.onProfile=dev\nl[0]=c\n";
    let outputs = [&[][..], &["dev"], &["typo"]].map(|profiles| with_profiles("a.properties", text, profiles));
    expect![[r#"
        l[0]="a"
        l[1]="b"
        change 4: left out the document of a profile

        l[0]="c"

        l[0]="a"
        l[1]="b"
        change 1: no document names the profile "typo"
    "#]]
    .assert_eq(&outputs.join("\n"));
}

#[test]
fn aliases_and_depth_are_limited() {
    let levels = |first: &str, item: &dyn Fn(usize, usize) -> String, (open, close): (&str, &str), count: usize| {
        let level = |n: usize| {
            let items: Vec<String> = (0..10).map(|index| item(n - 1, index)).collect();
            format!("a{n}: &a{n} {open}{}{close}\n", items.join(", "))
        };
        format!("a0: &a0 {first}\n{}", (1..=count).map(level).collect::<String>())
    };
    let member = |n: usize, index: usize| format!("k{index}: *a{n}");
    let long_key = format!("{}: x", "k".repeat(500));
    let wide = format!("a: &a {{{}}}\n", (0..1000).map(|n| format!("k{n}: 1, ")).collect::<String>());
    let long_paths: String = (0..40).map(|n| format!("{}{n}: *a\n", "p".repeat(490))).collect();
    let chain: String = (1..500).map(|n| format!("a{n}: &a{n} [*a{}]\n", n - 1)).collect();
    for (name, text, says) in [
        ("a.yaml", levels(&"x".repeat(20_000), &|n, _| format!("*a{n}"), ("[", "]"), 5), "more than 16 MiB"),
        ("a.yaml", levels(&format!("{{{long_key}}}"), &member, ("{", "}"), 5), "more than 16 MiB"),
        ("a.yaml", levels("x", &member, ("{", "}"), 5), "more than 100000 entries"),
        ("a.yaml", wide + &long_paths, "more than 16 MiB of keys"),
        (
            "a.yaml",
            format!("a: {}{{? {}: 1}}{}", "{<<: ".repeat(200), "k".repeat(100_000), "}".repeat(200)),
            "merge keys add",
        ),
        ("a.yaml", format!("a0: &a0 x\n{chain}"), "levels deep"),
        ("a.yaml", format!("a:\n{}x", "- ".repeat(10_000)), "levels deep"),
        ("a.json", format!("{}1{}", "{\"a\":".repeat(10_000), "}".repeat(10_000)), "levels deep"),
        ("a.json", r#"{"a":"\ud800"}"#.to_owned(), "surrogate"),
        ("a.toml", format!("a = {}{}", "[".repeat(10_000), "]".repeat(10_000)), "invalid TOML"),
    ] {
        let output = parsed(name, &text);
        assert!(output.starts_with("line ") && output.contains(says), "{says}: {output:.200}");
    }
}
