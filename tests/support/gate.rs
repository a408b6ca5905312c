//! A proxy that holds back the requests of a client, so that a test can act while the client is in mid-work.

use std::io::{self, Read};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, OnceLock};
use std::thread;

pub struct Gate {
    pub url: String,
    opened: Arc<OnceLock<()>>,
}

impl Gate {
    /// Passes this many bytes of each connection to the node at `url`, and the rest after [`Gate::open`].
    pub fn before(url: &str, bytes: u64) -> Gate {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let gate =
            Gate { url: format!("http://{}", listener.local_addr().expect("an address")), opened: Arc::default() };
        let (address, opened) = (url.trim_start_matches("http://").to_owned(), gate.opened.clone());
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let (node, opened) = (TcpStream::connect(&address).expect("the node listens"), opened.clone());
                // Either side may close its connection at any time.
                thread::spawn(move || {
                    thread::scope(|scope| {
                        scope
                            .spawn(|| io::copy(&mut &node, &mut &client).and_then(|_| client.shutdown(Shutdown::Both)));
                        let _ = io::copy(&mut (&client).take(bytes), &mut &node);
                        opened.wait();
                        let _ = io::copy(&mut &client, &mut &node).and_then(|_| node.shutdown(Shutdown::Write));
                    });
                });
            }
        });
        gate
    }

    pub fn open(&self) {
        self.opened.get_or_init(|| ());
    }
}
