//! `confman backup`: writes the state of a running cluster at one revision to a file.

use std::fs::{File, OpenOptions};
use std::io::{self, IsTerminal, Seek, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use confman_client::Staleness;
use confman_core::wire::Problem;
use confman_real::ClientTls;
use confman_real::replace::{Replacement, folder_of};
use confman_server::inspect::{Report, SnapshotReport};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::{Request, Response};
use tokio::runtime::Runtime;

use super::offline::{self, Seekable};
use crate::connection::{ConnectionOptions, Endpoints};
use crate::progress::Progress;
use crate::{Failure, output};

/// The default timeout for connecting, and for the first response.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// The transfer fails if no data arrives for this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
const PATH: &str = "/api/v1/backup";
/// Maximum size of a response that is not a backup.
const REFUSAL_BYTES_MAX: usize = 64 << 10;

#[derive(clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(crate) struct Arguments {
    /// The file to write, or - for standard output. Nothing is written to it until the backup is complete and verified.
    file: PathBuf,
    /// Overwrite an existing file.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const AFTER_HELP: &str = "\
Examples:
  confman backup /backups/prod-$(date +%F).backup --address http://10.0.0.1:7400
  confman backup - | gzip > prod.backup.gz

Requires a key for backups, or that of an admin. Any running node can create a backup. --timeout applies to the start of
the transfer only. The backup contains the state of one revision: all values, the history and the audit log. The cluster
accepts writes in the meantime. Protect the file like the data itself. `confman inspect FILE` verifies it, `confman
restore` creates a new cluster from it.";

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
    let Arguments { file, force, connection } = arguments;
    let (endpoints, output) = (connection.endpoints(START_TIMEOUT)?, connection.format()?);
    let is_stdout = file == Path::new("-") || is_same_file(&file, Path::new("/dev/stdout"));
    if is_stdout && io::stdout().is_terminal() {
        return Err(
            Failure::invalid("a backup is not written to a terminal").advise("Redirect the output, or name a file")
        );
    }
    let spool = (is_stdout || offline::is_stream(&file)).then(Seekable::temporary).transpose()?;
    let target = spool.as_ref().map_or(&file, |spool| &spool.path);
    refuse_to_overwrite(target, force)?;
    let partial = PartialFile::create(target)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::failed(format!("cannot start the transfer: {error}")))?;
    let revision = receive(&runtime, &connection, &endpoints, &partial)?;
    partial.file().sync_all().map_err(|error| partial.failed(error))?;
    let backup = check(partial.path())?;
    if backup.last.to_string() != revision {
        let what = format!("the node announced revision {revision}, but sent revision {}", backup.last);
        return Err(Failure::failed(what).advise("No file was written. Try again"));
    }
    let summary = offline::summary(&SnapshotReport { file: file.display().to_string(), ..backup }, output);
    if spool.is_none() {
        refuse_to_overwrite(&file, force)?;
        partial.keep(&file)?;
        return offline::print(&summary);
    }
    let pass_on = || {
        let mut out: Box<dyn Write> =
            if is_stdout { Box::new(io::stdout()) } else { Box::new(OpenOptions::new().write(true).open(&file)?) };
        io::copy(&mut File::open(partial.path())?, &mut out)?;
        out.flush()
    };
    pass_on()
        .map_err(|error| Failure::failed(format!("cannot write all of the backup to {}: {error}", file.display())))?;
    if is_stdout {
        output::remark(summary.trim_end());
        return Ok(());
    }
    offline::print(&summary)
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let id = |path: &Path| path.metadata().ok().map(|found| (found.dev(), found.ino()));
    id(one).is_some() && id(one) == id(other)
}

fn refuse_to_overwrite(file: &Path, force: bool) -> Result<(), Failure> {
    if force || !file.exists() {
        return Ok(());
    }
    Err(Failure::invalid(format!("{} exists already", file.display()))
        .advise("Choose another file, or overwrite it with --force"))
}

/// Reads the written file again, and verifies all of it.
fn check(path: &Path) -> Result<SnapshotReport, Failure> {
    let report = offline::check_file(path)?;
    match report {
        Report { snapshot: Some(backup), damage, .. } if damage.is_empty() => Ok(backup),
        Report { damage, .. } => {
            let what: Vec<String> = damage.iter().map(|damage| damage.what.clone()).collect();
            Err(Failure::failed(format!("the received backup is damaged: {}", what.join("; "))).advise(
                "No file was written. Try again. If it fails again, use another node, and check the log of this one",
            ))
        }
    }
}

