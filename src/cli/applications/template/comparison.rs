//! Compares generated templates with plain MiniJinja.

use minijinja::{Value, context};

use super::tests::fill;

/// Only `.500` is written differently by MiniJinja.
const JSON: &str = r#"{"n": 2.500, "list": [3, 1.500, 10, 1.5, -2], "map": {"b": 1.500, "A": 7, "c": 1.5},
    "apps": [{"name": "web", "v": 1.500}, {"name": "Api", "v": 9}, {"name": "api", "v": 1.5}],
    "tree": [{"v": 1, "sub": [{"v": 2.500, "sub": []}, {"v": 3, "sub": []}]}, {"v": 4, "sub": []}]}"#;

/// The alternatives for a symbol, between semicolons. The first one ends the recursion.
fn rule(symbol: char) -> Option<&'static str> {
    Some(match symbol {
        // A number.
        'N' => {
            "x;2;0;v.n;ns.n;v.list.1;v['map'].b;N + N;N - N;N * N;(N) / 2;N // 2;N % 3;(N) ** 2;-(N);(N);(N)|round;\
             L|length;L|sum;L|max|d(0);L|min|d(1);L[-1]|d(2);(N if B else N);(N or N);(x and N)"
        }
        // A boolean.
        'B' => {
            "x > 1;N == N;N != N;N < N <= N;N >= N;N in L;N not in L;not B;B and B;B or B;(B);L == L;(N) is odd();\
             (N) is not lt(N);v.other is defined();'b' in v.map"
        }
        // A list of numbers.
        'L' => {
            "v.list;[];ns.l;[N, N];(N,);range(*[1, 4]);(L + L);(L|list * 2);(L)[1:];(L|sort);(L|reverse|list);\
             (L|sort(reverse=B));(L|unique);(L|select('gt', N));(L|map('abs'));(O|map(attribute='v'));\
             (v.map|dictsort(by='value', reverse=B)|map('last'));(v.map|dictsort|map('last'));\
             (O|groupby('v')|map(attribute='grouper'));(L|batch(2)|map('first'))"
        }
        // A list of objects.
        'O' => {
            "v.apps;O|sort(attribute='name');O|sort(**{'attribute': 'v,name'});O|unique(attribute='v');\
             O|selectattr('v', 'le', N);O|groupby(attribute='name', case_sensitive=B)|map(attribute='list.0');\
             [{'name': 'x', 'v': N}, dict(name='y', v=N)]"
        }
        // A text.
        'T' => r#"'<a>';"}}\n\"" 'b';T ~ (N) ~ ' ';T ~ '_' ~ T;(T)|upper;L|join(',');O|tojson;(T if B);'%s'|format(N)"#,
        // Statements.
        'S' => {
            "{{ x }} ;{{ N }} ;{{ T }} ;SS;S\nS; {#- a -#} S;_ {{- T -}} _;{% raw %}{{ a }}{% endraw %};\
             {% if B %}S{% elif B %}S{% else %}S{% endif %};{% set x = N %}S;{% set ns.n, x = N, N %}S;\
             {% set ns.l = ns.l + [N] %};{% set ns.t | trim %}S{% endset %}{{ ns.t }} ;\
             {% with x = N, (y, z) = [N, 1] %}{{ y }} S{% endwith %};{% filter upper|replace('1', 'i') %}_a_{% endfilter %};\
             {% autoescape true %}<{{ '<' ~ x }}>{% endautoescape %};{% for x in L %}RR{% endfor %};\
             {% for x in L if B %}RR{% else %}S{% endfor %};{% for k, x in v.map|items %}{{ k }}S{% endfor %};\
             {% for t in v.tree recursive %}{{ loop.depth }}:{{ t.v }} S({{ loop(t.sub) }}){% endfor %};\
             {% for t in v.tree if B recursive %}{% set outer = loop %}S{{ '<' ~ outer(t.sub) }}{% endfor %}"
        }
        // Statements in a round of a loop.
        'R' => {
            "S;RR;{{ loop.index }}/{{ loop.revindex0 }} ;{{ loop.previtem|d('-') }} {{ loop.nextitem|d('-') }} ;\
             {{ loop.cycle(N, T) }} ;{% if loop.changed(x > 2) %}R{% endif %};{% set ns.n = ns.n + x %};\
             {% if not loop.first and (B) %}R{% break %}{% endif %};{% if B %}{% continue %}{% else %}R{% endif %}"
        }
        _ => return None,
    })
}

fn generate(pattern: &str, levels: usize, seed: &mut u64) -> String {
    let mut text = String::new();
    for symbol in pattern.chars() {
        let Some(rule) = rule(symbol) else {
            text.push(symbol);
            continue;
        };
        // Knuth's linear congruential generator.
        *seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let alternatives = Vec::from_iter(rule.split(';'));
        let index = if levels == 0 { 0 } else { (*seed >> 33) as usize % alternatives.len() };
        text += &generate(alternatives[index], levels.saturating_sub(1), seed);
    }
    text
}

#[test]
fn templates_give_what_minijinja_gives() {
    const CASES: usize = 200;
    // Within another recursion, MiniJinja mistakes what `do` and a recursive `else` leave behind for an operand.
    let pattern = "{% set v, x, ns = values.v, 3, namespace(n=0, l=[]) %}S{% for x in L %}R{% endfor %}\
                   {% for t in v.tree if B recursive %}({{ loop(t.sub) }}){% else %}S{% endfor %}\
                   {% do range(2) %}{{ ns|tojson }}\n";
    let parsed: Value = serde_json::from_str::<serde_json::Value>(JSON).map(Value::from_serialize).expect("JSON");
    let plain = super::environment();
    let shorten = |text: String| text.replace(".500", ".5");
    let mut seed = 1;
    let mut rendered = 0;
    for _ in 0..CASES {
        let template = generate(pattern, 4, &mut seed);
        let expected = plain.render_str(&template, context! { values => context! { v => parsed } });
        let found = fill(&template, JSON, false);
        rendered += usize::from(found.is_ok());
        assert_eq!(found.clone().map(shorten).ok(), expected.map(shorten).ok(), "{template}\n{found:?}");
    }
    assert!(rendered > CASES * 9 / 10, "only {rendered} templates were valid");
}
