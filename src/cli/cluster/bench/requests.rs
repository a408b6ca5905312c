//! The requests of a session, prepared as bytes. Only the digits of the key and the value change between two requests.

/// A key is `k` and this many digits.
const DIGITS: usize = 9;
/// The digits at the end of a key that a list leaves out: it has up to 1000 entries.
const LISTED_DIGITS: usize = 3;
/// Maximum number of keys.
pub const KEYS_MAX: u64 = 10_u64.pow(DIGITS as u32);

pub fn key(number: u64) -> String {
    format!("k{number:0DIGITS$}")
}

/// The requests to one node.
pub struct Requests {
    get: Template,
    put: Template,
    list: Template,
}

/// A request with gaps.
struct Template {
    bytes: Vec<u8>,
    digits_at: usize,
    value_at: usize,
}

impl Requests {
    /// `credentials` is a header, or empty. `query` is that of reads.
    pub fn new(authority: &str, credentials: &str, namespace: &str, query: &str, value_bytes: usize) -> Requests {
        let headers = format!("HTTP/1.1\r\nHost: {authority}\r\n{credentials}");
        let path = format!("/api/v1/config/{}", namespace.replace('/', "%2F"));
        let (first, prefix) = (key(0), &key(0)[..1 + DIGITS - LISTED_DIGITS]);
        let (body_begin, body_end) = (r#"{"value":""#, r#""}"#);
        let length = body_begin.len() + value_bytes + body_end.len();
        let head = format!(
            "PUT {path}/{first} {headers}Content-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body_begin}"
        );
        let value_at = head.len();
        let mut put = Template::new(head, &path, "/k");
        put.bytes.resize(value_at + value_bytes, b'-');
        put.bytes.extend_from_slice(body_end.as_bytes());
        Requests {
            get: Template::new(format!("GET {path}/{first}?{query} {headers}\r\n"), &path, "/k"),
            put: Template { value_at, ..put },
            list: Template::new(
                format!("GET {path}?prefix={prefix}&limit=1000&{query} {headers}\r\n"),
                &path,
                "?prefix=k",
            ),
        }
    }

    pub fn get(&mut self, key: u64) -> &[u8] {
        self.get.with_digits(key, DIGITS)
    }

    pub fn put(&mut self, key: u64, value: &str) -> &[u8] {
        let at = self.put.value_at;
        self.put.bytes[at..at + value.len()].copy_from_slice(value.as_bytes());
        self.put.with_digits(key, DIGITS)
    }

    /// Lists the keys that differ from this one in the last three digits.
    pub fn list(&mut self, key: u64) -> &[u8] {
        self.list.with_digits(key / 10_u64.pow(LISTED_DIGITS as u32), DIGITS - LISTED_DIGITS)
    }
}

impl Template {
    /// The digits follow after the path and `mark`.
    fn new(text: String, path: &str, mark: &str) -> Template {
        let mark = format!("{path}{mark}");
        let digits_at = text.find(&mark).expect("the request has this path") + mark.len();
        Template { bytes: text.into_bytes(), digits_at, value_at: 0 }
    }

    fn with_digits(&mut self, mut number: u64, digits: usize) -> &[u8] {
        for digit in self.bytes[self.digits_at..self.digits_at + digits].iter_mut().rev() {
            *digit = b'0' + (number % 10) as u8;
            number /= 10;
        }
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_has_the_key_and_the_value() {
        let mut requests = Requests::new("a:1", "X-API-Key: cm_k\r\n", "bench-1", "consistency=eventual", 3);
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).expect("text");
        requests.put(999_999_999, "old");
        assert_eq!(
            text(requests.put(12_345, "abc")),
            "PUT /api/v1/config/bench-1/k000012345 HTTP/1.1\r\nHost: a:1\r\nX-API-Key: cm_k\r\n\
             Content-Type: application/json\r\nContent-Length: 15\r\n\r\n{\"value\":\"abc\"}"
        );
        assert_eq!(
            text(requests.get(12_345)),
            "GET /api/v1/config/bench-1/k000012345?consistency=eventual HTTP/1.1\r\nHost: a:1\r\nX-API-Key: cm_k\r\n\r\n"
        );
        assert!(
            text(requests.list(12_345))
                .starts_with("GET /api/v1/config/bench-1?prefix=k000012&limit=1000&consistency=eventual HTTP/1.1\r\n")
        );
        assert_eq!(key(12_345), "k000012345");
    }
}
