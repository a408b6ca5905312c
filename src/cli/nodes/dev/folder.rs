//! The `--data` folder of a local cluster: `dev.json` with the API keys, for each node a folder with its configuration
//! file, data and log, and `tls/` with certificates if the cluster uses TLS. The configuration files are created once;
//! the user may change them.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use confman_core::config::NodeConfig;
use confman_real::{ClientTls, Readers, TlsOptions, make_private, replace_file};
use serde::{Deserialize, Serialize};

use super::ports::Ports;
use crate::Failure;
use crate::access::authority::{Authority, Holder};
use crate::access::secrets;
use crate::nodes::configuration::read_config;

/// The files of a local cluster. Holds the lock of the folder, and its ports.
pub(super) struct Cluster {
    pub nodes: Vec<DevNode>,
    pub admin_key: String,
    pub reader_key: String,
    pub folder: PathBuf,
    /// The file with the certificate authority, if the cluster uses TLS.
    pub authority: Option<PathBuf>,
    _ports: Ports,
    _lock: File,
}

/// How commands reach a local cluster.
pub(crate) struct Access {
    pub addresses: Vec<String>,
    pub admin_key: String,
    /// See [`Cluster::authority`].
    pub authority: Option<PathBuf>,
}

/// A node of a local cluster.
#[derive(Clone, Debug)]
pub(super) struct DevNode {
    pub id: u64,
    pub url: String,
    pub http_listen: String,
    pub peer_listen: String,
    pub config: PathBuf,
    pub data: PathBuf,
    pub log: PathBuf,
}

/// The content of `dev.json`. It is written last: if it exists, the folder is complete.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct DevFile {
    format: u32,
    nodes: u64,
    admin_key: String,
    reader_key: String,
}

const FORMAT: u32 = 1;
/// An empty file, which exists until the cluster is ready for the first time.
const NEW_FILE: &str = "dev.new";

/// The names for which the certificate of the nodes is valid.
const HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
/// Each start of the cluster renews the certificate.
const CERTIFICATE_DAYS: i64 = 365;

impl Cluster {
    /// Opens the cluster in the folder, or creates one. Fails if its ports are in use.
    pub fn open(folder: &Path, count: Option<u64>, port: u16, tls: bool) -> Result<Cluster, Failure> {
        fs::create_dir_all(folder).map_err(|error| cannot("create", folder, &error))?;
        let folder = folder.canonicalize().map_err(|error| cannot("find", folder, &error))?;
        let lock = lock(&folder)?;
        let mut ports = Ports::default();
        if !is_cluster(&folder) {
            create(&folder, &ports.choose(count.unwrap_or(3), port)?, tls)?;
        }
        make_private(&folder, is_own).map_err(|error| cannot("protect", &folder, &error))?;
        let dev = read_dev_file(&folder)?;
        if let Some(count) = count.filter(|count| *count != dev.nodes) {
            let what = format!("{} contains a cluster of {} nodes, not {count}", folder.display(), dev.nodes);
            return Err(Failure::invalid(what).advise("Omit --nodes, or choose another folder with --data"));
        }
        let authority = authority_in(&folder);
        if authority.is_some() {
            issue_certificate(&folder)?;
        } else if tls {
            let what = format!("{} contains a cluster without TLS", folder.display());
            return Err(Failure::invalid(what).advise("Omit --tls, or choose another folder with --data"));
        }
        let nodes = (1..=dev.nodes).map(|id| read_node(&folder, id)).collect::<Result<Vec<_>, _>>()?;
        ports.reserve_for(&nodes)?;
        let DevFile { admin_key, reader_key, .. } = dev;
        Ok(Cluster { nodes, admin_key, reader_key, folder, authority, _ports: ports, _lock: lock })
    }

    /// The TLS settings for requests to the nodes.
    pub fn client_tls(&self) -> Result<Option<ClientTls>, Failure> {
        let Some(authority) = self.authority.clone() else { return Ok(None) };
        let tls = ClientTls::new(&TlsOptions { authority: Some(authority), ..TlsOptions::default() });
        tls.map(Some).map_err(|error| Failure::invalid(error.to_string()))
    }

