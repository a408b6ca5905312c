//! The folder of a cluster: one folder for its operator, and one for each host.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use toml::Table;

use super::OPERATOR;
use super::settings::{Member, Settings, own_section};
use crate::access::authority::{Authority, Holder};
use crate::nodes::configuration::read_config;
use crate::{Failure, input, output};

/// The files of a host that are the same everywhere. The Debian package has these units too.
const FIXED: [(&str, &str); 4] = [
    ("install.sh", include_str!("install.sh")),
    ("confman.service", include_str!("units/confman.service")),
    ("confman-backup.service", include_str!("units/confman-backup.service")),
    ("confman-backup.timer", include_str!("units/confman-backup.timer")),
];
/// The files of the operator that each host needs too.
const SHARED: [&str; 3] = ["authority.pem", "master.key", "peer.secret"];
/// It has a line for each node that there ever was, because an ID must not be used again.
const NODES: &str = "nodes.txt";

const CERTIFICATE_DAYS: i64 = 365;
/// Certificates expire apart, so that a forgotten renewal affects only one node at first.
const STAGGER_DAYS: i64 = 30;
const STAGGER_STEPS: i64 = 5;

const PRIVATE: u32 = 0o600;
const PRIVATE_EXECUTABLE: u32 = 0o700;

/// The credentials of a new cluster, as its files have them.
pub(super) struct Credentials {
    pub admin_key: String,
    pub backup_key: String,
    pub master_keys: String,
    pub peer_password: String,
}

/// What the folder says about the nodes that it has.
pub(super) struct Existing {
    pub settings: Settings,
    pub members: Vec<Table>,
    /// The highest ID that a node has had.
    pub last_id: i64,
}

/// It only creates files, and adds lines to [`NODES`]. Unless it is finished, it removes the folders that it has created.
pub(super) struct ClusterFolder {
    path: PathBuf,
    created: Vec<PathBuf>,
    new_nodes: String,
}

impl ClusterFolder {
    pub fn at(path: &Path) -> ClusterFolder {
        ClusterFolder { path: path.to_owned(), created: Vec::new(), new_nodes: String::new() }
    }

    pub fn operator(&self) -> PathBuf {
        self.path.join(OPERATOR)
    }

    /// Writes the folder of the operator, with a new certificate authority.
    pub fn create(&mut self, credentials: &Credentials) -> Result<(), Failure> {
        if !self.path.is_dir() {
            self.create_folder(self.path.clone())?;
        }
        let operator = self.operator();
        self.create_folder(operator.clone())?;
        Authority::open(&operator)?;
        let Credentials { admin_key, backup_key, master_keys, peer_password } = credentials;
        create_file(&operator.join("admin.key"), &format!("{admin_key}\n"), PRIVATE)?;
        create_file(&operator.join("backup.key"), &format!("{backup_key}\n"), PRIVATE)?;
        create_file(&operator.join("peer.secret"), &format!("{peer_password}\n"), PRIVATE)?;
        create_file(&operator.join("master.key"), master_keys, PRIVATE)?;
        create_file(&operator.join("deploy"), include_str!("deploy.sh"), PRIVATE_EXECUTABLE)
    }

    /// Reads the files of the hosts. The settings are those of the oldest node.
    pub fn existing(&self) -> Result<Existing, Failure> {
        let mut nodes = Vec::new();
        for entry in fs::read_dir(&self.path).map_err(|error| cannot("read", &self.path, &error))? {
            let path = entry.map_err(|error| cannot("read", &self.path, &error))?.path().join("node.toml");
            if !path.is_file() {
                continue;
            }
            read_config(&path)?;
            let file: Table = read(&path)?.parse().map_err(|error| cannot("read", &path, &error))?;
            let (id, section) =
                own_section(&file).ok_or_else(|| cannot("use", &path, &"[[members]] lacks its own node"))?;
            nodes.push((id, section.clone(), file));
        }
        nodes.sort_by_key(|(id, ..)| *id);
        let Some((_, _, oldest)) = nodes.first() else {
            return Err(Failure::invalid(format!("{} has no folder of a host", self.path.display())));
        };
        let listed = read(&self.operator().join(NODES))?;
        let listed_ids = listed.lines().filter_map(|line| line.split(' ').next()?.parse().ok());
        Ok(Existing {
            settings: Settings::of_node(oldest.clone()),
            members: Vec::from_iter(nodes.iter().map(|(_, section, _)| section.clone())),
            last_id: listed_ids.chain(nodes.iter().map(|(id, ..)| *id)).max().unwrap_or_default(),
        })
    }

