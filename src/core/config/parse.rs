//! Builds the configuration from the settings, and checks the rules that involve several of them.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use toml::de::DeTable;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

use super::section::{LoadContext, Section};
use super::sources::{Effective, Origin, Overrides, Sources};
use super::units::{HostPort, format_duration};
use super::{
    FollowerWrites, HistoryConfig, HttpConfig, MemberConfig, MonitoringConfig, NodeConfig, PeerConfig, RaftConfig,
    RequestConfig, Secret, StorageConfig, TracesConfig, UpgradeConfig, auth, oidc, settings, tls,
};
use crate::base::{Level, NodeId};

/// All errors of a configuration. Displayed as one line per error, `file:line: what`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.join("\n"))]
pub struct ConfigError(pub Vec<String>);

/// A configuration, with the sources of its values.
#[derive(Clone)]
pub struct Loaded {
    pub node: NodeConfig,
    pub hooks: super::HookTargets,
    pub master_key_file: Option<PathBuf>,
    /// The log level, or levels by module.
    pub log: String,
    /// The effective settings, in the order of the reference page. Secrets are hidden.
    pub effective: Vec<Effective>,
    /// Variables that begin with `CONFMAN_`, but are not settings, and do not look like typos.
    pub ignored: Vec<String>,
}

impl Loaded {
    /// The names of the settings that differ from those of `running`, and that SIGHUP does not apply.
    pub fn settings_that_need_a_restart(&self, running: &Loaded) -> Vec<String> {
        let needs_restart = |one: &&Effective| match settings::SETTINGS.iter().find(|setting| setting.name == one.name)
        {
            Some(setting) => !setting.reloads,
            None => one.name == "members" || one.name == "auth.issuers",
        };
        let of = |loaded: &Loaded| -> BTreeSet<(String, String)> {
            loaded.effective.iter().filter(needs_restart).map(|one| (one.name.clone(), one.value.clone())).collect()
        };
        let (ours, theirs) = (of(self), of(running));
        let mut names: BTreeSet<String> = ours.symmetric_difference(&theirs).map(|(name, _)| name.clone()).collect();
        if self.node.peer.secret != running.node.peer.secret {
            names.insert("peer.secret".to_owned());
        }
        names.into_iter().collect()
    }
}

/// Loads a configuration from all sources. Reports all errors at once, with their locations.
pub fn load(sources: &Sources<'_>) -> Result<Loaded, ConfigError> {
    let (file, text) = (sources.file, sources.text);
    let name = file.display().to_string();
    let context = LoadContext::new(&name, text, Overrides::read(sources.environment, sources.flags));
    let document = match DeTable::parse(text) {
        Ok(document) => document,
        Err(error) => {
            let why = error.message().lines().collect::<Vec<_>>().join(", ");
            context.add_error(error.span().map_or(0, |span| span.start), format!("invalid TOML: {why}"));
            return Err(ConfigError(context.errors()));
        }
    };
    let top = Section::top(&context, document.get_ref());
    let node = read_node(&top, file.parent().unwrap_or(Path::new("")), sources.read);
    let log = top.checked_string("log", LOG_RULE, is_log_filter);
    let log = log.or_else(|| {
        let fallback = top.fallback("log")?;
        top.record_with_origin("log", format!("{fallback:?}"), Origin::Default);
        Some(fallback.to_owned())
    });
    let hooks = super::hooks::read(&top);
    let master_key_file = read_key_file(&top, file.parent().unwrap_or(Path::new("")), node.as_ref());
    let errors = context.errors();
    match (node, log) {
        (Some(node), Some(log)) if errors.is_empty() => {
            let (effective, ignored) = context.into_effective();
            Ok(Loaded { node, hooks, master_key_file, log, effective, ignored })
        }
        _ => Err(ConfigError(errors)),
    }
}

/// Parses a configuration file, without environment variables and options.
///
/// `file` is its path, for error messages, and for relative paths in it. `read` reads a `secretFile`.
pub fn parse(file: &Path, text: &str, read: &dyn Fn(&Path) -> io::Result<String>) -> Result<NodeConfig, ConfigError> {
    load(&Sources { file, text, environment: &[], flags: &[], read }).map(|loaded| loaded.node)
}

const LOG_RULE: &str = "it must be a level (error, warn, info, debug, trace), or levels by module, like \
                        \"info,confman::raft=debug\"";

/// Whether tracing accepts the filter. A single word that is not a level would be the name of a module, and would
/// disable all other logs. It is probably a typo, and is refused.
fn is_log_filter(text: &str) -> bool {
    let is_valid = |part: &str| part.contains(['=', '[']) || part.parse::<LevelFilter>().is_ok();
    text.split(',').all(|part| is_valid(part.trim())) && EnvFilter::try_new(text).is_ok()
}

