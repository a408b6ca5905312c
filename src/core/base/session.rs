//! Positions in several Raft groups.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use super::limits::GROUPS_MAX;
use super::{GroupId, LogId, ParseLogIdError, WallTime};

/// At most one version for each group. As text, version tokens joined by commas: a single token is a vector too.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VersionVector(BTreeMap<GroupId, LogId>);

impl VersionVector {
    pub fn get(&self, group: GroupId) -> Option<LogId> {
        self.0.get(&group).copied()
    }

    /// The version that applies to a group: its own, or else that of the lowest group. Up to its split, a group shares
    /// the versions of group 0.
    pub fn for_group(&self, group: GroupId) -> Option<LogId> {
        self.get(group).or(self.iter().next())
    }

    /// In the order of their groups.
    pub fn iter(&self) -> impl Iterator<Item = LogId> {
        self.0.values().copied()
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Extend<LogId> for VersionVector {
    /// Keeps the newest version of each group.
    fn extend<I: IntoIterator<Item = LogId>>(&mut self, versions: I) {
        for version in versions {
            let known = self.0.entry(version.group()).or_insert(version);
            *known = version.max(*known);
        }
    }
}

impl FromIterator<LogId> for VersionVector {
    fn from_iter<I: IntoIterator<Item = LogId>>(versions: I) -> VersionVector {
        let mut vector = VersionVector::default();
        vector.extend(versions);
        vector
    }
}

impl FromStr for VersionVector {
    type Err = ParseLogIdError;

    /// Refuses two versions of one group.
    fn from_str(text: &str) -> Result<VersionVector, ParseLogIdError> {
        let mut vector = VersionVector::default();
        for token in text.split(',') {
            let version: LogId = token.parse()?;
            if vector.0.insert(version.group(), version).is_some() || vector.len() > GROUPS_MAX {
                return Err(ParseLogIdError);
            }
        }
        Ok(vector)
    }
}

impl fmt::Display for VersionVector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.iter().enumerate().try_for_each(|(n, version)| write!(f, "{}{version}", if n == 0 { "" } else { "," }))
    }
}

/// What a client has seen: the newest version of each group, and the latest log time. As text, in the header
/// `X-Confman-Session`: `{versions}@{Unix milliseconds}`. The time is optional.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SessionToken {
    pub versions: VersionVector,
    pub time: WallTime,
}

impl SessionToken {
    pub fn merge(&mut self, other: &SessionToken) {
        self.versions.extend(other.versions.iter());
        self.time = self.time.max(other.time);
    }
}

impl FromStr for SessionToken {
    type Err = ParseLogIdError;

    fn from_str(text: &str) -> Result<SessionToken, ParseLogIdError> {
        let (versions, time) = text.split_once('@').unwrap_or((text, "0"));
        let time = time.parse().ok().filter(|_| !time.starts_with('+')).ok_or(ParseLogIdError)?;
        Ok(SessionToken { versions: versions.parse()?, time: WallTime(time) })
    }
}

impl fmt::Display for SessionToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.versions, self.time.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merge_keeps_the_newest_version_of_each_group_and_the_latest_time() {
        let mut session: SessionToken = "1099511627779:70,3:50@1000".parse().unwrap();
        session.merge(&"3:49,1099511627780:71,2199023255555:60@999".parse().unwrap());
        assert_eq!(session.to_string(), "3:50,1099511627780:71,2199023255555:60@1000");
        assert_eq!(session.versions.for_group(GroupId(2)), Some(LogId::new((2 << 40) + 3, 60)));
        assert_eq!(session.versions.for_group(GroupId(3)), Some(LogId::new(3, 50)));
    }

    #[test]
    fn malformed_sessions_are_refused() {
        let too_many = VersionVector::from_iter((0..=GROUPS_MAX as u64).map(|group| LogId::new(group << 40, 1)));
        for text in ["", "@5", "3:50,", "3:50,4:51", "3:50@", "3:50@+1", "3:50@1@2", &too_many.to_string()] {
            assert_eq!(text.parse::<SessionToken>(), Err(ParseLogIdError), "{text}");
        }
    }
}
