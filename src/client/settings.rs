use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::HttpUrl;
use confman_core::host::BoxFuture;

use super::Error;

/// The default timeout of an operation, including retries.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The configuration of a client.
#[derive(Clone)]
pub struct ClientConfig {
    /// Base URLs.
    pub(super) addresses: Vec<String>,
    pub(super) key: Option<String>,
    pub(super) renew_key: Option<RenewKey>,
    pub(super) token_source: Option<TokenSource>,
    pub(super) credentials: Credentials,
    pub(super) consistency: Consistency,
    pub(super) timeout: Duration,
}

/// See [`ClientConfig::with_key_renewal`].
type RenewKey = Arc<dyn Fn() -> Option<String> + Send + Sync + RefUnwindSafe>;

/// See [`ClientConfig::with_token_source`].
type TokenSource =
    Arc<dyn Fn(Option<String>) -> BoxFuture<'static, Result<String, Error>> + Send + Sync + RefUnwindSafe>;

/// The consistency of reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// The state of the node that responds. Recent writes, also your own, may be missing.
    Eventual,
    /// At least as new as all earlier responses to this client and its clones, from any node: a session reads its own
    /// writes, and never goes back in time. If it begins with a read, that is linearizable where possible.
    #[default]
    Session,
    /// The latest state: at least as new as every response to any client before the read began. Each read needs a
    /// quorum.
    Linearizable,
}

/// How the API key is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Credentials {
    ApiKey,
    Bearer,
}

/// An invalid address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid address {address:?}: {why}")]
pub struct InvalidAddress {
    pub address: String,
    pub why: &'static str,
}

impl ClientConfig {
    /// Takes the addresses of nodes, like `http://10.0.0.1:7400` or `10.0.0.1:7400`; at least one. One node is enough,
    /// but with the addresses of all nodes the client also works while some of them are down.
    ///
    /// For `https://` addresses, a host with TLS is needed, like that of `real::client_host` with
    /// the feature `tls`.
    pub fn new<A: AsRef<str>>(addresses: impl IntoIterator<Item = A>) -> Result<ClientConfig, InvalidAddress> {
        let mut parsed: Vec<String> = Vec::new();
        for address in addresses {
            let base = base_url(address.as_ref())?;
            if !parsed.contains(&base) {
                parsed.push(base);
            }
        }
        if parsed.is_empty() {
            return Err(InvalidAddress { address: String::new(), why: "at least one address is required" });
        }
        Ok(ClientConfig {
            addresses: parsed,
            key: None,
            renew_key: None,
            token_source: None,
            credentials: Credentials::ApiKey,
            consistency: Consistency::default(),
            timeout: TIMEOUT,
        })
    }

    /// The API key.
    pub fn with_key(self, key: impl Into<String>) -> ClientConfig {
        ClientConfig { key: Some(key.into()), ..self }
    }

    /// After a 401, the client calls this, for example to read a file again. If it returns another key, the client
    /// repeats the request, and uses that key from then on.
    pub fn with_key_renewal(
        self,
        renew: impl Fn() -> Option<String> + Send + Sync + RefUnwindSafe + 'static,
    ) -> ClientConfig {
        ClientConfig { renew_key: Some(Arc::new(renew)), ..self }
    }

    /// The client asks `source` for a token before each request, and sends that instead of an API key. After a 401, it
    /// asks once more, and passes the refused token. It retries [`Error::Unavailable`] like the failure of a node.
    #[doc(hidden)]
    pub fn with_token_source(self, source: TokenSource) -> ClientConfig {
        ClientConfig { token_source: Some(source), ..self }
    }

    /// Sends the API key as `Authorization: Bearer`. With `requests.followerWrites = "auto"`, followers then forward
    /// writes instead of redirecting the client to the leader.
    pub fn as_bearer(self) -> ClientConfig {
        ClientConfig { credentials: Credentials::Bearer, ..self }
    }

