//! The identity providers, as the settings of the nodes describe them.

/// The provider of `[auth.oidc]`, or one of `[[auth.issuers]]`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Provider {
    pub name: &'static str,
    pub url: &'static str,
    pub audience: &'static str,
    pub principal_claim: &'static str,
    pub rules: &'static [Rule],
    /// The providers give the same numbers to different keys. This is added to a number to get its key.
    pub key_offset: u64,
}

/// A section of grants.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rule {
    /// A claim, and the value that it must have.
    pub condition: Option<(&'static str, &'static str)>,
    pub role: &'static str,
    /// The empty name is everything.
    pub namespace: &'static str,
    pub secrets: Option<&'static str>,
}

pub const PROVIDERS: [&Provider; 2] = [&LOGIN, &PODS];

/// The provider of `[auth.oidc]`.
pub const LOGIN: Provider = Provider {
    name: "oidc",
    url: "https://login.test",
    audience: "confman",
    principal_claim: "sub",
    rules: &[
        rule("groups", "readers", "reader", ""),
        rule("groups", "a-writers", "writer", "a"),
        rule("groups", "x-admins", "admin", "a/x"),
        rule("groups", "publishers", "publisher", ""),
        Rule { secrets: Some("a"), ..rule("groups", "a-secrets", "reader", "a") },
        rule("groups", "operators", "admin", ""),
        rule("email", "ada@example.test", "admin", "a"),
        rule("scope", "write", "writer", ""),
        rule("realm.roles", "publishers", "publisher", "a"),
    ],
    key_offset: 0,
};

/// The provider of `[[auth.issuers]]`. The group `operators` has fewer rights here.
pub const PODS: Provider = Provider {
    name: "pods",
    url: "https://pods.test",
    audience: "cluster",
    principal_claim: "email",
    rules: &[
        Rule { condition: None, role: "writer", namespace: "a/{pod.io.app}", secrets: Some("{team}/x") },
        rule("groups", "a-writers", "admin", "{team}"),
        rule("groups", "operators", "reader", ""),
    ],
    key_offset: 2,
};

const fn rule(claim: &'static str, value: &'static str, role: &'static str, namespace: &'static str) -> Rule {
    Rule { condition: Some((claim, value)), role, namespace, secrets: None }
}

impl Rule {
    /// Its role and its right to secrets, each with its namespace.
    pub fn grants(&self) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
        [(self.role, self.namespace)].into_iter().chain(self.secrets.map(|namespace| ("secrets", namespace)))
    }
}
