//! Secrets: who sees them, and the keys that encrypt them.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::{LogId, NodeId};
use confman_core::model::{Keyring, Op, Outcome, Role};
use confman_core::wire::{self, Slug};
use confman_service::features::KeyStatus;
use confman_service::routing::Hidden;

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Media, Parameter, administers, answer, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::write::{refused, write};
use crate::http::response::problem::Problem;
use crate::http::response::shape;

pub(crate) const REVEAL: Parameter = in_query(
    "reveal",
    forms::flag,
    "With `false`, secrets are shown without their `value`, which needs no right to them.",
);

const KEYRING: &[Media] = &[json::<wire::Keyring>()];

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getKeyring",
        summary: "Show the master keys",
        description: "The id of the key that the cluster uses, and those that each node has.",
        answers: &[answer(200, "The keys.", KEYRING)],
        ..reads("/api/v1/keyring", Access::Everything(Role::Admin), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "rotateKeyring",
        summary: "Use the newest master key",
        description: "Encrypts the data keys with the last key in the file of this node, and adds a data key for new \
                      values. No secret is rewritten. Refused unless that key is a new one, and all members have it.",
        parameters: &[in_query(
            "force",
            forms::flag,
            "Also if the key is the same, or if a member lacks it or does not respond.",
        )],
        answers: &[answer(200, "The keys after the rotation.", KEYRING).with(&[shape::VERSION])],
        problems: &[Slug::SecretConflict, Slug::SecretUnavailable],
        ..administers("POST", "/api/v1/keyring/rotate", Access::Everything(Role::Admin), |s, c| Box::pin(rotate(s, c)))
    },
    Endpoint {
        id: "resetKeyring",
        summary: "Give up a lost master key",
        description: "Starts a new keyring with the last key in the file of this node. No earlier secret can be read \
                      afterwards, even if the old key is found. Refused while a member has that key.",
        parameters: &[in_query("force", forms::flag, "Also if a member lacks the new key, or does not respond.")],
        answers: &[answer(200, "The keys after the reset.", KEYRING).with(&[shape::VERSION])],
        problems: &[Slug::SecretConflict],
        ..administers("POST", "/api/v1/keyring/reset", Access::Everything(Role::Admin), |s, c| Box::pin(reset(s, c)))
    },
];

/// Refuses a response that would be incomplete without this secret.
pub(crate) fn hidden(key: &str, hidden: Hidden) -> Problem {
    match hidden {
        Hidden::Forbidden(namespace) => {
            let detail = format!("{key} is a secret: reading it requires the right `secrets` on {namespace}");
            Problem::new(Slug::Forbidden, detail)
                .rest_advice(". With ?reveal=false, an entry or a list is shown without such values")
                .member("withheld", vec![key])
        }
        Hidden::Lost => {
            let detail = format!("the secret {key} was lost with its master key. Set it again, or delete it");
            Problem::new(Slug::Compacted, detail).member("withheld", vec![key])
        }
        Hidden::Locked(master_key) => locked(&master_key),
        Hidden::Failed(error) => error.into(),
    }
}

pub(crate) fn locked(master_key: &str) -> Problem {
    let detail = format!(
        "the request had no effect: a node lacks the master key {master_key}. Add it to the file of secrets.keyFile, \
         and send SIGHUP. `confman secrets status` shows the keys of all nodes"
    );
    Problem::new(Slug::SecretUnavailable, detail).retry_later()
}

async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    Ok(respond(None, state.services().secrets.key_status(&call.wanted).await?))
}

async fn rotate(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    body::none(std::mem::take(&mut call.body), "the key is the last one in the file of the node").await?;
    let (is_forced, hop) = (call.query.is_true("force")?, call.query.hop()?);
    let rotated = state.services().secrets.rotated_keyring().await;
    let keyring = rotated.map_err(|error| refused(error, call.caller(), &call.headers, &call.context, hop))?;
    let KeyStatus { keyring: before, members } = state.services().secrets.key_status(&call.wanted).await?;
    if !is_forced && before.is_some_and(|before| before.master_key == keyring.master_key) {
        let detail = format!(
            "nothing was changed: the newest master key of this node is {}, which the cluster uses already. Add a new one \
             to the file of each node, and send SIGHUP",
            keyring.master_key
        );
        return Err(Problem::new(Slug::SecretConflict, detail).if_forced("only adds a data key"));
    }
    replace(&state, call, keyring, members).await
}

async fn reset(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    body::none(std::mem::take(&mut call.body), "the key is the last one in the file of the node").await?;
    let hop = call.query.hop()?;
    call.wanted.linearizable = true;
    let KeyStatus { keyring, members } = state.services().secrets.key_status(&call.wanted).await?;
    let refuse = |why: &str| Problem::new(Slug::SecretConflict, format!("nothing was changed: {why}"));
    let lost = keyring.ok_or_else(|| refuse("the cluster has no keyring yet"))?;
    if let Some((node, _)) = members.iter().find(|(_, keys)| keys.iter().flatten().any(|id| *id == lost.master_key)) {
        return Err(refuse(&format!(
            "the master key {} is not lost. Copy the file of node {node} to the others",
            lost.master_key
        )));
    }
    let keyring = state.services().secrets.keyring_after_loss(&lost);
    let keyring = keyring.map_err(|error| refused(error, call.caller(), &call.headers, &call.context, hop))?;
    replace(&state, call, keyring, members).await
}

/// Writes a keyring, if all members have its master key.
async fn replace(
    state: &HttpState,
    call: Call,
    keyring: Keyring,
    members: BTreeMap<NodeId, Option<Vec<String>>>,
) -> Result<Response, Problem> {
    let (is_forced, hop) = (call.query.is_true("force")?, call.query.hop()?);
    let lacking = members.iter().filter(|(_, keys)| !keys.iter().flatten().any(|id| *id == keyring.master_key));
    let lacking = Vec::from_iter(lacking.map(|(node, _)| format!("node {node}"))).join(", ");
    if !lacking.is_empty() && !is_forced {
        let detail = format!(
            "nothing was changed: the master key {} is not known to be on {lacking}. Add it to the file of each node, \
             and send SIGHUP",
            keyring.master_key
        );
        return Err(Problem::new(Slug::SecretConflict, detail).if_forced("makes the change anyway"));
    }
    let op = Op::set_resource(Keyring::NAME, None, &keyring);
    let applied = write(state, &call.headers, call.context, call.caller, hop, op).await?;
    match applied.outcome {
        Outcome::ResourceSet { record, .. } if record.body::<Keyring>() == keyring => {
            Ok(respond(Some(applied.revision), KeyStatus { keyring: Some(keyring), members }))
        }
        _ => Err(Problem::new(Slug::SecretConflict, "somebody else has changed the keys in the meantime: try again")),
    }
}

fn respond(version: Option<LogId>, KeyStatus { keyring, members }: KeyStatus) -> Response {
    let nodes = members.into_iter().map(|(node, master_keys)| wire::NodeKeys { node: node.0, master_keys }).collect();
    let data_keys = keyring.as_ref().map_or(0, |keyring| keyring.data_keys.into());
    shape::json(
        StatusCode::OK,
        version,
        &wire::Keyring { master_key: keyring.map(|it| it.master_key), data_keys, nodes },
    )
}
