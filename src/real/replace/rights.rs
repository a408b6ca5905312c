//! Who may use a file, and how that passes to another file without letting anybody else in.
//!
//! A user gets the permissions of the first class that matches: the owner, a named user, the groups, or others. So a
//! rule can also keep a user out. With an ACL, the group bits of the mode are its mask: the most that named users and
//! all groups can get. See acl(5).

use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::Path;

use super::system;

const SET_USER_ID: u32 = 0o4000;
const SET_GROUP_ID: u32 = 0o2000;

/// The encoding of an ACL is that of `linux/posix_acl_xattr.h`: this version, and the rules in the order of their tags.
const ACL_VERSION: [u8; 4] = 2_u32.to_le_bytes();
const RULE_BYTES: usize = 8;

mod tag {
    pub const OWNER: u16 = 1;
    pub const NAMED_USER: u16 = 2;
    pub const GROUP: u16 = 4;
    pub const NAMED_GROUP: u16 = 8;
    pub const MASK: u16 = 16;
    pub const OTHERS: u16 = 32;
}

/// The owner, the group, the mode and the ACL of a file or folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rights {
    pub user: u32,
    pub group: u32,
    mode: u32,
    /// The rules that the mask limits. The mode has the others. Empty without an ACL.
    acl: Vec<Rule>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Rule {
    tag: u16,
    /// Read, write and execute, as in one digit of a mode.
    permissions: u32,
    id: u32,
}

impl Rights {
    pub fn of(path: &Path) -> io::Result<Rights> {
        Ok(Rights::decode(&fs::metadata(path)?, &system::acl_of(path)?))
    }

    pub fn of_open(file: &File) -> io::Result<Rights> {
        Ok(Rights::decode(&file.metadata()?, &system::acl_of_open(file)?))
    }

    #[cfg(feature = "program")]
    pub fn mode(&self) -> u32 {
        self.mode
    }

    pub fn has_acl(&self) -> bool {
        !self.acl.is_empty()
    }

    /// Like chmod(2), but named users and groups do not get what the old mask has denied them.
    #[cfg(feature = "program")]
    pub fn set_mode(&mut self, mode: u32) {
        let unmasked = (mode >> 3) & !self.mask() & 0o7;
        for rule in self.acl.iter_mut().filter(|rule| rule.tag != tag::GROUP) {
            rule.permissions &= !unmasked;
        }
        self.mode = mode;
    }

    /// Leaves at most these permissions to the group of the file. Named users and groups keep theirs.
    pub fn limit_group(&mut self, permissions: u32) {
        match self.acl.iter_mut().find(|rule| rule.tag == tag::GROUP) {
            Some(rule) => rule.permissions &= permissions,
            None => self.mode &= !0o070 | (permissions << 3),
        }
    }

    /// Gives them to a file that only its owner can use so far, and returns what it has got. That is less if this process
    /// cannot set the owner, the group or the ACL.
    pub fn give_to(&self, file: &File) -> io::Result<Rights> {
        let initial = Rights::of_open(file)?;
        let mut given = self.clone();
        if initial.group != self.group && fchown(file, None, Some(self.group)).is_err() {
            given.lose_group(initial.group);
        }
        if initial.user != self.user && fchown(file, Some(self.user), None).is_err() {
            given.user = initial.user;
            given.mode &= !SET_USER_ID;
        }
        if given.has_acl() && system::set_acl(file, &given.encode_acl()).is_err() {
            given.lose_acl();
        }
        // The mode would unmask the default ACL of the folder.
        if initial.has_acl() && !given.has_acl() {
            system::remove_acl(file)?;
        }
        file.set_permissions(Permissions::from_mode(given.mode))?;
        Ok(given)
    }

    /// The members of the new group may have been in any group or among the others. Those of the old one become others.
    fn lose_group(&mut self, new_group: u32) {
        let of_old_group = self.mask() & self.common_to(tag::GROUP);
        self.limit_group(self.mode & self.common_to(tag::NAMED_GROUP));
        self.limit_others(of_old_group);
        self.mode &= !SET_GROUP_ID;
        self.group = new_group;
    }

    /// Named users become members of the group or others. The members of named groups become others.
    fn lose_acl(&mut self) {
        let of_group = self.common_to(tag::NAMED_USER) & self.common_to(tag::GROUP);
        let of_others = self.common_to(tag::NAMED_USER) & self.common_to(tag::NAMED_GROUP);
        self.acl.clear();
        self.limit_group(of_group);
        self.limit_others(of_others);
    }

