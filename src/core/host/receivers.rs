use bytes::Bytes;
use http::{Request, Response};

use super::BoxFuture;

/// The receivers of webhooks. An error never contains more of a URL than its host.
pub trait Receivers: Send + Sync {
    /// Fails if this node may not call the URL. A name that cannot be resolved now is checked at each call.
    fn allows(&self, url: &str) -> BoxFuture<'_, Result<(), String>>;
    /// Sends a request with an absolute URI, if that is allowed. It follows no redirect, and reads no body. The caller
    /// needs a timeout.
    fn send(&self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<()>, String>>;
}
