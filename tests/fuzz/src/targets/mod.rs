//! The fuzz targets: everything that a node reads from clients, from its disk and from other nodes.
//!
//! | target | what it reads |
//! |---|---|
//! | `frames` | frames between nodes, the handshake, forwarded writes |
//! | `records` | segments of the write-ahead log |
//! | `snapshots` | snapshot files and backups, in chunks or complete |
//! | `requests` | HTTP requests, from their bytes to the calls of the API |
//! | `values` | values of each type |
//! | `files` | the files that `confman import` reads |
//!
//! Each target accepts any bytes, and panics if the product breaks a promise. Targets only use what is `pub`. The
//! bytes are a script and not a file: the target computes the checksums, because a fuzzer would never find a valid
//! one. libFuzzer runs the targets (`make fuzz`), and `tests/fuzz_seeds.rs` runs the same code over the seeds on any
//! toolchain.

pub mod disk;
pub mod files;
pub mod frames;
pub mod input;
pub mod memory;
pub mod node;
pub mod records;
pub mod requests;
pub mod seeds;
pub mod snapshots;
pub mod values;
