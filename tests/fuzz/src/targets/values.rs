//! The checks of values. A short input is repeated to a long value, which shows work that grows faster than it.

use confman::wire::ValueType;

use super::memory::in_proportion;

const VALUE_BYTES: usize = 4 << 10;

/// The first byte is the type. The rest are pieces between zeros, of which every second one is repeated.
pub fn run(data: &[u8]) {
    let Some((kind, rest)) = data.split_first() else { return };
    let value_type = ValueType::ALL[usize::from(*kind) % ValueType::ALL.len()];
    let text = String::from_utf8_lossy(rest);
    let pieces = text.split('\0').take(5).enumerate();
    let value: String = pieces.map(|(n, piece)| piece.repeat(1 + n % 2 * VALUE_BYTES / piece.len().max(1))).collect();
    let new = in_proportion(value.len(), || value_type.check_new(&value));
    assert!(new.is_err() || value_type.check(&value).is_ok(), "a value that is written can be restored");
}
