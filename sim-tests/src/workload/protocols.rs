//! The kinds of requests of Consul's and Spring's clients.

use base64::prelude::{BASE64_STANDARD, Engine};

use super::draw::{CONSUL, Draw, escaped};
use super::kinds::Kind;
use crate::model::consul_name;
use crate::plain::Plain;
use crate::schedule::Share;

/// A namespace cannot have a comma, so these folders are a part of the key.
const COMMA_KEYS: [&str; 2] = ["x,dev/k0", "application,dev/k1"];

pub const CONSUL_KINDS: &[Kind] = &[
    ("tree", 6, |d| {
        if d.has_option(Share::ConsulForms) {
            let plain = if d.one_in(2) { d.read_of_spring_folder() } else { d.raw_read() };
            return plain.asking("stale", d.one_in(3).then_some(""));
        }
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
        if d.has_form(Share::ConsulForms, 4) {
            let end = d.pick(&["", "db/", "x,dev/"]);
            let folder = format!("{CONSUL}{}/{end}", d.name.0);
            return Plain::put(folder, d.pick(&["", "", "1"]).into());
        }
        // An entry keeps its type, and most types can have a number.
        let value = if d.one_in(2) { d.value() } else { d.pick(&[1, 25, 1_000_003]).to_string() };
        let plain = Plain::put(d.consul_key(), value.into());
        plain.asking("flags", d.has_option(Share::Folders).then(|| d.pick(&[0, 1, 42, u64::MAX])))
    }),
    ("consulDelete", 2, |d| {
        if d.has_form(Share::ConsulForms, 2) {
            let end = d.pick(&["k", "x,dev/", "/k", "/"]);
            let plain = Plain::delete(format!("{CONSUL}{}/{end}", d.name.0));
            return plain.asking("recurse", [""]).asking("cas", d.pick(&[None, Some(0), Some(7)]));
        }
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
    let application = d.spring_list(&application, if parent.is_empty() { &["a", "b", "a(_)x"] } else { &["x", "xy"] });
    let profile = d.spring_list(profile, &["x", "xy", "deep", "default"]);
    let label = d.spring_labels();
    let plain = Plain::get(match d.pick(&["", "", "", "json", "yml", "properties"]) {
        "" => format!("/spring{parent}/-/{application}/{profile}{label}"),
        format => format!("/spring{parent}/-{label}/{application}-{profile}.{format}"),
    });
    let names_option = d.has_option(Share::Resolve);
    plain.asking("resolvePlaceholders", names_option.then(|| d.one_in(2)))
})];

/// The `application` namespace that has the same parent as this one.
fn shared_beside(namespace: &str) -> String {
    namespace.rsplit_once('/').map_or("application".to_owned(), |(parent, _)| format!("{parent}/application"))
}

impl Draw<'_> {
    /// True for one in `count` of the requests that have the option.
    pub(super) fn has_form(&mut self, option: Share, count: u32) -> bool {
        self.has_option(option) && self.one_in(count)
    }

    /// Sometimes moves a write to an `application` namespace that Spring reads together with its own.
    pub(super) fn prefer_shared_namespace(&mut self, kind: &str) {
        let count = if self.is_in_routine() { 1 } else { 3 };
        if !["set", "delete"].contains(&kind) || !self.has_form(Share::SpringForms, count) {
            return;
        }
        let namespace = self.name.0.clone();
        let (application, profile) = namespace.rsplit_once('/').unwrap_or((&namespace, "default"));
        let shared = if self.one_in(2) { shared_beside(application) } else { "application".to_owned() };
        self.name.0 = if self.one_in(2) { format!("{shared}/{profile}") } else { shared };
    }

    /// An application or a profile, sometimes in a list with another one.
    fn spring_list(&mut self, own: &str, others: &[&str]) -> String {
        if !self.has_form(Share::SpringForms, 2) {
            return own.to_owned();
        }
        let other = self.pick(others);
        if self.one_in(2) { format!("{own},{other}") } else { format!("{other},{own}") }
    }

    /// The segment of a path that has up to two labels, with its slash.
    fn spring_labels(&mut self) -> String {
        if !self.has_form(Share::SpringForms, 2) {
            return if self.has(Share::Past) { format!("/{}", self.position()) } else { String::new() };
        }
        let mut labels = Vec::new();
        for _ in 0..self.pick(&[1, 2, 2]) {
            labels.push(if self.one_in(2) { self.position() } else { self.pick(&["main", "master"]).to_owned() });
        }
        format!("/{}", labels.join(","))
    }

    /// Adds Basic authentication, whose user name has no meaning.
    pub(super) fn with_password(&mut self, plain: Plain, secret: &str) -> Plain {
        let pair = format!("{}:{secret}", self.pick(&["", "user", "admin"]));
        plain.with("authorization", format!("Basic {}", BASE64_STANDARD.encode(pair)))
    }

    pub(super) fn with_consul_token(&mut self, plain: Plain, secret: &str) -> Plain {
        if !self.has_form(Share::ConsulForms, 2) {
            return plain.with("x-consul-token", secret);
        }
        if self.one_in(3) { plain.with_key(secret, true) } else { plain.asking("token", [secret]) }
    }

    /// A list that Spring Cloud Consul reads besides that of its application, or a similar one.
    fn read_of_spring_folder(&mut self) -> Plain {
        let context = self.pick(&[self.name.0.clone(), shared_beside(&self.name.0)]);
        let end = self.pick(&["/", "/", ",dev/", ",dev/", ",dev/", ",dev", ",dev/db/", "//"]);
        let switch = if self.one_in(5) { "keys" } else { "recurse" };
        Plain::get(format!("{CONSUL}{context}{end}")).asking(switch, [""])
    }

    /// A list ignores `raw`.
    fn raw_read(&mut self) -> Plain {
        self.prefer_comma_key();
        let name = self.consul_path();
        Plain::get(format!("{CONSUL}{name}?raw")).asking("recurse", self.one_in(6).then_some(""))
    }

    /// The name of the entry in a path, sometimes with a slash too many.
    fn consul_path(&mut self) -> String {
        let mut name = consul_name(&self.name.0, &self.name.1);
        if self.has_form(Share::ConsulForms, 3) {
            name.insert(self.name.0.len(), '/');
        }
        escaped(&name).replace("%2F", "/")
    }

    fn prefer_comma_key(&mut self) {
        if self.has_form(Share::ConsulForms, 2) {
            self.name.1 = self.pick(&COMMA_KEYS).to_owned();
        }
    }

    /// The path of a write, often with the last index that any client has seen.
    fn consul_key(&mut self) -> String {
        self.prefer_comma_key();
        let name = consul_name(&self.name.0, &self.name.1);
        let known = self.memory.indexes.get(&name).copied().filter(|_| !self.one_in(6)).unwrap_or(0);
        let cas = if self.has(Share::Cas) { format!("?cas={known}") } else { String::new() };
        format!("{CONSUL}{}{cas}", self.consul_path())
    }
}
