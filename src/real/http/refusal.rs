use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::server_problem::{ServerProblem, TOO_MANY_CONNECTIONS};
use super::socket::Stream;
use crate::tls::{PortTls, begins_with_tls};

/// How long a refused client may take to send its request and to read the response.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a client may continue to send a request body after the response.
const LINGER_TIMEOUT: Duration = Duration::from_secs(5);

/// Responds with `overloaded`, and closes the connection.
pub(super) async fn refuse(stream: TcpStream, tls: Option<PortTls>) {
    // Errors are ignored: the connection is closed anyway.
    let _ = tokio::time::timeout(REFUSAL_TIMEOUT, async {
        let mut stream: Box<dyn Stream> = match tls {
            Some(tls) if begins_with_tls(&stream).await? => Box::new(tls.accept(stream).await?),
            _ => Box::new(stream),
        };
        let mut ignored = [0; 4096];
        // Closing with unread data would reset the connection, and the client might not receive the response.
        if stream.read(&mut ignored).await? == 0 {
            return Ok(());
        }
        respond_and_close(stream, &TOO_MANY_CONNECTIONS).await
    })
    .await;
}

/// Responds to a malformed request, and closes the connection.
pub(super) async fn reject(stream: impl Stream, problem: &ServerProblem) {
    let _ = tokio::time::timeout(REFUSAL_TIMEOUT, respond_and_close(stream, problem)).await;
}

/// Discards the rest of a request after the response, before the connection is closed.
pub(super) async fn linger(mut stream: impl Stream) {
    let _ = tokio::time::timeout(LINGER_TIMEOUT, drain(&mut stream)).await;
}

async fn respond_and_close(mut stream: impl Stream, problem: &ServerProblem) -> std::io::Result<()> {
    stream.write_all(&problem.bytes()).await?;
    stream.shutdown().await?;
    drain(&mut stream).await
}

/// Reads until the client closes the connection, too. Closing with unread data would reset the connection, and the
/// client might not receive the response.
async fn drain(stream: &mut impl Stream) -> std::io::Result<()> {
    let mut ignored = vec![0; 16 << 10];
    while stream.read(&mut ignored).await? > 0 {}
    Ok(())
}
