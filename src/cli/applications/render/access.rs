//! The owner, the group and the permissions of a rendered file.

use std::ffi::CString;
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, fchown};
use std::process::Command;

use confman_real::replace::Replacement;
use confman_real::replace::rights::Rights;
use rustix::process::getegid;

#[derive(clap::Args)]
pub(super) struct Access {
    /// The permissions of the file in octal, like 640, also if it has secrets.
    #[arg(long, value_name = "MODE", value_parser = parse_mode)]
    mode: Option<u32>,
    /// The owner and the group of the file, by name or number [default: those of the old file].
    #[arg(long, value_name = "USER[:GROUP]", value_parser = parse_owner)]
    owner: Option<Owner>,
}

#[derive(Clone, Copy, Default)]
struct Owner {
    user: Option<u32>,
    group: Option<u32>,
}

/// What a new file has got.
pub(super) struct Applied {
    pub rights: Rights,
    /// Set if a service may lose its access.
    pub warning: Option<&'static str>,
}

impl Access {
    pub fn is_given(&self) -> bool {
        self.mode.is_some() || self.owner.is_some()
    }

    /// The mode with which to create the successor of `old`. It is private until [`Access::apply`], unless it keeps the
    /// defaults.
    pub fn initial_mode(&self, old: Option<&Rights>, has_secrets: bool) -> u32 {
        if old.is_some() || has_secrets || self.mode.is_some() { Replacement::PRIVATE } else { Replacement::DEFAULT }
    }

    /// The rights for the successor of `old`.
    pub fn wanted(&self, old: &Rights, has_secrets: bool) -> Rights {
        let mut rights = old.clone();
        match self.mode {
            Some(mode) => rights.set_mode(mode),
            None if has_secrets => rights = for_secrets(old),
            None => {}
        }
        let owner = self.owner.unwrap_or_default();
        rights.user = owner.user.unwrap_or(old.user);
        rights.group = owner.group.unwrap_or(old.group);
        rights
    }

    /// Sets the rights of the successor of `old`.
    pub fn apply(&self, file: &File, old: Option<&Rights>, has_secrets: bool) -> io::Result<Applied> {
        if let Some(Owner { user, group }) = self.owner {
            fchown(file, user, group).map_err(|error| io::Error::other(format!("cannot apply --owner: {error}")))?;
        }
        let mut warning = None;
        if let Some(old) = old {
            let wanted = self.wanted(old, has_secrets);
            let given = wanted.give_to(file)?;
            if given.user != wanted.user || given.group != wanted.group {
                warning = Some("the file has another owner or group now: only root can keep them");
            } else if given.has_acl() != wanted.has_acl() {
                warning = Some("the file has no ACL now: the system has refused it");
            } else if has_secrets && self.mode.is_none() {
                warning = secret_warning(old);
            }
        }
        // The option also holds for a first file, and for one that could not keep its group.
        if let Some(mode) = self.mode {
            file.set_permissions(Permissions::from_mode(mode))?;
        }
        Ok(Applied { rights: Rights::of_open(file)?, warning })
    }
}

/// If a file is closed to other users, somebody has chosen its readers: those in its ACL, and its group, unless that is
/// simply the group of this process. They may read secrets too.
fn for_secrets(old: &Rights) -> Rights {
    let is_closed = old.mode() & 0o007 == 0;
    let mut rights = old.clone();
    rights.set_mode(old.mode() & if is_closed { 0o770 } else { 0o700 });
    if old.group == getegid().as_raw() {
        rights.limit_group(0);
    }
    rights
}

fn secret_warning(old: &Rights) -> Option<&'static str> {
    let new = for_secrets(old);
    if old.mode() & !new.mode() & 0o044 != 0 {
        Some("an entry is a secret, so only the owner can read the file now (see --mode)")
    } else if new.mode() & 0o040 != 0 && new.has_acl() && new != *old {
        Some("an entry is a secret, so the group of the file cannot read it now (see --mode)")
    } else {
        None
    }
}

fn parse_mode(text: &str) -> Result<u32, &'static str> {
    let mode = u32::from_str_radix(text, 8).ok().filter(|mode| *mode <= 0o777 && !text.starts_with('+'));
    mode.ok_or("expected octal permissions like 640")
}

fn parse_owner(text: &str) -> Result<Owner, String> {
    let (user, group) = text.split_once(':').unwrap_or((text, ""));
    if user.is_empty() && group.is_empty() {
        return Err("expected USER, USER:GROUP or :GROUP".to_owned());
    }
    // SAFETY: the result is null or valid until the next call. The command line is parsed before any thread starts.
    let user =
        id("user", "passwd", user, |name| unsafe { libc::getpwnam(name.as_ptr()).as_ref().map(|it| it.pw_uid) })?;
    // SAFETY: as above.
    let group =
        id("group", "group", group, |name| unsafe { libc::getgrnam(name.as_ptr()).as_ref().map(|it| it.gr_gid) })?;
    Ok(Owner { user, group })
}

fn id(kind: &str, database: &str, name: &str, look_up: fn(CString) -> Option<u32>) -> Result<Option<u32>, String> {
    if name.is_empty() {
        return Ok(None);
    }
    // For chown(2), the largest number means "unchanged".
    let id = name.parse().ok().filter(|id| *id != u32::MAX).or_else(|| look_up(CString::new(name).ok()?));
    id.or_else(|| ask_getent(database, name)).map(Some).ok_or_else(|| format!("unknown {kind}"))
}

/// The static program reads only the files in `/etc`. `getent` also knows the other services, like systemd and LDAP.
fn ask_getent(database: &str, name: &str) -> Option<u32> {
    let output = Command::new("getent").args(["--", database, name]).output().ok()?;
    String::from_utf8_lossy(&output.stdout).split(':').nth(2)?.parse().ok()
}
