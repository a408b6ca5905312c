//! Checks the health of nodes over HTTP. This needs no API key.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use confman_real::ClientTls;
use http_body_util::{BodyExt, Limited};
use hyper::{Request, StatusCode};
use tokio::runtime::{Builder, Runtime};

/// Short, because the nodes run on this machine.
const TIMEOUT: Duration = Duration::from_secs(1);
const RESPONSE_BYTES_MAX: usize = 64 << 10;

pub(super) struct Probe {
    runtime: Runtime,
    tls: Option<ClientTls>,
}

impl Probe {
    pub fn new(tls: Option<ClientTls>) -> io::Result<Probe> {
        Ok(Probe { runtime: Builder::new_current_thread().enable_all().build()?, tls })
    }

    /// The base URL of the leader, if the node at `url` is ready and knows it.
    pub fn leader(&self, url: &str) -> Option<String> {
        let response: serde_json::Value = serde_json::from_slice(&self.get(url, "/health/ready")?).ok()?;
        response["leader"].as_str().map(str::to_owned)
    }

    /// Whether the node at `url` responds.
    pub fn is_healthy(&self, url: &str) -> bool {
        self.get(url, "/health").is_some()
    }

    /// The body of a successful response.
    fn get(&self, url: &str, path: &str) -> Option<Bytes> {
        let request = Request::get(path).body(Bytes::new()).ok()?;
        let response = async {
            let response = confman_real::begin_response(url, self.tls.as_ref(), request).await.ok()?;
            let is_success = response.status() == StatusCode::OK;
            let body = Limited::new(response.into_body(), RESPONSE_BYTES_MAX).collect().await.ok()?;
            is_success.then(|| body.to_bytes())
        };
        self.runtime.block_on(async { tokio::time::timeout(TIMEOUT, response).await.ok().flatten() })
    }
}
