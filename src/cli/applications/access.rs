//! The owner, the group and the permissions of a rendered file.

use std::ffi::CString;
use std::fs::{File, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::process::Command;

use crate::real::Readers;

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

impl Access {
    pub fn is_given(&self) -> bool {
        self.mode.is_some() || self.owner.is_some()
    }

    /// The same with a default for `--mode`.
    pub fn or_mode(&self, mode: Option<u32>) -> Access {
        Access { mode: self.mode.or(mode), owner: self.owner }
    }

    /// The permissions of the new file. `None` for the default of the process.
    pub fn mode(&self, old: Option<&Metadata>, readers: Readers) -> Option<u32> {
        // SAFETY: this accesses no memory of this process.
        let own_group = unsafe { libc::getegid() };
        self.mode.or(match (old, readers) {
            (_, Readers::AsBefore) => old.map(|old| old.mode() & 0o7777),
            // Somebody has restricted the file to the group of its service.
            (Some(old), _) if old.mode() & 0o007 == 0 && old.gid() != own_group => Some(old.mode() & 0o770),
            (Some(old), _) => Some(old.mode() & 0o700),
            (None, _) => Some(0o600),
        })
    }

    /// Whether a file has the owner, the group and the permissions that it would get.
    pub fn matches(&self, file: &Metadata, readers: Readers) -> bool {
        let Owner { user, group } = self.owner.unwrap_or_default();
        self.mode(Some(file), readers) == Some(file.mode() & 0o7777)
            && user.is_none_or(|user| user == file.uid())
            && group.is_none_or(|group| group == file.gid())
    }

    /// Sets them on the successor of `old`. Returns a warning if a service may lose its access.
    pub fn apply(&self, file: &File, old: Option<&Metadata>, readers: Readers) -> io::Result<Option<&'static str>> {
        let Owner { user, group } = self.owner.unwrap_or_default();
        let (mut mode, mut warning) = (self.mode(old, readers), None);
        if self.owner.is_some() {
            fchown(file, user, group).map_err(|error| io::Error::other(format!("cannot apply --owner: {error}")))?;
        }
        if let Some(old) = old {
            let new = file.metadata()?;
            let loses_group = group.is_none() && new.gid() != old.gid() && fchown(file, None, Some(old.gid())).is_err();
            let loses_user = user.is_none() && new.uid() != old.uid() && fchown(file, Some(old.uid()), None).is_err();
            if self.mode.is_none() && readers == Readers::Owner {
                mode = mode.map(|mode| if loses_group { mode & 0o700 } else { mode });
                if mode.is_some_and(|mode| old.mode() & !mode & 0o044 != 0) {
                    warning = Some("an entry is a secret, so only the owner can read the file now (see --mode)");
                }
            }
            if loses_user || loses_group {
                warning = Some("the file has another owner or group now: only root can keep them");
            }
        }
        if let Some(mode) = mode {
            file.set_permissions(Permissions::from_mode(mode))?;
        }
        Ok(warning)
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
