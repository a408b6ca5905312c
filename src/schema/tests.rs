use serde_json::json;

use super::*;

fn compile(schema: &Value) -> Result<Schemas, String> {
    Schemas::compile(&BTreeMap::from([("*.a".to_owned(), schema.to_string())]))
}

fn check(schema: &Value, value: &str, value_type: ValueType) -> Vec<(String, String)> {
    compile(schema).unwrap().check("x.a", &Content::new(value, value_type), &mut Budget::of_write())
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
        (json!({"allOf": vec![json!({"pattern": "a"}); 101]}), "100 regular"),
        (json!({"$schema": "http://json-schema.org/draft-07/schema#"}), "$schema"),
        (json!({"$ref": "urn:example:elsewhere"}), "remote"),
        (json!({"pattern": "(?=a)"}), "look-around"),
        (json!({"pattern": "(a{50}){50}"}), "wider"),
        (json!({"not": {"$ref": "#"}}), "loop"),
        (json!({"type": "text"}), "/type"),
        (chain(20, 2), "subschemas"),
        (chain(100, 1), "levels"),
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
        assert!(schemas.check("other", &content, &mut budget).is_empty() && !budget.is_spent());
        assert!(schemas.check("x.a", &content, &mut budget)[0].1.contains("too costly") && budget.is_spent());
    }
    let errors = |count| check(&json!({"items": false}), &json!(vec![1; count]).to_string(), ValueType::Json).len();
    assert_eq!((errors(200), errors(50_000)), (100, 1));
    let deep = format!("{}{}", "[".repeat(120), "]".repeat(120));
    assert_eq!(check(&json!({"items": {"$ref": "#"}}), &deep, ValueType::Json), []);
    assert_eq!(check(&json!({"type": "string"}), &"a".repeat(1 << 20), ValueType::Yaml), []);
}