    /// How many nodes must run. A new cluster forms only with all of its members.
    pub fn nodes_needed(&self) -> usize {
        if self.folder.join(NEW_FILE).exists() { self.nodes.len() } else { self.nodes.len() / 2 + 1 }
    }

    pub fn mark_formed(&self) {
        // It does not exist after the first time.
        let _ = fs::remove_file(self.folder.join(NEW_FILE));
    }

    pub fn node(&self, id: u64) -> Option<&DevNode> {
        self.nodes.iter().find(|node| node.id == id)
    }
}

/// Whether the folder has a local cluster.
pub(crate) fn is_cluster(folder: &Path) -> bool {
    folder.join("dev.json").exists()
}

/// Whether a file or a folder with this name belongs to a local cluster.
fn is_own(name: &str) -> bool {
    let is_node = name.strip_prefix("node-").is_some_and(|id| id.parse::<u64>().is_ok());
    is_node || ["dev.json", "dev.lock", NEW_FILE, "master.key", "tls"].contains(&name)
}

fn authority_in(folder: &Path) -> Option<PathBuf> {
    Some(Authority::certificate_in(&folder.join("tls"))).filter(|file| file.exists())
}

/// Creates or renews the certificate that all nodes use.
fn issue_certificate(folder: &Path) -> Result<(), Failure> {
    let hosts = HOSTS.map(str::to_owned);
    Authority::open(&folder.join("tls"))?.issue("node", Holder::Node(&hosts), CERTIFICATE_DAYS)
}

/// How to reach the cluster, which does not have to be running.
pub(crate) fn access(folder: &Path) -> Result<Access, Failure> {
    let dev = read_dev_file(folder)?;
    let nodes = (1..=dev.nodes).map(|id| read_node(folder, id)).collect::<Result<Vec<_>, _>>()?;
    let addresses = nodes.into_iter().map(|node| node.url).collect();
    Ok(Access { addresses, admin_key: dev.admin_key, authority: authority_in(folder) })
}

fn read_dev_file(folder: &Path) -> Result<DevFile, Failure> {
    let file = folder.join("dev.json");
    let text = fs::read_to_string(&file).map_err(|error| cannot("read", &file, &error))?;
    let dev: DevFile = serde_json::from_str(&text).map_err(|error| {
        Failure::invalid(format!("cannot read {}: {error}", file.display())).advise(USE_ANOTHER_FOLDER)
    })?;
    if dev.format != FORMAT {
        let what = format!("{} has format {}, this version supports {FORMAT}", file.display(), dev.format);
        return Err(Failure::invalid(what).advise(USE_ANOTHER_FOLDER));
    }
    Ok(dev)
}

const USE_ANOTHER_FOLDER: &str = "Choose another folder with --data, or move this one away to create a new cluster";

fn cannot(what: &str, path: &Path, error: &io::Error) -> Failure {
    Failure::invalid(format!("cannot {what} {}: {error}", path.display())).advise("Choose another folder with --data")
}

/// Makes sure that only one `confman dev` uses the folder. The system releases the lock when the process exits.
fn lock(folder: &Path) -> Result<File, Failure> {
    let path = folder.join("dev.lock");
    let options = OpenOptions::new().read(true).write(true).create(true).truncate(false).clone();
    let mut file = options.open(&path).map_err(|error| cannot("open", &path, &error))?;
    match file.try_lock() {
        Ok(()) => {
            let written = file.set_len(0).and_then(|()| write!(file, "{}", std::process::id()));
            written.map_err(|error| cannot("write", &path, &error))?;
            Ok(file)
        }
        Err(TryLockError::WouldBlock) => {
            let mut pid = String::new();
            // The PID is only for the message. It may be missing.
            let _ = file.read_to_string(&mut pid);
            let what = format!("{} is in use by another `confman dev` (pid {})", folder.display(), pid.trim());
            Err(Failure::invalid(what).advise("Stop it with Ctrl-C, or choose another folder with --data"))
        }
        Err(TryLockError::Error(error)) => Err(cannot("lock", &path, &error)),
    }
}

