use std::collections::BTreeSet;

use confman_core::wire::{self, PROBLEM_CONTENT_TYPE, Slug};

use super::testing::{GENERATED, invalid};
use super::*;

/// Every operation of a document, with its method and path.
fn operations(document: &Value) -> impl Iterator<Item = (String, &Value)> {
    let paths = document["paths"].as_object().expect("paths").iter();
    paths.flat_map(|(path, methods)| {
        let methods = methods.as_object().expect("methods").iter();
        methods.map(move |(method, operation)| (format!("{method} {path}"), operation))
    })
}

#[test]
fn it_is_valid_openapi_3_1() {
    // https://spec.openapis.org/oas/3.1/schema/2022-10-07, by the OpenAPI Initiative, under the Apache licence 2.0.
    let schema: Value = serde_json::from_str(include_str!("oas-3.1.schema.json")).expect("JSON");
    let validator = jsonschema::validator_for(&schema).expect("the schema of OpenAPI 3.1");
    let document: &Value = &GENERATED;
    let errors: Vec<String> =
        validator.iter_errors(document).map(|error| format!("{}: {error}", error.instance_path())).collect();
    assert!(errors.is_empty(), "{errors:#?}");
    assert!(!validator.is_valid(&json!({ "openapi": "3.1.0" })), "the validator can refuse");
    // That schema does not check the JSON Schemas themselves, or whether references can be resolved.
    for (name, schema) in document["components"]["schemas"].as_object().expect("schemas") {
        jsonschema::meta::validate(schema).unwrap_or_else(|error| panic!("{name}: {error}"));
    }
    let text = document.to_string();
    for reference in text.split("\"$ref\":\"#").skip(1).filter_map(|rest| rest.split('"').next()) {
        assert!(document.pointer(reference).is_some(), "{reference} leads nowhere");
    }
    let ids: BTreeSet<&str> = endpoints().map(|endpoint| endpoint.id).collect();
    assert_eq!(ids.len(), endpoints().count(), "an id is of one endpoint");
}

/// Every operation documents all its possible errors, so that client generators need not guess them.
#[test]
fn every_answer_is_whole() {
    for (line, operation) in operations(&GENERATED) {
        for text in ["operationId", "summary", "description"] {
            assert!(operation[text].as_str().is_some_and(|text| text.len() > 2), "{line} has no {text}");
        }
        let path = line.split_once(' ').expect("a path").1;
        let parameters = operation["parameters"].as_array().expect("parameters");
        let in_path: Vec<&str> =
            parameters.iter().filter(|it| it["in"] == "path").filter_map(|it| it["name"].as_str()).collect();
        assert_eq!(in_path, path.split(['{', '}']).skip(1).step_by(2).collect::<Vec<_>>(), "{line}");
        let responses = operation["responses"].as_object().expect("responses");
        for status in ["400", "408", "431", "500", "503"] {
            assert!(responses.contains_key(status), "{line} {status}");
        }
        for (status, response) in responses {
            assert!(response["description"].as_str().is_some_and(|text| text.len() > 5), "{line} {status}");
            if status.as_str() >= "307" && !line.starts_with("head") {
                let content = &response["content"][PROBLEM_CONTENT_TYPE];
                assert!(!content["examples"].as_object().expect("examples").is_empty(), "{line} {status}");
            }
        }
    }
}

#[test]
fn examples_fit_their_schemas() {
    let examples = GENERATED["components"]["examples"].as_object().expect("examples");
    for slug in Slug::ALL {
        assert!(examples.contains_key(slug.as_str()), "{slug} has no example");
    }
    for (name, example) in examples {
        let problem = example["value"].to_string();
        assert_eq!(invalid("/components/schemas/Problem", &problem), None, "{name}");
        let read: wire::Problem = serde_json::from_str(&problem).expect("a problem");
        assert_eq!(serde_json::to_value(&read).expect("JSON"), example["value"], "{name}");
    }
    let schemas = Schemas::new();
    for (name, schema) in &schemas.all {
        if let Some(example) = schemas.example(schema).filter(|_| name != "Problem") {
            assert_eq!(invalid(&format!("/components/schemas/{name}"), &example.to_string()), None, "{name}");
        }
    }
}
