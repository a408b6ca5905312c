use super::*;

fn string(text: &str, is_secret: bool) -> Referent {
    Referent { text: text.to_owned(), is_string: true, is_secret, has_defaults: !is_secret }
}

/// A positive number is a chain of that length. Each link of a negative one doubles the text.
fn find(key: &str) -> Result<Option<Referent>, ()> {
    let text = match (key, key.parse::<i32>()) {
        ("host" | "secret" | "Log" | "odd{", _) | (_, Ok(0)) => "h".to_owned(),
        ("Log:Level", _) => "Debug".to_owned(),
        ("empty" | "secret.empty", _) => String::new(),
        ("json" | "cycle", _) => "${a}".to_owned(),
        ("login", _) => "${secret}".to_owned(),
        ("port", _) => "${PORT:80}".to_owned(),
        ("broken", _) => "${typo}".to_owned(),
        ("escaped", _) => "$${host}".to_owned(),
        ("masked", _) => return Ok(Some(Referent::masked())),
        ("withheld", _) => return Err(()),
        (_, Ok(n @ 1..)) => format!("${{{}}}", n - 1),
        (_, Ok(n)) => format!("${{{}}}", n + 1).repeat(2),
        _ => return Ok(None),
    };
    Ok(Some(Referent { is_string: key != "json", ..string(&text, key.starts_with("secret")) }))
}

/// The outcome for the entry `a` with this text.
fn resolved(text: &str, is_secret: bool) -> String {
    match Resolver::new(find).resolve("a", string(text, is_secret)) {
        Ok(Referent { text, is_secret: true, .. }) => format!("secret {text}"),
        Ok(Referent { text, .. }) => text.clone(),
        Err(Unresolved::Broken(why)) => why,
        Err(Unresolved::TooLarge) => "too large".to_owned(),
        Err(Unresolved::Unreadable(())) => "unreadable".to_owned(),
    }
}

#[track_caller]
fn check_plain(cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        assert_eq!(resolved(text, false), *expected, "{text:.80}");
    }
}

#[test]
fn a_reference_resolves_or_says_why_not() {
    check_plain(&[
        ("$ $$ ${host}:${host} $${host} ${escaped} ${json}", "$ $$ h:h ${host} ${host} ${a}"),
        ("$$${host} ${odd{}} $", "$${host} h} $"),
        ("${20000}", "h"),
        ("${cycle}", r#""cycle" refers to "a" in a cycle"#),
        ("${typo}", r#""a" refers to "typo", which does not exist"#),
        ("${-60}", r#""-21" would have more than 1 MiB"#),
    ]);
}

#[test]
fn a_default_replaces_a_missing_key() {
    check_plain(&[
        ("${PORT:8080} ${PORT:-8080} ${PORT:--1} ${ä:ö}", "8080 8080 -1 ö"),
        ("${host:x} ${host:-x} ${host:?x} ${host:${typo}}", "h h h h"),
        ("<${x:}${x:-}${empty:1}> ${empty:-1}", "<> 1"),
        ("${x:${y:1}} ${x:-<${host:1}>} ${x:$${y}} ${x:$}${host}", "1 <h> ${y} $h"),
        ("${x:%d{HH:mm} %m} ${host:{}}", "%d{HH:mm} %m h"),
        ("${a:-8080}", "8080"),
    ]);
}

#[test]
fn keys_and_defaults_can_contain_colons() {
    check_plain(&[
        ("${Log:Level} ${Log:Level:Info} ${Log:Level:-Info}", "Debug Debug Debug"),
        ("${URL:http://h:80} ${host:http://h:80} ${IP:::1}", "http://h:80 h ::1"),
        ("${Other:Level:-Info} ${Other:Level:Info}", "Info Level:Info"),
        ("${Log:Port:-1} ${host:http://h:-x}", "1 h"),
        ("${Log:Host:?}", r#""a" refers to "Log:Host:?", which does not exist"#),
        ("${OPTS:java -XX:-UseGC}", "java -XX:-UseGC"),
    ]);
}

#[test]
fn a_default_hides_no_error() {
    check_plain(&[
        ("${broken:1}", r#""broken" refers to "typo", which does not exist"#),
        ("${cycle:1}", r#""cycle" refers to "a" in a cycle"#),
        ("${x:?set it}", r#""a" refers to "x:?set it", which does not exist"#),
        ("${x:${y:1}", r#""a" has a ${ without an end. Write $${ for these two characters"#),
        ("${withheld:1}", "unreadable"),
        ("${withheld:-1}", "unreadable"),
    ]);
}

#[test]
fn a_text_that_uses_a_secret_is_a_secret() {
    check_plain(&[
        ("${secret}${host}", "secret hh"),
        ("${login}", "secret h"),
        ("${x:${login}}", "secret h"),
        ("${secret.empty:-1}", "secret 1"),
        ("${masked:-${typo}}", "secret *"),
        ("${host:${secret}} $${secret}", "h ${secret}"),
    ]);
}

#[test]
fn a_secret_has_no_defaults() {
    for text in ["pass${word}", "pass${wo:rd}", "${host:-1}"] {
        assert_eq!(resolved(text, true), r#""a" is a secret, and refers to a key that does not exist"#);
    }
    assert_eq!(resolved("${Log:Level} ${port} ${login}", true), "secret Debug 80 h");
}

#[test]
fn the_work_for_defaults_is_limited() {
    let nested = |depth| format!("{}1{}", "${x:".repeat(depth), "}".repeat(depth));
    let colons = format!("${{x{}}}", ":".repeat(500)).repeat(1_000);
    check_plain(&[(&nested(100), "1"), (&nested(100_000), "too large"), (&colons, "too large")]);
}

#[test]
fn a_chain_to_an_unreadable_entry_is_followed_once() {
    let link = |number: usize| string(&format!("${{{}}}", number - 1), false);
    let mut lookups = 0;
    let mut resolver = Resolver::new(|key: &str| {
        lookups += 1;
        if key == "0" { Err(()) } else { Ok(key.parse().ok().map(link)) }
    });
    for number in (2..=100_usize).rev() {
        assert!(matches!(resolver.resolve(&number.to_string(), link(number)), Err(Unresolved::Unreadable(()))));
    }
    assert_eq!(lookups, 100);
}