/// Receives a backup from the first current node, or else from the least stale one. Returns the revision that the node
/// announced.
fn receive(
    runtime: &Runtime,
    connection: &ConnectionOptions,
    endpoints: &Endpoints,
    partial: &PartialFile,
) -> Result<String, Failure> {
    let given = Vec::from_iter(endpoints.addresses.iter().map(|it| it.trim_end_matches('/').to_owned()));
    let tls = endpoints.tls.load()?;
    let mut download = Download { runtime, endpoints, tls, partial, failures: Vec::new(), given_up: Vec::new() };
    let mut ask = |nodes: &[String], is_linearizable| download.ask_in_turn(nodes, is_linearizable);
    let mut revision = ask(&given, true)?;
    // Without a survey, nothing says which node is the least stale.
    let mut members = given.clone();
    if revision.is_none()
        && let Ok(survey) = connection.run(async |client| Ok(client.survey_once().await?))
    {
        members = Vec::from_iter(survey.members().into_iter().map(|(base, _)| base.clone()));
        let unasked = Vec::from_iter(members.iter().filter(|base| !given.contains(base)).cloned());
        if survey.staleness().is_none() {
            revision = ask(&unasked, true)?;
        }
    }
    if revision.is_none() {
        revision = ask(&members, false)?;
    }
    // Any other failure says more than a node that is away.
    let failure = download.failures.into_iter().max_by_key(|failure| failure.exit_code != UNAVAILABLE);
    revision.ok_or_else(|| failure.unwrap_or_else(|| Failure::invalid("no address")))
}

/// The attempts to get one backup.
struct Download<'a> {
    runtime: &'a Runtime,
    endpoints: &'a Endpoints,
    tls: Option<ClientTls>,
    partial: &'a PartialFile,
    failures: Vec<Failure>,
    /// The nodes that did not respond, or did not finish. They are not asked again.
    given_up: Vec<String>,
}

/// How a transfer has ended.
enum Transfer {
    Complete { revision: String },
    Interrupted { why: String },
}

impl Download<'_> {
    /// Asks one node after the other, until one has sent a whole backup. Returns its revision.
    fn ask_in_turn(&mut self, nodes: &[String], is_linearizable: bool) -> Result<Option<String>, Failure> {
        for base in nodes {
            if self.given_up.contains(base) {
                continue;
            }
            let Some(response) = self.begin(base, is_linearizable)? else { continue };
            if !is_linearizable {
                output::remark(&format!("warning: {}", Staleness::of(base, response.headers())));
            }
            match self.runtime.block_on(write(response, self.partial))? {
                Transfer::Complete { revision } => return Ok(Some(revision)),
                Transfer::Interrupted { why } => {
                    output::remark(&format!("warning: {base} did not finish its backup: looking for another node"));
                    self.give_up(base, interrupted(&why));
                    self.partial.clear()?;
                }
            }
        }
        Ok(None)
    }

    /// The response of a node that begins to send a backup.
    fn begin(&mut self, base: &str, is_linearizable: bool) -> Result<Option<Response<Incoming>>, Failure> {
        let Download { runtime, endpoints, .. } = *self;
        let request = |key: Option<&str>| {
            runtime.block_on(request_from(base, is_linearizable, key, endpoints.timeout, self.tls.as_ref()))
        };
        let key = endpoints.credential(None)?;
        let mut response = request(key.as_deref());
        if endpoints.renewer.is_some() && response.as_ref().is_ok_and(|response| response.status() == 401) {
            response = request(endpoints.credential(key.as_deref())?.as_deref());
        }
        let refusal = |response| runtime.block_on(refusal(&format!("{base}{PATH}"), response));
        match response {
            Ok(response) if response.status() == 200 => return Ok(Some(response)),
            // A stale node may still accept a key that was revoked.
            Ok(response) if matches!(response.status().as_u16(), 401 | 403) => return Err(refusal(response)),
            Ok(response) => self.failures.push(refusal(response)),
            Err(failure) => self.give_up(base, failure),
        }
        Ok(None)
    }

    fn give_up(&mut self, base: &str, failure: Failure) {
        self.given_up.push(base.to_owned());
        self.failures.push(failure);
    }
}

