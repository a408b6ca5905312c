//! `confman init`: writes all files of a cluster for production. It contacts no host.

mod folder;
mod host;
mod settings;

use std::path::{Path, PathBuf};

use confman_plans::formats::shell_word;
use confman_service::secrets::MasterKeys;

use self::folder::{ClusterFolder, Credentials, Existing};
use self::host::Host;
use self::settings::{Member, Provider, Settings};
use crate::access::secrets;
use crate::{Failure, output};

/// The name of the folder with the files that stay with the operator.
const OPERATOR: &str = "operator";

/// Where `install.sh` puts the master keys.
pub(super) const INSTALLED_MASTER_KEYS: &str = "/etc/confman/master.key";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The folder to write. Its name is the name of the cluster.
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// The name or IP address of a host, as clients and the other nodes reach it. Repeat it for each node.
    #[arg(long, value_name = "HOST", value_delimiter = ',', required = true)]
    host: Vec<Host>,
    /// Add the hosts to the cluster of an existing folder.
    #[arg(long, conflicts_with_all = ["issuer", "master_key"])]
    add: bool,
    /// The URL of the identity provider at which people sign in.
    #[arg(long, value_name = "URL", requires = "client_id")]
    issuer: Option<String>,
    /// The ID of the public client at that provider.
    #[arg(long, value_name = "ID", requires = "issuer")]
    client_id: Option<String>,
    /// A claim that grants may match. People must not be able to choose its value.
    #[arg(long, value_name = "NAME", value_delimiter = ',', default_value = "groups", requires = "issuer")]
    grant_claim: Vec<String>,
    /// Use the master keys in this file, for a cluster that is restored from a backup.
    #[arg(long, value_name = "FILE")]
    master_key: Option<PathBuf>,
}

const EXAMPLES: &str = "\
Writes a folder for each host, with its certificate, settings and systemd units, and one for you, with the first admin
key. It contacts no host, and overwrites nothing.

Examples:
  confman init prod --host a.example --host b.example --host c.example
  confman init prod --host a.example,b.example,c.example --issuer https://login.example.com --client-id confman
  confman init prod --add --host d.example";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let hosts = &arguments.host;
    if let Some((_, twice)) = hosts.iter().enumerate().find(|(place, host)| hosts[..*place].contains(host)) {
        return Err(Failure::invalid(format!("the host {twice} is named twice")));
    }
    let shown = arguments.folder.display();
    match (arguments.add, arguments.folder.join(OPERATOR).exists()) {
        (false, false) => create(arguments),
        (true, true) => add(arguments),
        (false, true) => Err(Failure::invalid(format!("{shown} has a cluster already, so nothing was written"))
            .advise("To add a host to it, use --add")),
        (true, false) => Err(Failure::invalid(format!("{shown} is not a folder that confman init has written"))),
    }
}

fn create(arguments: &Arguments) -> Result<(), Failure> {
    let name = cluster_name(&arguments.folder)?;
    let credentials = Credentials {
        admin_key: secrets::api_key()?,
        backup_key: secrets::api_key()?,
        master_keys: master_keys(arguments.master_key.as_deref())?,
        peer_password: secrets::cluster_secret()?,
    };
    let provider = arguments.issuer.as_deref().zip(arguments.client_id.as_deref());
    let provider =
        provider.map(|(issuer, client_id)| Provider { issuer, client_id, grant_claims: &arguments.grant_claim });
    let settings = Settings::new(&name, &credentials.admin_key, &credentials.backup_key, provider);
    let mut folder = ClusterFolder::at(&arguments.folder);
    folder.create(&credentials)?;
    let nodes = add_hosts(folder, &arguments.host, Existing { settings, members: Vec::new(), last_id: 0 })?;
    if nodes.len() < 3 {
        output::remark("warning: with fewer than three nodes, the loss of one stops all writes");
    }
    output::print(&first_steps(arguments, &name, &nodes))
}

fn add(arguments: &Arguments) -> Result<(), Failure> {
    let folder = ClusterFolder::at(&arguments.folder);
    let (existing, operator) = (folder.existing()?, folder.operator());
    // Otherwise the check of the new settings would first find an address twice.
    if let Some(host) = arguments.host.iter().find(|host| arguments.folder.join(host.to_string()).exists()) {
        return Err(Failure::invalid(format!("the folder of {host} exists already, so nothing was written"))
            .advise("To replace its node, remove that folder first"));
    }
    let mut text = String::new();
    for node in add_hosts(folder, &arguments.host, existing)? {
        let (Member { id, host }, section) = (&node, node.section());
        text += &format!(
            "wrote {}: node {id}\n\nStart the node, and add it to the cluster:\n  {} --start {host}\n  \
             confman cluster add {id} --peer {} --url {}\n\
             If it replaces a lost node, write `replace OLD_ID {id}` instead of `add {id}`.\n",
            arguments.folder.join(host.to_string()).display(),
            shell_word(&operator.join("deploy").display().to_string()),
            section["peer"].as_str().unwrap_or_default(),
            node.url(),
        );
    }
    output::print(&text)
}