/// Resolves a path. Paths in the file are relative to its folder, those in variables and options to the working
/// directory.
pub(super) fn resolve_path(folder: &Path, section: &Section<'_, '_>, key: &str, path: &str) -> PathBuf {
    match section.origin(key) {
        Origin::File(_) => folder.join(path),
        _ => PathBuf::from(path),
    }
}

fn read_key_file(top: &Section<'_, '_>, folder: &Path, node: Option<&NodeConfig>) -> Option<PathBuf> {
    let section = top.section("secrets");
    let file = section.checked_string("keyFile", "it must be the name of a file", |text| !text.is_empty())?;
    let file = resolve_path(folder, &section, "keyFile", &file);
    let inner = node.and_then(|node| file.strip_prefix(&node.data_dir).ok());
    if inner.is_some_and(|inner| !inner.starts_with("..")) {
        section.reject("keyFile", "is in the data directory, whose copies could then be decrypted: move it elsewhere");
    }
    Some(file)
}

fn read_node(top: &Section<'_, '_>, folder: &Path, read: &dyn Fn(&Path) -> io::Result<String>) -> Option<NodeConfig> {
    let cluster_rule = "it must be 1 to 64 characters of A-Z, a-z, 0-9, `.`, `_` and `-`, the same on all nodes";
    let plain = |c: char| c.is_ascii_alphanumeric() || ".-_".contains(c);
    let is_valid = |text: &str| (1..=64).contains(&text.len()) && text.chars().all(plain);
    let cluster = top.required_string("cluster", cluster_rule, is_valid);
    let node = NodeId(top.integer("node").unwrap_or(0));
    if !top.has("node") {
        top.reject("node", "is missing: set it to the ID of this node, the `id` of one of [[members]]");
    }
    let data_rule = "it must be the folder for this node's log, snapshots and store";
    let data_dir = top.required_string("dataDir", data_rule, |text| !text.is_empty());
    let members = read_members(top);
    let own = members.iter().find(|member| member.id == node);
    if own.is_none() && node.0 != 0 && !members.is_empty() {
        top.reject("node", format!("is {node}, which is not the `id` of any of [[members]]"));
    }
    let http = read_http(top, own, folder);
    let peer = read_peer(top, own, &members, folder, read);
    let raft = read_raft(top);
    let storage = read_storage(top);
    let history = read_history(top);
    let upgrade = read_upgrade(top);
    let requests = read_requests(top);
    let monitoring = read_monitoring(top);
    let access = top.section("auth");
    let (keys, issuers) = (auth::read(&access), oidc::read(&access, folder));
    let sign_in = oidc::read_sign_in(top);
    let protocols = super::protocols::read(top);
    let rollouts = read_rollouts(top);
    let console_url = super::hooks::read_console_url(top);
    Some(NodeConfig {
        cluster: cluster?,
        node,
        data_dir: resolve_path(folder, top, "dataDir", &data_dir?),
        http,
        peer,
        members,
        raft,
        storage,
        history,
        upgrade,
        requests,
        monitoring,
        api_keys: keys.with_roles,
        backup_keys: keys.for_backups,
        issuers,
        sign_in,
        protocols,
        rollouts,
        console_url,
    })
}

fn read_rollouts(top: &Section<'_, '_>) -> super::RolloutWaits {
    let section = top.section("rollouts");
    super::RolloutWaits { leader: section.duration("leaderWait"), node: section.duration("nodeWait") }
}

fn read_members(top: &Section<'_, '_>) -> Vec<MemberConfig> {
    let sections = top.sections("members");
    if sections.is_empty() {
        let why = "is missing: list all nodes of the cluster, including this one, each in a section [[members]] with \
                   id, peer and url";
        top.reject("members", why);
    }
    let mut members: Vec<MemberConfig> = Vec::new();
    for section in &sections {
        let id = NodeId(section.integer("id").unwrap_or(0));
        for (key, rule) in
            [("id", "is missing: set it to the ID of the node"), ("peer", PEER_RULE), ("url", MEMBER_URL_RULE)]
        {
            if !section.has(key) {
                section.reject(key, rule);
            }
        }
        let (peer, url) = (section.address("peer"), section.base_url("url"));
        let (Some(peer), Some(url)) = (peer, url) else { continue };
        if id.0 == 0 {
            continue;
        }
        if members.iter().any(|other| other.id == id) {
            section.reject("id", format!("is {id}, which is used twice: each node needs a unique ID"));
        }
        if let Some(other) = members.iter().find(|other| other.peer == peer) {
            section.reject("peer", format!("is {peer:?}, which is also the address of node {}", other.id));
        }
        if let Some(other) = members.iter().find(|other| other.url == url) {
            section.reject("url", format!("is {url:?}, which is also the URL of node {}", other.id));
        }
        section.record_table(format!("{{ id = {id}, peer = {peer:?}, url = {url:?} }}"));
        members.push(MemberConfig { id, peer, url });
    }
    members.sort_by_key(|member| member.id);
    members
}

