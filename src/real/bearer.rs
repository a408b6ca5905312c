//! Requests with a bearer token from a file, like that of a service account of Kubernetes.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::{Encoding, HttpUrl};
use confman_core::host::{BoxFuture, Connection, SendError, Transport};
use http::{HeaderValue, Request, Response, header};

use super::detached::Repeated;

/// Sends the token to the origin of `url`, and to no other. The file is read for each connection: tokens are rotated.
pub fn with_token_file(inner: Arc<dyn Transport>, url: &str, file: &Path) -> Arc<dyn Transport> {
    let origin = HttpUrl::parse(url).map(|url| url.base());
    Arc::new(WithToken { inner, origin, file: file.to_owned(), reads: Repeated::default() })
}

/// The header `Authorization` for the token in this file.
pub fn read_token_file(file: &Path) -> Result<HeaderValue, String> {
    let failed = |why: &dyn std::fmt::Display| format!("auth.issuers.tokenFile {}: {why}", file.display());
    let bytes = std::fs::read(file).map_err(|error| failed(&error))?;
    let text = Encoding::UTF_8.decode(&bytes).map_err(|why| failed(&format_args!("{why}: save it as UTF-8")))?;
    let value = HeaderValue::try_from(format!("Bearer {}", text.trim())).ok().filter(|_| !text.trim().is_empty());
    let mut value = value.ok_or_else(|| failed(&"it must contain one token"))?;
    value.set_sensitive(true);
    Ok(value)
}

struct WithToken {
    inner: Arc<dyn Transport>,
    origin: Option<String>,
    file: PathBuf,
    reads: Repeated<Result<HeaderValue, String>>,
}

impl Transport for WithToken {
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        if self.origin.as_deref() != Some(base) {
            return self.inner.connect(base);
        }
        let base = base.to_owned();
        Box::pin(async move {
            let file = self.file.clone();
            let read = self.reads.join_or_start(move || read_token_file(&file));
            let token = read.result().await.map_err(|error| error.to_string())??;
            Ok(Box::new(Authorized { inner: self.inner.connect(&base).await?, token }) as Box<dyn Connection>)
        })
    }
}

struct Authorized {
    inner: Box<dyn Connection>,
    token: HeaderValue,
}

impl Connection for Authorized {
    fn is_open(&self) -> bool {
        self.inner.is_open()
    }

    fn send(&mut self, mut request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        request.headers_mut().insert(header::AUTHORIZATION, self.token.clone());
        self.inner.send(request)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Responds with the header `Authorization`, without a network.
    struct Echo;

    impl Transport for Echo {
        fn connect(&self, _: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
            Box::pin(async { Ok(Box::new(Echo) as Box<dyn Connection>) })
        }
    }

    impl Connection for Echo {
        fn is_open(&self) -> bool {
            true
        }

        fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
            let sent = request.headers().get(header::AUTHORIZATION).map(|it| Bytes::copy_from_slice(it.as_bytes()));
            Box::pin(async { Ok(Response::new(sent.unwrap_or_default())) })
        }
    }

    #[tokio::test]
    async fn only_the_configured_origin_gets_the_current_token() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let transport = with_token_file(Arc::new(Echo), "https://a.test/keys", file.path());
        assert!(transport.connect("https://a.test").await.is_err(), "the file is empty");
        for (token, base, want) in [
            ("one\n", "https://a.test", "Bearer one"),
            ("two", "https://a.test", "Bearer two"),
            ("two", "https://a.test:8443", ""),
            ("two", "https://a.test.b.test", ""),
            ("two", "http://a.test", ""),
        ] {
            std::fs::write(file.path(), token).unwrap();
            let mut connection = transport.connect(base).await.unwrap();
            assert_eq!(connection.send(Request::default()).await.unwrap().into_body(), want, "{base}");
        }
    }
}
