//! The addresses of other nodes. While the resolver is slow or down, a node uses those that it has found last.
//!
//! An old address does no harm: the handshake proves which node responds there.

use std::collections::BTreeMap;
use std::ffi::CStr;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::AlarmName;
use confman_core::host::BoxFuture;
use confman_core::metrics::{LocalAlarm, Metrics};
use tokio::time::{Instant, timeout};

use super::resolver::resolve;

/// How long a connection waits for the resolver if it has an old address. The whole attempt has a second.
const LOOKUP_WAIT: Duration = Duration::from_millis(250);
/// More than a resolver needs to try all its servers.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(60);
/// The resolver is reported when it has had no response for this long...
const FAILING_AFTER: Duration = Duration::from_secs(3);
/// ...and for as long as a look-up has begun in this time.
const REPORTED_FOR: Duration = Duration::from_secs(30);
/// Many more than a cluster has members.
const NAMES_MAX: usize = 256;

/// A process has one resolver.
pub(super) static PEER_NAMES: LazyLock<Arc<PeerNames>> =
    LazyLock::new(|| PeerNames::new(Box::new(|name| Box::pin(async move { resolve(&name).await }))));

type Resolver = Box<dyn Fn(String) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>> + Send + Sync>;

pub(super) struct PeerNames {
    resolver: Resolver,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    found: BTreeMap<String, Vec<SocketAddr>>,
    unanswered: Option<Unanswered>,
}

/// The look-ups that have begun since the last response.
struct Unanswered {
    first: Instant,
    last: Instant,
}

/// Reports a resolver that fails for the names of all other nodes.
pub fn watch_resolver(metrics: &Metrics) {
    metrics.register_check(|| PEER_NAMES.alarm());
}

impl PeerNames {
    fn new(resolver: Resolver) -> Arc<PeerNames> {
        Arc::new(PeerNames { resolver, state: Mutex::default() })
    }

    /// The addresses of a host with a port. The caller needs a timeout.
    pub async fn addresses(self: &Arc<Self>, name: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(numeric) = name.parse() {
            return Ok(vec![numeric]);
        }
        // In a task, so that a late result serves the next attempt.
        let mut lookup = tokio::spawn(self.clone().look_up(name.to_owned()));
        let failure = match timeout(LOOKUP_WAIT, &mut lookup).await {
            Ok(Ok(Err(error))) if is_temporary(&error) => Some(error),
            Ok(found) => return found?,
            Err(_) => None,
        };
        let mut known = self.state().found.clone();
        let old = known.remove(name);
        // Some resolvers fail in this way for a machine that is down. The other names show who is at fault.
        for other in known.into_keys() {
            tokio::spawn(self.clone().look_up(other));
        }
        match (old, failure) {
            (Some(old), _) => Ok(old),
            (None, Some(error)) => Err(error),
            (None, None) => lookup.await?,
        }
    }

    async fn look_up(self: Arc<Self>, name: String) -> io::Result<Vec<SocketAddr>> {
        let now = Instant::now();
        self.state().unanswered.get_or_insert(Unanswered { first: now, last: now }).last = now;
        let found = timeout(LOOKUP_TIMEOUT, (self.resolver)(name.clone())).await?;
        if found.as_ref().is_err_and(is_temporary) {
            return found;
        }
        let mut state = self.state();
        state.unanswered = None;
        state.found.remove(&name);
        if let Ok(addresses) = &found
            && state.found.len() < NAMES_MAX
        {
            state.found.insert(name, addresses.clone());
        }
        found
    }

    fn alarm(&self) -> Option<LocalAlarm> {
        let is_failing = |it: &Unanswered| it.first.elapsed() >= FAILING_AFTER && it.last.elapsed() < REPORTED_FOR;
        let detail = "gets no response from its resolver for the names of other nodes, and reaches only those whose \
                      addresses it remembers. Check /etc/resolv.conf and the name servers before you restart it";
        self.state()
            .unanswered
            .as_ref()
            .is_some_and(is_failing)
            .then(|| LocalAlarm::new(AlarmName::ResolverFailing, detail))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock can panic")
    }
}

/// Whether the error says nothing about the name. The standard library keeps only the text of `EAI_AGAIN`.
fn is_temporary(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::Other || error.to_string().ends_with(&try_again())
}

fn try_again() -> String {
    // SAFETY: gai_strerror(3) returns a static string.
    unsafe { CStr::from_ptr(libc::gai_strerror(libc::EAI_AGAIN)) }.to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// What the resolver does with the names that begin with a prefix.
    type Fault = Arc<Mutex<(&'static str, &'static str)>>;

    fn names() -> (Arc<PeerNames>, Fault) {
        let fault = Fault::default();
        let shared = fault.clone();
        let resolver: Resolver = Box::new(move |name| {
            let (prefix, kind) = *shared.lock().unwrap();
            Box::pin(async move {
                match kind {
                    _ if !name.starts_with(prefix) => {}
                    "slow" => sleep(SECOND * 5).await,
                    "stuck" => std::future::pending().await,
                    "down" => return Err(io::Error::new(io::ErrorKind::NotFound, try_again())),
                    "unknown" => return Err(io::ErrorKind::NotFound.into()),
                    _ => {}
                }
                Ok(vec![SocketAddr::from(([127, 0, 0, 1], 1))])
            })
        });
        (PeerNames::new(resolver), fault)
    }

    async fn finds(names: &Arc<PeerNames>, name: &str) -> bool {
        matches!(timeout(SECOND, names.addresses(name)).await, Ok(Ok(_)))
    }

    #[tokio::test(start_paused = true)]
    async fn old_addresses_bridge_a_fault_and_only_a_fault_of_all_names_is_reported() {
        for (prefix, kind, is_found, is_reported) in [
            ("", "stuck", true, true),
            ("", "down", true, true),
            ("a", "stuck", true, false),
            ("a", "down", true, false),
            ("a", "unknown", false, false),
        ] {
            let (names, fault) = names();
            assert!(finds(&names, "a:1").await && finds(&names, "b:1").await);
            *fault.lock().unwrap() = (prefix, kind);
            assert_eq!(finds(&names, "a:1").await, is_found, "{prefix} {kind}");
            sleep(FAILING_AFTER).await;
            assert_eq!(names.alarm().is_some(), is_reported, "{prefix} {kind}");
            sleep(REPORTED_FOR).await;
            assert_eq!(names.alarm(), None);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_resolver_that_is_slower_than_an_attempt_serves_a_later_one() {
        let (names, fault) = names();
        *fault.lock().unwrap() = ("", "slow");
        assert!(!finds(&names, "a:1").await);
        sleep(SECOND * 5).await;
        assert!(finds(&names, "a:1").await);
    }
}
