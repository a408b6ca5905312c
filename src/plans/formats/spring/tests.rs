//! The expected values are those that Spring Boot 3.5 binds.

use crate::formats::mistakes::with_profiles;
use crate::formats::{Destination, Source, read};

const YAML: &str = "application.yml";
const PROPERTIES: &str = "application.properties";

#[test]
fn the_last_value_of_a_property_counts() {
    for (name, text, expected) in [
        (YAML, "a.b: 1\na: {b: 1}\n", "a.b=1\n"),
        (YAML, "a: 1\n---\na: {}\n", "a=1\n"),
        (YAML, "m[404]: 1\n---\nm[500]: 2\n", "m[404]=1\nm[500]=2\n"),
        (YAML, "m[a-b]: 1\n---\nm[ab]: 2\n", "m[a-b]=1\nm[ab]=2\n"),
        (YAML, "l[0]: 1\nl[1]: 2\n---\nl: [3]\n", "l=[3]\n"),
        ("shop.yml", "spring.jpa.x: 1\n---\nspring.jpa.x: 2\n", "spring.jpa.x=2\n"),
    ] {
        assert_eq!(with_profiles(name, text, &[]), expected, "{text}");
    }
}

#[test]
fn conditions_apply_as_in_spring() {
    for (name, text, expected) in [
        (YAML, "a: 1\n", "a=1\n"),
        (YAML, "a: 1\n---\nSpring.Config.Activate.On-Profile: '!prod'\na: 2\n", "a=1\n"),
        (PROPERTIES, "a=1\n#---\n# comment\nspring.config.activate.on-profile=!prod\n", ""),
        (PROPERTIES, "a=1\n#---\n#---\nspring.config.activate.on-profile=!prod\n", "a=\"1\"\n"),
    ] {
        assert_eq!(with_profiles(name, text, &["prod"]), expected, "{text}");
    }
}

#[test]
fn differences_from_the_file_are_named() {
    for (name, text, expected) in [
        (YAML, "a.b: 1\na: {b: 2}\n", "a.b=2\nwarning 2: \"a.b\": replaces"),
        ("a.yml", "a.b: 1\na: {b: 1}\n", "a.b=1\nwarning 2: \"a.b\": repeats"),
        ("a.yml", "a.b: 1\na: {b: 2}\n", "problem 2: duplicate key"),
        (YAML, "a.b: 1\na: {b: 1}\na.b: 1\n", "problem 3: duplicate key"),
        (YAML, "my-key: 1\n---\nmyKey: 2\n", "myKey=2\nwarning 1: \"my-key\": left out"),
        (YAML, "l[0]: 1\nl: [2]\n", "the list wins"),
        (YAML, "m:\n  '[/login]': a\n  '[/**]': b\n", "entries are sorted"),
        (YAML, "a: 1_0e3\n", "some programs read a number"),
        (YAML, "a: ['v@project.version@']\n", "only Maven"),
        (YAML, "spring.config.activate.on-profile: ${P:prod}\n", "placeholder"),
        ("a.yml", "spring.config.import: ['configserver:', db.yml]\n", "Spring ignores it"),
        (PROPERTIES, "spring.application.name=other\n", "under this name"),
        (PROPERTIES, "spring.cloud.config.label=develop\n", "next request"),
        (PROPERTIES, "spring.cloud.config.overrideNone=true\n", "local settings win"),
        (PROPERTIES, "l[]=a,b\n", "only in a file"),
    ] {
        let output = with_profiles(name, text, &[]);
        assert!(output.contains(expected), "{text}: {output}");
    }
    let error = read(None, "a: @project.version@\n", Some(Source::Yaml), &Destination::namespace("n")).unwrap_err();
    assert!(error.advice.is_some_and(|advice| advice.contains("Maven")));
}

#[test]
fn ordinary_items_have_no_warning() {
    for (name, text) in [
        ("a.yml", "a: '@name@'\nspring: {stiffness: 1}\nm: {/login: a, /**: b}\n"),
        (YAML, "a: p@ss@word\nc: x-@@platform@@.sql\nb: ${a:x}\nm: {'[/**]': {z: 1, a: 2}}\n"),
        (PROPERTIES, "spring.application.name=${NAME:n}\nspring.config.import=optional:configserver:\n"),
    ] {
        let output = with_profiles(name, text, &[]);
        assert!(output.contains('=') && !output.contains("warning") && !output.contains("change"), "{text}: {output}");
    }
}
