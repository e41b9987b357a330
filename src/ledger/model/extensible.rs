//! Adds fields to a serialized struct while staying compatible with older versions.
//!
//! The binary format writes a struct's fields in order, without names or a count. An extensible struct has two forms:
//!
//! - The original form has only the fields of rule version 1. It is written while all newer fields have their defaults.
//! - The extended form is a 0 marker, a field count, and that many fields. The count is the lowest one that some rule
//!   version defined and that covers all non-default fields.
//!
//! In the names here and in their users, `released` means the original form, and not the latest release.
//!
//! The marker is unambiguous because the first field of the original form is a non-empty ID or a non-zero number. A new
//! field must have a default and must come after all existing fields.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::{BorrowedStrDeserializer, U32Deserializer, U64Deserializer};
use serde::de::{DeserializeSeed, Deserializer, Error as _, SeqAccess, Visitor};
use serde::ser::{Error as _, Impossible, SerializeStruct, SerializeTuple, Serializer};
use serde::{Deserialize, Serialize};

/// Maximum number of fields, because the count is one byte.
const FIELDS_MAX: usize = u8::MAX as usize;

/// A struct with both forms. `write` and `read` are its derived serde code, which handles all fields.
pub(crate) trait Extensible: Sized {
    /// The number of fields in the original form.
    const RELEASED_COUNT: usize;

    /// Returns the number of fields that must be written, or `usize::MAX` for all of them.
    fn needed_count(&self) -> usize;
    fn write<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error>;
    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error>;
}

/// Implements `Serialize` and `Deserialize` with both forms for a struct that has `#[serde(remote = "Self")]`.
///
/// - `released`: the number of fields in the original form.
/// - `first`: the type to decode the first field as, `&'de str`, `u64`, or `u32` for an enum whose first variant
///   never occurs.
/// - `as_released`: returns whether the original form can represent the value.
/// - `until N`: returns whether the first `N` fields can represent the value, so that a version with only those fields
///   can read it. List these in ascending order.
///
/// With only a name, the struct has no original form and is always written with its field count.
macro_rules! impl_extensible {
    ($name:ident) => {
        impl_extensible!($name, released: 0, first: u64, as_released: |_| false);
    };
    ($name:ident, released: $count:expr, first: $first:ty, as_released: $as_released:expr $(, until $later:literal: $is_lossless:expr)*) => {
        impl $crate::ledger::model::extensible::Extensible for $name {
            const RELEASED_COUNT: usize = $count;

            fn needed_count(&self) -> usize {
                let as_released: fn(&$name) -> bool = $as_released;
                if as_released(self) {
                    return $count;
                }
                $(
                    let is_lossless: fn(&$name) -> bool = $is_lossless;
                    if is_lossless(self) {
                        return $later;
                    }
                )*
                usize::MAX
            }

            fn write<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                $name::serialize(self, serializer)
            }

            fn read<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $name::deserialize(deserializer)
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                $crate::ledger::model::extensible::serialize(self, serializer)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $crate::ledger::model::extensible::deserialize::<Self, $first, D>(deserializer)
            }
        }
    };
}
pub(crate) use impl_extensible;

pub(crate) fn serialize<T: Extensible, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    if serializer.is_human_readable() {
        return value.write(serializer);
    }
    let form = match value.needed_count() {
        count if count == T::RELEASED_COUNT => Form::Released(count),
        count => Form::Later(count),
    };
    value.write(Writer { serializer, form })
}

pub(crate) fn deserialize<'de, T: Extensible, F: First<'de>, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    if deserializer.is_human_readable() {
        return T::read(deserializer);
    }
    // Allow for the marker and the count. The visitor stops after the last field.
    deserializer.deserialize_tuple(FIELDS_MAX + 2, Forms::<T, F>(PhantomData))
}

#[derive(Clone, Copy)]
enum Form {
    /// The original form, with this many fields.
    Released(usize),
    /// The extended form, with at most this many fields.
    Later(usize),
}

/// A serializer that writes one struct in the given form and rejects all other types.
struct Writer<S> {
    serializer: S,
    form: Form,
}

/// Writes the first `left` fields and skips the rest.
struct FieldWriter<T> {
    fields: T,
    left: usize,
}

