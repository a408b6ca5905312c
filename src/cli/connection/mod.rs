//! The options that client commands share: the cluster, the API key, the timeout, consistency and the output format.

pub(super) mod choice;
mod failure;
pub(super) mod target;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::{Arc, Once};
use std::time::Duration;

use clap::ValueEnum;
use confman_client::{Client, ClientConfig, Consistency};
use confman_core::config::parse_duration;
use confman_real::{ClientTls, TlsOptions};
use futures_util::future::LocalBoxFuture;
use serde::{Deserialize, Serialize};

use self::choice::{Choice, Key, Source};
use self::target::{ClusterChoice, Target};
use crate::access::profile::Profile;
use crate::access::sso::Renewer;
use crate::{Failure, input, output};

/// Environment variables for the options of client commands. An empty variable counts as unset.
pub(super) const VARIABLES: &[&str] = &[
    ADDRESS,
    KEY,
    KEY_FILE,
    CA,
    CLIENT_CERT,
    CLIENT_KEY,
    DEV,
    PROFILE,
    TIMEOUT,
    OUTPUT,
    confman_real::instance::NAME,
    confman_real::instance::LABELS,
];
pub(super) const ADDRESS: &str = "CONFMAN_ADDRESS";
const KEY: &str = "CONFMAN_KEY";
const KEY_FILE: &str = "CONFMAN_KEY_FILE";
const CA: &str = "CONFMAN_CA";
const CLIENT_CERT: &str = "CONFMAN_CLIENT_CERT";
const CLIENT_KEY: &str = "CONFMAN_CLIENT_KEY";
pub(super) const DEV: &str = "CONFMAN_DEV";
const PROFILE: &str = "CONFMAN_PROFILE";
const TIMEOUT: &str = "CONFMAN_TIMEOUT";
const OUTPUT: &str = "CONFMAN_OUTPUT";

/// After this time without a response, the command says that it is still trying.
const SLOW_AFTER: Duration = Duration::from_secs(1);
/// The default of `--timeout`.
const TIMEOUT_DEFAULT: Duration = Duration::from_secs(10);

#[derive(clap::Args, Default)]
#[command(next_help_heading = "Connection options")]
pub(super) struct ConnectionOptions {
    /// Node addresses, separated by commas [env: CONFMAN_ADDRESS] [default: the `confman dev` cluster in
    /// ./confman-data, then the profile of `confman login`, then http://127.0.0.1:7400].
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    address: Vec<String>,
    /// The API key [env: CONFMAN_KEY]. Other users of this machine can see it: prefer the variable or a file.
    // Not the id `key`: many commands have an argument `key`, the key of an entry.
    #[arg(id = "api_key", long = "key", value_name = "KEY", conflicts_with = "key_file")]
    key: Option<String>,
    /// A file that contains the API key [env: CONFMAN_KEY_FILE].
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    #[command(flatten)]
    tls: TlsFiles,
    /// Use the `confman dev` cluster in this folder, with its admin key [env: CONFMAN_DEV].
    #[arg(long, value_name = "DIR", conflicts_with = "address")]
    dev: Option<PathBuf>,
    /// Use the cluster and the identity of a profile of `confman login` [env: CONFMAN_PROFILE].
    #[arg(long, value_name = "NAME", conflicts_with_all = ["address", "dev"])]
    profile: Option<String>,
    /// Timeout, like 500ms or 1m [env: CONFMAN_TIMEOUT] [default: 10s; 30s for backups and cluster changes; 60s to begin
    /// a split or a move].
    #[arg(long, value_name = "DURATION")]
    timeout: Option<String>,
    /// Output format [env: CONFMAN_OUTPUT] [default: text].
    #[arg(long, short, value_name = "FORMAT")]
    output: Option<Output>,
}

/// Options for `https://` addresses. A profile has them, too.
#[derive(clap::Args, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TlsFiles {
    /// Trust the authorities in this PEM file, instead of those of the system [env: CONFMAN_CA].
    #[arg(long, value_name = "FILE")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ca: Option<PathBuf>,
    /// The client certificate, a PEM file [env: CONFMAN_CLIENT_CERT].
    #[arg(long, value_name = "FILE")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_cert: Option<PathBuf>,
    /// The private key of the client certificate [env: CONFMAN_CLIENT_KEY] [default: in the file of the certificate].
    #[arg(long, value_name = "FILE")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_key: Option<PathBuf>,
}

impl TlsFiles {
    /// The same files, independent of the working directory.
    pub fn absolute(self) -> TlsFiles {
        let absolute = |file: Option<PathBuf>| file.map(|file| std::path::absolute(&file).unwrap_or(file));
        TlsFiles {
            ca: absolute(self.ca),
            client_cert: absolute(self.client_cert),
            client_key: absolute(self.client_key),
        }
    }

