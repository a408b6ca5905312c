//! Notices when clients cannot connect: the node lacks file descriptors, the threads of the server are blocked, or a
//! firewall of the machine drops their packets.
//!
//! The node connects to its own port, so that a working server always has something to accept.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::AlarmName;
use confman_core::metrics::{LocalAlarm, Metrics};
use tokio::io::AsyncReadExt;
use tokio::net::TcpSocket;
use tokio::time::{Instant, sleep_until, timeout_at};

const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The port is dead after this many probes without a connection. A frozen process makes no probes.
const MISSED_MAX: u32 = 4;
/// How long a lack of descriptors is reported. Each closed connection ends it for a moment.
const EXHAUSTED_FOR: Duration = Duration::from_secs(5);

/// Watches the port of one server.
#[derive(Clone, Default)]
pub struct Watchdog(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Where the last probe came from.
    probe: Option<SocketAddr>,
    /// Whether a probe has ever arrived. Some sandboxes forbid connections to the own port.
    can_probe: bool,
    /// The probes since the server last began to serve a connection.
    missed: u32,
    exhausted_at: Option<Instant>,
}

impl Watchdog {
    /// Probes the server at `address` for ever. It must run on other threads than the server.
    pub async fn run(self, mut address: SocketAddr, metrics: Metrics) {
        let checked = self.clone();
        metrics.register_check(move || checked.alarm());
        match address.ip() {
            IpAddr::V4(any) if any.is_unspecified() => address.set_ip(Ipv4Addr::LOCALHOST.into()),
            IpAddr::V6(any) if any.is_unspecified() => address.set_ip(Ipv6Addr::LOCALHOST.into()),
            _ => {}
        }
        loop {
            let next = Instant::now() + PROBE_INTERVAL;
            self.state().missed += 1;
            if let Ok(Err(error)) = timeout_at(next, self.probe(address)).await {
                self.note_error(&error);
            }
            sleep_until(next).await;
        }
    }

    async fn probe(&self, address: SocketAddr) -> io::Result<()> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
        socket.bind(SocketAddr::new(address.ip(), 0))?;
        self.state().probe = Some(socket.local_addr()?);
        // The server closes first, so that the port of the probe is free at once.
        socket.connect(address).await?.read_u8().await.map(drop)
    }

    /// Whether an accepted connection is the probe, which must not take the place of a client.
    pub(super) fn is_probe(&self, remote: SocketAddr) -> bool {
        let mut state = self.state();
        let is_probe = state.probe.take_if(|probe| *probe == remote).is_some();
        state.can_probe |= is_probe;
        is_probe
    }

    /// Records that a thread of the server has begun to serve a connection.
    pub(super) fn note_connection(&self) {
        self.state().missed = 0;
    }

    /// Records a lack of descriptors, and returns whether the error is one.
    pub(super) fn note_error(&self, error: &io::Error) -> bool {
        let is_exhausted = matches!(error.raw_os_error(), Some(libc::EMFILE | libc::ENFILE));
        if is_exhausted {
            self.state().exhausted_at = Some(Instant::now());
        }
        is_exhausted
    }

    fn alarm(&self) -> Option<LocalAlarm> {
        let state = self.state();
        if state.exhausted_at.is_some_and(|at| at.elapsed() < EXHAUSTED_FOR) {
            let detail = "has run out of file descriptors, and cannot accept connections. Raise its limit of open \
                          files (LimitNOFILE in systemd), or that of the machine (fs.file-max)";
            return Some(LocalAlarm::new(AlarmName::DescriptorsExhausted, detail));
        }
        let detail = "accepts no connections on its HTTP port. Check the firewall and the load of its machine, or \
                      restart it";
        (state.can_probe && state.missed > MISSED_MAX).then(|| LocalAlarm::new(AlarmName::PortDead, detail))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_port_is_dead_while_nobody_accepts() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let watchdog = Watchdog::default();
        let metrics = Metrics::default();
        tokio::spawn(watchdog.clone().run(listener.local_addr().unwrap(), metrics.clone()));
        tokio::time::sleep(PROBE_INTERVAL * (MISSED_MAX + 2)).await;
        assert_eq!(metrics.alarms(), [], "no probe has ever arrived");
        let probe = watchdog.state().probe.unwrap();
        assert!(watchdog.is_probe(probe));
        watchdog.note_connection();
        assert_eq!(metrics.alarms(), []);
        tokio::time::sleep(PROBE_INTERVAL * (MISSED_MAX + 2)).await;
        assert_eq!(metrics.alarms()[0].kind, "port-dead");
        watchdog.note_connection();
        assert_eq!(metrics.alarms(), []);
    }
}