/// Creates the files of a new cluster. `ports` has the HTTP port and the peer port of each node.
fn create(folder: &Path, ports: &[(u16, u16)], tls: bool) -> Result<(), Failure> {
    if let Some(data) = (1..=5).map(|id| folder.join(format!("node-{id}/data"))).find(|data| data.exists()) {
        let what = format!("{} contains the data of a node, but {} has no dev.json", data.display(), folder.display());
        return Err(Failure::invalid(what).advise(USE_ANOTHER_FOLDER));
    }
    // After an interrupted start, the key is ours, and nothing uses it yet.
    if folder.join("master.key").exists() && !folder.join(NEW_FILE).exists() {
        let what = format!("{} has a master.key, which a new cluster would replace", folder.display());
        return Err(Failure::invalid(what).advise(USE_ANOTHER_FOLDER));
    }
    let count = ports.len() as u64;
    write_private(&folder.join(NEW_FILE), "")?;
    let (admin_key, reader_key) = (secrets::api_key()?, secrets::api_key()?);
    let secret = secrets::cluster_secret()?;
    write_private(&folder.join("master.key"), &secrets::master_key()?.line())?;
    // A unique name, so that nodes of different local clusters refuse each other.
    let cluster = format!("dev-{}", &secrets::cluster_secret()?[..8]);
    if tls {
        Authority::open(&folder.join("tls"))?;
    }
    let members: String = (1..=count).zip(ports).map(|(id, ports)| member_text(id, *ports, tls)).collect();
    let tls = if tls { TLS_SECTIONS } else { "" };
    for (id, (http, peer)) in (1..=count).zip(ports) {
        let node_folder = folder.join(format!("node-{id}"));
        fs::create_dir_all(&node_folder).map_err(|error| cannot("create", &node_folder, &error))?;
        let config = node_folder.join("node.toml");
        let text = format!(
            "# Node {id} of a local cluster, created by `confman dev`. You can change this file. To start only this \
             node:\n# confman serve --config {config}\ncluster = \"{cluster}\"\nnode = {id}\ndataDir = \
             \"data\"\n\n[http]\nlisten = \"127.0.0.1:{http}\"\n\n[peer]\nlisten = \"127.0.0.1:{peer}\"\nsecret = \
             \"{secret}\"\n\n{LOCAL_SECTIONS}{tls}{members}[[auth.apiKeys]]\nname = \"admin\"\nprincipal = \"dev@local\"\nrole = \
             \"admin\"\nkey = \"{admin_key}\"\n\n[[auth.apiKeys]]\nname = \"reader\"\nprincipal = \
             \"reader@local\"\nrole = \"reader\"\nkey = \"{reader_key}\"\n",
            config = config.display(),
        );
        write_private(&config, &text)?;
    }
    let dev = DevFile { format: FORMAT, nodes: count, admin_key, reader_key };
    let text = serde_json::to_string_pretty(&dev).map_err(|error| Failure::failed(format!("dev.json: {error}")))?;
    write_private(&folder.join("dev.json"), &text)
}

const LOCAL_SECTIONS: &str =
    "[hooks]\nallow = [\"127.0.0.0/8\", \"::1\"]\n\n[secrets]\nkeyFile = \"../master.key\"\n\n";

const TLS_SECTIONS: &str = "\
[http.tls]
mode = \"required\"
certificate = \"../tls/node.pem\"
key = \"../tls/node.key\"

[peer.tls]
mode = \"required\"
certificate = \"../tls/node.pem\"
key = \"../tls/node.key\"
authority = \"../tls/authority.pem\"

";

