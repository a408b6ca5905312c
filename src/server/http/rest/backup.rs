//! Backups: a file with the state at one revision, created while writes continue.

use std::io;

use axum::body::Body;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use confman_core::model::{ClusterAction, ClusterEvent};
use confman_core::wire::Slug;
use confman_service::features::Refusal;
use confman_service::replica::{Backup, ReadError};
use futures_util::stream;
use schemars::Schema;

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Header, Media, answer, reads};
use crate::http::request::admit::Call;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

/// The media type of a backup. Its format is specific to Confman, and has checksums.
const MEDIA_TYPE: &str = "application/octet-stream";

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "getBackup",
    summary: "Download a backup",
    description: "All that this node has applied, at one revision, while writes go on: entries, history, audit and \
                  namespaces. The file has checksums and an end marker: `confman inspect` checks it, and `confman \
                  restore` makes a new cluster from it. A node sends at most two backups at a time.",
    answers: &[answer(
        200,
        "The backup. The version is its revision.",
        &[Media { media_type: MEDIA_TYPE, schema: |_| Schema::default() }],
    )
    .with(&[
        Header {
            name: "Content-Disposition",
            description: "A name for the file.",
            example: "attachment; filename=\"confman-5-57.backup\"",
            required: true,
        },
        shape::WARNING,
    ])],
    problems: &[Slug::StorageFull],
    ..reads("/api/v1/backup", Access::Backups, |s, c| Box::pin(get(s, c)))
}];

pub(crate) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let backup = call.reader(&state).backup().await.map_err(|refusal| match refusal {
        Refusal::Failed(ReadError::Overloaded) => Problem::new(
            Slug::Overloaded,
            "this node is already writing the maximum number of backups: try again later, or use another node",
        )
        .retry_later(),
        other => other.into(),
    })?;
    let revision = backup.revision;
    if call.method != Method::HEAD {
        let (actor, request_id) = (&call.caller().principal, &call.context.request_id);
        tracing::info!(request_id = request_id.as_str(), actor, %revision, "a backup is taken");
        let detail = format!("revision {revision} from node {}", state.main().identity().node);
        let event = ClusterEvent { action: ClusterAction::BackupDownload, key: None, detail };
        state.main().record(event, actor, request_id).await;
    }
    let name = format!("attachment; filename=\"confman-{}-{}.backup\"", revision.term, revision.index);
    let mut response = shape::empty(StatusCode::OK, Some(revision));
    if let Some(warning) = &backup.warning {
        tracing::warn!(%revision, "{warning}");
        response
            .headers_mut()
            .insert(shape::X_CONFMAN_WARNING, HeaderValue::from_str(warning).expect("a warning is ASCII"));
    }
    *response.body_mut() = Body::from_stream(stream::try_unfold(backup, next));
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
    headers
        .insert(header::CONTENT_DISPOSITION, HeaderValue::from_str(&name).expect("a revision is two decimal numbers"));
    Ok(response)
}

/// An error closes the connection before the end of the response. The client notices that, and the file lacks its end
/// marker.
async fn next(mut backup: Backup) -> io::Result<Option<(bytes::Bytes, Backup)>> {
    match backup.next().await {
        Ok(bytes) => Ok(bytes.map(|bytes| (bytes, backup))),
        Err(what) => {
            tracing::error!(revision = %backup.revision, what, "a backup could not be finished");
            Err(io::Error::other(what))
        }
    }
}
