//! Conversions between a released type and its current twin.

use std::sync::Arc;

use crate::model::Namespace;

/// Converts a released type to the current one with its name, or the reverse.
pub trait Convert: Sized {
    type Twin;

    fn convert(self) -> Self::Twin;

    /// Converts a copy.
    fn converted(&self) -> Self::Twin
    where
        Self: Clone,
    {
        self.clone().convert()
    }
}

impl<T: Convert> Convert for Option<T> {
    type Twin = Option<T::Twin>;

    fn convert(self) -> Self::Twin {
        self.map(T::convert)
    }
}

impl<T: Convert, E: Convert> Convert for Result<T, E> {
    type Twin = Result<T::Twin, E::Twin>;

    fn convert(self) -> Self::Twin {
        self.map(T::convert).map_err(E::convert)
    }
}

impl<T: Convert> Convert for Vec<T> {
    type Twin = Vec<T::Twin>;

    fn convert(self) -> Self::Twin {
        self.into_iter().map(T::convert).collect()
    }
}

impl<T: Convert> Convert for Box<T> {
    type Twin = Box<T::Twin>;

    fn convert(self) -> Self::Twin {
        Box::new(T::convert(*self))
    }
}

impl<T: Convert + Clone> Convert for Arc<T> {
    type Twin = Arc<T::Twin>;

    fn convert(self) -> Self::Twin {
        Arc::new(Arc::unwrap_or_clone(self).convert())
    }
}

/// An entry with its namespace.
impl<T: Convert> Convert for (Namespace, T) {
    type Twin = (Namespace, T::Twin);

    fn convert(self) -> Self::Twin {
        let (namespace, entry) = self;
        (namespace, entry.convert())
    }
}

/// Implements [`Convert`] in both directions between the structs `Name` and `latest::Name`.
///
/// `twin_structs!(Name { a, b: convert } added { c })` moves `a` and converts `b`. Only the current type has `c`: it gets
/// its default in one direction, and is dropped in the other.
#[macro_export]
macro_rules! twin_structs {
    ($name:ident { $($field:ident $(: $convert:ident)?),* $(,)? } $(added { $($added:ident),* $(,)? })?) => {
        impl $crate::released::convert::Convert for $name {
            type Twin = latest::$name;

            fn convert(self) -> latest::$name {
                latest::$name { $($field: self.$field $(.$convert())?,)* $($($added: Default::default(),)*)? }
            }
        }

        impl $crate::released::convert::Convert for latest::$name {
            type Twin = $name;

            fn convert(self) -> $name {
                $name { $($field: self.$field $(.$convert())?),* }
            }
        }
    };
}

/// Implements [`Convert`] in both directions between the enums `Name` and `latest::Name`.
///
/// `twin_enums!(Name { A, B(b: convert), C { c } })` lists the variants that both have. Arms of a `match` for the other
/// cases may follow, in `to_latest { .. }` and `to_released { .. }`. They are tried first.
#[macro_export]
macro_rules! twin_enums {
    ($name:ident $shared:tt $(to_latest { $($up:tt)* })? $(to_released { $($down:tt)* })?) => {
        twin_enums!(@one $name, latest::$name, $shared, $($($up)*)?);
        twin_enums!(@one latest::$name, $name, $shared, $($($down)*)?);
    };
    (@one $source:ty, $target:ty, {
        $($variant:ident
            $(($($item:ident $(: $convert_item:ident)?),*))?
            $({ $($field:ident $(: $convert_field:ident)?),* })?
        ),* $(,)?
    }, $($arms:tt)*) => {
        impl $crate::released::convert::Convert for $source {
            type Twin = $target;

            fn convert(self) -> $target {
                type Target = $target;
                match self {
                    $($arms)*
                    $(Self::$variant $(($($item),*))? $({ $($field),* })? => Target::$variant
                        $(($($item $(.$convert_item())?),*))?
                        $({ $($field: $field $(.$convert_field())?),* })?,
                    )*
                }
            }
        }
    };
}

pub use {twin_enums, twin_structs};
