//! What templates write, and what they refuse.

use super::*;

fn fill(template: &str, json: &str, has_secrets: bool) -> Result<String, String> {
    let entries = [("v", ValueType::Json, json), ("text", ValueType::String, "a@b#\u{e4}")];
    Template::new(template)?.fill("app", &entries, has_secrets)
}

#[test]
fn values_are_written_as_they_are_stored() {
    let long = "9876543210".repeat(5);
    for json in ["true", "null", "1.10", "1e3", "-0", "0.00000001", "1e999", &long[..23], &long, "[false]", "[1.10]"] {
        for usage in ["v", "v|tojson", "'' ~ v", "v|string", "[v]|join", "'%s'|format(v)", "[v]|max", "v|d(1)"] {
            let template = format!("{{% set v = values.v %}}{{{{ {usage} }}}}");
            assert_eq!(fill(&template, json, false).as_deref(), Ok(json), "{usage}");
        }
    }
}

#[test]
fn operators_and_filters_work() {
    for (expression, expected) in [
        ("values.v[0] * 2", "5.0"),
        ("([{'a': 2}, {'a': 1}]|groupby('a')|sort|first).grouper", "1"),
        ("2 < values.v[0] < 3 and 1.1 in values.v and values.v[0] is number", "true"),
        ("values.v|sort(reverse=true)", "[10, 2.50, 1.10]"),
        ("values.v|select('lt', 3)|join(' ')", "2.50 1.10"),
        ("'%.3f %s'|format(values.v[0], values.v[0])", "2.500 2.50"),
        ("{'<': values.v[0]}|tojson(indent=1)", "{\n \"\\u003c\": 2.50\n}"),
        ("entries.text|urlencode", "a%40b%23%C3%A4"),
        ("{'a': true, 'b': values.v[0]}|urlencode", "a=true&b=2.50"),
        ("entries.text|b64encode", "YUBiI8Ok"),
        ("'YUBiI8Ok'|b64decode", "a@b#\u{e4}"),
        ("[entries.typo|default(1), entries.typo is defined, 'typo' in entries]", "[1, false, false]"),
        ("[entries.typo, 2]|select('defined')|first", "2"),
        ("['a' if false, 'b']|join", "b"),
    ] {
        let written = fill(&format!("{{{{ {expression} }}}}"), "[2.50,10,1.10]", false);
        assert_eq!(written.as_deref(), Ok(expected), "{expression}");
    }
}

#[test]
fn an_undefined_name_is_an_error_that_names_it() {
    for name in ["typo", "entries.typo", "values['typo']", "values.v[0].typo", "(values.v|map(attribute='typo')|first)"]
    {
        for usage in
            ["X", "[X]", "{'a': [X]}|tojson", "[X]|join", "X|join", "{'a': X}|urlencode", "X + 1", "X.a", "X|b64encode"]
        {
            let template = format!("{{{{ entries.other|default(1) }}}}\n{{{{ {} }}}}", usage.replace('X', name));
            let expected = "undefined value: \"typo\" (in template:2)".to_owned();
            assert_eq!(fill(&template, "[{}]", true), Err(expected), "{template}");
        }
    }
}

#[test]
fn an_error_does_not_quote_a_secret() {
    assert_eq!(fill("{{ entries[entries.text] }}", "1", true), Err("undefined value (in template:1)".to_owned()));
}

#[test]
fn what_would_grow_beyond_the_limits_is_refused() {
    let expressions = [
        "'x' * 99999999",
        "[1] * 10 ** 12 ~ ''",
        "10 ** 18 * []",
        "[s] * 999",
        "'a'|indent(10 ** 12)",
        "'a'|indent(width=10 ** 12)",
        "['a']|map('indent', 10 ** 12)",
        "[1]|tojson(10 ** 12)",
        "range(999)|tojson(999)",
        "'%-999999999999s'|format(1)",
        "('%(a)s' * 99)|format({'a': s})",
        "s|replace('', s)",
        "s|join(s)",
        "(s * 50)|list|length",
        "(s * 50)|split('x')|length",
        "[1]|batch(10 ** 12, 0)",
        "[1]|slice(10 ** 12)",
        "s|map(attribute='a', default=s)|length",
        "dict(*(s * 50))",
    ];
    let doublings =
        ["s ~ s", "s + s", "[s, s]", "{1: s, 2: s}", "dict(a=s, b=s)", "s|chain(s)", "s|tojson", "debug(s, s)"];
    let blocks = [
        format!("{{% for a in s %}}{}{{% endfor %}}", "x".repeat(999)),
        "{% for a in s %}{{ s }}{% endfor %}".to_owned(),
        "{% set s %}{{ s }}{{ s }}{% endset %}".repeat(40),
        "{% for a in [s] recursive %}{{ loop([a ~ a]) }}{% endfor %}".to_owned(),
        (0..20).map(|n| format!("{{% set a{n} = s * 50 %}} ")).collect(),
    ];
    let expressions = expressions.map(|it| format!("{{{{ {it} }}}}"));
    let doublings = doublings.map(|it| format!("{{% set s = {it} %}}").repeat(40));
    for template in expressions.iter().chain(&doublings).chain(&blocks) {
        let refusal = fill(&format!("{{% set s = 'x' * 999 %}}{template}"), "1", true).map(|text| text.len());
        assert!(refusal.as_ref().is_err_and(|it| it.contains("would have more")), "{template:.60}: {refusal:?}");
    }
}

#[test]
fn counting_changes_no_result() {
    for (template, expected) in [
        ("{% for a in range(99) %}{% set b = 'x' * 50000 %}{% endfor %}done", "done"),
        ("{{ 2 ** 3 * -2 * (1 + 1) }} {{ '\u{e4}*' * 2 }} {{ 2 * [1] }}", "-32 \u{e4}*\u{e4}* [1, 1]"),
        ("{{ range(1, *[6, 2]) }} {{ '%%9999999 %3d'|format(1) }}", "[1, 3, 5] %9999999   1"),
        ("{% for a, b in [[1, 2]] if a > b %}{% else %}none{% endfor %}", "none"),
        ("{% for a in [[[]], []] recursive %}({{ loop(a)|trim }}){% endfor %}", "(())()"),
        ("{% autoescape true %}<{{ '<' }}{% endautoescape %}", "<&lt;"),
        ("{% autoescape 'json' %}a: {{ 'b' }}{% endautoescape %}", "a: \"b\""),
    ] {
        assert_eq!(fill(template, "1", false).as_deref(), Ok(expected), "{template}");
    }
}

#[test]
fn a_long_loop_is_stopped() {
    let template = "{% for a in range(999) %}{% for b in range(999) %}{% endfor %}{% endfor %}";
    assert!(fill(template, "1", false).unwrap_err().contains("fuel"));
}
