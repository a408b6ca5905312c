//! Valid Ed25519 signatures (RFC 8032, section 5.1.6) of keys that are no secrets.
//!
//! The private scalars are 1 to 4, and the nonce is 1. So all points are constants, and a signature needs only a hash.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use sha2::{Digest, Sha512};

/// The first multiples of the base point, in Base64.
const POINTS: [&str; 4] = [
    "WGZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmY",
    "yaP4aq5GXw5WUThkUQ85l1YfosnoXqIdwikjCfPNYCI",
    "1LT1eEhowwIEAyRnF-wWn_eeJmCOoSahq2nud9GxZxI",
    "LxEyymGrON_wDy_qMijyTGxx1YCFuA5H4ZUVyyfo0Ec",
];
/// The order of the base point.
const ORDER: Scalar = (0x10000000000000000000000000000000, 0x14def9dea2f79cd65812631a5cf5d3ed);

/// The high and the low half of a number below [`ORDER`].
type Scalar = (u128, u128);

/// In Base64. Keys whose numbers differ by a multiple of 4 are equal.
pub fn public_key(number: u64) -> &'static str {
    POINTS[number as usize % POINTS.len()]
}

/// In Base64.
pub fn sign(number: u64, message: &str) -> String {
    let decoded = |point| BASE64_URL_SAFE_NO_PAD.decode(point).expect("the points are Base64");
    let nonce = decoded(POINTS[0]);
    let hash =
        Sha512::new_with_prefix(&nonce).chain_update(decoded(public_key(number))).chain_update(message).finalize();
    let mut challenge = (0, 0);
    for bit in (0..512).rev() {
        challenge = add(add(challenge, challenge), (0, u128::from((hash[bit / 8] >> (bit % 8)) & 1)));
    }
    let private = number as usize % POINTS.len() + 1;
    let (high, low) = (0..private).fold((0, 1), |sum, _| add(sum, challenge));
    BASE64_URL_SAFE_NO_PAD.encode([&nonce[..], &low.to_le_bytes(), &high.to_le_bytes()].concat())
}

/// Modulo [`ORDER`].
fn add(one: Scalar, other: Scalar) -> Scalar {
    let (low, carry) = one.1.overflowing_add(other.1);
    let sum = (one.0 + other.0 + u128::from(carry), low);
    if sum < ORDER {
        return sum;
    }
    let (low, borrow) = sum.1.overflowing_sub(ORDER.1);
    (sum.0 - ORDER.0 - u128::from(borrow), low)
}
