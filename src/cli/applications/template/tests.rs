//! What templates write, and what they refuse.

use super::*;

pub(super) fn fill(template: &str, json: &str, has_secrets: bool) -> Result<String, String> {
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
        ("[values.v[0]|round, 7 % -2, ['a', 'B']|max]", "[3.0, 1, \"a\"]"),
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
        "{% set n = namespace(s=s) %}{% for a in s %}{% set n.s = n.s ~ n.s %}{% endfor %}".to_owned(),
        "{% set n = namespace(l=[]) %}{% for a in s %}{% set n.l = n.l + [s] %}{% endfor %}".to_owned(),
        "{% set n = namespace() %}{% set l = [n] * 99 %}{% set n.s = s %}{{ l == l }}".to_owned(),
        format!("{{% for n in [{}] %}}{{% set n.s = s * 50 %}}{{% endfor %}}", "namespace(),".repeat(20)),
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

#[test]
fn each_item_keeps_its_digits() {
    let json = r#"[{"name":"web","v":1.10},{"name":"api","v":1.1},{"name":"db","v":1.100},{"name":"x","v":0.50}]"#;
    for (expression, expected) in [
        ("all|sort(attribute='name')|map(attribute='v')", "1.1 1.100 1.10 0.50"),
        ("all|sort(attribute='v, name', reverse=true)|map(attribute='v')", "1.10 1.100 1.1 0.50"),
        ("(all[:1] + all)|unique(attribute='name')|map(attribute='v')", "1.10 1.1 1.100 0.50"),
        ("all|map(attribute='v')|unique", "1.10 0.50"),
        ("[(all|min).v, (all[:3]|reverse|max).v]", "1.1 1.10"),
        ("all|groupby('name')|map(attribute='list.0.v')", "1.1 1.100 1.10 0.50"),
        ("all|groupby('v')|sort(attribute='grouper', reverse=true)|map('first')", "1.100 0.50"),
        ("all|groupby('other', default=all[0].v)|map('first')", "1.10"),
        ("{'a': all[0].v, 'b': all[1].v}|dictsort(reverse=true)|map('last')", "1.1 1.10"),
        ("{'a': all[0].v, 'b': 2, 'c': all[3].v}|dictsort(by='value')|map('last')", "0.50 1.10 2"),
        ("all|map(attribute='v')|select('gt', 1)|batch(2)|map('tojson')", "[1.10,1.1] [1.100]"),
        ("['%(v)s'|format(all[0]), '%(v).3f'|format(all[0]), all[0].v|pprint]", "1.10 1.100 1.10"),
        ("[namespace(all[0]).v]", "1.10"),
    ] {
        let template = format!("{{% set all = values.v %}}{{{{ {expression}|join(' ') }}}}");
        assert_eq!(fill(&template, json, false).as_deref(), Ok(expected), "{expression}");
    }
    let escaped = fill("{% autoescape 'json' %}{{ values.v }}{% endautoescape %}", json, false);
    assert_eq!(escaped.as_deref(), Ok(json));
}

#[test]
fn namespace_is_a_function_and_a_text() {
    let template = "{% set n = namespace(a=namespace) %}{{ n.a|upper }} {{ namespace is string }} {{ namespace[1:] }}";
    assert_eq!(fill(template, "1", false).as_deref(), Ok("APP true pp"));
}

#[test]
fn a_namespace_counts_only_what_it_holds() {
    let template = "{% set n = namespace() %}{% for a in range(99) %}{% set n.s = 'x' * 50000 %}\
                    {% set inner = namespace(s=n.s) %}{% endfor %}{{ n.s|length }}";
    assert_eq!(fill(template, "1", false).as_deref(), Ok("50000"));
}

#[test]
fn break_and_continue_work_in_any_block() {
    for (body, expected) in [
        ("{{ a }}{% break %}{% else %}none", "0."),
        ("{% with b = a %}{% if b == 1 %}{% continue %}{% endif %}{{ b }}{% endwith %},", "0,2,."),
        ("{% filter upper %}a{% break %}b{% endfilter %}c", "A."),
        ("{{ a }}{% for b in [] %}{% else %}{% break %}{% endfor %}x", "0."),
    ] {
        let template = format!("{{% for a in range(3) %}}{body}{{% endfor %}}.");
        assert_eq!(fill(&template, "1", false).as_deref(), Ok(expected), "{body}");
    }
}

#[test]
fn mistakes_are_errors_with_their_lines() {
    let chain = "{% set n.last = namespace() %}{% for a in range(300) %}\
                 {% set n.last.next = namespace() %}{% set n.last = n.last.next %}{% endfor %}";
    for (template, says) in [
        ("{% set n.a = [n] %}", "cannot contain itself"),
        (chain, "levels deep"),
        ("{% set entries.a = 1 %}", "can only assign to namespaces"),
        ("{% for a in [1] %}{{ loop.cycle() }}{% endfor %}", "requires a value"),
        ("{% for a in [1] %}{{ loop.previtem }}{% endfor %}", "previtem"),
        ("{% for a in [] %}{% else %}{% break %}{% endfor %}", "inside a loop"),
        ("{{ namespace - 1 }}", "unsupported types"),
        ("{{ 1|_end_round }}", "unknown"),
        ("{{ [1]|map('_end_round') }}", "unknown"),
    ] {
        let error = fill(&format!("{{% set n = namespace() %}}\n{{#\n#}}{template}"), "1", false).unwrap_err();
        assert!(error.contains(says) && error.ends_with("(in template:3)"), "{template}: {error}");
    }
}
