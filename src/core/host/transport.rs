use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use bytes::Bytes;
use http::{Request, Response};

use super::{BoxFuture, Clock, Entropy};

/// HTTP connections from clients to nodes.
pub trait Transport: Send + Sync {
    /// Opens a connection to the node at a base URL like `http://10.0.0.1:7400`, and sends nothing. This may take as
    /// long as the network allows, so the caller needs a timeout, and drops the future after it.
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>>;

    /// What this process calls itself in its reports. Fails if the settings for that are invalid.
    fn instance(&self) -> Result<InstanceName, String> {
        Ok(InstanceName::default())
    }

    /// Whether the caller is unwinding from a panic. Its last report is then no goodbye.
    fn is_panicking(&self) -> bool {
        false
    }
}

/// The name and the labels of an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InstanceName {
    /// Without it, each process is an instance of its own.
    pub name: Option<String>,
    pub labels: BTreeMap<String, String>,
}

/// A connection to one node. It is closed if it is dropped during a request.
pub trait Connection: Send {
    /// Whether it can be used for another request, as far as is known.
    fn is_open(&self) -> bool;
    /// Sends a request, whose URI is a path and a query, and reads the whole response. The caller needs a timeout, as
    /// for connecting.
    fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>>;
    /// Counts the bytes that are sent and received. With it, a large transfer may take as long as it makes progress.
    fn byte_counter(&self) -> Option<Arc<AtomicU64>> {
        None
    }
}

/// Why a request has no response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The request was definitely not delivered, not even in part.
    #[error("not sent: {0}")]
    NotSent(String),
    /// The request may have been delivered and executed.
    #[error("sent, but got no response: {0}")]
    Broken(String),
}

/// What a client needs from outside.
#[derive(Clone)]
pub struct ClientHost {
    pub transport: Arc<dyn Transport>,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
}
