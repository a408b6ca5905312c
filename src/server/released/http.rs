//! The constructors of [`HttpState`] that take the released handle.

use super::ApiHandle;
use crate::config::{ApiKey, FollowerWrites};
use crate::host::Host;
use crate::http::{HttpState, Options};
use crate::metrics::Metrics;

impl HttpState {
    /// Uses the defaults for the other options, and serves only the metrics of HTTP.
    pub fn new(host: &Host, api: ApiHandle, keys: Vec<ApiKey>, follower_writes: FollowerWrites) -> HttpState {
        let options = Options { follower_writes, ..Options::default() };
        HttpState::with_options(host, api, keys, options, Metrics::default())
    }

    /// Serves `metrics`, and adds those of HTTP to them.
    pub fn with_options(
        host: &Host,
        api: ApiHandle,
        keys: Vec<ApiKey>,
        options: Options,
        metrics: Metrics,
    ) -> HttpState {
        HttpState::serving(host, api.into_services(), keys, options, metrics)
    }
}