    /// Sets the consistency of reads. The default is [`Consistency::Session`].
    pub fn with_consistency(self, consistency: Consistency) -> ClientConfig {
        ClientConfig { consistency, ..self }
    }

    /// Sets the timeout of an operation, including retries. The default is 10 s. Each page of a list is one operation.
    /// A large request or response may take longer, as long as its bytes keep moving.
    pub fn with_timeout(self, timeout: Duration) -> ClientConfig {
        ClientConfig { timeout, ..self }
    }

    /// The base URLs.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }
}

impl fmt::Debug for ClientConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.key.as_ref().map(|_| "(secret)");
        f.debug_struct("ClientConfig").field("addresses", &self.addresses).field("key", &key).finish_non_exhaustive()
    }
}

/// Normalises an address to `http://host:port` or `https://host:port`.
fn base_url(address: &str) -> Result<String, InvalidAddress> {
    const ONLY_HOST: &str = "it must not contain a path or a user";
    let invalid = |why| InvalidAddress { address: address.to_owned(), why };
    let has_scheme = address.contains("://");
    if has_scheme && !address.starts_with("http://") && !address.starts_with("https://") {
        return Err(invalid("it must begin with http:// or https://"));
    }
    let text = if has_scheme { address.to_owned() } else { format!("http://{address}") };
    match HttpUrl::parse(&text) {
        Some(url) if url.base() != text.strip_suffix('/').unwrap_or(&text) => Err(invalid(ONLY_HOST)),
        // Without a scheme, a port is required: a single word is probably a mistake.
        Some(url) if has_scheme || url.authority().port().is_some() => Ok(url.base()),
        None if text.contains('@') => Err(invalid(ONLY_HOST)),
        _ => Err(invalid("expected an address like http://10.0.0.1:7400")),
    }
}

/// Splits the absolute URL of a redirect into base URL and path. `None` if it has no path.
pub(super) fn split_url(text: &str) -> Option<(String, String)> {
    let url = HttpUrl::parse(text).filter(|url| url.base() != text)?;
    Some((url.base(), url.path_and_query().to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_host_and_port() {
        for (address, base) in [
            ("http://10.0.0.1:7400", "http://10.0.0.1:7400"),
            ("http://10.0.0.1:7400/", "http://10.0.0.1:7400"),
            ("10.0.0.1:7400", "http://10.0.0.1:7400"),
            ("localhost:7400", "http://localhost:7400"),
            ("http://config.internal", "http://config.internal"),
            ("[::1]:7400", "http://[::1]:7400"),
            ("https://a:7400/", "https://a:7400"),
            ("https://config.internal", "https://config.internal"),
        ] {
            assert_eq!(base_url(address).as_deref(), Ok(base), "{address}");
        }
        for bad in [
            "",
            "confman",
            "http://",
            "https://",
            "ftp://a:1",
            "http://a:7400/api",
            "u@a:1",
            "a:x",
            "a:99999",
            "http://a:x",
            "a b:1",
        ] {
            assert!(base_url(bad).is_err(), "{bad}");
        }
        assert!(ClientConfig::new(Vec::<String>::new()).is_err());
        assert_eq!(ClientConfig::new(["a:1", "http://a:1/"]).map(|config| config.addresses.len()), Ok(1));
    }

    #[test]
    fn a_redirect_has_a_base_and_a_path() {
        let split = |url| split_url(url);
        let expected = ("http://a:1".to_owned(), "/api/v1/config/x/-/y?hop=1".to_owned());
        assert_eq!(split("http://a:1/api/v1/config/x/-/y?hop=1"), Some(expected));
        for bad in ["", "/api/v1", "http://a:1", "ftp://a:1/x", "http:///x"] {
            assert_eq!(split(bad), None, "{bad}");
        }
    }

    #[test]
    fn the_key_is_not_printed() {
        let config = ClientConfig::new(["a:1"]).expect("an address").with_key("cm_secret");
        assert!(!format!("{config:?}").contains("cm_secret"));
    }
}