/// Writes the folders of all these hosts, or of none.
fn add_hosts(mut folder: ClusterFolder, hosts: &[Host], existing: Existing) -> Result<Vec<Member>, Failure> {
    let Existing { settings, mut members, last_id } = existing;
    let nodes = Vec::from_iter((last_id + 1..).zip(hosts).map(|(id, host)| Member { id, host: host.clone() }));
    members.extend(nodes.iter().map(Member::section));
    for node in &nodes {
        folder.add_host(node, &settings, &members)?;
    }
    folder.finish()?;
    Ok(nodes)
}

fn cluster_name(folder: &Path) -> Result<String, Failure> {
    let absolute = std::path::absolute(folder).unwrap_or_default();
    let name = absolute.file_name().and_then(|name| name.to_str());
    name.map(str::to_owned).ok_or_else(|| Failure::invalid("the folder needs a name, which is that of the cluster"))
}

/// The text of the file of master keys.
fn master_keys(given: Option<&Path>) -> Result<String, Failure> {
    let Some(path) = given else { return Ok(secrets::master_key()?.line()) };
    let text = folder::read(path)?;
    match MasterKeys::parse(&text) {
        Ok(keys) if keys.newest().is_none() => Err(Failure::invalid(format!("{} has no master key", path.display()))),
        Ok(_) => Ok(text),
        Err(error) => Err(Failure::invalid(format!("{}: {error}", path.display()))),
    }
}

/// Fails if these keys lack one that is installed. Each `install.sh` runs `config check` first, so this also protects a
/// host from a folder whose script makes no check of its own.
pub(super) fn check_keeps_master_keys(keys: &MasterKeys, installed: &Path) -> Result<(), Failure> {
    let before = folder::read(installed).ok().and_then(|text| MasterKeys::parse(&text).ok()).unwrap_or_default();
    let Some(lost) = before.ids().into_iter().find(|id| !keys.ids().contains(id)) else { return Ok(()) };
    let what = format!("this folder lacks the master key {lost}, and its installation would remove it from this host");
    Err(Failure::invalid(what)
        .advise(format!("Use the current folder, or copy that line from {}", installed.display())))
}

fn first_steps(arguments: &Arguments, name: &str, nodes: &[Member]) -> String {
    let folder = &arguments.folder;
    let file = |name: &str| shell_word(&folder.join(OPERATOR).join(name).display().to_string());
    let mut text = format!("wrote {}: your own files\n", folder.join(OPERATOR).display());
    for Member { id, host } in nodes {
        text += &format!("wrote {}: node {id}\n", folder.join(host.to_string()).display());
    }
    let addresses = shell_word(&Vec::from_iter(nodes.iter().map(Member::url)).join(","));
    let login = format!("confman login {name} --address {addresses} --ca {}", file("authority.pem"));
    text += &format!(
        "\nInstall and start the nodes, with ssh and sudo. Then connect:\n  {} --start\n  {login} --key-file {}\n",
        file("deploy"),
        file("admin.key"),
    );
    if arguments.issuer.is_some() {
        let claim = arguments.grant_claim.first().map_or("", String::as_str);
        text += &format!(
            "\nGive a group of people their role. They need a copy of authority.pem, and sign in:\n  \
             confman grant set admins --claim {claim}=GROUP --grant admin\n  {login} --sso\n"
        );
    }
    text + &format!(
        "\nKeep {} private, and a copy of it in a safe place, apart from your backups:\n  \
         master.key      without it, all secrets are lost, also those in backups\n  \
         admin.key       allows everything\n  \
         authority.key   signs certificates. Those of the nodes must be renewed within a year\n",
        folder.display(),
    )
}

#[cfg(test)]
mod tests {
    use confman_service::secrets::MasterKey;

    use super::*;

    #[test]
    fn a_folder_must_have_all_installed_master_keys() {
        let installed = tempfile::NamedTempFile::new().expect("a file");
        let [old, new] = [1, 2].map(|byte| MasterKey::new([byte; 32]).line());
        std::fs::write(&installed, &old).expect("a file");
        let check = |text: &str| check_keeps_master_keys(&MasterKeys::parse(text).expect("keys"), installed.path());
        assert!(check(&format!("{old}{new}")).is_ok());
        assert!(check(&new).is_err());
    }
}
