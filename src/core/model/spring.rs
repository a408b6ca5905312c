//! Which protected namespaces a source of Spring reaches.
//!
//! Spring gives the application `shop` with the profile `prod` more than `shop/prod`. It also gets `application/prod`,
//! `shop` and `application`. From format level 7 on, such a source cannot be written while it is less protected than a
//! profile that it reaches.

use serde::{Deserialize, Serialize};

use super::{Namespace, Policies, Policy, Protection, Resource, ResourceKind, Routes, Scope};
use crate::base::{GroupId, Level};

/// A namespace, as a source of Spring.
#[derive(Clone, Copy, Debug)]
pub struct SpringSource<'a>(&'a str);

/// Which sources a node gives to the clients of Spring Cloud Config. Stored: the order is fixed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SpringMode {
    #[default]
    All,
    /// It withholds weaker sources. Spring Cloud Consul still gets them, because it asks for each folder alone.
    Reviewed,
    Off,
}

/// A row in group 0 that says that a policy has protected a profile. Without it, writes skip the search for profiles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ProfileMark;

impl ProfileMark {
    pub const NAME: &'static str = "any";
}

impl Resource for ProfileMark {
    const KIND: ResourceKind = ResourceKind {
        byte: 25,
        noun: "profile mark",
        level: Level::SPRING_SOURCES,
        scope: Scope::Cluster,
        actions: &[],
        ..Policy::KIND
    };
}

impl<'a> SpringSource<'a> {
    /// The application whose properties all others share.
    pub const SHARED: &'static str = "application";
    /// The profile of an application that has none.
    pub const DEFAULT_PROFILE: &'static str = "default";
    /// The folder in which Spring Cloud Consul looks by default.
    pub const CONSUL_FOLDER: &'static str = "config";

    /// Clients ask for the profile `default` before they know their own, so it reaches as far as its application.
    pub fn new(namespace: &'a Namespace) -> SpringSource<'a> {
        match split(namespace.as_str()) {
            (application, Self::DEFAULT_PROFILE) if !application.is_empty() => SpringSource(application),
            _ => SpringSource(namespace.as_str()),
        }
    }

    /// Whether an application that reads within the prefix of a policy gets the values of this source.
    pub fn reaches(self, prefix: &Namespace) -> bool {
        let (folder, name) = split(self.0);
        let (prefix_folder, prefix_name) = split(prefix.as_str());
        if prefix_folder == self.0 {
            return true;
        }
        // The name of an application can have several segments, so shared sources reach to any depth.
        if name == Self::SHARED && is_below(prefix, folder) {
            return true;
        }
        let (base, folder_name) = split(folder);
        match folder_name {
            // The policy of a whole application covers each of its profiles.
            Self::SHARED => prefix_folder == base || (prefix_name == name && is_below(prefix, base)),
            Self::CONSUL_FOLDER => prefix_folder == folder && reaches_in_consul(name, prefix_name),
            _ => false,
        }
    }

    /// The namespace below which it can reach policies. `None` stands for all namespaces.
    pub fn range(self) -> Option<Namespace> {
        let (folder, name) = split(self.0);
        let top = match split(folder) {
            (base, Self::SHARED) => base,
            (_, Self::CONSUL_FOLDER) => folder,
            _ if name == Self::SHARED => folder,
            _ => self.0,
        };
        Namespace::parse(top).ok()
    }

    /// Whether Spring Cloud Consul reads it.
    pub(super) fn is_for_consul(self) -> bool {
        let (folder, name) = split(self.0);
        name == Self::CONSUL_FOLDER || split(folder).1 == Self::CONSUL_FOLDER
    }

    /// Whether it can reach a policy in another group than this one.
    pub(super) fn may_leave(self, group: GroupId, routes: &Routes) -> bool {
        let groups = self.range().map_or_else(|| routes.groups_with_prefix(""), |top| routes.groups_under(&top));
        groups.iter().any(|other| *other != group)
    }
}

impl Policy {
    /// Whether its namespaces may be read by applications of Spring.
    pub fn is_for_spring(&self) -> bool {
        self.spring != Some(false)
    }
}

impl Protection {
    /// What the sources of a profile need. `policies` are those above the profile.
    pub fn of_profile(mut policies: Policies) -> Protection {
        policies.0.retain(|_, (_, policy)| policy.is_for_spring());
        Protection::of(&policies)
    }
}

/// The path above a namespace, which may be empty, and its last segment.
fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

fn is_below(namespace: &Namespace, path: &str) -> bool {
    path.is_empty() || namespace.as_str().strip_prefix(path).is_some_and(|rest| rest.starts_with('/'))
}

/// Spring Cloud Consul gives the folder `shop-prod` the values of `shop` and of `application-prod`.
fn reaches_in_consul(source: &str, folder: &str) -> bool {
    folder.match_indices('-').any(|(hyphen, _)| {
        let (application, profile) = folder.split_at(hyphen);
        source == application || source.strip_prefix(SpringSource::SHARED) == Some(profile)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_reaches_the_profiles_that_spring_gives_it_to() {
        for (source, reached, others) in [
            ("shop", "shop/prod", "shop shop/prod/eu shop2/prod billing/prod"),
            ("shop/default", "shop/prod", "billing/prod"),
            ("shop/dev", "shop/dev/eu", "shop/prod"),
            ("application", "shop shop/prod application/prod teams/shop/prod", ""),
            ("application/default", "shop shop/prod", ""),
            ("application/prod", "shop shop/prod teams/shop/prod", "shop/dev teams/shop"),
            ("teams/application", "teams/shop teams/shop/prod", "shop/prod teams teams2/shop"),
            ("teams/application/prod", "teams/shop teams/shop/prod", "shop/prod teams/shop/dev"),
            ("config/shop", "config/shop-prod config/shop/prod", "config/shopping config/billing-prod shop-prod"),
            ("config/application-prod", "config/my-shop-prod", "config/shop-dev config/shop"),
            ("teams/shop", "teams/shop/prod", "teams/shop-prod"),
        ] {
            let namespace = Namespace::parse(source).unwrap();
            let source = SpringSource::new(&namespace);
            for prefix in reached.split_whitespace().map(|text| Namespace::parse(text).unwrap()) {
                assert!(source.reaches(&prefix), "{namespace} reaches {prefix}");
                assert!(source.range().is_none_or(|top| prefix.is_within(&top)), "{namespace} looks at {prefix}");
            }
            for prefix in others.split_whitespace().map(|text| Namespace::parse(text).unwrap()) {
                assert!(!source.reaches(&prefix), "{namespace} does not reach {prefix}");
            }
        }
    }
}