    pub fn authority(&self) -> Option<&Path> {
        self.ca.as_deref()
    }

    pub fn has_certificate(&self) -> bool {
        self.client_cert.is_some()
    }

    pub fn is_empty(&self) -> bool {
        *self == TlsFiles::default()
    }

    /// The TLS settings. `None` if the defaults apply.
    pub fn load(&self) -> Result<Option<ClientTls>, Failure> {
        if self.is_empty() {
            return Ok(None);
        }
        ClientTls::new(&self.options()).map(Some).map_err(|error| Failure::invalid(error.to_string()))
    }

    fn options(&self) -> TlsOptions {
        let TlsFiles { ca, client_cert, client_key } = self.clone();
        TlsOptions { authority: ca, certificate: client_cert, key: client_key }
    }
}

/// Waits for `work`, and prints a note if it takes long.
async fn with_note_if_slow<T>(work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    match tokio::time::timeout(SLOW_AFTER, work.as_mut()).await {
        Ok(done) => done,
        Err(_) => {
            if !output::has_asked() {
                output::note("no response yet, still trying (see --timeout)");
            }
            work.await
        }
    }
}

/// Runs `work` with a client. The future is boxed, so that the runtime is compiled once and not for each command.
fn with_client<T>(
    endpoints: Endpoints,
    consistency: Consistency,
    work: impl AsyncFnOnce(Client) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let address = endpoints.addresses.first().cloned().unwrap_or_default();
    let mut result = None;
    let slot = &mut result;
    run_boxed(
        endpoints,
        consistency,
        Box::new(move |client| Box::pin(async move { *slot = Some(work(client).await) })),
    )?;
    result.expect("the work has run to its end").map_err(|failure| failure.with_manual_at(&address))
}

fn run_boxed<'a>(
    Endpoints { addresses, key, key_file, renewer, tls, timeout, target }: Endpoints,
    consistency: Consistency,
    work: Box<dyn FnOnce(Client) -> LocalBoxFuture<'a, ()> + 'a>,
) -> Result<(), Failure> {
    let config = ClientConfig::new(addresses).map_err(|error| Failure::invalid(error.to_string()))?;
    let mut config = config.with_timeout(timeout).with_consistency(consistency);
    if let Some(key) = key {
        config = config.with_key(key);
    }
    // A pipe cannot be read again.
    if let Some(file) = key_file.filter(|file| file.is_file()) {
        config = config.with_key_renewal(move || read_key(&file).ok());
    }
    if let Some(renewer) = renewer {
        config = renewer.attach(config)?;
    }
    let system = |error: std::io::Error| Failure::unavailable(format!("cannot start the client: {error}"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(system)?;
    let host =
        if tls.is_empty() { confman_real::client_host() } else { confman_real::client_host_with_tls(&tls.options()) };
    let host = host.map_err(|error| match error.kind() {
        ErrorKind::InvalidInput => Failure::invalid(error.to_string()),
        _ => system(error),
    })?;
    runtime.block_on(async {
        let client = Client::new(config, host);
        work(client.clone()).await;
        print_warnings(&client);
        if let Some(staleness) = client.take_staleness() {
            output::note(&staleness.to_string());
        }
        if let Some(node) = client.written_to() {
            target.tell_of_write(&node);
        }
    });
    Ok(())
}

/// Options of commands that read entries, namespaces or the audit log.
#[derive(clap::Args)]
pub(super) struct ReadOptions {
    #[command(flatten)]
    connection: ConnectionOptions,
    /// eventual: the state of a current node, or else stale data with a warning. linearizable: the latest state,
    /// confirmed by a quorum.
    #[arg(long, value_name = "MODE", value_enum, default_value = "eventual", help_heading = "Consistency")]
    consistency: Mode,
    /// Wait until the node has applied this version, such as the revision printed by `confman set`.
    #[arg(long, value_name = "VERSION", help_heading = "Consistency")]
    min_version: Option<String>,
}

/// Options of commands that execute one write.
#[derive(clap::Args)]
pub(super) struct WriteOptions {
    #[command(flatten)]
    connection: ConnectionOptions,
    /// A unique key for this write, 1 to 255 characters without spaces. Repeating the write with the same key within
    /// 24 hours returns the first result and changes nothing [default: random].
    #[arg(long, value_name = "KEY", help_heading = "Idempotency")]
    idempotency_key: Option<String>,
}

impl WriteOptions {
    pub fn format(&self) -> Result<Format, Failure> {
        self.connection.format()
    }

    pub fn connection(&self) -> &ConnectionOptions {
        &self.connection
    }

    pub fn idempotency_key(&self) -> Option<&str> {
        self.idempotency_key.as_deref()
    }

    /// Runs `write` with a client that has the idempotency key.
    pub fn run<T>(&self, write: impl AsyncFnOnce(Client) -> Result<T, Failure>) -> Result<T, Failure> {
        self.connection.run_linearizable(async |client| match &self.idempotency_key {
            Some(key) => with_note_if_slow(write(client.with_idempotency_key(key))).await,
            None => with_note_if_slow(write(client)).await,
        })
    }
}

#[derive(Clone, Copy, ValueEnum)]
pub(super) enum Mode {
    Eventual,
    Linearizable,
}

impl Mode {
    /// The value of the parameter `consistency` in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            Mode::Eventual => "eventual",
            Mode::Linearizable => "linearizable",
        }
    }
}