macro_rules! no_struct {
    ($($name:ident($($argument:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $name(self, $($argument: $kind),*) -> Result<$result, S::Error> {
            $(let _ = $argument;)*
            Err(S::Error::custom("only structs are extensible"))
        })*
    };
}

impl<S: Serializer> Serializer for Writer<S> {
    type Ok = S::Ok;
    type Error = S::Error;
    type SerializeSeq = Impossible<S::Ok, S::Error>;
    type SerializeTuple = Impossible<S::Ok, S::Error>;
    type SerializeTupleStruct = Impossible<S::Ok, S::Error>;
    type SerializeTupleVariant = Impossible<S::Ok, S::Error>;
    type SerializeMap = Impossible<S::Ok, S::Error>;
    type SerializeStruct = FieldWriter<S::SerializeTuple>;
    type SerializeStructVariant = Impossible<S::Ok, S::Error>;

    fn serialize_struct(self, _name: &'static str, count: usize) -> Result<Self::SerializeStruct, S::Error> {
        match self.form {
            Form::Released(left) => Ok(FieldWriter { fields: self.serializer.serialize_tuple(left)?, left }),
            Form::Later(needed) => {
                let count = needed.min(count);
                let mut fields = self.serializer.serialize_tuple(count + 2)?;
                fields.serialize_element(&0_u8)?;
                fields.serialize_element(&u8::try_from(count).map_err(S::Error::custom)?)?;
                Ok(FieldWriter { fields, left: count })
            }
        }
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    no_struct! {
        serialize_bool(value: bool) -> S::Ok;
        serialize_i8(value: i8) -> S::Ok;
        serialize_i16(value: i16) -> S::Ok;
        serialize_i32(value: i32) -> S::Ok;
        serialize_i64(value: i64) -> S::Ok;
        serialize_u8(value: u8) -> S::Ok;
        serialize_u16(value: u16) -> S::Ok;
        serialize_u32(value: u32) -> S::Ok;
        serialize_u64(value: u64) -> S::Ok;
        serialize_f32(value: f32) -> S::Ok;
        serialize_f64(value: f64) -> S::Ok;
        serialize_char(value: char) -> S::Ok;
        serialize_str(value: &str) -> S::Ok;
        serialize_bytes(value: &[u8]) -> S::Ok;
        serialize_none() -> S::Ok;
        serialize_unit() -> S::Ok;
        serialize_unit_struct(name: &'static str) -> S::Ok;
        serialize_unit_variant(name: &'static str, index: u32, variant: &'static str) -> S::Ok;
        serialize_seq(count: Option<usize>) -> Self::SerializeSeq;
        serialize_tuple(count: usize) -> Self::SerializeTuple;
        serialize_tuple_struct(name: &'static str, count: usize) -> Self::SerializeTupleStruct;
        serialize_tuple_variant(name: &'static str, index: u32, variant: &'static str, count: usize) -> Self::SerializeTupleVariant;
        serialize_map(count: Option<usize>) -> Self::SerializeMap;
        serialize_struct_variant(name: &'static str, index: u32, variant: &'static str, count: usize) -> Self::SerializeStructVariant;
    }

    fn serialize_some<T: Serialize + ?Sized>(self, _value: &T) -> Result<S::Ok, S::Error> {
        self.serialize_none()
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _name: &'static str, _value: &T) -> Result<S::Ok, S::Error> {
        self.serialize_none()
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        _index: u32,
        _variant: &'static str,
        _value: &T,
    ) -> Result<S::Ok, S::Error> {
        self.serialize_none()
    }
}

impl<T: SerializeTuple> SerializeStruct for FieldWriter<T> {
    type Ok = T::Ok;
    type Error = T::Error;

    fn serialize_field<V: Serialize + ?Sized>(&mut self, _name: &'static str, value: &V) -> Result<(), T::Error> {
        if self.left == 0 {
            return Ok(());
        }
        self.left -= 1;
        self.fields.serialize_element(value)
    }

    fn end(self) -> Result<T::Ok, T::Error> {
        self.fields.end()
    }
}

/// The type of the first value, which must be decoded before the form is known.
pub(crate) trait First<'de>: Deserialize<'de> {
    /// Returns whether the value is the marker of the extended form rather than a field.
    fn is_mark(&self) -> bool;
    fn give<S: DeserializeSeed<'de>, E: serde::de::Error>(self, to: S) -> Result<S::Value, E>;
}

impl<'de> First<'de> for &'de str {
    fn is_mark(&self) -> bool {
        self.is_empty()
    }

    fn give<S: DeserializeSeed<'de>, E: serde::de::Error>(self, to: S) -> Result<S::Value, E> {
        to.deserialize(BorrowedStrDeserializer::new(self))
    }
}

impl<'de> First<'de> for u64 {
    fn is_mark(&self) -> bool {
        *self == 0
    }

    fn give<S: DeserializeSeed<'de>, E: serde::de::Error>(self, to: S) -> Result<S::Value, E> {
        to.deserialize(U64Deserializer::new(self))
    }
}

impl<'de> First<'de> for u32 {
    fn is_mark(&self) -> bool {
        *self == 0
    }

    fn give<S: DeserializeSeed<'de>, E: serde::de::Error>(self, to: S) -> Result<S::Value, E> {
        to.deserialize(U32Deserializer::new(self))
    }
}

/// A visitor that reads either form.
struct Forms<T, F>(PhantomData<(T, F)>);

impl<'de, T: Extensible, F: First<'de>> Visitor<'de> for Forms<T, F> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a struct written by this or an earlier version")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut written: A) -> Result<T, A::Error> {
        let missing = || A::Error::custom("unexpected end of data");
        let first: F = written.next_element()?.ok_or_else(missing)?;
        if first.is_mark() {
            let count: u8 = written.next_element()?.ok_or_else(missing)?;
            return T::read(FieldReader::<F, A> { written, first: None, left: usize::from(count) });
        }
        T::read(FieldReader { written, first: Some(first), left: T::RELEASED_COUNT })
    }
}

