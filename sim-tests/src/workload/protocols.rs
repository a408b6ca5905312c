//! The kinds of requests of Consul's and Spring's clients.

use super::draw::{CONSUL, Draw, escaped};
use super::kinds::Kind;
use crate::model::consul_name;
use crate::plain::Plain;
use crate::schedule::Share;

pub const CONSUL_KINDS: &[Kind] = &[
    ("tree", 6, |d| {
        let (namespace, key) = d.name.clone();
        let (end, switch) = match d.pick(&["", "recurse", "recurse", "keys"]) {
            "" => {
                (format!("/{}{}", if key.contains('/') { "-/" } else { "" }, escaped(&key).replace("%2F", "/")), None)
            }
            switch => (d.pick(&["", "/", "/", "/k", "/k1", "/-/db"]).to_owned(), Some(switch)),
        };
        let switches = switch.into_iter().chain(d.one_in(3).then_some("stale"));
        let plain = Plain::get(format!("{CONSUL}{namespace}{end}"));
        let plain = switches.fold(plain, |plain, switch| plain.asking(switch, [""]));
        plain.asking("separator", d.has_option(Share::Folders).then(|| d.pick(&["%2F", "%2F", "k", "b%2F"])))
    }),
    ("consulSet", 7, |d| {
        // An entry keeps its type, and most types can have a number.
        let value = if d.one_in(2) { d.value() } else { d.pick(&[1, 25, 1_000_003]).to_string() };
        let plain = Plain::put(d.consul_key(), value.into());
        plain.asking("flags", d.has_option(Share::Folders).then(|| d.pick(&[0, 1, 42, u64::MAX])))
    }),
    ("consulDelete", 2, |d| {
        if !d.has_option(Share::Folders) {
            return Plain::delete(d.consul_key());
        }
        let end = d.pick(&["", "k", "k1", "k1", "-/db", "x/"]);
        Plain::delete(format!("{CONSUL}{}/{end}", d.name.0)).asking("recurse", [""])
    }),
];

pub const SPRING_KINDS: &[Kind] = &[("spring", 6, |d| {
    let namespace = d.name.0.clone();
    let (application, profile) = namespace.rsplit_once('/').unwrap_or((&namespace, "default"));
    let (parent, application) = match application.rsplit_once('/') {
        Some((parent, last)) if d.one_in(2) => (format!("/{parent}"), last.to_owned()),
        _ => (String::new(), application.replace('/', "(_)")),
    };
    let label = if d.has(Share::Past) { format!("/{}", d.position()) } else { String::new() };
    let plain = Plain::get(match d.pick(&["", "", "", "json", "yml", "properties"]) {
        "" => format!("/spring{parent}/-/{application}/{profile}{label}"),
        format => format!("/spring{parent}/-{label}/{application}-{profile}.{format}"),
    });
    let names_option = d.has_option(Share::Resolve);
    plain.asking("resolvePlaceholders", names_option.then(|| d.one_in(2)))
})];

impl Draw<'_> {
    /// The path of a write, often with the last index that any client has seen.
    fn consul_key(&mut self) -> String {
        let name = consul_name(&self.name.0, &self.name.1);
        let known = self.memory.indexes.get(&name).copied().filter(|_| !self.one_in(6)).unwrap_or(0);
        let cas = if self.has(Share::Cas) { format!("?cas={known}") } else { String::new() };
        format!("{CONSUL}{}{cas}", escaped(&name).replace("%2F", "/"))
    }
}
