//! JSON objects that are read as such: serde also takes an array for a struct, member by member, which the contract
//! does not.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// Reads one JSON object.
pub fn from_json<T: for<'de> Deserialize<'de>>(text: &str) -> serde_json::Result<T> {
    serde_json::from_str::<Object<T>>(text).map(|Object(object)| object)
}

/// Reads an array of them, as `#[serde(deserialize_with)]` asks.
pub(crate) fn objects<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<Vec<T>, D::Error> {
    Ok(Vec::<Object<T>>::deserialize(from)?.into_iter().map(|Object(object)| object).collect())
}

/// Reads a member that may be absent, but not null.
pub(crate) fn some<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

pub(crate) fn some_object<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<Option<T>, D::Error> {
    Object::deserialize(from).map(|Object(object)| Some(object))
}

/// Reads a member for which null means something else than its absence.
pub(crate) fn object_or_null<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<Option<T>>, D::Error> {
    Ok(Some(Option::<Object<T>>::deserialize(from)?.map(|Object(object)| object)))
}

pub(crate) fn some_objects<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<Vec<T>>, D::Error> {
    objects(from).map(Some)
}

struct Object<T>(T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Object<T>, D::Error> {
        from.deserialize_map(ObjectVisitor(PhantomData)).map(Object)
    }
}

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<T, A::Error> {
        let object = T::deserialize(MapAccessDeserializer::new(&mut members))?;
        // Only where one member says what it is.
        match members.next_key::<String>()? {
            Some(another) => Err(A::Error::custom(format!("{another:?}: only one of these members is allowed"))),
            None => Ok(object),
        }
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;
    use crate::wire::TxnRequest;

    #[test]
    fn an_array_is_no_object() {
        let read =
            |text: &str| from_json::<TxnRequest>(text).map_or_else(|error| error.to_string(), |txn| format!("{txn:?}"));
        for good in [
            r#"{"ops":[{"delete":{"namespace":"n","key":"k"}}]}"#,
            r#" {"compare":[{"namespace":"n","key":"k","revision":null}],"ops":[]} "#,
        ] {
            assert_eq!(from_json::<TxnRequest>(good).expect("good"), serde_json::from_str(good).expect("good"));
        }
        expect!["invalid type: sequence, expected a JSON object at line 1 column 0"].assert_eq(&read("[[],[]]"));
        expect!["invalid type: sequence, expected a JSON object at line 1 column 8"]
            .assert_eq(&read(r#"{"ops":[["delete"]]}"#));
        expect!["invalid type: sequence, expected struct variant OpForm::Delete at line 1 column 18"]
            .assert_eq(&read(r#"{"ops":[{"delete":["n","k"]}]}"#));
        expect!["invalid type: sequence, expected a JSON object at line 1 column 21"]
            .assert_eq(&read(r#"{"ops":[],"compare":[["n","k",null]]}"#));
        expect!["unknown field `more`, expected `compare` or `ops` at line 1 column 16"]
            .assert_eq(&read(r#"{"ops":[],"more":1}"#));
    }
}
