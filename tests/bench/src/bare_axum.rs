//! The least that axum can do for a GET, as a yardstick for `scripts/bench-fleet`. Arguments: a port, and the length of
//! each response.

use axum::Router;
use axum::routing::get;
use bytes::Bytes;
use tokio::net::TcpListener;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let argument = |n| std::env::args().nth(n).ok_or("usage: bare-axum PORT BYTES");
    let (port, body) = (argument(1)?.parse::<u16>()?, Bytes::from(vec![b'x'; argument(2)?.parse()?]));
    let router = Router::new().route("/{namespace}/{key}", get(async move || body));
    tokio::runtime::Builder::new_multi_thread().enable_all().build()?.block_on(async {
        let listener = TcpListener::bind(("127.0.0.1", port)).await?;
        println!("listening");
        Ok(axum::serve(listener, router).await?)
    })
}
