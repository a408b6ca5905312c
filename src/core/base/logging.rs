//! The macros of `tracing`, with targets that do not depend on the crate.
//!
//! Users filter their logs by names like `confman::raft`. The macros of `tracing` would name that module
//! `confman_consensus::raft`.

const ROOT: &[u8] = b"confman";

/// The path of the calling module with `confman` in the place of its crate, followed by the arguments. It is a constant.
#[macro_export]
macro_rules! public_path {
    ($($suffix:expr),*) => {{
        const PATH: &str = concat!(module_path!() $(, $suffix)*);
        const BYTES: [u8; $crate::base::logging::public_length(PATH)] = $crate::base::logging::public_bytes(PATH);
        const TEXT: &str = $crate::base::logging::as_text(&BYTES);
        TEXT
    }};
}

/// All of a path after the name of its crate.
const fn inside_crate(path: &str) -> &[u8] {
    let mut rest = path.as_bytes();
    while let [first, others @ ..] = rest
        && *first != b':'
    {
        rest = others;
    }
    rest
}

/// The length of the result of [`public_path!`](crate::public_path).
pub const fn public_length(path: &str) -> usize {
    ROOT.len() + inside_crate(path).len()
}

/// The bytes of the result of [`public_path!`](crate::public_path).
pub const fn public_bytes<const LENGTH: usize>(path: &str) -> [u8; LENGTH] {
    let mut bytes = [0; LENGTH];
    let (root, rest) = bytes.split_at_mut(ROOT.len());
    root.copy_from_slice(ROOT);
    rest.copy_from_slice(inside_crate(path));
    bytes
}

/// Converts the result of [`public_bytes`].
pub const fn as_text(bytes: &[u8]) -> &str {
    match str::from_utf8(bytes) {
        Ok(text) => text,
        Err(_) => panic!("a path is divided only at a colon"),
    }
}

/// Like the macro `error` of `tracing`.
#[macro_export]
macro_rules! error {
    ($($fields:tt)+) => { ::tracing::event!(target: $crate::public_path!(), ::tracing::Level::ERROR, { $($fields)+ }) };
}

/// Like the macro `warn` of `tracing`.
#[macro_export]
macro_rules! warn {
    ($($fields:tt)+) => { ::tracing::event!(target: $crate::public_path!(), ::tracing::Level::WARN, { $($fields)+ }) };
}

/// Like the macro `info` of `tracing`.
#[macro_export]
macro_rules! info {
    ($($fields:tt)+) => { ::tracing::event!(target: $crate::public_path!(), ::tracing::Level::INFO, { $($fields)+ }) };
}

/// Like the macro `debug` of `tracing`.
#[macro_export]
macro_rules! debug {
    ($($fields:tt)+) => { ::tracing::event!(target: $crate::public_path!(), ::tracing::Level::DEBUG, { $($fields)+ }) };
}

/// Like the macro `info_span` of `tracing`.
#[macro_export]
macro_rules! info_span {
    ($($fields:tt)+) => { ::tracing::info_span!(target: $crate::public_path!(), $($fields)+) };
}

/// Like the macro `debug_span` of `tracing`.
#[macro_export]
macro_rules! debug_span {
    ($($fields:tt)+) => { ::tracing::debug_span!(target: $crate::public_path!(), $($fields)+) };
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_path_does_not_name_its_crate() {
        assert_eq!(public_path!(), "confman::base::logging::tests");
        assert_eq!(public_path!("::", "ROWS_MAX"), "confman::base::logging::tests::ROWS_MAX");
    }
}
