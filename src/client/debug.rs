//! What `confman debug` reads from a node. Each function makes one attempt.

use serde_json::Value;

use super::{Client, Error};

impl Client {
    #[doc(hidden)]
    pub fn addresses(&self) -> &[String] {
        &self.inner.config.addresses
    }

    /// The report stays JSON, because a newer node may add members.
    #[doc(hidden)]
    pub async fn debug_report(&self, base: &str) -> Result<Value, Error> {
        self.ask_once(base, "/api/v1/debug").await
    }

    /// The metrics in the text format of Prometheus.
    #[doc(hidden)]
    pub async fn metrics(&self, base: &str) -> Result<String, Error> {
        let response = self.get_once(base, "/metrics").await?;
        let text = String::from_utf8_lossy(response.body());
        if !text.contains("# TYPE confman_") {
            return Err(Error::Unexpected { what: "not the metrics of a node".to_owned(), may_have_happened: false });
        }
        Ok(text.into_owned())
    }
}
