use std::fmt;

use serde::{Deserialize, Serialize};

/// The place of a request in a distributed trace, as in the header `traceparent` (W3C Trace Context).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceContext {
    pub trace: u128,
    /// The span that the request belongs to.
    pub span: u64,
    /// Whether the trace is recorded.
    pub sampled: bool,
}

impl TraceContext {
    /// Parses a header. Later versions may append fields, which are ignored.
    pub fn parse(header: &str) -> Option<TraceContext> {
        let mut parts = header.trim().split('-');
        let mut next = |digits: usize| {
            let part = parts.next().filter(|part| part.len() == digits)?;
            let is_hex = part.bytes().all(|byte| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte));
            if is_hex { u128::from_str_radix(part, 16).ok() } else { None }
        };
        let (version, trace, span, flags) = (next(2)?, next(32)?, next(16)?, next(2)?);
        let is_valid = version != 0xff && trace != 0 && span != 0 && (version > 0 || parts.next().is_none());
        let span = u64::try_from(span).expect("it has 16 digits");
        is_valid.then_some(TraceContext { trace, span, sampled: flags & 1 == 1 })
    }
}

impl fmt::Display for TraceContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{:032x}-{:016x}-{:02x}", self.trace, self.span, u8::from(self.sampled))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_headers_are_parsed_and_others_are_not() {
        let header = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        let context = TraceContext::parse(header).expect("the example of the standard");
        assert_eq!((context.span, context.sampled), (0x00f0_67aa_0ba9_02b7, true));
        assert_eq!(context.to_string(), header);
        assert_eq!(TraceContext::parse(&header.replace("-01", "-02")).map(|context| context.sampled), Some(false));
        assert_eq!(TraceContext::parse(&header.replace("00-4b", "01-4b").replace("-01", "-01-more")), Some(context));
        let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
        for invalid in [
            String::new(),
            format!("{header}-more"),
            header.replace("00-4b", "ff-4b"),
            header.replace(trace, &"0".repeat(32)),
            header.replace("00f067aa0ba902b7", &"0".repeat(16)),
            header.replace('f', "F"),
            header.replace("-01", ""),
            header.replace("-01", "-+1"),
        ] {
            assert_eq!(TraceContext::parse(&invalid), None, "{invalid}");
        }
    }
}