const PEER_RULE: &str = "is missing: set it to the host and port for other nodes, like \"10.0.0.1:7500\"";
const MEMBER_URL_RULE: &str = "is missing: set it to the URL for clients, like \"http://10.0.0.1:7400\"";

fn read_http(top: &Section<'_, '_>, own: Option<&MemberConfig>, folder: &Path) -> HttpConfig {
    let http = top.section("http");
    let listen = http.address("listen").unwrap_or_else(|| {
        let fallback = http.fallback("listen").expect("it has a default");
        http.record_with_origin("listen", format!("{fallback:?}"), Origin::Default);
        fallback.to_owned()
    });
    let url = match (http.base_url("url"), own) {
        (Some(url), Some(own)) if url != own.url => {
            http.reject("url", format!("is {:?}, but [[members]] has {:?} for node {}", url, own.url, own.id));
            url
        }
        (Some(url), _) => url,
        (None, own) => {
            let url = own.map_or_else(|| format!("http://{listen}"), |own| own.url.clone());
            http.record_with_origin("url", format!("{url:?}"), Origin::Derived("[[members]]"));
            url
        }
    };
    let tls = tls::read_http(&http, folder);
    if tls.as_ref().is_some_and(|tls| tls.required) && url.starts_with("http://") {
        let why =
            format!("is {url:?}, but `http.tls.mode` is \"required\": it must begin with https://, in [[members]] too");
        http.reject("url", why);
    }
    HttpConfig {
        listen,
        url,
        connections_max: http.integer("connectionsMax").expect("it has a default") as usize,
        header_timeout: http.duration("headerTimeout"),
        idle_timeout: http.duration("idleTimeout"),
        body_timeout: http.duration("bodyTimeout"),
        tls,
    }
}

fn read_peer(
    top: &Section<'_, '_>,
    own: Option<&MemberConfig>,
    members: &[MemberConfig],
    folder: &Path,
    read: &dyn Fn(&Path) -> io::Result<String>,
) -> PeerConfig {
    let peer = top.section("peer");
    let own_address = own.map(|own| own.peer.clone());
    let derived = |key: &str, address: String| {
        peer.record_with_origin(key, format!("{address:?}"), Origin::Derived("[[members]]"));
        address
    };
    // Without members, loading fails anyway. This value is never used.
    let default_address = || own_address.clone().unwrap_or_else(|| "127.0.0.1:7500".to_owned());
    let listen = peer.address("listen").unwrap_or_else(|| derived("listen", default_address()));
    let address = match (peer.address("address"), own) {
        (Some(address), Some(own)) if address != own.peer => {
            let why = format!("is {:?}, but [[members]] has {:?} for node {}", address, own.peer, own.id);
            peer.reject("address", why);
            address
        }
        (Some(address), _) => address,
        (None, _) => derived("address", default_address()),
    };
    if HostPort::parse(&address).is_some_and(|at| at.is_unspecified()) {
        let why = format!("is {address:?}, but other nodes cannot connect to that: use the address of this machine");
        peer.reject("address", why);
    }
    let given = peer.has("secret") || peer.has("secretFile");
    let secret = read_cluster_secret(&peer, folder, read);
    let others = members.iter().map(|member| &member.peer);
    let exposed = others.chain([&listen, &address]).find(|at| HostPort::parse(at).is_some_and(|at| !at.is_loopback()));
    if let Some(exposed) = exposed.filter(|_| !given) {
        let why = format!(
            "is missing: {exposed:?} is reachable from other machines, and without a secret any of them could join the \
             cluster. Set the same `secret` or `secretFile` on all nodes (`head -c32 /dev/urandom | base64` creates \
             one), or use loopback addresses"
        );
        peer.reject("secret", why);
    }
    let (tls, connects_with_tls) = tls::read_peer(&peer, folder);
    PeerConfig { listen, address, secret, tls, connects_with_tls }
}

