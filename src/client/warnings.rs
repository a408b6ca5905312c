//! What nodes have said about writes that have succeeded.

use bytes::Bytes;
use http::Response;

use super::Client;

/// Most programs never take them.
const WARNINGS_KEPT_MAX: usize = 20;

impl Client {
    /// The first distinct warnings about the writes of this session since the last call.
    pub fn take_warnings(&self) -> Vec<String> {
        self.session(|session| std::mem::take(&mut session.warnings))
    }

    pub(super) fn note_warnings(&self, response: &Response<Bytes>) {
        let header = response.headers().get("x-confman-warning").and_then(|value| value.to_str().ok());
        for warning in header.into_iter().flat_map(|all| all.split("; ")) {
            self.session(|session| {
                let is_new =
                    session.warnings.len() < WARNINGS_KEPT_MAX && !session.warnings.iter().any(|it| it == warning);
                session.warnings.extend(is_new.then(|| warning.to_owned()));
            });
        }
    }
}
