//! Compressed bodies (RFC 1952), and the clients that get them (RFC 9110, section 12.5.3).

use std::io::{Read, Write};

use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::Response;
use bytes::Bytes;
use flate2::Compression;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;

use crate::http::endpoint::Header;

pub(crate) const CONTENT_ENCODING: Header =
    Header { name: "Content-Encoding", description: "If the body is compressed.", example: "gzip", required: false };

/// For bodies that change.
pub(super) const FAST: Compression = Compression::new(3);

/// What `Accept-Encoding` asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Preference {
    /// Also if the client accepts neither form: a server may disregard the header (RFC 9110, section 12.4.1).
    Plain,
    Gzip,
    /// The client refuses a plain body.
    OnlyGzip,
}

impl Preference {
    pub fn of(headers: &HeaderMap) -> Preference {
        let (named, any) = (weight(headers, &["gzip", "x-gzip"]), weight(headers, &["*"]));
        let Some(gzip) = named.or(any).filter(|weight| *weight > 0.0) else { return Preference::Plain };
        match weight(headers, &["identity"]).or(any) {
            Some(0.0) => Preference::OnlyGzip,
            // With equal weights, only a client that names gzip gets it.
            Some(plain) if plain > gzip || (plain == gzip && named.is_none()) => Preference::Plain,
            _ => Preference::Gzip,
        }
    }
}

pub(crate) fn is_preferred(headers: &HeaderMap) -> bool {
    Preference::of(headers) != Preference::Plain
}

/// The weight of the first valid element with one of these names.
fn weight(headers: &HeaderMap, names: &[&str]) -> Option<f32> {
    let values = headers.get_all(header::ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).find_map(|element| {
        let (coding, weight) = element.split_once(';').unwrap_or((element, "q=1"));
        names.iter().find(|name| name.eq_ignore_ascii_case(coding.trim()))?;
        let (_, weight) = weight.split_once('=').filter(|(name, _)| name.trim().eq_ignore_ascii_case("q"))?;
        weight.trim().parse().ok().filter(|weight| (0.0..=1.0).contains(weight))
    })
}

pub(crate) fn compress(plain: &[u8], level: Compression) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), level);
    let bytes = encoder.write_all(plain).and_then(|()| encoder.finish()).expect("writing to memory cannot fail");
    bytes.into_boxed_slice().into()
}

/// Only for data of the program itself: the result has no limit. `None` unless it is exactly one valid member.
pub(crate) fn decompress(mut compressed: &[u8]) -> Option<Bytes> {
    let mut plain = Vec::new();
    GzDecoder::new(&mut compressed).read_to_end(&mut plain).ok()?;
    compressed.is_empty().then(|| plain.into())
}

/// Marks a response whose body is compressed.
pub(crate) fn mark(mut response: Response) -> Response {
    response.headers_mut().insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    response
}

#[cfg(test)]
mod tests {
    use confman_core::base::sha256;

    use super::*;

    /// The length of the input at which the compressor writes its first block.
    fn end_of_first_block(data: &[u8]) -> usize {
        let (mut compressor, mut output) = (flate2::Compress::new(FAST, false), [0]);
        let last = data.chunks(1).position(|byte| {
            compressor.compress(byte, &mut output, flate2::FlushCompress::None).unwrap();
            compressor.total_out() > 0
        });
        last.expect("the data has several blocks")
    }

    #[test]
    fn irregular_data_is_whole_at_all_sizes_around_the_buffers() {
        let noise = Vec::from_iter((0..4_200_u32).flat_map(|n| sha256(&[&n.to_le_bytes()])));
        for data in [hex::encode(&noise).into_bytes(), noise] {
            // The compressor looks 258 bytes ahead. Its window and its buffers have 32 or 64 KiB.
            let edges = [(end_of_first_block(&data), 260), (8, 8), (32 << 10, 8), (64 << 10, 8), (128 << 10, 8)];
            let around = edges.into_iter().flat_map(|(edge, distance)| edge - distance..=edge + distance);
            for length in around.chain((0..data.len()).step_by(9_973)) {
                let plain = &data[..length];
                assert!(decompress(&compress(plain, FAST)).is_some_and(|it| it == plain), "{length} bytes");
            }
        }
    }

    #[test]
    fn the_weights_of_both_forms_decide() {
        let plain = ["", "identity", "*", "br", "gzipped", "gzip;q=0", "gzip;q=0.0, *", "gzip;q=0.5, identity"];
        for (expected, texts) in [
            (Preference::Plain, &plain[..]),
            (Preference::Plain, &["gzip;q=0.5, *", "identity;q=0", "*;q=0", "gzip;level=1", "gzip;q=inf", "gzip;q="]),
            (Preference::Gzip, &["gzip", "br, GZip", "x-gzip", ",deflate, gzip ; Q=0.5", "identity, gzip", "br\ngzip"]),
            (Preference::Gzip, &["identity;q=0.5, *", "gzip, identity;q=0.001, *;q=0"]),
            (Preference::OnlyGzip, &["gzip, identity;q=0", "gzip;q=0.1, *;q=0", "*, identity;q=0.000"]),
        ] {
            for text in texts {
                let lines = text.split('\n').map(|line| (header::ACCEPT_ENCODING, line.parse().unwrap()));
                assert_eq!(Preference::of(&HeaderMap::from_iter(lines)), expected, "{text:?}");
            }
        }
        assert_eq!(Preference::of(&HeaderMap::new()), Preference::Plain);
    }
}
