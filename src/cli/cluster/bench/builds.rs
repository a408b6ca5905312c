//! Finds unoptimised programs in a measurement. Their rates are far below those of production.

use std::time::Duration;

use bytes::Bytes;
use confman_core::base::IS_OPTIMISED;
use confman_core::wire::Cluster;
use confman_real::ClientTls;
use futures_util::future::join_all;
use http_body_util::{BodyExt, Limited};
use hyper::Request;

/// The maximum size of the metrics of a node.
const METRICS_BYTES_MAX: usize = 16 << 20;

/// Reads from the metrics of nodes how they were built.
pub struct Builds {
    pub tls: Option<ClientTls>,
    pub key: Option<String>,
    pub timeout: Duration,
}

impl Builds {
    /// A warning that names the unoptimised programs, if there are any. It omits nodes that do not respond.
    pub async fn warning(&self, cluster: &Cluster) -> Option<String> {
        let reachable = cluster.nodes.iter().filter(|node| node.reachable);
        let checks = reachable.map(|node| async move {
            let metrics = tokio::time::timeout(self.timeout, self.metrics(&node.url)).await.ok()??;
            is_unoptimised(&metrics).then(|| format!("node {}", node.node))
        });
        let mut programs: Vec<String> = join_all(checks).await.into_iter().flatten().collect();
        if !IS_OPTIMISED {
            programs.push("this command".to_owned());
        }
        if programs.is_empty() {
            return None;
        }
        Some(format!(
            "warning: these rates are too low, because of unoptimised builds: {}. Use `cargo build --release`",
            programs.join(", ")
        ))
    }

    async fn metrics(&self, url: &str) -> Option<String> {
        let mut request = Request::get("/metrics");
        if let Some(key) = &self.key {
            request = request.header("X-API-Key", key);
        }
        let request = request.body(Bytes::new()).ok()?;
        let response = confman_real::begin_response(url, self.tls.as_ref(), request).await.ok()?;
        let body = Limited::new(response.into_body(), METRICS_BYTES_MAX).collect().await.ok()?;
        String::from_utf8(body.to_bytes().into()).ok()
    }
}

fn is_unoptimised(metrics: &str) -> bool {
    metrics.lines().any(|line| line.starts_with("confman_build_info{") && line.contains(r#"optimised="false""#))
}
