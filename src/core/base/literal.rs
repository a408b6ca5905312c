//! Literals of `#[non_exhaustive]` structs, which Rust allows only in the crate of the struct.

/// A struct whose [`literal!`](crate::literal) may name all fields. `wire/literals.rs` lists them.
pub trait Fields {
    /// The number of its fields.
    const COUNT: usize;

    /// A value of which each field will be replaced.
    fn blank() -> Self;
}

/// Builds a `#[non_exhaustive]` struct of another crate, with the syntax of a literal.
///
/// ```
/// # use confman_core::{literal, wire::EntryName};
/// let name = literal!(EntryName { namespace: "shop".into(), key: "size".into() });
/// let other = literal!(EntryName { key: "port".into(), ..name });
/// assert_eq!((&*other.namespace, &*other.key), ("shop", "port"));
/// ```
///
/// As in a real literal, a missing field does not compile:
///
/// ```compile_fail
/// # use confman_core::{literal, wire::EntryName};
/// let name = literal!(EntryName { namespace: "shop".into() });
/// ```
#[macro_export]
macro_rules! literal {
    ($($name:ident)::+ { $($field:ident $(: $value:expr)?,)+ ..$rest:expr }) => {{
        // The fields are evaluated first, so they may borrow what `rest` moves.
        let ($($field,)+ mut built) = ($($crate::literal!(@value $field $($value)?),)+ $rest);
        let fields: &mut $($name)::+ = &mut built;
        $(fields.$field = $field;)+
        built
    }};
    ($($name:ident)::+ { $($field:ident $(: $value:expr)?),+ $(,)? }) => {{
        const _: () = assert!(
            [$(stringify!($field)),+].len() == <$($name)::+ as $crate::base::Fields>::COUNT,
            "this literal lacks a field"
        );
        $crate::literal!($($name)::+ { $($field $(: $value)?,)+ ..$crate::base::Fields::blank() })
    }};
    (@value $field:ident) => { $field };
    (@value $field:ident $value:expr) => { $value };
}

pub use literal;