    /// Writes the folder of a host, and checks its settings. `members` includes the node.
    pub fn add_host(&mut self, node: &Member, settings: &Settings, members: &[Table]) -> Result<(), Failure> {
        let (operator, name) = (self.operator(), node.host.to_string());
        let folder = self.path.join(&name);
        self.create_folder(folder.clone())?;
        for file in SHARED {
            create_file(&folder.join(file), &read(&operator.join(file))?, PRIVATE)?;
        }
        for (file, text) in FIXED {
            create_file(&folder.join(file), text, PRIVATE)?;
        }
        let days = CERTIFICATE_DAYS + STAGGER_DAYS * ((node.id - 1) % STAGGER_STEPS);
        let authority = Authority::open(&operator)?;
        if let Some(warning) = authority.early_end(days) {
            output::remark(&warning);
        }
        authority.issue_to(&folder.join("node"), &name, Holder::Node(std::slice::from_ref(&name)), days)?;
        let backup_key = read(&operator.join("backup.key"))?;
        create_file(&folder.join("backup.env"), &backup_variables(node, members, backup_key.trim()), PRIVATE)?;
        create_file(&folder.join("node.toml"), &settings.file_of(node, members), PRIVATE)?;
        check_new_settings(&folder.join("node.toml"))?;
        self.new_nodes += &format!("{} {name}\n", node.id);
        Ok(())
    }

    /// Keeps all that was written.
    pub fn finish(mut self) -> Result<(), Failure> {
        let path = self.operator().join(NODES);
        write(OpenOptions::new().append(true).create(true).mode(PRIVATE), &path, &self.new_nodes)?;
        self.created.clear();
        Ok(())
    }

    fn create_folder(&mut self, path: PathBuf) -> Result<(), Failure> {
        match DirBuilder::new().mode(PRIVATE_EXECUTABLE).create(&path) {
            Ok(()) => self.created.push(path),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                return Err(Failure::invalid(format!("{} exists already, so nothing was written", path.display())));
            }
            Err(error) => return Err(cannot("create", &path, &error)),
        }
        Ok(())
    }
}

impl Drop for ClusterFolder {
    fn drop(&mut self) {
        for folder in self.created.iter().rev() {
            // The error that has caused this is the one to report.
            let _ = fs::remove_dir_all(folder);
        }
    }
}

/// A failure names no line of the file, because the file is removed then.
fn check_new_settings(file: &Path) -> Result<(), Failure> {
    let Err(failure) = read_config(file) else { return Ok(()) };
    let path = format!("{}:", file.display());
    let errors = failure.what.lines().map(|error| match error.strip_prefix(&path) {
        Some(rest) => rest.trim_start_matches(|it: char| it.is_ascii_digit() || it == ':').trim_start(),
        None => error,
    });
    Err(Failure::invalid(Vec::from_iter(errors).join("\n")).advise("Nothing was kept"))
}

/// A host asks its own node for the backup, and the others if that is down.
fn backup_variables(node: &Member, members: &[Table], key: &str) -> String {
    let own = node.url();
    let others = members.iter().filter_map(|member| member.get("url")?.as_str()).filter(|url| *url != own);
    let addresses = Vec::from_iter([own.as_str()].into_iter().chain(others)).join(",");
    format!("CONFMAN_ADDRESS={addresses}\nCONFMAN_CA=/etc/confman/authority.pem\nCONFMAN_KEY={key}\n")
}

fn create_file(path: &Path, text: &str, mode: u32) -> Result<(), Failure> {
    write(OpenOptions::new().write(true).create_new(true).mode(mode), path, text)
}

fn write(options: &OpenOptions, path: &Path, text: &str) -> Result<(), Failure> {
    let written = options.open(path).and_then(|mut file| {
        file.write_all(text.as_bytes())?;
        file.sync_all()
    });
    written.map_err(|error| cannot("write", path, &error))
}

pub(super) fn read(path: &Path) -> Result<String, Failure> {
    input::file(path).map_err(|error| cannot("read", path, &error))
}

fn cannot(what: &str, path: &Path, error: &dyn std::fmt::Display) -> Failure {
    Failure::failed(format!("cannot {what} {}: {error}", path.display()))
}