impl ReadOptions {
    pub fn format(&self) -> Result<Format, Failure> {
        self.connection.format()
    }

    /// Runs a command's work with a client.
    pub fn run<T>(&self, work: impl AsyncFnOnce(Client) -> Result<T, Failure>) -> Result<T, Failure> {
        self.run_indefinitely(async |client| with_note_if_slow(work(client)).await)
    }

    /// Like [`ReadOptions::run`], for work without an end: prints no note if it takes long.
    pub fn run_indefinitely<T>(&self, work: impl AsyncFnOnce(Client) -> Result<T, Failure>) -> Result<T, Failure> {
        let consistency = match self.consistency {
            // A session: later requests of the same command never show an older state than earlier ones.
            Mode::Eventual => Consistency::Session,
            Mode::Linearizable => Consistency::Linearizable,
        };
        with_client(self.connection.endpoints(TIMEOUT_DEFAULT)?, consistency, async |client| {
            if let Some(version) = &self.min_version {
                client.seen(version)?;
            }
            work(client).await
        })
    }
}

/// The nodes to ask, and the API key.
pub(super) struct Endpoints {
    pub addresses: Vec<String>,
    /// Not needed with a client certificate.
    key: Option<String>,
    /// Where the key is from.
    key_file: Option<PathBuf>,
    /// The tokens of `confman login --sso`, which replace the key.
    pub renewer: Option<Arc<Renewer>>,
    pub tls: TlsFiles,
    pub timeout: Duration,
    target: Target,
}

impl Endpoints {
    /// The nodes and the credentials of a profile that may not be saved yet, without its tokens.
    pub fn of(profile: &Profile) -> Result<Endpoints, Failure> {
        Ok(Endpoints {
            addresses: profile.addresses.clone(),
            key: profile.key.clone(),
            key_file: None,
            renewer: None,
            tls: profile.tls.clone(),
            timeout: ConnectionOptions::default_timeout()?,
            target: Target::new(ClusterChoice::Addresses(profile.addresses.clone()), true),
        })
    }

    pub fn with_token(self, token: &str) -> Endpoints {
        Endpoints { key: Some(token.to_owned()), ..self }
    }

    pub fn with_renewer(self, renewer: Arc<Renewer>) -> Endpoints {
        Endpoints { renewer: Some(renewer), ..self }
    }

    /// The API key or a valid token, for a request that does not use the client. A `refused` token is renewed. It blocks
    /// the thread, so an asynchronous task must not call it.
    pub fn credential(&self, refused: Option<&str>) -> Result<Option<String>, Failure> {
        match &self.renewer {
            Some(renewer) => Ok(Some(renewer.token(refused)?.jwt)),
            None => Ok(self.key.clone()),
        }
    }

    /// Runs work with a client.
    pub fn run<T>(self, work: impl AsyncFnOnce(Client) -> Result<T, Failure>) -> Result<T, Failure> {
        with_client(self, Consistency::default(), work)
    }
}

/// The output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Format {
    Text,
    Json,
}

/// The values of `--output`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Output {
    Text,
    Json,
    #[value(hide = true)]
    Markdown,
}

impl ConnectionOptions {
    pub fn format(&self) -> Result<Format, Failure> {
        match self.output()? {
            Output::Text => Ok(Format::Text),
            Output::Json => Ok(Format::Json),
            Output::Markdown => Err(Failure::invalid("only `confman apply` prints markdown: expected text or json")),
        }
    }

    pub fn output(&self) -> Result<Output, Failure> {
        match (self.output, variable(OUTPUT)) {
            (Some(format), _) => Ok(format),
            (None, None) => Ok(Output::Text),
            (None, Some(text)) => Output::from_str(&text, false)
                .map_err(|_| Failure::invalid(format!("invalid {OUTPUT} {text:?}: expected text or json"))),
        }
    }

