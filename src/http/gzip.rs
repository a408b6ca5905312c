//! Compressed bodies (RFC 1952) that share their beginning.

use std::io::Write;

use axum::http::{HeaderMap, header};
use bytes::Bytes;
use flate2::write::DeflateEncoder;
use flate2::{Compression, Crc};

/// Deflate, without a name and a time.
const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
/// Begins the last block, which is not compressed (RFC 1951, section 3.2.4).
const LAST_BLOCK: u8 = 1;

/// Whether `Accept-Encoding` names gzip, with a weight above 0 (RFC 9110, section 12.5.3).
pub(super) fn is_accepted(headers: &HeaderMap) -> bool {
    let values = headers.get_all(header::ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, "q=1"));
        let weight = weight.split_once('=').and_then(|(_, weight)| weight.trim().parse::<f32>().ok());
        name.trim().eq_ignore_ascii_case("gzip") && weight > Some(0.0)
    })
}

/// A body without its end.
pub(super) struct Beginning {
    bytes: Box<[u8]>,
    checksum: Crc,
}

impl Beginning {
    pub fn new(plain: &[u8]) -> Beginning {
        let (mut encoder, mut checksum) = (DeflateEncoder::new(HEADER.to_vec(), Compression::new(3)), Crc::new());
        checksum.update(plain);
        // A flush ends at a whole byte.
        encoder.write_all(plain).and_then(|()| encoder.flush()).expect("writing to memory cannot fail");
        Beginning { bytes: encoder.get_ref()[..].into(), checksum }
    }

    /// The whole body. `end` has less than 64 KiB.
    pub fn with_end(&self, end: &[u8]) -> Bytes {
        let mut checksum = Crc::new();
        checksum.combine(&self.checksum);
        checksum.update(end);
        let length = u16::try_from(end.len()).expect("the end of a body is short");
        let (sum, amount) = (checksum.sum().to_le_bytes(), checksum.amount().to_le_bytes());
        [&*self.bytes, &[LAST_BLOCK], &length.to_le_bytes(), &(!length).to_le_bytes(), end, &sum, &amount]
            .concat()
            .into()
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_body_is_its_beginning_and_its_end(part in ".*", times in 0..300_usize, end in ".*") {
            let (beginning, mut plain) = (part.repeat(times), String::new());
            let body = Beginning::new(beginning.as_bytes()).with_end(end.as_bytes());
            flate2::read::GzDecoder::new(&body[..]).read_to_string(&mut plain).unwrap();
            prop_assert_eq!(plain, beginning + &end);
        }
    }

    #[test]
    fn only_a_client_that_names_gzip_gets_it() {
        let accepts =
            |text: &str| is_accepted(&HeaderMap::from_iter([(header::ACCEPT_ENCODING, text.parse().unwrap())]));
        assert!(["gzip", "br, GZip", "deflate, gzip ; q=0.5"].into_iter().all(accepts));
        assert!(!["", "identity", "*", "gzip;q=0", "gzip;q=0.0, br", "gzipped"].into_iter().any(accepts));
    }
}
