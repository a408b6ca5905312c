//! The URLs that Confman connects to.

use http::Uri;
use http::uri::Authority;

/// An `http://` or `https://` URL with a host, and without a user. Its port is a number, if it has one.
#[derive(Clone, Debug)]
pub struct HttpUrl {
    is_https: bool,
    authority: Authority,
    path_and_query: String,
}

impl HttpUrl {
    /// `None` if the text is not such a URL. The scheme must be in lower case. A fragment is dropped.
    pub fn parse(text: &str) -> Option<HttpUrl> {
        let is_https = text.starts_with("https://");
        if !is_https && !text.starts_with("http://") {
            return None;
        }
        let uri: Uri = text.parse().ok()?;
        let authority = uri.authority()?.clone();
        // `Uri` also accepts a user, and any text in the place of the port.
        let port = authority.port().map_or(String::new(), |port| format!(":{}", port.as_str()));
        if authority.host().is_empty() || authority.as_str() != format!("{}{port}", authority.host()) {
            return None;
        }
        Some(HttpUrl { is_https, authority, path_and_query: uri.path_and_query()?.to_string() })
    }

    pub fn is_https(&self) -> bool {
        self.is_https
    }

    /// The host and the port, as the URL writes them.
    pub fn authority(&self) -> &Authority {
        &self.authority
    }

    /// The port of the URL, or else that of its scheme.
    pub fn port(&self) -> u16 {
        self.authority.port_u16().unwrap_or(if self.is_https { 443 } else { 80 })
    }

    /// The URL without its path, like `https://example.org:8443`.
    pub fn base(&self) -> String {
        format!("{}://{}", if self.is_https { "https" } else { "http" }, self.authority)
    }

    /// The target of a request. It begins with a slash.
    pub fn path_and_query(&self) -> &str {
        &self.path_and_query
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_a_base_a_port_and_a_target() {
        for (text, base, port, target) in [
            ("http://a", "http://a", 80, "/"),
            ("https://a?q=/", "https://a", 443, "/?q=/"),
            ("https://[::1]/x@y#z", "https://[::1]", 443, "/x@y"),
            ("http://[::1]:7400/a%2Fb?c", "http://[::1]:7400", 7400, "/a%2Fb?c"),
        ] {
            let url = HttpUrl::parse(text).expect(text);
            assert_eq!((url.base().as_str(), url.port(), url.path_and_query()), (base, port, target));
        }
    }

    #[test]
    fn a_url_has_a_host_and_no_user() {
        let authorities = ["", ":1", "a:", "a:x", "a:70000", "a b", "u@a", "u:1@a", "a@", "[::1]x", "::1"];
        let urls = authorities.map(|authority| format!("http://{authority}/"));
        for bad in urls.iter().map(String::as_str).chain(["", "a:1", "/a", "ftp://a", "HTTP://a"]) {
            assert!(HttpUrl::parse(bad).is_none(), "{bad}");
        }
    }
}
