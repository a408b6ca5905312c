//! Who may do what: roles on namespace prefixes. Everything that decides about access asks [`Grants`].

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{InvalidName, Namespace, Op, RolloutStep, Step, Txn};
use crate::base::Level;

/// The maximum number of grants of a key.
pub const GRANTS_MAX: usize = 32;
/// The same for a token with grants of the cluster. Each of its writes carries them into the log.
pub const TOKEN_GRANTS_MAX: usize = 1024;

/// What a key may do within a prefix. Each role up to admin includes those before it. Stored: the order is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Role {
    /// Reads.
    Reader,
    /// Also sets and deletes entries and namespaces.
    Writer,
    /// Also approves reviewed changes.
    Publisher,
    /// Also manages API keys, and reads secrets.
    Admin,
    /// The right to read the plain text of secrets, beside the other roles. It includes none of them.
    Secrets,
}

/// A role on a namespace and all namespaces below it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Grant {
    /// `None` is everything: all namespaces, and the cluster itself.
    pub prefix: Option<Namespace>,
    pub role: Role,
}

/// The grants of a key. They add up. Sorted, and without grants that another one includes, so that equal rights are
/// equal values. Decoding fails for a list that is too long.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "EncodedGrants")]
pub struct Grants(Vec<Grant>);

/// From format level 6 on, it can be empty or longer than [`GRANTS_MAX`].
#[derive(Deserialize)]
#[serde(transparent)]
struct EncodedGrants(Vec<Grant>);

/// A list with too few or too many grants.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a key has 1 to {GRANTS_MAX} grants, not {0}")]
pub struct InvalidGrants(usize);

/// The role that a request lacks, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing(pub Grant);

impl Role {
    pub const ALL: [Role; 4] = [Role::Reader, Role::Writer, Role::Publisher, Role::Admin];

    /// The name in the public API.
    pub fn as_str(self) -> &'static str {
        match self {
            Role::Reader => "reader",
            Role::Writer => "writer",
            Role::Publisher => "publisher",
            Role::Admin => "admin",
            Role::Secrets => "secrets",
        }
    }

    /// A role includes only roles with a higher rank.
    fn rank(self) -> u8 {
        match self {
            Role::Admin => 0,
            Role::Publisher => 1,
            Role::Writer => 2,
            Role::Reader => 3,
            Role::Secrets => 4,
        }
    }

    fn includes(self, other: Role) -> bool {
        self == other || self == Role::Admin || (self != Role::Secrets && self > other)
    }
}

impl Grant {
    /// The right to read the secrets of a namespace and of those below it, or with `*` of all.
    pub fn of_secrets(prefix: &str) -> Result<Grant, InvalidName> {
        Ok(Grant { prefix: (prefix != "*").then(|| Namespace::parse(prefix)).transpose()?, role: Role::Secrets })
    }

    /// Whether this grant has the role, or a higher one, on everything that `other` covers.
    pub fn includes(&self, other: &Grant) -> bool {
        self.role.includes(other.role) && is_within(other.prefix.as_ref(), self.prefix.as_ref())
    }
}

/// Whether the prefix `inner` is `outer` or below it. Only whole segments count: `teams` does not cover `teams2`.
fn is_within(inner: Option<&Namespace>, outer: Option<&Namespace>) -> bool {
    outer.is_none_or(|outer| inner.is_some_and(|inner| inner.is_within(outer)))
}

impl TryFrom<Vec<Grant>> for Grants {
    type Error = InvalidGrants;

    fn try_from(grants: Vec<Grant>) -> Result<Grants, InvalidGrants> {
        if !(1..=GRANTS_MAX).contains(&grants.len()) {
            return Err(InvalidGrants(grants.len()));
        }
        Ok(Grants::union(grants))
    }
}

impl TryFrom<EncodedGrants> for Grants {
    type Error = InvalidGrants;

    fn try_from(EncodedGrants(grants): EncodedGrants) -> Result<Grants, InvalidGrants> {
        if grants.len() > TOKEN_GRANTS_MAX { Err(InvalidGrants(grants.len())) } else { Ok(Grants::union(grants)) }
    }
}

