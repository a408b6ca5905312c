//! A deserializer for postcard that renders what it reads, with the names of fields and variants.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::value::{Error, U32Deserializer};
use serde::de::{DeserializeSeed, EnumAccess, Error as _, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer};

type Names = &'static [&'static str];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Variant {
    pub of_enum: &'static str,
    pub name: &'static str,
}

impl fmt::Display for Variant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}::{}", self.of_enum, self.name)
    }
}

pub(super) struct Tracer {
    rest: &'static [u8],
    /// The lists that are being read, with the innermost one last.
    lists: Vec<List>,
    /// The index of the variant that was read last.
    variant: u32,
    pub text: String,
    /// All variants of the enums that were read.
    pub variants: BTreeSet<Variant>,
}

/// A struct, tuple, sequence or map.
struct List {
    fields: Names,
    len: usize,
    read: usize,
    closing: char,
    text_start: usize,
    bytes: &'static [u8],
}

impl Tracer {
    pub fn new(rest: &'static [u8]) -> Tracer {
        Tracer { rest, lists: Vec::new(), variant: 0, text: String::new(), variants: BTreeSet::new() }
    }

    fn take<T: Deserialize<'static>>(&mut self) -> Result<T, Error> {
        let (value, rest) = postcard::take_from_bytes(self.rest).map_err(Error::custom)?;
        self.rest = rest;
        Ok(value)
    }

    fn scalar<T: Deserialize<'static> + fmt::Debug>(&mut self) -> Result<T, Error> {
        let value = self.take()?;
        self.text += &format!("{value:?}");
        Ok(value)
    }

    fn open(&mut self, [opening, closing]: [char; 2], len: usize, fields: Names) {
        self.lists.push(List { fields, len, read: 0, closing, text_start: self.text.len(), bytes: self.rest });
        self.text.push(opening);
    }

    /// Begins the next item of the innermost list, if it has one.
    fn begin_item(&mut self) -> bool {
        let list = self.lists.last_mut().expect("a list is open");
        if list.read == list.len {
            return false;
        }
        if list.read > 0 {
            self.text += ", ";
        }
        if let Some(field) = list.fields.get(list.read) {
            self.text += &format!("{field}: ");
        }
        list.read += 1;
        true
    }

    fn close(&mut self) {
        let list = self.lists.pop().expect("a list is open");
        self.text.push(list.closing);
        let is_byte_array = list.len >= 16 && list.fields.is_empty() && list.bytes.len() - self.rest.len() == list.len;
        if is_byte_array {
            self.text.truncate(list.text_start);
            self.write_hex(&list.bytes[..list.len]);
        }
    }

    fn write_hex(&mut self, bytes: &[u8]) {
        self.text += &format!("0x{}", hex::encode(bytes));
    }

    fn visit_items<V: Visitor<'static>>(&mut self, visitor: V) -> Result<V::Value, Error> {
        let value = visitor.visit_seq(&mut *self);
        self.close();
        value
    }

    fn begin_variant(&mut self, of_enum: &'static str, names: Names) -> Result<(), Error> {
        // A retired variant only holds its position, and has no values.
        let in_use = names.iter().filter(|name| !name.starts_with("Retired"));
        self.variants.extend(in_use.map(|&name| Variant { of_enum, name }));
        self.variant = self.take()?;
        let name = *names.get(self.variant as usize).ok_or_else(|| Error::custom("unknown variant"))?;
        self.text += &Variant { of_enum, name }.to_string();
        Ok(())
    }
}

macro_rules! scalars {
    ($($deserialize:ident => $visit:ident,)*) => {$(
        fn $deserialize<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.$visit(self.scalar()?)
        }
    )*};
}

impl Deserializer<'static> for &mut Tracer {
    type Error = Error;

    scalars! {
        deserialize_bool => visit_bool,
        deserialize_u8 => visit_u8,
        deserialize_u16 => visit_u16,
        deserialize_u32 => visit_u32,
        deserialize_u64 => visit_u64,
        deserialize_u128 => visit_u128,
        deserialize_i8 => visit_i8,
        deserialize_i16 => visit_i16,
        deserialize_i32 => visit_i32,
        deserialize_i64 => visit_i64,
        deserialize_f32 => visit_f32,
        deserialize_f64 => visit_f64,
        deserialize_char => visit_char,
        deserialize_str => visit_borrowed_str,
        deserialize_string => visit_borrowed_str,
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'static>>(self, _: V) -> Result<V::Value, Error> {
        Err(Error::custom("postcard is not self-describing"))
    }

    fn deserialize_identifier<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_any(visitor)
    }

    fn deserialize_ignored_any<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_any(visitor)
    }

    fn deserialize_bytes<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        let bytes: &[u8] = self.take()?;
        self.write_hex(bytes);
        visitor.visit_borrowed_bytes(bytes)
    }

    fn deserialize_byte_buf<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.take::<bool>()? {
            self.text += "Some ";
            visitor.visit_some(self)
        } else {
            self.text += "None";
            visitor.visit_none()
        }
    }

    fn deserialize_unit<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        self.text += "()";
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'static>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'static>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        let len = self.take()?;
        self.open(['[', ']'], len, &[]);
        self.visit_items(visitor)
    }

    fn deserialize_tuple<V: Visitor<'static>>(self, len: usize, visitor: V) -> Result<V::Value, Error> {
        self.open(['(', ')'], len, &[]);
        self.visit_items(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'static>>(self, _: &str, len: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(len, visitor)
    }

    fn deserialize_map<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        let len = self.take()?;
        self.open(['{', '}'], len, &[]);
        let value = visitor.visit_map(&mut *self);
        self.close();
        value
    }

    fn deserialize_struct<V: Visitor<'static>>(self, _: &str, fields: Names, visitor: V) -> Result<V::Value, Error> {
        self.open(['{', '}'], fields.len(), fields);
        self.visit_items(visitor)
    }

    fn deserialize_enum<V: Visitor<'static>>(
        self,
        name: &'static str,
        variants: Names,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.begin_variant(name, variants)?;
        visitor.visit_enum(self)
    }
}

impl SeqAccess<'static> for Tracer {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'static>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        if self.begin_item() { seed.deserialize(self).map(Some) } else { Ok(None) }
    }
}

impl MapAccess<'static> for Tracer {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'static>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'static>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.text += ": ";
        seed.deserialize(self)
    }
}

impl EnumAccess<'static> for &mut Tracer {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'static>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        Ok((seed.deserialize(U32Deserializer::<Error>::new(self.variant))?, self))
    }
}

impl VariantAccess<'static> for &mut Tracer {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'static>>(self, seed: S) -> Result<S::Value, Error> {
        self.text.push('(');
        let value = seed.deserialize(&mut *self);
        self.text.push(')');
        value
    }

    fn tuple_variant<V: Visitor<'static>>(self, len: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(len, visitor)
    }

    fn struct_variant<V: Visitor<'static>>(self, fields: Names, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_struct("", fields, visitor)
    }
}