fn member_text(id: u64, (http, peer): (u16, u16), tls: bool) -> String {
    let scheme = if tls { "https" } else { "http" };
    format!("[[members]]\nid = {id}\npeer = \"127.0.0.1:{peer}\"\nurl = \"{scheme}://127.0.0.1:{http}\"\n\n")
}

/// Writes a file that only its owner can read, because it contains secrets.
fn write_private(path: &Path, text: &str) -> Result<(), Failure> {
    replace_file(path, text.as_bytes(), Readers::Owner).map_err(|error| cannot("write", path, &error))
}

fn read_node(folder: &Path, id: u64) -> Result<DevNode, Failure> {
    let node_folder = folder.join(format!("node-{id}"));
    let config = node_folder.join("node.toml");
    let NodeConfig { http, peer, data_dir, .. } = read_config(&config)?;
    Ok(DevNode {
        id,
        url: http.url,
        http_listen: http.listen,
        peer_listen: peer.listen,
        config,
        data: data_dir,
        log: node_folder.join("node.log"),
    })
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    /// Each test uses its own range of ports, below the ephemeral ports.
    fn open(folder: &Path, count: Option<u64>, port: u16) -> Result<Cluster, String> {
        Cluster::open(folder, count, port, false).map_err(|failure| failure.to_string())
    }

    #[test]
    fn ports_and_keys_are_reused() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let first = open(folder.path(), Some(3), 18_400).expect("a new cluster");
        let shape = |cluster: &Cluster| -> Vec<_> { cluster.nodes.iter().map(|node| format!("{node:?}")).collect() };
        let before = (shape(&first), first.admin_key.clone(), first.reader_key.clone());
        assert_ne!(first.admin_key, first.reader_key);
        drop(first);
        let again = open(folder.path(), None, 7400).expect("the same cluster");
        assert_eq!((shape(&again), again.admin_key.clone(), again.reader_key.clone()), before);
    }

    #[test]
    fn a_new_cluster_skips_used_ports_and_an_existing_one_fails() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let taken = TcpListener::bind("127.0.0.1:18600").expect("a free port");
        let cluster = open(folder.path(), Some(1), 18_600).expect("a new cluster");
        assert_eq!(cluster.nodes[0].http_listen, "127.0.0.1:18601");
        drop((cluster, taken));
        let _taken = TcpListener::bind("127.0.0.1:18601").expect("a free port");
        let error = open(folder.path(), None, 18_600).map(|_| ()).expect_err("the port is taken");
        assert!(error.contains("node 1 cannot listen on 127.0.0.1:18601"), "{error}");
    }

    #[test]
    fn clusters_that_start_together_get_different_ports() {
        let folders = [(); 2].map(|()| tempfile::tempdir().expect("a temporary folder"));
        // No node runs, so all TCP ports are still free when the second cluster chooses.
        let clusters = folders.each_ref().map(|folder| open(folder.path(), Some(3), 18_200).expect("a new cluster"));
        let nodes = clusters.iter().flat_map(|cluster| &cluster.nodes);
        let addresses = std::collections::BTreeSet::from_iter(nodes.flat_map(|it| [&it.http_listen, &it.peer_listen]));
        assert_eq!(addresses.len(), 12, "{addresses:?}");
    }

    #[test]
    fn another_node_count_and_a_second_dev_are_refused() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let cluster = open(folder.path(), Some(1), 18_800).expect("a new cluster");
        let error = open(folder.path(), None, 18_800).map(|_| ()).expect_err("it is locked");
        assert!(error.contains("in use by another `confman dev`"), "{error}");
        drop(cluster);
        let error = open(folder.path(), Some(3), 18_800).map(|_| ()).expect_err("it holds one node");
        assert!(error.contains("contains a cluster of 1 nodes, not 3"), "{error}");
    }

    #[test]
    fn data_without_dev_json_is_not_overwritten() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::create_dir_all(folder.path().join("node-2/data")).expect("a folder");
        let error = open(folder.path(), None, 19_000).map(|_| ()).expect_err("it must be left alone");
        assert!(error.contains("has no dev.json"), "{error}");
    }
}
