use bytes::Bytes;
use serde::Serialize;

/// Encodes a byte with the version, and then a value with postcard.
pub fn encode_versioned(version: u8, value: &impl Serialize) -> Bytes {
    // With the exact size, the bytes need one allocation.
    let both = (version, value);
    let mut bytes = vec![0; postcard::serialized_size(&both).expect("our serializers do not fail")];
    postcard::to_slice(&both, &mut bytes).expect("the size is exact");
    bytes.into()
}