async fn request_from(
    base: &str,
    is_linearizable: bool,
    key: Option<&str>,
    timeout: Duration,
    tls: Option<&ClientTls>,
) -> Result<Response<Incoming>, Failure> {
    let url = format!("{base}{PATH}");
    // The node has to give up on the majority long before this command gives up on the node.
    let linearizable = format!("{PATH}?consistency=linearizable&timeout={}ms", (timeout / 6).as_millis());
    let mut request = Request::get(if is_linearizable { &linearizable } else { PATH });
    if let Some(key) = key {
        request = request.header("x-api-key", key);
    }
    let request = request.body(Bytes::new()).map_err(|error| Failure::invalid(format!("invalid API key: {error}")))?;
    let response = tokio::time::timeout(timeout, confman_real::begin_response(base, tls, request)).await;
    response.unwrap_or_else(|_| Err("no response in time".to_owned())).map_err(|why| Failure {
        exit_code: UNAVAILABLE,
        ..Failure::failed(format!("{url}: {why}")).advise("Set --address to a running node, like http://10.0.0.1:7400")
    })
}

/// Writes the backup to the file. Fails if the file cannot be written.
async fn write(mut response: Response<Incoming>, partial: &PartialFile) -> Result<Transfer, Failure> {
    let revision = response.headers().get("x-confman-version").and_then(|value| value.to_str().ok());
    let revision = revision.unwrap_or_default().to_owned();
    if let Some(warning) = response.headers().get("x-confman-warning") {
        output::remark(&format!("warning: {}", String::from_utf8_lossy(warning.as_bytes())));
    }
    let (mut out, mut bytes, mut progress) = (partial.file(), 0, Progress::of("KiB received", None));
    loop {
        match tokio::time::timeout(IDLE_TIMEOUT, response.body_mut().frame()).await {
            Ok(None) => return Ok(Transfer::Complete { revision }),
            Ok(Some(Ok(frame))) => {
                let data = frame.into_data().unwrap_or_default();
                out.write_all(&data).map_err(|error| partial.failed(error))?;
                bytes += data.len();
                confman_real::write_back::after(out, data.len(), bytes as u64)
                    .map_err(|error| partial.failed(error))?;
                progress.show(bytes >> 10);
            }
            Ok(Some(Err(error))) => return Ok(Transfer::Interrupted { why: error.to_string() }),
            Err(_) => return Ok(Transfer::Interrupted { why: format!("no data for {} s", IDLE_TIMEOUT.as_secs()) }),
        }
    }
}

fn interrupted(why: &str) -> Failure {
    Failure::failed(format!("the transfer was interrupted: {why}"))
        .advise("No file was written. Try again, or use another node")
}

/// Exit codes of commands that send requests to a cluster.
const REFUSED: u8 = 3;
const UNAVAILABLE: u8 = 4;

async fn refusal(url: &str, response: Response<Incoming>) -> Failure {
    let status = response.status().as_u16();
    let body = Limited::new(response.into_body(), REFUSAL_BYTES_MAX).collect();
    let body = tokio::time::timeout(IDLE_TIMEOUT, body).await.ok().and_then(Result::ok);
    let body = body.map(|body| body.to_bytes()).unwrap_or_default();
    let problem = serde_json::from_slice(&body).ok();
    let detail = problem.as_ref().map_or("not a Confman node", Problem::cause);
    let exit_code = if status == 503 { UNAVAILABLE } else { REFUSED };
    Failure { exit_code, ..Failure::failed(format!("{url} responded with {status}: {detail}")) }
}

/// A temporary file in the folder of the final one, readable only by its owner. It is deleted when this is dropped.
struct PartialFile(Replacement);

impl PartialFile {
    fn create(target: &Path) -> Result<PartialFile, Failure> {
        if target.file_name().is_none() {
            return Err(Failure::invalid(format!("{} is not a file name", target.display())));
        }
        Replacement::named(target, Replacement::PRIVATE).map(PartialFile).map_err(|error| {
            Failure::invalid(format!("cannot write {}: {error}", target.display()))
                .advise("Choose a file in an existing folder that you can write to")
        })
    }

    fn file(&self) -> &File {
        self.0.file()
    }

    fn path(&self) -> &Path {
        self.0.hidden_path().expect("it was created with a name")
    }

    fn clear(&self) -> Result<(), Failure> {
        self.file().set_len(0).and_then(|()| self.file().rewind()).map_err(|error| self.failed(error))
    }

    fn failed(&self, error: io::Error) -> Failure {
        not_kept(self.path(), &error)
    }

    /// Renames it to the final file, durably.
    fn keep(self, target: &Path) -> Result<(), Failure> {
        self.0.commit().map_err(|error| not_kept(target, &error))?;
        File::open(folder_of(target)).and_then(|folder| folder.sync_all()).map_err(|error| not_kept(target, &error))
    }
}

fn not_kept(path: &Path, error: &io::Error) -> Failure {
    Failure::failed(format!("cannot write {}: {error}", path.display()))
        .advise("No file was kept. Choose a disk with enough space")
}
