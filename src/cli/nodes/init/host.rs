//! The name or address of a machine that runs a node.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use super::OPERATOR;

/// The limits of DNS.
const NAME_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;

/// It also names the folder of the machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Host {
    Name(String),
    Address(IpAddr),
}

impl Host {
    /// Where others reach a port of the host.
    pub fn with_port(&self, port: u16) -> String {
        match self {
            Host::Address(IpAddr::V6(address)) => format!("[{address}]:{port}"),
            _ => format!("{self}:{port}"),
        }
    }

    /// Where its node listens. On many systems, a machine resolves its own name to a loopback address.
    pub fn listen(&self, port: u16) -> String {
        match self {
            Host::Name(_) => format!("0.0.0.0:{port}"),
            Host::Address(_) => self.with_port(port),
        }
    }
}

impl FromStr for Host {
    type Err = String;

    fn from_str(text: &str) -> Result<Host, String> {
        match text.parse::<IpAddr>() {
            Ok(address) if address.is_unspecified() => {
                return Err("other machines cannot reach this address".to_owned());
            }
            Ok(address) => return Ok(Host::Address(address)),
            Err(_) => {}
        }
        let name = text.to_ascii_lowercase();
        if name == OPERATOR {
            return Err(format!("{OPERATOR} is the name of your own folder: use the full name of the host"));
        }
        // Such a name is a mistyped address.
        let ends_with_number = name.rsplit('.').next().is_some_and(|last| last.bytes().all(|it| it.is_ascii_digit()));
        if name.len() > NAME_BYTES_MAX || !name.split('.').all(is_label) || ends_with_number {
            return Err(
                "expected an IP address, or a host name of letters, digits and hyphens with dots between them. \
                        Leave out the user, the scheme and the port"
                    .to_owned(),
            );
        }
        Ok(Host::Name(name))
    }
}

fn is_label(label: &str) -> bool {
    (1..=LABEL_BYTES_MAX).contains(&label.len())
        && !label.starts_with('-')
        && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Host::Name(name) => f.write_str(name),
            Host::Address(address) => address.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_a_name_or_an_address() {
        let places = |text: &str| text.parse::<Host>().map(|host| [host.with_port(1), host.listen(1)].join(" "));
        assert_eq!(places("A.example").as_deref(), Ok("a.example:1 0.0.0.0:1"));
        assert_eq!(places("10.0.0.1").as_deref(), Ok("10.0.0.1:1 10.0.0.1:1"));
        assert_eq!(places("fd00::1").as_deref(), Ok("[fd00::1]:1 [fd00::1]:1"));
        for text in ["", "..", "a/b", "-o", "a:7400", "https://a", "me@a", "a b", "10.0.0.256", "0.0.0.0", "Operator"] {
            assert!(places(text).is_err(), "{text}");
        }
    }
}