    fn limit_others(&mut self, permissions: u32) {
        self.mode &= !0o007 | permissions;
    }

    fn mask(&self) -> u32 {
        (self.mode >> 3) & 0o7
    }

    /// The permissions that each rule with this tag grants.
    fn common_to(&self, tag: u16) -> u32 {
        let rules = self.acl.iter().filter(|rule| rule.tag == tag);
        rules.fold(0o7, |common, rule| common & rule.permissions & self.mask())
    }

    fn decode(metadata: &Metadata, acl: &[u8]) -> Rights {
        let (rules, _) = acl.get(ACL_VERSION.len()..).unwrap_or_default().as_chunks::<RULE_BYTES>();
        let mut acl = Vec::from_iter(rules.iter().map(Rule::decode));
        acl.retain(|rule| matches!(rule.tag, tag::NAMED_USER | tag::GROUP | tag::NAMED_GROUP));
        Rights { user: metadata.uid(), group: metadata.gid(), mode: metadata.mode() & 0o7777, acl }
    }

    fn encode_acl(&self) -> Vec<u8> {
        let of_mode = |tag: u16, shift: u32| Rule { tag, permissions: (self.mode >> shift) & 0o7, id: u32::MAX };
        let mut rules = vec![of_mode(tag::OWNER, 6)];
        rules.extend_from_slice(&self.acl);
        rules.extend([of_mode(tag::MASK, 3), of_mode(tag::OTHERS, 0)]);
        let mut bytes = ACL_VERSION.to_vec();
        for rule in rules {
            bytes.extend(rule.tag.to_le_bytes());
            bytes.extend((rule.permissions as u16).to_le_bytes());
            bytes.extend(rule.id.to_le_bytes());
        }
        bytes
    }
}

impl Rule {
    fn decode(bytes: &[u8; RULE_BYTES]) -> Rule {
        Rule {
            tag: u16::from_le_bytes([bytes[0], bytes[1]]),
            permissions: u16::from_le_bytes([bytes[2], bytes[3]]).into(),
            id: u32::from_le_bytes([bytes[4], bytes[5], bytes[6], bytes[7]]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The algorithm of acl(5) for a user other than the owner. `groups` has a bit for each group of the user.
    fn can_read(rights: &Rights, user: u32, groups: u32) -> bool {
        let is_member = |group: u32| groups & (1 << group) != 0;
        let grants = |rule: &Rule| rule.permissions & 4 != 0 && rights.mode & 0o040 != 0;
        if let Some(rule) = rights.acl.iter().find(|rule| rule.tag == tag::NAMED_USER && rule.id == user) {
            return grants(rule);
        }
        if rights.acl.is_empty() && is_member(rights.group) {
            return rights.mode & 0o040 != 0;
        }
        let matching = Vec::from_iter(rights.acl.iter().filter(|rule| match rule.tag {
            tag::GROUP => is_member(rights.group),
            tag::NAMED_GROUP => is_member(rule.id),
            _ => false,
        }));
        if matching.is_empty() { rights.mode & 0o004 != 0 } else { matching.into_iter().any(grants) }
    }

    #[test]
    fn a_lost_group_or_acl_lets_nobody_in() {
        for case in 0..256_u32 {
            let has = |bit: u32| case & (1 << bit) != 0;
            let read = |bit: u32| if has(bit) { 4_u32 } else { 0 };
            let rule = |tag: u16, bit: u32| Rule { tag, permissions: read(bit), id: 1 };
            let mut old = Rights { user: 0, group: 0, mode: 0o600 | (read(0) << 3) | read(1), acl: Vec::new() };
            if has(2) {
                old.acl = vec![rule(tag::NAMED_USER, 3), rule(tag::GROUP, 4), rule(tag::NAMED_GROUP, 5)];
            }
            let mut new = old.clone();
            if has(6) {
                new.lose_group(2);
            }
            if has(7) {
                new.lose_acl();
            }
            for user in [1, 2] {
                for groups in 0..8 {
                    assert!(can_read(&old, user, groups) || !can_read(&new, user, groups), "{old:?} became {new:?}");
                }
            }
        }
    }
}
