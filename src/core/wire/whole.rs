//! Whole numbers in requests. JSON has only one kind of number, so `5.0` is the whole number 5 (JSON Schema, section
//! "integer"), and some programs write it like that.

use std::fmt;

use serde::de::{Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer};

/// Reads a whole number, as `#[serde(deserialize_with)]` requires.
pub(crate) fn whole<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    Whole::deserialize(from).map(|Whole(number)| number)
}

/// Reads a whole number or null.
pub(crate) fn whole_or_null<'de, D: Deserializer<'de>>(from: D) -> Result<Option<u64>, D::Error> {
    Ok(Option::<Whole>::deserialize(from)?.map(|Whole(number)| number))
}

/// Reads a whole number of a member that may be absent, but not null.
pub(crate) fn some_whole<'de, D: Deserializer<'de>>(from: D) -> Result<Option<u64>, D::Error> {
    whole(from).map(Some)
}

/// Reads a whole number whose schema has no maximum. A larger one than `u64::MAX` counts as that.
pub(crate) fn unbounded<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    from.deserialize_u64(WholeVisitor { below: f64::INFINITY })
}

struct Whole(u64);

impl<'de> Deserialize<'de> for Whole {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Whole, D::Error> {
        from.deserialize_u64(WholeVisitor { below: u64::MAX as f64 }).map(Whole)
    }
}

struct WholeVisitor {
    below: f64,
}

impl Visitor<'_> for WholeVisitor {
    type Value = u64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a whole number from 0")
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<u64, E> {
        Ok(number)
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<u64, E> {
        let is_whole = number.fract() == 0.0 && (0.0..self.below).contains(&number);
        if is_whole { Ok(number as u64) } else { Err(E::invalid_value(Unexpected::Float(number), &self)) }
    }
}

#[cfg(test)]
mod tests {
    use crate::wire::{InstanceReport, SetQuotaRequest, TransferRequest};

    #[test]
    fn a_whole_number_may_have_a_decimal_point_or_an_exponent() {
        let node = |number: &str| {
            serde_json::from_str::<TransferRequest>(&format!("{{\"node\":{number}}}")).ok().map(|request| request.node)
        };
        assert_eq!(["5", "5.0", "5e0", "0.0"].map(node), [Some(5), Some(5), Some(5), Some(0)]);
        assert_eq!(node("18446744073709551615"), Some(u64::MAX));
        assert_eq!(["5.5", "-1", "-1.0", "1e30", "\"5\"", "null"].map(node), [None; 6]);
        let limits = |text: &str| serde_json::from_str::<SetQuotaRequest>(text).expect("a quota").max_entries;
        assert_eq!([r#"{"maxEntries":5.0}"#, r#"{"maxEntries":null}"#, "{}"].map(limits), [Some(5), None, None]);
    }

    #[test]
    fn a_counter_has_no_maximum() {
        let text = r#"{"name":"a","process":"b","sequence":36893488147419103233}"#;
        assert_eq!(serde_json::from_str::<InstanceReport>(text).expect("a report").sequence, u64::MAX);
    }
}
