//! Looks up host names with the resolver of the system.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex};

use super::detached::Repeated;

type Found = Result<Vec<SocketAddr>, Arc<io::Error>>;

/// A look-up cannot be cancelled. So a caller that gives up and tries again joins the one that still runs.
static LOOKUPS: Mutex<BTreeMap<String, Repeated<Found>>> = Mutex::new(BTreeMap::new());

/// The addresses of a host with a port. The caller needs a timeout.
pub(super) async fn resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(numeric) = address.parse() {
        return Ok(vec![numeric]);
    }
    let name = address.to_owned();
    let look_up = move || name.to_socket_addrs().map(Vec::from_iter).map_err(Arc::new);
    let lookup = {
        let mut lookups = LOOKUPS.lock().expect("no holder of this lock can panic");
        lookups.retain(|_, lookup| lookup.is_running());
        lookups.entry(address.to_owned()).or_default().join_or_start(look_up)
    };
    lookup.result().await?.map_err(|error| io::Error::new(error.kind(), error))
}