fn read_cluster_secret(
    peer: &Section<'_, '_>,
    folder: &Path,
    read: &dyn Fn(&Path) -> io::Result<String>,
) -> Option<Secret> {
    // If both are set, the one from the source with the higher precedence applies.
    let precedence = |key: &str| peer.origin(key).precedence();
    let key = match (peer.has("secret"), peer.has("secretFile")) {
        (true, true) if precedence("secret") == precedence("secretFile") => {
            peer.reject("secretFile", "conflicts with `secret`: set only one of the two");
            return None;
        }
        (true, true) if precedence("secret") < precedence("secretFile") => "secretFile",
        (true, _) => "secret",
        (false, true) => "secretFile",
        (false, false) => return None,
    };
    let given = peer.checked_string(key, "", |_| true)?;
    let secret = if key == "secret" {
        given
    } else {
        match read(&resolve_path(folder, peer, key, &given)) {
            Ok(text) => text.trim().to_owned(),
            Err(error) => {
                peer.reject("secretFile", format!("is {given:?}, which cannot be read: {error}"));
                return None;
            }
        }
    };
    if secret.chars().count() < auth::SECRET_CHARS_MIN {
        let why = format!("is too short: the secret must have at least {} characters", auth::SECRET_CHARS_MIN);
        peer.reject(key, why);
        return None;
    }
    Some(Secret(secret))
}

fn read_raft(top: &Section<'_, '_>) -> RaftConfig {
    let raft = top.section("raft");
    let election_timeout_max = raft.duration("electionTimeoutMax");
    // A file that sets only a low maximum relies on the minimum of version 0.3.0.
    let election_timeout_min = if election_timeout_max < Duration::from_millis(600) && !raft.has("electionTimeoutMin") {
        raft.record_with_origin("electionTimeoutMin", "\"150ms\"".to_owned(), Origin::Default);
        Duration::from_millis(150)
    } else {
        raft.duration("electionTimeoutMin")
    };
    let config = RaftConfig {
        heartbeat: raft.duration("heartbeat"),
        election_timeout_min,
        election_timeout_max,
        append_entries_max: raft.integer("appendEntriesMax").expect("it has a default"),
        log_entries_kept: raft.integer("logEntriesKept").expect("it has a default"),
    };
    let (heartbeat, min, max) = (config.heartbeat, config.election_timeout_min, config.election_timeout_max);
    if min < heartbeat * 2 {
        let (min, heartbeat) = (format_duration(min), format_duration(heartbeat));
        raft.reject("electionTimeoutMin", format!("is {min}: it must be at least twice the heartbeat of {heartbeat}"));
    }
    if max <= min {
        let (min, max) = (format_duration(min), format_duration(max));
        raft.reject("electionTimeoutMax", format!("is {max}: it must be more than electionTimeoutMin, {min}"));
    }
    config
}

fn read_storage(top: &Section<'_, '_>) -> StorageConfig {
    let storage = top.section("storage");
    StorageConfig {
        segment_bytes: storage.bytes("segmentBytes"),
        snapshot_log_bytes: storage.bytes("snapshotLogBytes"),
        reserve_bytes: storage.bytes("reserveBytes"),
        memory_bytes: storage.bytes("memoryBytes"),
        newest: Level::NEWEST,
    }
}

fn read_upgrade(top: &Section<'_, '_>) -> UpgradeConfig {
    UpgradeConfig { finish_after: top.section("upgrade").duration("finishAfter") }
}

fn read_history(top: &Section<'_, '_>) -> HistoryConfig {
    let history = top.section("history");
    HistoryConfig { retention: history.duration("retention"), max_bytes: history.bytes("maxBytes") }
}

fn read_requests(top: &Section<'_, '_>) -> RequestConfig {
    let requests = top.section("requests");
    let choices =
        [("auto", FollowerWrites::Auto), ("redirect", FollowerWrites::Redirect), ("forward", FollowerWrites::Forward)];
    RequestConfig {
        write_timeout: requests.duration("writeTimeout"),
        read_timeout: requests.duration("readTimeout"),
        follower_writes: requests.choice("followerWrites", &choices).unwrap_or(FollowerWrites::Auto),
        in_flight_max: requests.integer("inFlightMax").expect("it has a default") as usize,
        per_second_max: requests.integer("perSecondMax").expect("it has a default") as u32,
    }
}

fn read_monitoring(top: &Section<'_, '_>) -> MonitoringConfig {
    let (monitoring, tracing) = (top.section("monitoring"), top.section("tracing"));
    let sample_percent = tracing.integer("samplePercent").expect("it has a default");
    MonitoringConfig {
        metrics_open: monitoring.choice("metrics", &[("key", false), ("open", true)]).unwrap_or(false),
        slow_request: monitoring.duration("slowRequest"),
        traces: tracing.base_url("endpoint").map(|endpoint| TracesConfig { endpoint, sample_percent }),
    }
}
