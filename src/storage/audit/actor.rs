use std::sync::{Arc, Mutex};

use confman_core::base::limits::{AUDIT_EVENT_JSON_BYTES, PAGE_ITEMS_BYTES, limits};
use confman_core::base::{GroupId, Level, LogId, json_bytes};
use confman_core::host::{Direction, Host, StoreError, Work};
use confman_core::model::{
    Action, ApiKeyName, AuditEvent, Content, Digest, EventId, Grants, KeyState, Namespace, Role,
};
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::verifier::{self, Verification};
use crate::keys::{StateView, Views};

limits! {
    /// After this many events that the grants hide, a page merges the indexes of their namespaces, unless those are more.
    HIDDEN_BEFORE_INDEX: usize = 256;
    MERGED_NAMESPACES_MAX: usize = 64;
    /// The maximum number of waiting queries. A page takes well under a millisecond. Further clients have to retry
    /// later.
    INBOX_MAX: usize = 64;
    /// The number of events that are read at once while a page is built.
    STEP_EVENTS: usize = 64;
    /// The number of events that a page skips before it ends early, because they are not for its reader.
    HIDDEN_EVENTS_MAX: usize = 20_000;
    /// The maximum number of concurrent verifications. Each one reads the whole audit log.
    VERIFICATIONS_MAX: usize = 1;
}

/// A handle to the Audit actor. Cheap to clone.
#[derive(Clone)]
pub struct AuditHandle {
    inbox: mpsc::Sender<Msg>,
    /// Only the verifier writes it. The lock lets a check read it without a message.
    status: Arc<Mutex<AuditStatus>>,
    host: Host,
    views: Views,
    verifications: Arc<Semaphore>,
}

/// The progress of the background verification.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AuditStatus {
    /// The last event that was verified since this node started.
    pub verified_up_to: Option<EventId>,
    /// The number of verified events.
    pub events: u64,
}

/// An event with its values, if they are still kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    pub event: AuditEvent,
    pub old_value: AuditValue,
    pub new_value: AuditValue,
}

/// The value before or after an event. It is sent between nodes: the first two variants have the bytes of an optional
/// text, and the others exist from [`Level::PRIVATE_PAST`] on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuditValue {
    /// There is none, it was erased, or the history no longer has it.
    #[default]
    Absent,
    Plain(String),
    /// An earlier plain value of a secret.
    Concealed(String),
    /// A secret. Its digest is that of the encrypted form, and allows no guess.
    Encrypted,
}

impl AuditValue {
    fn of(content: Content, level: Level) -> AuditValue {
        let is_private = level >= Level::PRIVATE_PAST;
        match content.unconcealed() {
            Some(plain) if is_private => AuditValue::Concealed(plain.to_owned()),
            Some(plain) => AuditValue::Plain(plain.to_owned()),
            None if !content.is_sealed => AuditValue::Plain(content.value),
            None if is_private && !content.is_erased() => AuditValue::Encrypted,
            None => AuditValue::Absent,
        }
    }

    pub(super) fn text(&self) -> Option<&str> {
        match self {
            AuditValue::Plain(text) | AuditValue::Concealed(text) => Some(text),
            AuditValue::Absent | AuditValue::Encrypted => None,
        }
    }
}

/// A page of the audit log, newest events first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditPage {
    pub records: Vec<AuditRecord>,
    /// If there may be older events, they are before this one, which is not necessarily in the page.
    pub next: Option<EventId>,
    /// The last log entry in the view that this page was read from.
    pub applied: Option<LogId>,
}

/// Why a query failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuditError {
    /// Too many queries are waiting, or another verification is in progress. Retry later.
    #[error("too many audit queries are waiting, try again later")]
    Overloaded,
    /// The node is stopping.
    #[error("the node is stopping")]
    Stopped,
    /// The state could not be read.
    #[error("{0}")]
    State(#[from] StoreError),
}

