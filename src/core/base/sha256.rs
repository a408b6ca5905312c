/// The SHA-256 of these parts, one after the other.
///
/// Where a processor has no instructions for it, ring is twice as fast as the crate `sha2`. The client does not need ring.
pub fn sha256(parts: &[&[u8]]) -> [u8; 32] {
    #[cfg(feature = "node")]
    {
        let mut hash = ring::digest::Context::new(&ring::digest::SHA256);
        parts.iter().for_each(|part| hash.update(part));
        hash.finish().as_ref().try_into().expect("a SHA-256 digest has 32 bytes")
    }
    #[cfg(not(feature = "node"))]
    {
        use sha2::{Digest, Sha256};
        let mut hash = Sha256::new();
        parts.iter().for_each(|part| hash.update(part));
        hash.finalize().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of FIPS 180-2, appendix B.
    #[test]
    fn parts_are_hashed_as_one() {
        let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(hex::encode(sha256(&[b"abc"])), abc);
        assert_eq!(hex::encode(sha256(&[b"a", b"", b"bc"])), abc);
    }
}
