use confman_core::base::limits::THREAD_STACK_BYTES;
use serde_json::json;

use super::*;

fn compile(schema: &Value) -> Result<Schemas, String> {
    Schemas::compile(&BTreeMap::from([("*.a".to_owned(), schema.to_string())]))
}

fn check(schema: &Value, value: &str, value_type: ValueType) -> Vec<(String, String)> {
    compile(schema).unwrap().check_content("x.a", &Content::new(value, value_type), &mut Budget::of_write())
}

#[test]
fn values_are_read_as_their_type_says() {
    let integer = json!({"type": "integer"});
    assert_eq!(check(&integer, "8080", ValueType::Number), []);
    let message = "the value is a string, but the schema requires integer: set the entry's type to number";
    assert_eq!(check(&integer, "8080", ValueType::String), general(message));
    let found = check(&json!({"properties": {"a": {"maximum": 1}}}), "a: 1\n---\na: 77", ValueType::Yaml);
    assert_eq!(found, [("/a".to_owned(), "document 2: the value is greater than the maximum of 1".to_owned())]);
}

#[test]
fn the_standard_holds() {
    let list = json!({"$id": "list", "items": {"$dynamicRef": "#t"}, "$defs": {"t": {"$dynamicAnchor": "t"}}});
    let dynamic = json!({"t": {"$dynamicAnchor": "t", "type": "string"}, "list": list});
    for (schema, good, bad) in [
        (json!({"$ref": "https://json-schema.org/draft/2020-12/schema"}), r#"{"not":{}}"#, r#"{"not":{"type":1}}"#),
        (json!({"type": "array", "items": {"$ref": "#"}}), "[[[]]]", "[[1]]"),
        (json!({"$id": "urn:a:b", "$ref": "#x", "$defs": {"x": {"$anchor": "x", "const": 1}}}), "1.0", "2"),
        (json!({"$id": "https://example.com/a", "$ref": "list", "$defs": dynamic}), r#"["a"]"#, "[1]"),
        (json!({"uniqueItems": true}), "[1, true, [1], 1.5]", "[[1], [1.0]]"),
        (json!({"pattern": "^\\p{Letter}{2}[(?=]$", "format": "email"}), r#""ab=""#, r#""a""#),
        (json!({"propertyNames": {"maxLength": 1}, "unevaluatedProperties": true}), r#"{"a":1}"#, r#"{"ab":1}"#),
    ] {
        assert_eq!(check(&schema, good, ValueType::Json), [], "{schema}");
        assert!(!check(&schema, bad, ValueType::Json).is_empty(), "{schema}");
    }
    assert_eq!(check(&json!(false), "1", ValueType::Json).len(), 1);
}

#[test]
fn costly_and_foreign_schemas_are_refused() {
    let chain = |length: usize, copies: usize| {
        let link = |index| json!({"allOf": vec![json!({"$ref": format!("#/$defs/{}", index + 1)}); copies]});
        let mut links: BTreeMap<_, _> = (0..length).map(|index| (index.to_string(), link(index))).collect();
        links.insert(length.to_string(), json!(true));
        json!({"$id": "urn:a:b", "$ref": "#/$defs/0", "$defs": links})
    };
    for (schema, cause) in [
        (json!({"title": "x".repeat(SCHEMAS_BYTES_MAX)}), "KiB"),
        (json!({"pattern": "\\s".repeat(3000)}), "mostly for regular"),
        (json!({"$schema": "http://json-schema.org/draft-03/schema#"}), "$schema"),
        (json!({"$ref": "urn:example:elsewhere"}), "remote"),
        (json!({"pattern": "(?=a)"}), "look-around"),
        (json!({"pattern": "(a{500}){50}"}), "wider"),
        (json!({"not": {"$ref": "#"}}), "loop"),
        (json!({"type": "text"}), "/type"),
        (chain(20, 2), "subschemas"),
        (chain(150, 1), "levels"),
    ] {
        let error = compile(&schema).unwrap_err();
        assert!(error.contains("*.a") && error.contains(cause), "{error}");
    }
}

#[test]
fn work_and_errors_are_bounded() {
    let schemas: &(dyn std::any::Any + Send + Sync) = &compile(&json!({"pattern": "a{1000}"})).unwrap();
    let schemas = schemas.downcast_ref::<Schemas>().unwrap();
    for content in [Content::new("a".repeat(100), ValueType::String), Content::new("", ValueType::Yaml)] {
        let mut budget = Budget::small();
        assert!(schemas.check_content("other", &content, &mut budget).is_empty() && !budget.is_spent());
        assert!(schemas.check_content("x.a", &content, &mut budget)[0].1.contains("too costly") && budget.is_spent());
    }
    let errors = |count| check(&json!({"items": false}), &json!(vec![1; count]).to_string(), ValueType::Json).len();
    assert_eq!((errors(200), errors(50_000)), (100, 1));
    let deep = format!("{}{}", "[".repeat(120), "]".repeat(120));
    assert_eq!(check(&json!({"items": {"$ref": "#"}}), &deep, ValueType::Json), []);
    assert_eq!(check(&json!({"type": "string"}), &"a".repeat(1 << 20), ValueType::Yaml), []);
}

fn policy(schema: &Value) -> BTreeMap<String, String> {
    BTreeMap::from([("*.a".to_owned(), schema.to_string())])
}

fn in_draft(draft: u32, mut schema: Value) -> Value {
    schema["$schema"] = json!(match draft {
        2019 => "http://json-schema.org/draft/2019-09/schema#".to_owned(),
        2020 => "https://json-schema.org/draft/2020-12/schema".to_owned(),
        4 => "http://json-schema.org/draft-04/schema#".to_owned(),
        _ => format!("https://json-schema.org/draft-0{draft}/schema"),
    });
    schema
}

#[test]
fn each_draft_has_its_own_rules() {
    let old = in_draft(4, json!({"id": "urn:a:old", "maximum": 5, "exclusiveMaximum": true}));
    let beside = json!({"$ref": "#/definitions/A<B>", "maximum": 1, "definitions": {"A<B>": {"maximum": 5}}});
    let tree = json!({"$id": "urn:a:tree", "$recursiveAnchor": true, "items": {"$recursiveRef": "#"}});
    let thin =
        json!({"$id": "urn:a:b", "$recursiveAnchor": true, "$ref": "urn:a:tree", "maxItems": 1, "$defs": {"t": tree}});
    for (draft, schema, good, bad) in [
        (4, old.clone(), "4", "5"),
        (4, json!({"items": {"$ref": "#x"}, "definitions": {"x": {"id": "#x", "enum": [1]}}}), "[1]", "[2]"),
        (6, json!({"items": [{"const": 1}], "additionalItems": false, "if": {"$ref": "#"}}), "[1]", "[1, 1]"),
        (7, json!({"dependencies": {"a": ["b"], "b": {"required": ["c"]}}}), "{}", r#"{"b":1}"#),
        (7, json!({"type": "string", "contentEncoding": "base64", "format": "date"}), r#""!""#, "1"),
        (7, json!({"type": "string", "contentMediaType": "application/json"}), r#""!""#, "1"),
        (7, json!({"$ref": "https://json-schema.org/draft-04/schema"}), "{}", "true"),
        (7, beside.clone(), "5", "6"),
        (2019, beside, "1", "5"),
        (2019, thin, "[[1]]", "[[1, 1]]"),
        (2020, json!({"$ref": "urn:a:old", "$defs": {"old": old}}), "4", "5"),
        (2020, json!({"$ref": "#/$defs/old", "$defs": {"old": old}}), "4", "5"),
    ] {
        let schema = in_draft(draft, schema);
        assert_eq!(check(&schema, good, ValueType::Json), [], "{schema}");
        assert!(!check(&schema, bad, ValueType::Json).is_empty(), "{schema}");
        assert!(super::level3::compile(&policy(&schema)).is_none(), "{schema}");
    }
}

#[test]
fn refusals_name_place_and_cause() {
    for (draft, schema, cause) in [
        (4, json!({"items": [{"pattern": "(?!a)"}]}), "at /items/0: a regular expression has a look-around"),
        (4, json!({"dependencies": {"a": {"$ref": "#"}}}), "loop"),
        (2019, json!({"not": {"$recursiveRef": "#"}}), "loop"),
        (7, json!({"not": {"$ref": "#/a"}}), "at /not: the target of a reference does not exist"),
        (7, json!({"not": {"$ref": "urn:a:b"}}), "at /not: remote"),
        (7, json!({"$id": "urn:a:b", "$ref": "urn:a:b#/a", "a": {}}), "ignores $id"),
        (7, json!({"not": {"$schema": "urn:a:b"}}), "at /not: $schema"),
        (7, json!({"items": {"type": "text"}}), "at /items/type: invalid in draft 7: \"text\" is not one of"),
        (7, json!({"items": vec![1; 6000]}), "at /items: invalid in draft 7"),
        (2020, json!({"pattern": "(a"}), "unclosed group"),
    ] {
        let error = compile(&in_draft(draft, schema)).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn copies_of_subschemas_are_counted() {
    let cost = |link: &dyn Fn(usize) -> Value| {
        let mut links: BTreeMap<_, _> = (0..8).map(|it| (it.to_string(), link(it))).collect();
        links.extend([8, 9].map(|it| (it.to_string(), json!({"$id": format!("urn:a:{it}")}))));
        compile(&json!({"$ref": "#/$defs/0", "$defs": links})).unwrap().weight()
    };
    let fork = |index: usize, keyword: &str| {
        let next = json!({"$ref": format!("#/$defs/{}", index + 1), keyword: false});
        json!({"additionalProperties": next, "patternProperties": {"^a": next}})
    };
    assert!(cost(&|it| fork(it, "unevaluatedProperties")) > 10 * cost(&|it| fork(it, "not")));
    let resource = |index: usize, step: usize| {
        let uri = |step| format!("urn:a:{}", index + step);
        json!({"$id": uri(0), "prefixItems": [{"$ref": uri(1)}, {"$ref": uri(step)}]})
    };
    assert!(cost(&|it| resource(it, 2)) > 3 * cost(&|it| resource(it, 1)));
    let long_paths = json!({"properties": {"a".repeat(200_000): {"allOf": vec![true; 200]}}});
    assert!(compile(&long_paths).unwrap_err().contains("their paths"));
}

#[test]
fn level_3_has_lower_limits() {
    let nested = |inner| (0..70).fold(inner, |it, _| json!({"items": it}));
    for (schema, fits) in [
        (json!({"allOf": vec![json!({"pattern": "a"}); 100]}), true),
        (json!({"allOf": vec![json!({"pattern": "a"}); 101]}), false),
        (json!({"title": "x".repeat(128 << 10)}), false),
        (json!({"pattern": "^(a{50}){50}"}), false),
        (json!({"$defs": {"a": {"pattern": "(?=a)"}}}), false),
        (json!({"items": nested(json!({"$ref": "#/a"})), "a": nested(json!({}))}), false),
    ] {
        compile(&schema).unwrap();
        assert_eq!(super::level3::compile(&policy(&schema)).is_some(), fits);
    }
    // Level 3 accepts this, although its estimate is above the current limit.
    compile(&json!({"pattern": format!("^(?i){}", "[a]".repeat(500))})).unwrap();
}

#[test]
fn formats_are_checked_on_request_and_metered() {
    let check = |format: &str, checks_formats, value: &str| {
        let schemas = Schemas::compile_with(&policy(&json!({"format": format})), checks_formats).unwrap();
        schemas.check_content("x.a", &Content::new(value, ValueType::String), &mut Budget::small())
    };
    assert_eq!(check("ipv4", true, "10.0.0.1"), []);
    assert_eq!(check("colour", true, "("), []);
    for (format, costly) in [("uri", "a".repeat(5000)), ("regex", "(?<a>)".repeat(100))] {
        assert_eq!(check(format, false, "("), []);
        assert_eq!(check(format, true, "("), general(&format!("the value is not a {format:?}")));
        assert!(check(format, true, &costly)[0].1.contains("too costly"));
    }
}

#[test]
fn keywords_without_effect_get_warnings() {
    let schema = json!({
        "owner\n": 1, "x-team": 1, "markdownDescription": "", "default": {"tpye": 1}, "prefixItems": [],
        "properties": {"minimun": {"$ref": "#/shared/port", "type": "integer"}},
        "shared": {"port": {"maximun": 1, "format": "int32"}},
    });
    let schemas = policy(&in_draft(7, schema));
    let expected = [
        r#""/shared/port": unknown keyword "maximun" is ignored; did you mean "maximum"?"#,
        r#"its root: draft 7 ignores "prefixItems", which is a keyword of draft 2020-12"#,
        r#""/shared/port": unknown format "int32" is ignored"#,
        r#""/properties/minimun": draft 7 ignores "type" next to "$ref""#,
        r#"its root: unknown keyword "owner\n" is ignored"#,
    ];
    assert_eq!(Schemas::warnings(&schemas, true), expected.map(|it| format!("the schema for \"*.a\", at {it}")));
    assert_eq!(Schemas::warnings(&schemas, false).len(), 4);
    let many: Value = (0..20).map(|it| (it.to_string(), 1)).chain([("tpye".to_owned(), 1)]).collect();
    let warnings = Schemas::warnings(&policy(&many), false);
    assert!(warnings.len() == 10 && warnings[0].contains("\"type\"?"), "{warnings:?}");
}

#[test]
fn several_policies_pay_once_for_a_value() {
    let [lax, strict] = [9, 1].map(|it| compile(&json!({"maximum": it})).unwrap());
    let content = Content::new(format!("{:6000}", 5), ValueType::Json);
    let (all, mut budget) = ([&lax, &strict, &lax, &strict], Budget::small());
    let mut indexes = || Vec::from_iter(Schemas::check_all(&all, "x.a", &content, &mut budget).iter().map(|it| it.0));
    assert_eq!((indexes(), indexes()), (vec![1, 3], vec![0]));
}

#[test]
fn the_deepest_schemas_fit_the_stack() {
    let nested = |to: &str| (0..82).fold(json!({"$ref": to}), |it, _| json!({"additionalProperties": it}));
    let schema = json!({"$ref": "#/a", "a": nested("#/b"), "b": nested("#/c"), "c": nested("#/d"), "d": {}});
    let thread = std::thread::Builder::new().stack_size(THREAD_STACK_BYTES);
    thread.spawn(move || drop(compile(&schema).unwrap())).unwrap().join().unwrap();
}
