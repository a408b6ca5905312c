//! Parses and formats durations, sizes, addresses and URLs.

use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

use crate::base::HttpUrl;

/// Parses durations like `500ms`, `3s`, `5m`, `2h` or `30d`. Longer durations than can be represented become the
/// maximum.
pub fn parse_duration(text: &str) -> Option<Duration> {
    let digits = text.len() - text.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let (number, unit) = text.split_at(digits);
    let millis_per_unit = match unit {
        "ms" => 1,
        "s" => 1_000,
        "m" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    if number.is_empty() {
        return None;
    }
    let number: u64 = number.parse().unwrap_or(u64::MAX);
    Some(Duration::from_millis(number.saturating_mul(millis_per_unit)))
}

/// Formats a duration for [`parse_duration`], in the largest exact unit.
pub fn format_duration(duration: Duration) -> String {
    let millis = duration.as_millis();
    match millis {
        0 => "0ms".to_owned(),
        ms if ms % 86_400_000 == 0 => format!("{}d", ms / 86_400_000),
        ms if ms % 3_600_000 == 0 => format!("{}h", ms / 3_600_000),
        ms if ms % 60_000 == 0 => format!("{}m", ms / 60_000),
        ms if ms % 1_000 == 0 => format!("{}s", ms / 1_000),
        ms => format!("{ms}ms"),
    }
}

/// Parses sizes like `512`, `64KiB`, `16MiB` or `2GiB`.
pub fn parse_bytes(text: &str) -> Option<u64> {
    let digits = text.len() - text.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let (number, unit) = text.split_at(digits);
    let shift = match unit {
        "" | "B" => 0,
        "KiB" => 10,
        "MiB" => 20,
        "GiB" => 30,
        _ => return None,
    };
    let number: u64 = number.parse().ok()?;
    number.checked_mul(1 << shift)
}

/// Formats a size for [`parse_bytes`].
pub(super) fn format_bytes(bytes: u64) -> String {
    match bytes {
        0 => "0".to_owned(),
        n if n % (1 << 30) == 0 => format!("{}GiB", n >> 30),
        n if n % (1 << 20) == 0 => format!("{}MiB", n >> 20),
        n if n % (1 << 10) == 0 => format!("{}KiB", n >> 10),
        n => n.to_string(),
    }
}

/// A host and a port, like `127.0.0.1:7400`, `[::1]:7400` or `db-1.internal:7400`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HostPort {
    pub host: String,
    pub port: u16,
}

impl HostPort {
    /// Parses an address. The port must be from 1 to 65535.
    pub fn parse(text: &str) -> Option<HostPort> {
        let url = HttpUrl::parse(&format!("http://{text}"))?;
        if url.authority().as_str() != text || url.authority().port().is_none() {
            return None;
        }
        HostPort::of(&url)
    }

    /// The address of a URL. `None` if its host is neither a name nor an IP address, or if its port is 0.
    pub fn of(url: &HttpUrl) -> Option<HostPort> {
        let written = url.authority().host();
        let host = written.trim_matches(['[', ']']);
        let is_plain = |c: char| c.is_ascii_alphanumeric() || ".-_".contains(c);
        let is_valid = written.chars().all(is_plain) || host.parse::<Ipv6Addr>().is_ok();
        (is_valid && url.port() > 0).then(|| HostPort { host: host.to_owned(), port: url.port() })
    }

    /// Whether it is reachable only from this machine.
    pub fn is_loopback(&self) -> bool {
        self.host == "localhost" || self.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }

    /// Whether it means "all addresses". A node can listen on it, but others cannot connect to it.
    pub fn is_unspecified(&self) -> bool {
        self.host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified())
    }
}

/// Whether other nodes can connect to this address: host and port, and not "all addresses".
pub fn is_peer_address(text: &str) -> bool {
    HostPort::parse(text).is_some_and(|at| !at.is_unspecified())
}

/// Whether only this machine can connect to an address. False if the address is invalid.
pub fn is_loopback(address: &str) -> bool {
    HostPort::parse(address).is_some_and(|at| at.is_loopback())
}

/// Whether `text` is a base URL: `http://host[:port]` or `https://host[:port]`, without a path.
pub fn is_base_url(text: &str) -> bool {
    HttpUrl::parse(text).is_some_and(|url| url.base() == text && HostPort::of(&url).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_parsed_and_formatted() {
        for (text, millis) in
            [("500ms", 500), ("3s", 3_000), ("5m", 300_000), ("2h", 7_200_000), ("30d", 30 * 86_400_000), ("0ms", 0)]
        {
            assert_eq!(parse_duration(text), Some(Duration::from_millis(millis)), "{text}");
            assert_eq!(format_duration(Duration::from_millis(millis)), text);
        }
        for bad in ["", "5", "s", "1.5s", "-1s", "5 s", "5S"] {
            assert_eq!(parse_duration(bad), None, "{bad:?}");
        }
        for endless in ["99999999999999999999s", "18446744073709551615h"] {
            assert_eq!(parse_duration(endless), Some(Duration::from_millis(u64::MAX)), "{endless:?}");
        }
    }

    #[test]
    fn sizes_are_parsed_and_formatted() {
        for (text, bytes) in [("512", 512), ("64KiB", 64 << 10), ("16MiB", 16 << 20), ("2GiB", 2 << 30)] {
            assert_eq!(parse_bytes(text), Some(bytes), "{text}");
            assert_eq!(format_bytes(bytes), text);
        }
        for bad in ["", "MiB", "1MB", "1.5MiB", "1 MiB", "-1", "99999999999999GiB"] {
            assert_eq!(parse_bytes(bad), None, "{bad:?}");
        }
    }

    #[test]
    fn loopback_addresses_are_recognised() {
        let loopback = |text| HostPort::parse(text).map(|at| at.is_loopback());
        assert_eq!(loopback("127.0.0.1:7400"), Some(true));
        assert_eq!(loopback("[::1]:7400"), Some(true));
        assert_eq!(loopback("localhost:7400"), Some(true));
        assert_eq!(loopback("10.0.0.1:7400"), Some(false));
        assert_eq!(loopback("0.0.0.0:7400"), Some(false));
        assert_eq!(loopback("db-1.internal:7400"), Some(false));
        for bad in
            ["", "7400", ":7400", "host", "host:", "host:0", "host:70000", "::1:7400", "a b:1", "http://x:1", "[x]:1"]
        {
            assert_eq!(HostPort::parse(bad), None, "{bad:?}");
        }
    }

    #[test]
    fn a_base_url_has_no_path() {
        for good in ["http://127.0.0.1:7400", "https://config.example.com", "http://[::1]:7400"] {
            assert!(is_base_url(good), "{good}");
        }
        for bad in ["", "127.0.0.1:7400", "http://", "http://a:7400/", "http://a/x", "ftp://a", "http://a:x"] {
            assert!(!is_base_url(bad), "{bad}");
        }
    }
}