impl AuditHandle {
    /// Starts the actor and the background verification, which stops the node if the chain is broken.
    pub fn start(host: &Host, group: GroupId, views: Views) -> AuditHandle {
        let (sender, inbox) = mpsc::channel(INBOX_MAX.get());
        let status = Arc::new(Mutex::new(AuditStatus::default()));
        host.spawn("audit", Actor { host: host.clone(), inbox, views: views.clone() }.run());
        host.spawn("audit-verify", verifier::run(host.clone(), group, views.clone(), Arc::downgrade(&status)));
        let verifications = Arc::new(Semaphore::new(VERIFICATIONS_MAX.get()));
        AuditHandle { inbox: sender, status, host: host.clone(), views, verifications }
    }

    /// How far the chain has been verified.
    pub fn status(&self) -> AuditStatus {
        *self.status.lock().expect("no panic under this lock")
    }

    /// The events of one namespace, or of all that `grants` allow to read, before `before`: newest first, at most
    /// `limit`, and fewer if their values fill a page, or if there are too many other events between them.
    pub async fn events(
        &self,
        namespace: Option<Namespace>,
        grants: Arc<Grants>,
        before: Option<EventId>,
        limit: usize,
    ) -> Result<AuditPage, AuditError> {
        let (reply, answer) = oneshot::channel();
        self.inbox.try_send(Msg { namespace, grants, before, limit, reply }).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => AuditError::Overloaded,
            mpsc::error::TrySendError::Closed(_) => AuditError::Stopped,
        })?;
        answer.await.map_err(|_| AuditError::Stopped)?
    }

    /// Verifies the whole chain as it is now, however long that takes. This runs in the caller's task, and ends with
    /// it. It is refused while another verification is in progress.
    pub async fn verify(&self) -> Result<Verification, AuditError> {
        let _turn = self.verifications.try_acquire().map_err(|_| AuditError::Overloaded)?;
        Ok(verifier::verify_all(&self.host, &self.views).await?)
    }
}

/// A query.
struct Msg {
    namespace: Option<Namespace>,
    grants: Arc<Grants>,
    before: Option<EventId>,
    limit: usize,
    reply: oneshot::Sender<Result<AuditPage, AuditError>>,
}

struct Actor {
    host: Host,
    inbox: mpsc::Receiver<Msg>,
    views: Views,
}

impl Actor {
    async fn run(mut self) {
        while let Some(query) = self.inbox.recv().await {
            // Skips the query if its caller is gone.
            if !query.reply.is_closed() {
                let Msg { namespace, grants, before, limit, reply } = query;
                let view = (self.views)();
                let page =
                    self.host.offload(Work::Read, move || page(&view, namespace.as_ref(), &grants, before, limit));
                drop(reply.send(page.await));
            }
        }
    }
}

fn page(
    view: &StateView,
    namespace: Option<&Namespace>,
    grants: &Grants,
    mut before: Option<EventId>,
    limit: usize,
) -> Result<AuditPage, AuditError> {
    let (mut records, mut bytes, mut hidden) = (Vec::new(), 0, 0);
    let view = &view.reading_ahead(Direction::Backward);
    let page = |records, next| Ok(AuditPage { records, next, applied: view.applied() });
    let mut granted = None;
    loop {
        // One more than needed, which shows whether there are more.
        let needed = limit + 1 - records.len();
        let events = match &granted {
            Some(namespaces) => view.audit_of_all_before(namespaces, before, needed.min(STEP_EVENTS.get()))?,
            None => view.audit_before(namespace, before, needed.max(hidden).min(STEP_EVENTS.get()))?,
        };
        let was_few = hidden < HIDDEN_BEFORE_INDEX.get();
        let Some(last) = events.last() else {
            return page(records, None);
        };
        let last = last.id;
        for event in events {
            if grants.require(Role::Reader, event.namespace.as_ref()).is_err() {
                hidden += 1;
                before = Some(event.id);
                continue;
            }
            if records.len() == limit {
                return page(records, before);
            }
            let id = event.id;
            let record = with_values(view, event)?;
            bytes += record.bytes();
            if bytes > PAGE_ITEMS_BYTES.get() && !records.is_empty() {
                return page(records, before);
            }
            records.push(record);
            before = Some(id);
        }
        if namespace.is_none() && was_few && hidden >= HIDDEN_BEFORE_INDEX.get() {
            granted = view.audited_within(grants, MERGED_NAMESPACES_MAX.get())?;
        }
        if granted.is_none() && hidden >= HIDDEN_EVENTS_MAX.get() {
            return page(records, Some(last));
        }
    }
}