impl Grants {
    /// Any number of grants. The caller keeps to the limits.
    pub fn union(grants: impl IntoIterator<Item = Grant>) -> Grants {
        let mut kept: Vec<Grant> = Vec::new();
        // A grant comes after all that can include it: after those above it, and after the higher roles.
        let mut sorted = Vec::from_iter(grants);
        sorted.sort_by_key(|grant| (grant.prefix.as_ref().map_or(0, |it| it.as_str().len()), grant.role.rank()));
        let mut seen = BTreeSet::<(String, Role)>::new();
        for grant in sorted {
            let own = grant.prefix.as_ref().map_or("", Namespace::as_str);
            let above = own.match_indices('/').map(|(end, _)| &own[..end]);
            let is_included = |prefix: &str| {
                let mut roles = seen.range((prefix.to_owned(), Role::Reader)..=(prefix.to_owned(), Role::Secrets));
                roles.any(|(_, role)| role.includes(grant.role))
            };
            if !above.chain(["", own]).any(is_included) {
                seen.insert((own.to_owned(), grant.role));
                kept.push(grant);
            }
        }
        kept.sort();
        Grants(kept)
    }

    /// No role on any namespace. An API key without grants is one for backups.
    pub fn none() -> Grants {
        Grants(Vec::new())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The lowest format level whose nodes can decode them.
    pub(super) fn level(&self) -> Level {
        if !(1..=GRANTS_MAX).contains(&self.0.len()) {
            Level::CLUSTER_GRANTS
        } else if self.secrets().next().is_some() {
            Level::ENVIRONMENTS
        } else {
            Level::API_KEYS
        }
    }

    /// A role on everything.
    pub fn everywhere(role: Role) -> Grants {
        Grants(vec![Grant { prefix: None, role }])
    }

    pub fn iter(&self) -> impl Iterator<Item = &Grant> {
        self.0.iter()
    }

    /// The prefixes of [`Role::Secrets`], as [`Grant::of_secrets`] takes them.
    pub fn secrets(&self) -> impl Iterator<Item = &str> {
        let rights = self.0.iter().filter(|grant| grant.role == Role::Secrets);
        rights.map(|grant| grant.prefix.as_ref().map_or("*", Namespace::as_str))
    }

    /// Without [`Role::Secrets`], which nodes of older versions cannot decode.
    pub fn roles(&self) -> Grants {
        Grants(self.0.iter().filter(|grant| grant.role != Role::Secrets).cloned().collect())
    }

    /// Whether they have the role, or a higher one, on the namespace.
    pub fn allow(&self, role: Role, namespace: &Namespace) -> bool {
        self.require(role, Some(namespace)).is_ok()
    }

    /// Whether they have the role, or a higher one, on some prefix.
    pub fn allow_somewhere(&self, role: Role) -> bool {
        self.0.iter().any(|grant| grant.role.includes(role))
    }

    /// Fails if they do not have the role, or a higher one, on this prefix. `None` is everything.
    pub fn require(&self, role: Role, prefix: Option<&Namespace>) -> Result<(), Missing> {
        let wanted = Grant { prefix: prefix.cloned(), role };
        if self.0.iter().any(|grant| grant.includes(&wanted)) { Ok(()) } else { Err(Missing(wanted)) }
    }

    /// Fails if a key with these grants may not manage one with the grants `other`: each of those must be within a
    /// prefix on which these have the role admin. A key for backups requires that role on everything.
    pub fn require_management(&self, other: &Grants) -> Result<(), Missing> {
        if other.is_empty() {
            return self.require(Role::Admin, None);
        }
        other.0.iter().try_for_each(|grant| self.require(Role::Admin, grant.prefix.as_ref()))
    }

    /// Fails if they do not allow all that the operation reads and changes. [`Op::RotateApiKey`] and
    /// [`Op::RevokeApiKey`] also depend on the grants of the key that they name.
    pub fn require_for(&self, op: &Op) -> Result<(), Missing> {
        let everything = |role| self.require(role, None);
        match op {
            Op::Set { .. }
            | Op::Delete { .. }
            | Op::SetNamespace { .. }
            | Op::DeleteNamespace { .. }
            | Op::Rollback { .. } => {
                op.namespaces().into_iter().try_for_each(|namespace| self.require(Role::Writer, Some(namespace)))
            }
            // Apply checks what a change of the parents requires.
            Op::Settings(settings) => self.require(Role::Writer, Some(&settings.namespace)),
            Op::Txn(txn) => self.require_txn(txn),
            Op::Resource(op) => op.require(self),
            // Apply also checks the namespaces of the stored change request.
            Op::Review(review) => match (review.draft(), &review.step) {
                (Some(draft), _) => self.require_txn(&draft.txn),
                (None, Step::Fire(_)) => everything(Role::Admin),
                _ if self.allow_somewhere(Role::Writer) => Ok(()),
                _ => everything(Role::Writer),
            },
            Op::Rollout { step: RolloutStep::Advance(_) | RolloutStep::Abort(_), .. }
                if self.allow_somewhere(Role::Writer) =>
            {
                Ok(())
            }
            Op::Rollout { .. } | Op::VoidApprovals { .. } | Op::GiveUpTimer { .. } => everything(Role::Admin),
            Op::Erase { namespace, .. } | Op::EraseCopies { namespace, .. } => {
                self.require(Role::Admin, Some(namespace))
            }
            // Apply also checks the namespace of the hook.
            Op::SkipMessage { .. } | Op::RotateHook { .. } if self.allow_somewhere(Role::Admin) => Ok(()),
            Op::SkipMessage { .. } | Op::RotateHook { .. } | Op::SealHook { .. } => everything(Role::Admin),
            Op::CreateApiKey(new) => {
                self.require_management(&new.grants)?;
                // Keys with the same principal share their idempotency keys and their request rate.
                if new.principal == new.name.as_str() { Ok(()) } else { everything(Role::Admin) }
            }
            Op::RotateApiKey { .. } | Op::RevokeApiKey { .. } if self.allow_somewhere(Role::Admin) => Ok(()),
            Op::RotateApiKey { .. } | Op::RevokeApiKey { .. } => everything(Role::Admin),
            // Who is limited by a quota cannot change it.
            Op::SetQuota { prefix, .. } | Op::DeleteQuota { prefix } => {
                self.require(Role::Admin, prefix.parent().as_ref())
            }
            Op::Bootstrap { .. } | Op::Trim { .. } | Op::Tick | Op::RaiseLevel { .. } => everything(Role::Admin),
            Op::Group(_) | Op::Inherit { .. } | Op::Delivered(_) | Op::DeliveredMany(_) => everything(Role::Admin),
        }
    }

    fn require_txn(&self, txn: &Txn) -> Result<(), Missing> {
        txn.ops().iter().try_for_each(|op| self.require(Role::Writer, Some(op.name().0)))?;
        // A comparison reveals the revision of its entry.
        txn.namespaces().into_iter().try_for_each(|namespace| self.require(Role::Reader, Some(namespace)))
    }

    /// The innermost namespace that contains all of them. `None` if no namespace does.
    pub fn common_prefix(&self) -> Option<Namespace> {
        let mut prefixes = self.0.iter().map(|grant| grant.prefix.as_ref());
        let mut common: Vec<&str> = prefixes.next()??.as_str().split('/').collect();
        for prefix in prefixes {
            let shared = common.iter().zip(prefix?.as_str().split('/')).take_while(|(a, b)| **a == *b).count();
            common.truncate(shared);
        }
        Namespace::parse(&common.join("/")).ok()
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.prefix {
            Some(prefix) => write!(f, "{} on {prefix}", self.role.as_str()),
            None => write!(f, "{} on everything", self.role.as_str()),
        }
    }
}

impl fmt::Display for Grants {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return f.write_str("no grants");
        }
        let grants: Vec<String> = self.0.iter().map(Grant::to_string).collect();
        f.write_str(&grants.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::base::LogId;
    use crate::model::testing::grants;
    use crate::model::{Compare, Content, Key, Txn, TxnOp, ValueType};

    fn namespace(text: &str) -> Namespace {
        Namespace::parse(text).unwrap()
    }

    #[test]
    fn a_grant_covers_whole_segments() {
        let some = grants("writer:teams/payments reader:shared");
        for (role, name, want) in [
            (Role::Writer, "teams/payments", true),
            (Role::Reader, "teams/payments/eu", true),
            (Role::Publisher, "teams/payments", false),
            (Role::Reader, "teams", false),
            (Role::Reader, "teams/payments2", false),
            (Role::Reader, "teams/payments.eu", false),
            (Role::Reader, "shared/a", true),
            (Role::Writer, "shared/a", false),
        ] {
            assert_eq!(some.allow(role, &namespace(name)), want, "{role:?} on {name}");
        }
        assert!(some.require(Role::Reader, None).is_err());
        assert!(grants("admin").allow(Role::Publisher, &namespace("x")));
        assert!(grants("reader").require(Role::Reader, None).is_ok());
        assert!(some.allow_somewhere(Role::Writer) && !some.allow_somewhere(Role::Publisher));
    }

    #[test]
    fn equal_rights_are_equal_values() {
        assert_eq!(grants("reader:a/b writer:a reader:c writer:a"), grants("reader:c writer:a"));
        assert_eq!(grants("reader:a admin"), grants("admin"));
        assert_eq!(grants("writer:a/b reader:a").to_string(), "reader on a, writer on a/b");
        assert_eq!(Grants::try_from(Vec::new()), Err(InvalidGrants(0)));
        let many = vec![Grant { prefix: None, role: Role::Reader }; GRANTS_MAX + 1];
        assert_eq!(Grants::try_from(many), Err(InvalidGrants(GRANTS_MAX + 1)));
        let decode = |count| {
            let bytes = postcard::to_vec(&vec![Grant { prefix: None, role: Role::Reader }; count]).unwrap();
            postcard::from_bytes::<Grants>(&bytes).is_ok()
        };
        assert_eq!([0, TOKEN_GRANTS_MAX, TOKEN_GRANTS_MAX + 1].map(decode), [true, true, false]);
    }

    #[test]
    fn an_admin_manages_keys_within_its_own_grants() {
        let manages = |own: &str, other: &str| grants(own).require_management(&grants(other)).is_ok();
        assert!(manages("admin:a", "admin:a reader:a/b"));
        assert!(manages("admin:a admin:b", "writer:a writer:b"));
        assert!(!manages("admin:a writer:b", "writer:a writer:b"), "a writer hands nothing on");
        assert!(!manages("admin:a", "reader"));
        assert!(!manages("admin:a/b", "reader:a"));
        assert!(manages("admin", "admin"));
    }

    #[test]
    fn grants_have_a_common_prefix() {
        for (of, want) in [
            ("reader:a/b/c", Some("a/b/c")),
            ("reader:a/b/c writer:a/b/d", Some("a/b")),
            ("reader:a writer:a/b", Some("a")),
            ("reader:ab writer:ac", None),
            ("reader writer:a", None),
        ] {
            assert_eq!(grants(of).common_prefix().as_ref().map(Namespace::as_str), want, "{of}");
        }
    }

    /// A comparison in a transaction once revealed to users of etcd what they could not read.
    #[test]
    fn a_transaction_requires_every_namespace_that_it_names() {
        let key = Key::parse("k").unwrap();
        let compare = Compare { namespace: namespace("a"), key: key.clone(), revision: None };
        let set =
            TxnOp::Set { namespace: namespace("b"), key: key.clone(), content: Content::new("v", ValueType::String) };
        let delete = TxnOp::Delete { namespace: namespace("c"), key: key.clone() };
        let txn = Op::Txn(Txn::new(vec![compare], vec![set, delete]).unwrap());
        let missing = |text: &str| grants(text).require_for(&txn).err().map(|Missing(grant)| grant.to_string());
        assert_eq!(missing("reader:a writer:b writer:c"), None);
        assert_eq!(missing("writer:b writer:c").as_deref(), Some("reader on a"));
        assert_eq!(missing("reader:a writer:b reader:c").as_deref(), Some("writer on c"));
        let rollback = Op::Rollback { namespace: namespace("a"), key, revision: LogId::new(1, 1) };
        assert!(grants("reader:a").require_for(&rollback).is_err());
        assert!(grants("admin:a").require_for(&Op::Tick).is_err(), "only nodes advance log time");
    }

    fn any_grants() -> impl Strategy<Value = Vec<Grant>> {
        let prefix = proptest::option::of(proptest::collection::vec("[ab]{1,2}", 1..4));
        let grant = (prefix, 0..4usize).prop_map(|(prefix, role)| Grant {
            prefix: prefix.map(|segments| namespace(&segments.join("/"))),
            role: Role::ALL[role],
        });
        proptest::collection::vec(grant, 1..6)
    }

    proptest! {
        /// What is left out adds nothing.
        #[test]
        fn grants_add_up(given in any_grants(), name in "[ab]{1,2}(/[ab]{1,2}){0,3}", role in 0..4usize) {
            let (name, role) = (namespace(&name), Role::ALL[role]);
            let covers = |grant: &Grant| {
                let prefix = grant.prefix.as_ref().map(|prefix| format!("{prefix}/"));
                grant.role >= role && prefix.is_none_or(|prefix| format!("{name}/").starts_with(&prefix))
            };
            let want = given.iter().any(covers);
            let grants = Grants::try_from(given).unwrap();
            prop_assert_eq!(grants.allow(role, &name), want);
            prop_assert!(grants.iter().all(|one| grants.iter().filter(|other| other.includes(one)).count() == 1));
            let bytes = postcard::to_vec(&grants).unwrap();
            prop_assert_eq!(postcard::from_bytes::<Grants>(&bytes), Ok(grants));
        }
    }
}
