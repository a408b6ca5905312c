//! The encodings of format level 4 that put new content into the forms of level 3. They are frozen: later levels append
//! variants and fields instead.

mod change_view;
mod operations;
#[cfg(feature = "node")]
pub(super) mod read_error;
mod refusals;
#[cfg(feature = "node")]
pub(crate) mod schema_set;

pub(crate) use change_view::ChangeViewForm;
#[cfg(test)]
pub(crate) use operations::ExtraOp;

/// A type with variants that are stored and sent as otherwise unused values of an older variant.
pub(crate) trait Sentinel: Sized {
    /// The value that is encoded instead of this one, if it needs one.
    fn to_sentinel(&self) -> Option<Self>;

    /// The value that a decoded one stands for.
    fn resolve_sentinel(self) -> Self;
}
