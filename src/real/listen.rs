use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::{TcpListener, TcpSocket};

use super::OpenError;
use super::resolver::resolve;

/// The pause of an accept loop after an error that would occur again at once, like too many open files.
pub(super) const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Listens on `address`, like `127.0.0.1:7400`. Port 0 means any free port. `setting` is the name of the setting, for
/// error messages.
///
/// `backlog`: the number of connections that the kernel queues until they are accepted.
pub async fn listen(setting: &'static str, address: &str, backlog: u32) -> Result<TcpListener, OpenError> {
    let failed = |source: io::Error| match source.kind() {
        io::ErrorKind::AddrInUse => OpenError::PortTaken { setting, address: address.to_owned() },
        _ => OpenError::Listen { setting, address: address.to_owned(), source },
    };
    let mut last = io::Error::new(io::ErrorKind::AddrNotAvailable, "the name has no address");
    for found in resolve(address).await.map_err(failed)? {
        match listen_on(found, backlog) {
            Ok(listener) => return Ok(listener),
            Err(error) => last = error,
        }
    }
    Err(failed(last))
}

fn listen_on(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // Otherwise a restarted node would have to wait for old connections in TIME_WAIT.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(backlog)
}

/// Whether the error concerns only one connection, so that the next one can be accepted at once.
pub(super) fn one_connection_failed(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset, Interrupted};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset | Interrupted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn errors_name_the_address_and_the_setting() {
        let first = listen("peer.listen", "127.0.0.1:0", 8).await.unwrap();
        let address = first.local_addr().unwrap().to_string();
        let text = listen("peer.listen", &address, 8).await.unwrap_err().to_string();
        assert!(text.contains(&address) && text.contains("peer.listen"), "{text}");
        let text = listen("http.listen", "no port", 8).await.unwrap_err().to_string();
        assert!(text.contains("http.listen"), "{text}");
    }
}
