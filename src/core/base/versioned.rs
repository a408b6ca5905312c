use bytes::Bytes;
use serde::Serialize;

/// Encodes a byte with the version, and then a value with postcard.
pub fn encode_versioned(version: u8, value: &impl Serialize) -> Bytes {
    // With the exact size, the bytes need one allocation.
    let encode = || {
        let both = (version, value);
        let size = postcard::serialize_with_flavor(&both, postcard::ser_flavors::Size::default())?;
        let mut bytes = vec![0; size];
        postcard::to_slice(&both, &mut bytes)?;
        postcard::Result::Ok(bytes)
    };
    encode().expect("postcard fails only if a serializer does, and ours do not").into()
}
