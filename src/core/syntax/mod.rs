//! The syntax of YAML and JSON, without a notion of entries. `wire` and `formats` both build on it, so that the client
//! needs none of the dependencies of `formats`.
//!
//! | file | contents |
//! |---|---|
//! | `yaml.rs`, `brackets.rs` | whether a text is YAML, as widely used parsers read it |
//! | `tree.rs` | the tree of a document, and its builder for YAML |
//! | `json.rs` | reads JSON without changing its numbers or the order of its members |
//! | `size.rs` | refuses a document before its tree takes too much memory |
//! | `write.rs` | writes names and values of YAML |

mod brackets;
pub mod json;
pub mod size;
pub mod tree;
pub mod write;
pub mod yaml;

/// A value that does not parse as its type, and where it stops doing so.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what} (line {line}, column {column})")]
pub struct InvalidValue {
    /// From 1.
    pub line: usize,
    /// From 1, in characters for YAML and in bytes for JSON.
    pub column: usize,
    /// What is wrong, without the value.
    pub what: String,
}
