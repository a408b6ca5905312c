//! `[hooks]`: the receivers that a node may call, and the address for its links.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;

use super::section::Section;
use super::units::HostPort;
use crate::base::HttpUrl;

/// A link must leave room for the events in a message.
const CONSOLE_URL_BYTES_MAX: usize = 500;

/// See the module. Without targets, hooks are off.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HookTargets(Vec<(Hosts, Option<u16>)>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Hosts {
    Network(IpNet),
    /// A name in lower case. With a dot at its start, all names below it.
    Name(String),
}

pub(super) fn read(top: &Section<'_, '_>) -> HookTargets {
    let section = top.section("hooks");
    let parsed = section.strings("allow").into_iter().filter_map(|text| {
        let target = parse(&text);
        if target.is_none() {
            let rule = "each target is a name, an address or a network, like \"hooks.example.org\", \"*.example.org\", \
                        \"10.1.2.3:8443\" or \"10.0.0.0/8\"";
            section.reject("allow", format!("has {text:?}: {rule}"));
        }
        target
    });
    HookTargets(parsed.collect())
}

pub(super) fn read_console_url(top: &Section<'_, '_>) -> Option<String> {
    let rule = "it must be a URL without a query or a fragment, like \"https://example.org/confman/ui\"";
    top.section("hooks").checked_string("consoleUrl", rule, is_console_url)
}

fn is_console_url(text: &str) -> bool {
    let Some(url) = HttpUrl::parse(text) else { return false };
    let path = url.path_and_query();
    let is_plain_path = path.chars().all(|c| c.is_ascii_alphanumeric() || "/-._~%:@".contains(c));
    HostPort::of(&url).is_some() && is_plain_path && !text.contains('#') && text.len() <= CONSOLE_URL_BYTES_MAX
}

fn parse(text: &str) -> Option<(Hosts, Option<u16>)> {
    let alone = |address: IpAddr| Hosts::Network(address.into());
    if let Ok(socket) = text.parse::<SocketAddr>() {
        return Some((alone(socket.ip()), Some(socket.port())));
    }
    if let Ok(address) = text.parse() {
        return Some((alone(address), None));
    }
    if let Some((address, length)) = text.split_once('/') {
        return Some((Hosts::Network(IpNet::new(address.parse().ok()?, length.parse().ok()?).ok()?), None));
    }
    let (name, port) = match text.split_once(':') {
        Some((name, port)) => (name, Some(port.parse().ok()?)),
        None => (text, None),
    };
    let is_label = |it: &str| !it.is_empty() && it.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    let is_valid = name.strip_prefix("*.").unwrap_or(name).split('.').all(is_label);
    is_valid.then(|| (Hosts::Name(name.trim_start_matches('*').to_ascii_lowercase()), port))
}

/// Whether an address is on the internet: not private, shared, local or reserved, and not a translation of such a one.
fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(v4) => {
            let is_reserved =
                matches!(v4.octets(), [0 | 224.., ..] | [100, 64..128, ..] | [192, 0, 0, _] | [198, 18 | 19, ..]);
            !(is_reserved || v4.is_private() || v4.is_loopback() || v4.is_link_local())
        }
        IpAddr::V6(v6) => {
            matches!(v6.segments(), [0x2000..0x4000, ..]) && !matches!(v6.segments(), [0x2002, ..] | [0x2001, 0, ..])
        }
    }
}

impl HookTargets {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a receiver may be called at an address that its name has. Whoever controls a name could point it into the
    /// private network, so a name alone allows only public addresses.
    pub fn allow(&self, name: &str, at: SocketAddr) -> bool {
        let (name, address) = (name.to_ascii_lowercase(), at.ip().to_canonical());
        self.0.iter().filter(|(_, port)| port.is_none_or(|port| port == at.port())).any(|(hosts, _)| match hosts {
            Hosts::Network(network) => network.contains(&address),
            Hosts::Name(listed) if listed == "localhost" => name == "localhost" && address.is_loopback(),
            Hosts::Name(listed) => {
                is_public(address) && (*listed == name || listed.starts_with('.') && name.ends_with(listed))
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_url_of_the_console_may_have_a_path_and_nothing_after_it() {
        for good in ["https://a.example", "http://[::1]:80/", "https://a.example/tools/confman/ui"] {
            assert!(is_console_url(good), "{good}");
        }
        for bad in ["", "a.example/ui", "https://a.example/ui#/", "https://a.example/?a", "https://a.example/a b"] {
            assert!(!is_console_url(bad), "{bad}");
        }
    }

    #[test]
    fn only_named_targets_are_allowed_and_a_name_only_at_public_addresses() {
        let all = ["10.1.0.0/16", "127.0.0.1:81", "Hooks.example", "*.team.example:443", "localhost:82", "fd00::/8"];
        let targets = HookTargets(all.map(|text| parse(text).unwrap()).into());
        let cases = [
            ("any", "10.1.255.1:1", true),
            ("any", "10.2.0.1:1", false),
            ("any", "[::ffff:10.1.0.1]:1", true),
            ("any", "[fd12::1]:1", true),
            ("any", "127.0.0.1:81", true),
            ("any", "127.0.0.1:82", false),
            ("localhost", "127.0.0.1:82", true),
            ("hooks.EXAMPLE", "203.0.113.1:1", true),
            ("hooks.example", "10.2.0.1:1", false),
            ("hooks.example", "[::ffff:127.0.0.2]:1", false),
            ("hooks.example", "169.254.0.1:1", false),
            ("xhooks.example", "203.0.113.1:1", false),
            ("a.team.example", "203.0.113.1:443", true),
            ("ateam.example", "203.0.113.1:443", false),
        ];
        for (name, at, is_allowed) in cases {
            assert_eq!(targets.allow(name, at.parse().unwrap()), is_allowed, "{name} {at}");
        }
        assert!(["", "*", "10.0.0.0/33", "http://a", "a:b", "a b"].iter().all(|text| parse(text).is_none()));
    }
}