/// A deserializer that yields exactly `left` fields.
struct FieldReader<F, A> {
    written: A,
    first: Option<F>,
    left: usize,
}

impl<'de, F: First<'de>, A: SeqAccess<'de>> Deserializer<'de> for FieldReader<F, A> {
    type Error = A::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _visitor: V) -> Result<V::Value, A::Error> {
        Err(A::Error::custom("only structs are extensible"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, A::Error> {
        if self.left > known.len() {
            return Err(A::Error::custom("data was written by a newer version"));
        }
        visitor.visit_seq(self)
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct seq tuple tuple_struct map enum
        identifier ignored_any
    }
}

impl<'de, F: First<'de>, A: SeqAccess<'de>> SeqAccess<'de> for FieldReader<F, A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, to: S) -> Result<Option<S::Value>, A::Error> {
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        match self.first.take() {
            Some(first) => first.give(to).map(Some),
            None => self.written.next_element_seed(to),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
    struct Released {
        name: String,
        size: u16,
    }

    #[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(remote = "Self")]
    struct Now {
        name: String,
        size: u16,
        #[serde(default)]
        colour: Option<String>,
    }
    impl_extensible!(Now, released: 2, first: &'de str, as_released: |now| now.colour.is_none());

    #[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(remote = "Self")]
    struct Later {
        name: String,
        size: u16,
        #[serde(default)]
        colour: Option<String>,
        #[serde(default)]
        weight: u32,
    }
    impl_extensible!(Later, released: 2, first: &'de str, as_released: |later| later.colour.is_none() && later.weight == 0, until 3: |later| later.weight == 0);

    fn now(colour: Option<&str>) -> Now {
        Now { name: "a".to_owned(), size: 7, colour: colour.map(str::to_owned) }
    }

    #[test]
    fn default_fields_keep_the_original_form() {
        let released = postcard::to_vec(&(Released { name: "a".to_owned(), size: 7 }, 9_u8)).unwrap();
        assert_eq!(postcard::to_vec(&(now(None), 9_u8)).unwrap(), released);
        assert_eq!(postcard::from_bytes::<(Now, u8)>(&released), Ok((now(None), 9)));
    }

    #[test]
    fn version_reads_older_form_and_rejects_newer() {
        let bytes = postcard::to_vec(&(now(Some("red")), 9_u8)).unwrap();
        assert_eq!(postcard::from_bytes::<(Now, u8)>(&bytes), Ok((now(Some("red")), 9)));
        let later = Later { name: "a".to_owned(), size: 7, colour: Some("red".to_owned()), weight: 0 };
        assert_eq!(postcard::to_vec(&(&later, 9_u8)).unwrap(), bytes, "a default newest field keeps the previous form");
        assert_eq!(postcard::from_bytes::<(Later, u8)>(&bytes), Ok((later, 9)));
        let later = postcard::to_vec(&Later { name: "a".to_owned(), size: 7, colour: None, weight: 3 }).unwrap();
        assert!(postcard::from_bytes::<Now>(&later).is_err());
        for length in 0..bytes.len() {
            assert!(postcard::from_bytes::<(Now, u8)>(&bytes[..length]).is_err());
        }
    }
}