    /// Runs a command's work with a client.
    pub fn run<T>(&self, work: impl AsyncFnOnce(Client) -> Result<T, Failure>) -> Result<T, Failure> {
        self.run_within(TIMEOUT_DEFAULT, work)
    }

    /// Like [`ConnectionOptions::run`], with linearizable reads: for commands that write what depends on what they have
    /// read.
    pub fn run_linearizable<T>(&self, work: impl AsyncFnOnce(Client) -> Result<T, Failure>) -> Result<T, Failure> {
        with_client(self.endpoints(TIMEOUT_DEFAULT)?, Consistency::Linearizable, work)
    }

    /// Like [`ConnectionOptions::run`], for a write without an idempotency key. That is sent to only one node, so a read
    /// first finds one that responds.
    pub fn run_change<T>(&self, work: impl AsyncFnOnce(Client) -> Result<T, Failure>) -> Result<T, Failure> {
        self.run(async |client| {
            if client.given_addresses().len() > 1
                && let Err(unavailable @ confman_client::Error::Unavailable { .. }) = client.me().await
            {
                return Err(unavailable.into());
            }
            work(client).await
        })
    }

    /// Like [`ConnectionOptions::run`], with another default timeout.
    pub fn run_within<T>(
        &self,
        timeout: Duration,
        work: impl AsyncFnOnce(Client) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        with_client(self.endpoints(timeout)?, Consistency::default(), work)
    }

    /// The addresses, API key and timeout, also for requests that do not use the client.
    pub fn endpoints(&self, timeout: Duration) -> Result<Endpoints, Failure> {
        let options = Source::of_options(self);
        let variables = Source::of_variables();
        let Choice { cluster, addresses, key, tls, is_saved_identity, overrides_variables } =
            choice::choose(&options, &variables)?;
        let timeout = self.timeout(timeout)?;
        if overrides_variables {
            static NOTED: Once = Once::new();
            NOTED.call_once(|| output::note("--profile overrides the key or the certificate of the environment"));
        }
        let renewer = match &cluster {
            ClusterChoice::Profile(name, profile) if is_saved_identity => Renewer::of(name, profile, &tls, timeout)?,
            _ => None,
        };
        if key.is_none() && renewer.is_none() && !tls.has_certificate() {
            return Err(Failure::invalid(format!("no API key for {}", addresses.join(", "))).advise(
                "Run `confman login`, or set CONFMAN_KEY, CONFMAN_KEY_FILE or --key-file. People sign in with \
                 `confman login --sso`. For a `confman dev` cluster, name its folder with --dev",
            ));
        }
        let key_file = match &key {
            Some(Key::File(file)) => Some(file.clone()),
            Some(Key::Text(_)) | None => None,
        };
        let key = key.as_ref().map(Key::read).transpose()?;
        let target = Target::new(cluster, options.names_cluster() || variables.names_cluster());
        Ok(Endpoints { addresses, key, key_file, renewer, tls, timeout, target })
    }

    /// The cluster of the command.
    pub fn cluster(&self) -> Result<ClusterChoice, Failure> {
        choice::cluster(&Source::of_options(self), &Source::of_variables())
    }

    /// The timeout of a command that lacks these options.
    pub fn default_timeout() -> Result<Duration, Failure> {
        ConnectionOptions::default().timeout(TIMEOUT_DEFAULT)
    }

    fn timeout(&self, default: Duration) -> Result<Duration, Failure> {
        let (name, text) = match (&self.timeout, variable(TIMEOUT)) {
            (Some(text), _) => ("--timeout", text.clone()),
            (None, Some(text)) => (TIMEOUT, text),
            (None, None) => return Ok(default),
        };
        parse_duration(&text).filter(|timeout| !timeout.is_zero()).ok_or_else(|| {
            Failure::invalid(format!("invalid {name} {text:?}: expected a duration like \"500ms\", \"3s\" or \"5m\""))
        })
    }
}

pub(super) fn variable(name: &str) -> Option<String> {
    // `CONFMAN_KEY=$(cat FILE)` may leave a carriage return.
    let text = std::env::var(name).ok()?.trim_end_matches(['\r', '\n']).to_owned();
    Some(text).filter(|text| !text.is_empty())
}

fn read_key(file: &Path) -> Result<String, Failure> {
    let text = input::file(file)
        .map_err(|error| Failure::invalid(format!("cannot read the key file {}: {error}", file.display())))?;
    match text.trim() {
        "" => Err(Failure::invalid(format!("the key file {} is empty", file.display()))),
        key => Ok(key.to_owned()),
    }
}

/// Prints what the nodes have said about the writes and dry runs since the last call.
pub(crate) fn print_warnings(client: &Client) {
    for warning in &client.take_warnings() {
        output::note(&format!("warning: {warning}"));
    }
}