impl AuditRecord {
    /// An event without values.
    pub fn bare(event: AuditEvent) -> AuditRecord {
        AuditRecord { event, old_value: AuditValue::Absent, new_value: AuditValue::Absent }
    }

    /// Keeps only the kinds of the values, which decide who gets their digests.
    pub fn without_texts(mut self) -> AuditRecord {
        for value in [&mut self.old_value, &mut self.new_value] {
            if let AuditValue::Plain(text) | AuditValue::Concealed(text) = value {
                *text = String::new();
            }
        }
        self
    }

    /// The maximum length of the record as JSON.
    pub fn bytes(&self) -> usize {
        let value = |value: &Option<String>| value.as_deref().map_or(0, json_bytes);
        let key = self.event.key.as_ref().map_or(0, |key| key.as_str().len());
        let namespace = self.event.namespace.as_ref().map_or(0, |namespace| namespace.as_str().len());
        let names = key + namespace + json_bytes(&self.event.actor);
        let request_id = json_bytes(self.event.request_id.as_str());
        let notes =
            self.event.notes.iter().map(|it| value(&it.change) + value(&it.override_reason) + value(&it.detail));
        let series = self.event.series().map_or(0, |_| r#","series":"0123456789abcdef""#.len());
        AUDIT_EVENT_JSON_BYTES
            + series
            + notes.sum::<usize>()
            + names
            + request_id
            + self.old_value.text().map_or(0, json_bytes)
            + self.new_value.text().map_or(0, json_bytes)
    }
}

/// Adds the values to an event of an entry or of an API key, if they are still kept.
pub fn with_values(view: &StateView, event: AuditEvent) -> Result<AuditRecord, StoreError> {
    let (Some(key), Some(namespace)) = (&event.key, &event.namespace) else {
        return Ok(with_api_key(view, event));
    };
    if !matches!(event.action, Action::ConfigSet | Action::ConfigDelete) {
        return Ok(with_api_key(view, event));
    }
    let value_at = |revision: Option<LogId>| -> Result<AuditValue, StoreError> {
        let Some(revision) = revision else { return Ok(AuditValue::Absent) };
        let state = view.read_key_state_of(namespace, key, revision.index)?;
        let state = state.filter(|state| state.revision() == revision).and_then(KeyState::live);
        Ok(state.map_or(AuditValue::Absent, |entry| AuditValue::of(entry.content, view.level())))
    };
    // In the order in which a page reads ahead.
    let (new_value, old_value) =
        (value_at(event.new_digest.map(|_| event.id.revision))?, value_at(event.old_revision)?);
    Ok(AuditRecord { event, old_value, new_value })
}

/// Adds what an API key may do, if the event is of one that still exists. All other events have no values.
fn with_api_key(view: &StateView, event: AuditEvent) -> AuditRecord {
    let is_of_api_key = matches!(event.action, Action::ApiKeyCreate | Action::ApiKeyRotate | Action::ApiKeyRevoke);
    let name = event.key.as_ref().filter(|_| is_of_api_key).and_then(|key| ApiKeyName::parse(key.as_str()).ok());
    let key = name.and_then(|name| view.api_keys().get(&name));
    // A later key may have the same name.
    let described = |digest: Option<Digest>| {
        let same = key.filter(|key| digest == Some(Digest::of_api_key(key)));
        same.map_or(AuditValue::Absent, |key| AuditValue::Plain(key.describe()))
    };
    let (old_value, new_value) = (described(event.old_digest), described(event.new_digest));
    AuditRecord { event, old_value, new_value }
}
