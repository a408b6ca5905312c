//! The table of all settings: name, type, limits, default and description. The parser takes defaults and limits from
//! here, and the reference page is generated from it.

use std::time::Duration;

use super::{Fallback, Form, Setting};

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

const HOUR: Duration = Duration::from_secs(3600);
const DAY: Duration = Duration::from_secs(24 * 3600);
/// Half of the range is reserved.
const NODE_MAX: u64 = u64::MAX / 2;
/// The default log filter. openraft logs for its developers: a warning for each heartbeat that a dead follower misses,
/// and errors when a replica stops because its group has moved. The node itself logs what stops consensus.
pub const LOG_DEFAULT: &str = "info,openraft=off,fjall=warn,lsm_tree=warn";

use Fallback::{Other, Required, Value};

const fn setting(name: &'static str, form: Form, fallback: Fallback, about: &'static str) -> Setting {
    Setting { name, form, fallback, flag: None, reloads: false, about }
}

impl Setting {
    const fn flag(self, flag: &'static str) -> Setting {
        Setting { flag: Some(flag), ..self }
    }

    const fn reloads(self) -> Setting {
        Setting { reloads: true, ..self }
    }
}

const fn time(min: Duration, max: Duration) -> Form {
    Form::Duration { min, max }
}

/// All settings, in the order of the reference page.
pub static SETTINGS: &[Setting] = &[
    setting(
        "cluster",
        Form::Text,
        Required,
        "The name of the cluster, the same on all its nodes: 1 to 64 characters of `A-Z a-z 0-9 . _ -`. Nodes of other \
         clusters are refused.",
    ),
    setting(
        "node",
        Form::Number { min: 1, max: NODE_MAX },
        Required,
        "The ID of this node: the `id` of one of `[[members]]`.",
    )
    .flag("--node"),
    setting(
        "dataDir",
        Form::Path,
        Required,
        "The folder for the log, snapshots and the store. It is created if it does not exist. Its disk must honour \
         `fdatasync`.",
    )
    .flag("--data"),
    setting(
        "log",
        Form::Text,
        Value(LOG_DEFAULT),
        "The log level (`error`, `warn`, `info`, `debug`, `trace`), or levels by module, like \
         `info,confman::raft=debug`. A single level applies to Confman only, not to its libraries.",
    )
    .flag("--log")
    .reloads(),
    setting("http.listen", Form::Address, Value("127.0.0.1:7400"), "The address to listen on for clients.")
        .flag("--http-listen"),
    setting(
        "http.url",
        Form::Url,
        Other("the `url` of this node in `[[members]]`"),
        "The URL that clients are redirected to. It must match `[[members]]`.",
    ),
    setting(
        "http.connectionsMax",
        Form::Number { min: 1, max: 1_000_000 },
        Value("10000"),
        "Maximum number of client connections. An additional connection closes the one that has been idle the \
         longest; if none is idle, it gets `overloaded`. Each connection needs an open file: a node raises its limit \
         as far as allowed, and accepts fewer connections if that is not enough. Up to 90% of them may be watches.",
    ),
    setting(
        "http.headerTimeout",
        time(ms(100), HOUR),
        Value("10s"),
        "Timeout for a TLS handshake, and for receiving the headers of a request.",
    ),
    setting("http.bodyTimeout", time(ms(100), HOUR), Value("30s"), "Timeout for receiving the body of a request."),
    setting(
        "http.idleTimeout",
        time(ms(100), HOUR),
        Value("75s"),
        "Timeout for a connection that is idle between requests.",
    ),
    setting(
        "http.tls.mode",
        Form::OneOf(&["off", "optional", "required"]),
        Value("off"),
        "`required` refuses clients without TLS. `optional` accepts both, for a migration.",
    ),
    setting(
        "http.tls.certificate",
        Form::Path,
        Other("none"),
        "The certificate of this node for clients, followed by those of intermediate authorities, in PEM format. A \
         changed file is read within seconds, and after SIGHUP.",
    ),
    setting("http.tls.key", Form::Path, Other("none"), "The private key of the certificate, in PEM format."),
    setting(
        "http.tls.clientAuthority",
        Form::Path,
        Other("none: clients are not asked for a certificate"),
        "The authorities that sign the certificates of clients, in PEM format. A certificate gives access only through \
         `[[auth.clientCertificates]]`.",
    ),
    setting(
        "peer.listen",
        Form::Address,
        Other("the `peer` of this node in `[[members]]`"),
        "The address to listen on for other nodes.",
    )
    .flag("--peer-listen"),
    setting(
        "peer.address",
        Form::Address,
        Other("the `peer` of this node in `[[members]]`"),
        "The address that other nodes connect to. It must match `[[members]]`.",
    ),
    setting(
        "peer.secret",
        Form::Secret,
        Other("none: loopback addresses only"),
        "The peer password, which all nodes in the cluster share: at least 16 characters.",
    ),
    setting(
        "peer.secretFile",
        Form::Path,
        Other("none"),
        "A file that contains the peer password, instead of `peer.secret`. Surrounding white space is ignored.",
    ),
    setting(
        "peer.tls.mode",
        Form::OneOf(&["off", "optional", "required"]),
        Value("off"),
        "`required` refuses nodes without TLS. `optional` accepts both, for a migration.",
    ),
    setting(
        "peer.tls.connect",
        Form::OneOf(&["plain", "tls"]),
        Other("`tls` if the mode is `required`, otherwise `plain`"),
        "How this node connects to others. It never tries the other way if one fails.",
    ),
    setting(
        "peer.tls.certificate",
        Form::Path,
        Other("none"),
        "The certificate of this node for other nodes, in PEM format. It must be valid for the host in `peer.address`, \
         for servers and for clients. A changed file is read within seconds, and after SIGHUP.",
    ),
    setting("peer.tls.key", Form::Path, Other("none"), "The private key of the certificate, in PEM format."),
    setting(
        "peer.tls.authority",
        Form::Path,
        Other("none"),
        "The authorities that sign the certificates of the nodes, in PEM format. No others are trusted.",
    ),
    setting("members.id", Form::Number { min: 1, max: NODE_MAX }, Required, "The ID of the node."),
    setting("members.peer", Form::Address, Required, "Its address for other nodes."),
    setting("members.url", Form::Url, Required, "Its URL for clients."),
    setting("raft.heartbeat", time(ms(10), ms(60_000)), Value("50ms"), "The interval of the leader's heartbeats."),
    setting(
        "raft.electionTimeoutMin",
        time(ms(20), ms(600_000)),
        Value("400ms"),
        "The minimum election timeout, after the leader's lease has expired. At least twice the heartbeat, and \
         twice the [round trip](deploy.md#several-regions). The default is `150ms` if the maximum is below `600ms`.",
    ),
    setting(
        "raft.electionTimeoutMax",
        time(ms(30), ms(600_000)),
        Value("600ms"),
        "The maximum election timeout, and the duration of the leader's lease. Three times the round trip or more.",
    ),
    setting(
        "raft.appendEntriesMax",
        Form::Number { min: 1, max: 65_536 },
        Value("1024"),
        "Maximum number of log entries in one message to a follower. Messages also have a maximum size.",
    ),
    setting(
        "raft.logEntriesKept",
        Form::Number { min: 0, max: 100_000_000 },
        Value("1000"),
        "Log entries that are kept after a snapshot, for followers that are slightly behind.",
    ),
    setting(
        "storage.segmentBytes",
        Form::Size { min: 64 << 10, max: 1 << 30 },
        Value("16MiB"),
        "Size of a log segment, which is preallocated.",
    ),
    setting(
        "storage.snapshotLogBytes",
        Form::Size { min: 64 << 10, max: 1 << 40 },
        Value("64MiB"),
        "A snapshot is created when the log since the last one is larger than this and than the last snapshot, or \
         has a million entries.",
    ),
    setting(
        "storage.reserveBytes",
        Form::Size { min: 0, max: 1 << 40 },
        Value("64MiB"),
        "With less free disk space, writes are refused with 507; with less than half of it, the node accepts no more \
         log entries.",
    ),
    setting(
        "storage.memoryBytes",
        Form::Size { min: 0, max: 1 << 40 },
        Value("512MiB"),
        "Memory for the current entries, which answer reads: about 360 bytes for an entry of 256 bytes. Values above \
         1 KiB stay on disk. If the entries need more, all reads go to the disk until the next start.",
    ),
    setting(
        "history.retention",
        time(ms(1_000), DAY.saturating_mul(3650)),
        Value("30d"),
        "How long an old revision of an entry is kept after a change. The largest value among the voters applies: set \
         the same on all nodes.",
    ),
    setting(
        "history.maxBytes",
        Form::Size { min: 4 << 10, max: 1 << 40 },
        Value("1GiB"),
        "Maximum size of the history, keys and values. The oldest revisions are removed early if it is exceeded. The \
         largest value among the voters applies.",
    ),
    setting(
        "upgrade.finishAfter",
        time(ms(0), DAY.saturating_mul(3650)),
        Value("1d"),
        "How long all nodes have to run a new version before the cluster uses its new formats. Until then you can go back \
         to the old version. `confman cluster finish-upgrade` does not wait.",
    ),
    setting(
        "requests.writeTimeout",
        time(ms(10), HOUR),
        Value("5s"),
        "Timeout for a write. The response is 503 if the write was not proposed, and 504 if its outcome is unknown.",
    ),
    setting(
        "requests.readTimeout",
        time(ms(10), HOUR),
        Value("5s"),
        "Timeout for a read that has to wait for a version or a quorum.",
    ),
    setting(
        "requests.followerWrites",
        Form::OneOf(&["auto", "redirect", "forward"]),
        Value("auto"),
        "What a follower does with a write: redirect the client to the leader (`redirect`), forward the write \
         (`forward`), or redirect unless the client would lose its credentials (`auto`).",
    ),
    setting(
        "requests.inFlightMax",
        Form::Number { min: 1, max: 1_000_000 },
        Value("1024"),
        "Maximum number of concurrent requests. Additional requests get `overloaded`.",
    ),
    setting(
        "requests.perSecondMax",
        Form::Number { min: 0, max: 1_000_000 },
        Value("0"),
        "Maximum number of requests per second that this node accepts from each principal. Additional requests get \
         `rate-limited`. 0 is no maximum.",
    ),
    setting(
        "monitoring.metrics",
        Form::OneOf(&["key", "open"]),
        Value("key"),
        "Who can read `GET /metrics`: everyone with an API key (`key`), or everyone who can connect (`open`).",
    ),
    setting(
        "monitoring.slowRequest",
        time(ms(0), HOUR),
        Value("1s"),
        "A request that takes at least this long is logged, with where its time went.",
    ),
    setting("protocols.consul", Form::OneOf(&["on", "off"]), Value("on"), "The [KV API of Consul](consul.md), at `/v1`."),
    setting(
        "protocols.spring",
        Form::OneOf(&["on", "off"]),
        Value("on"),
        "The [API of Spring Cloud Config](spring.md), at `/spring`.",
    ),
    setting(
        "protocols.springSources",
        Form::OneOf(&["all", "reviewed"]),
        Value("all"),
        "`reviewed` leaves out the [sources](spring.md#reviews) that need fewer approvals than the profile, and allows writes to them.",
    ),
    setting(
        "rollouts.leaderWait",
        time(ms(0), HOUR),
        Value("30s"),
        "How long a new leader waits for instances to reconnect, before it continues a [rollout](rollouts.md). The wait \
         extends the deadline of the stage. A rejection aborts at once.",
    ),
    setting(
        "rollouts.nodeWait",
        time(ms(0), HOUR),
        Value("30s"),
        "How long a leader picks no canaries after a node has failed or started. The wait extends the deadline too.",
    ),
    setting(
        "hooks.allow",
        Form::Text,
        Other("none: hooks are off"),
        "The receivers that [hooks](hooks.md) may call, the same on all nodes: a list like `[\"hooks.slack.com\", \
         \"*.example.org\", \"10.0.0.0/8\", \"10.1.2.3:8443\"]`, or one string with commas. A name allows only its \
         public addresses: also list the network of a private receiver.",
    ),
    setting(
        "hooks.consoleUrl",
        Form::Text,
        Other("the `http.url` of the node that sends"),
        "Where people open the console, like `https://example.org/confman/ui`. Messages for Slack \
         [link](hooks.md#slack) to it. Set it on all nodes if they are behind a proxy.",
    ),
    setting(
        "secrets.keyFile",
        Form::Text,
        Other("none: no secrets"),
        "The file with the [master keys](deploy.md#master-keys), the same on all nodes. It must be outside `dataDir`.",
    )
    .reloads(),
    setting(
        "tracing.endpoint",
        Form::Url,
        Other("none: no traces"),
        "Where traces are sent: a collector that accepts OTLP over HTTP, usually on port 4318.",
    ),
    setting(
        "tracing.samplePercent",
        Form::Number { min: 0, max: 100 },
        Value("100"),
        "How many in a hundred requests are traced. A request with a `traceparent` decides by itself.",
    ),
    setting("auth.apiKeys.name", Form::Text, Required, "The name of the key in logs and error messages.").reloads(),
    setting(
        "auth.apiKeys.principal",
        Form::Text,
        Other("the name"),
        "The principal, which the audit log shows as the author.",
    )
    .reloads(),
    setting(
        "auth.apiKeys.role",
        Form::OneOf(&["reader", "admin", "backups"]),
        Required,
        "A `reader` can read. An `admin` can also write, and read the audit log of all namespaces. `backups` can only \
         download [backups](backup.md).",
    )
    .reloads(),
    setting("auth.apiKeys.secrets", Form::Text, Other("none"), "The namespaces whose [secrets](environments.md#secrets) a reader may read, like `[\"prod/shop\"]`. `*` is all.")
    .reloads(),
    setting(
        "auth.apiKeys.key",
        Form::Secret,
        Other("none"),
        "The key, at least 16 visible ASCII characters. Set either this or `keySha256`.",
    )
    .reloads(),
    setting(
        "auth.apiKeys.keySha256",
        Form::Text,
        Other("none"),
        "The SHA-256 of the key as 64 hexadecimal digits, so that the file does not contain the key.",
    )
    .reloads(),
    setting(
        "auth.clientCertificates.subject",
        Form::Text,
        Required,
        "A name in the certificate: a subject alternative name (DNS name, IP address, email address or URI), or the common \
         name if there are none.",
    )
    .reloads(),
    setting(
        "auth.clientCertificates.principal",
        Form::Text,
        Other("the subject"),
        "The principal, which the audit log shows as the author.",
    )
    .reloads(),
    setting(
        "auth.clientCertificates.role",
        Form::OneOf(&["reader", "admin", "backups"]),
        Required,
        "What the client may do, as for an API key.",
    )
    .reloads(),
    setting("auth.clientCertificates.secrets", Form::Text, Other("none"), "Whose secrets it may read, as for an API key.")
    .reloads(),
    setting(
        "auth.oidc.issuer",
        Form::Text,
        Other("none: no tokens"),
        "The URL of an OpenID provider, exactly as it writes its `issuer`. Clients can use its tokens instead of API \
         keys. It needs `https://`, except on a loopback address.",
    ),
    setting(
        "auth.oidc.audience",
        Form::Text,
        Other("`clientId`, and required without that"),
        "The name of this cluster at the provider. Tokens without it in their claim `aud` are refused.",
    ),
    setting(
        "auth.oidc.authority",
        Form::Path,
        Other("the authorities of the system"),
        "The authorities that sign the certificate of the provider, in PEM format.",
    ),
    setting(
        "auth.oidc.principalClaim",
        Form::Text,
        Value("sub"),
        "The claim that names the client in the audit log, after `oidc:`.",
    ),
    setting(
        "auth.oidc.clientId",
        Form::Text,
        Other("none"),
        "The id of a public client at the provider. With it, people can sign in there, in the console and with the commands.",
    ),
    setting("auth.oidc.scope", Form::Text, Value("openid profile email"), "The scopes that a sign-in asks for."),
    setting(
        "auth.oidc.sendAudience",
        Form::OneOf(&["on", "off"]),
        Value("off"),
        "Whether a sign-in sends `audience` as a parameter. Auth0 needs it; some providers refuse it.",
    ),
    setting(
        "auth.oidc.grantClaims",
        Form::Text,
        Other("none"),
        "The claims that [grants of the cluster](access.md#grants-for-people) may match, like `[\"groups\"]`. List only \
         claims that users cannot choose.",
    )
    .reloads(),
    setting(
        "auth.oidc.grants.claim",
        Form::Text,
        CLAIM_REQUIRED,
        "A claim, like `groups`. A dot leads to a claim within another one: `realm_access.roles`.",
    )
    .reloads(),
    setting(
        "auth.oidc.grants.value",
        Form::Text,
        VALUE_REQUIRED,
        "The value of the claim, or one of its elements if it is a list. For `scope` and `scp`, one of the words.",
    )
    .reloads(),
    setting(
        "auth.oidc.grants.role",
        Form::OneOf(&["reader", "writer", "publisher", "admin"]),
        Required,
        "The [role](access.md#scoped-keys) of such clients.",
    )
    .reloads(),
    setting(
        "auth.oidc.grants.namespace",
        Form::Text,
        Other("everything"),
        "Where they have the role: in this namespace and all below it. A segment can be \
         [`{claim}`](issuers.md#a-namespace-from-a-claim), also in `secrets`.",
    )
    .reloads(),
    setting("auth.oidc.grants.secrets", Form::Text, Other("none"), "Whose secrets they may read, as for an API key.")
    .reloads(),
    setting(
        "auth.issuers.name",
        Form::Text,
        Required,
        "What its principals begin with, before a colon: 1 to 32 characters of `a-z`, `0-9` and `-`, and not `oidc`.",
    ),
    setting("auth.issuers.issuer", Form::Text, Required, "The claim `iss` of its tokens, as `auth.oidc.issuer`."),
    setting("auth.issuers.audience", Form::Text, Required, "As `auth.oidc.audience`."),
    setting("auth.issuers.authority", Form::Path, Other("the authorities of the system"), "As `auth.oidc.authority`."),
    setting("auth.issuers.principalClaim", Form::Text, Value("sub"), "The claim that names the client, after `name`."),
    setting(
        "auth.issuers.keysUrl",
        Form::Text,
        Other("from the discovery document"),
        "The URL of its keys (JWKS). It needs `https://`, except on a loopback address.",
    ),
    setting(
        "auth.issuers.tokenFile",
        Form::Path,
        Other("none"),
        "A file with a bearer token, which is read for each fetch of the keys. The token is sent only to the origin of \
         `keysUrl`, or without that to the origin of `issuer`.",
    ),
    setting("auth.issuers.grantClaims", Form::Text, Other("none"), "As `auth.oidc.grantClaims`.").reloads(),
    setting("auth.issuers.grants.claim", Form::Text, CLAIM_REQUIRED, AS_FOR_OIDC).reloads(),
    setting("auth.issuers.grants.value", Form::Text, VALUE_REQUIRED, AS_FOR_OIDC).reloads(),
    setting("auth.issuers.grants.role", Form::OneOf(&["reader", "writer", "publisher", "admin"]), Required, AS_FOR_OIDC)
    .reloads(),
    setting("auth.issuers.grants.namespace", Form::Text, Other("everything"), AS_FOR_OIDC).reloads(),
    setting("auth.issuers.grants.secrets", Form::Text, Other("none"), AS_FOR_OIDC).reloads(),
];

const CLAIM_REQUIRED: Fallback = Other("required, unless `namespace` names a claim");
const VALUE_REQUIRED: Fallback = Other("required with `claim`");
const AS_FOR_OIDC: &str = "As in `[[auth.oidc.grants]]`.";
