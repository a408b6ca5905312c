//! Variants that are encoded as otherwise unused values of an older variant.

/// A type with variants that are stored and sent as otherwise unused values of an older variant.
pub trait Sentinel: Sized {
    /// The value that is encoded instead of this one, if it needs one.
    fn to_sentinel(&self) -> Option<Self>;

    /// The value that a decoded one stands for.
    fn resolve_sentinel(self) -> Self;
}

/// Implements the traits of serde for types with a [`Sentinel`]. They need `#[serde(remote = "Self")]`, which turns their
/// derived encoding into inherent functions. Nothing else may call those.
#[macro_export]
macro_rules! with_sentinels {
    ($($name:ident),*) => {$(
        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                $name::serialize(self.to_sentinel().as_ref().unwrap_or(self), serializer)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<$name, D::Error> {
                $name::deserialize(deserializer).map($name::resolve_sentinel)
            }
        }
    )*};
}

pub use with_sentinels;
