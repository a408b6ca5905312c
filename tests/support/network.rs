//! Addresses that belong to one test. Linux gives all of 127.0.0.0/8 to the loopback interface.

use std::io::ErrorKind;
use std::net::UdpSocket;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU16, Ordering};

use super::machine::Share;

/// Below the ports that the system assigns, and away from those of a node that listens on all addresses.
const FIRST_PORT: u16 = 21_000;
/// All numbers have three digits, so that no address is the beginning of another one.
const NUMBERS: std::ops::Range<u32> = 100..255;

/// The addresses `127.A.B.*`. No other test uses them until this process ends, also not in another process.
pub struct Network {
    prefix: String,
    next_port: AtomicU16,
    _machine: Share,
}

impl Network {
    pub fn claim() -> Network {
        let machine = Share::take();
        // The system grants a UDP port to one socket, and frees it when the process ends.
        static CLAIMS: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
        let (count, mut claims) = (NUMBERS.len() as u32, CLAIMS.lock().expect("no holder of this lock panics"));
        // Nodes of a test run that was killed may still listen, so each process begins elsewhere.
        let first = std::process::id() % 64 * 375 + claims.len() as u32;
        for number in first..first + count * count {
            let prefix = format!("127.{}.{}.", NUMBERS.start + number / count % count, NUMBERS.start + number % count);
            match UdpSocket::bind(format!("{prefix}1:{FIRST_PORT}")) {
                Ok(claim) => claims.push(claim),
                Err(error) if error.kind() == ErrorKind::AddrInUse => continue,
                Err(error) => panic!("these tests need all of 127.0.0.0/8, as on Linux: {prefix}1: {error}"),
            }
            return Network { prefix, next_port: AtomicU16::new(FIRST_PORT), _machine: machine };
        }
        panic!("all loopback networks are in use");
    }

    /// Like `127.100.200.`.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// The first host of the network.
    pub fn host(&self) -> String {
        format!("{}1", self.prefix)
    }

    /// The first host, with a port that was not handed out before.
    pub fn new_address(&self) -> String {
        format!("{}:{}", self.host(), self.next_port.fetch_add(1, Ordering::Relaxed))
    }
}
