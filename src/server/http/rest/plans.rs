//! `POST /api/v1/plans`: makes a [plan] with the rights of the caller, and writes nothing.

use std::collections::BTreeSet;
use std::sync::Mutex;

use axum::http::StatusCode;
use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use confman_core::base::LogId;
use confman_core::base::limits::{PAGE_ITEMS_MAX, TXN_OPS_MAX, limits};
use confman_core::host::Work;
use confman_core::model::{ChangeRequest, ChangeState, Key, Labels, Namespace, PARENTS_MAX, Role};
use confman_core::wire::{self, PlanFile, PlanNote, PlanRequest, PlanRevert, Slug, TxnOp};
use confman_plans::formats::{self, Unreadable};
use confman_plans::plan::{
    self, Events, File, FileOptions, Goal, Listed, Pace, Revert, Secrets, Source, Unplanned, kind,
};
use confman_service::features::{ReadOptions, Reader};
use confman_service::replica::{Moment, PageRequest};
use confman_service::routing::{EntryQuery, Found};
use tokio::sync::SemaphorePermit;

use super::checks;
use super::past::parse_moment;
use super::reach::{self, Extent};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, answer, json, local};
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

limits! {
    FURTHER_REVISIONS_MAX: usize = 100;
    /// The revisions of a series that one revert takes back.
    SERIES_REVISIONS_MAX: usize = 10_000;
    /// The number of plans that a node makes at the same time. Each has all its entries in memory.
    pub(crate) PLANS_MAX: usize = 2;
    /// How long a request waits for its turn.
    TURN_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(10);
    /// What one plan reads. The first is also the number of its steps.
    ENTRIES_MAX: usize = 100_000;
    BYTES_MAX: usize = 64 << 20;
    READS_MAX: usize = 1000;
    /// What it reads of descendants in addition. A warning tells how many of them that covers.
    DESCENDANT_ENTRIES_MAX: usize = 200_000;
    DESCENDANT_READS_MAX: usize = 20_000;
    /// The items of a file, with those that are invalid, replaced, or of other Spring profiles.
    ITEMS_MAX: usize = 1 << 18;
    /// The names and values in the JSON of a request.
    BODY_NODES_MAX: usize = 2_000_000;
    /// The size of a response. It has each new value twice.
    RESPONSE_BYTES_MAX: usize = 160 << 20;
    /// The number of patterns of secrets, and of Spring profiles.
    OPTIONS_MAX: usize = 1000;
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "plan",
    summary: "Plan a change of many entries",
    description: "Compares a file, edits, a promotion, a rollback, a revert or new parents with the latest state. It returns the effective \
                  entries before and after, warnings, and the transactions to send. It writes nothing, and requires \
                  reader on the namespaces in the request. A plan reads at most 100,000 entries or 64 MiB.",
    // Its transactions have the secrets of the request.
    discloses: true,
    body: &[json::<PlanRequest>()],
    answers: &[answer(200, "The plan. An invalid file is one of its problems.", &[json::<wire::Plan>()])],
    problems: &[
        Slug::NotFound,
        Slug::Compacted,
        Slug::NotAMember,
        Slug::VersionNotReached,
        Slug::VersionUnknown,
        Slug::SecretUnavailable,
    ],
    ..local("POST", "/api/v1/plans", Access::Somewhere(Role::Reader), |s, c| Box::pin(post(s, c)))
}];

const EXAMPLE: &str = r#"{"namespace":"a","edits":[{"key":"k","set":{"value":"..."}},{"key":"old"}]}"#;

async fn post(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let host = state.host();
    let mut request: PlanRequest =
        body::json_within(host, &call.headers, std::mem::take(&mut call.body), EXAMPLE, BODY_NODES_MAX.get()).await?;
    let reader = call.reader(&state).linearizable().await?;
    if let Some(ops) = take_check(&mut request)? {
        let is_upgraded = state.main().level() >= confman_core::base::Level::KEPT_KINDS;
        let secrets = if is_upgraded { Secrets::Given } else { Secrets::GivenBeforeUpgrade };
        let warnings = checks::warnings(&state, &reader, ops, secrets).await?;
        return Ok(shape::json(StatusCode::OK, None, &wire::Plan { warnings, ..wire::Plan::default() }));
    }
    if let Some(outline) = take_outline(&mut request)? {
        let warnings = Box::pin(reach::warnings(&state, &reader, outline, Extent::AfterTurn)).await?;
        return Ok(shape::json(StatusCode::OK, None, &wire::Plan { warnings, ..wire::Plan::default() }));
    }
    for namespace in request.namespace.iter().chain(request.promote.iter().map(|promotion| &promotion.from)) {
        reader.require(&namespace_of(namespace)?)?;
    }
    if let Some(revert) = &request.revert {
        let revision = reverted_revision(&request, revert)?;
        if revert.events_only {
            let mut written = reader.events_of(revision).await?;
            if let (true, Some(event)) = (revert.series, written.events.iter().find(|event| event.series.is_some())) {
                written.series = series_of(&reader, event).await?.iter().map(LogId::to_string).collect();
            }
            let plan = wire::Plan { written: Some(written), ..wire::Plan::default() };
            return Ok(shape::json(StatusCode::OK, None, &plan));
        }
    }
    let _turn = turn(&state).await?;
    let goal = match host.offload(Work::Compute, move || goal(request)).await? {
        Ok(goal) => goal,
        Err(unreadable) => return Ok(shape::json(StatusCode::OK, None, &of_unreadable(unreadable))),
    };
    let left = Budget { reads: READS_MAX.get(), entries: ENTRIES_MAX.get(), bytes: BYTES_MAX.get() };
    let source = Node { state: &state, reader, left: Mutex::new(left) };
    let plan = plan::make(&source, goal, Pace::Atomic).await.map_err(|unplanned| match unplanned {
        Unplanned::Unread(problem) => problem,
        Unplanned::NoRevision(revision) => {
            Problem::new(Slug::NotFound, format!("no revision {revision} has changed anything that this key may read"))
        }
        Unplanned::NoNamespace(path) => Problem::new(Slug::NotFound, format!("the namespace {path} does not exist")),
    })?;
    let json = host.offload(Work::Compute, move || encode(plan)).await?;
    Ok(shape::json_bytes(StatusCode::OK, None, json))
}

/// Waits until this node makes fewer than [`PLANS_MAX`] plans.
pub(super) async fn turn(state: &HttpState) -> Result<SemaphorePermit<'_>, Problem> {
    let host = state.host();
    let turn = host.until(host.clock.now().after(TURN_TIMEOUT.get()), state.plans().acquire()).await;
    let busy = || Problem::new(Slug::Overloaded, "this node is busy with other plans").retry_later();
    turn.and_then(Result::ok).ok_or_else(busy)
}

fn take_outline(request: &mut PlanRequest) -> Result<Option<Vec<wire::PlanOutline>>, Problem> {
    let Some(outline) = request.outline.take() else { return Ok(None) };
    let namespaces: BTreeSet<_> = outline.iter().map(|part| &part.namespace).collect();
    if *request != PlanRequest::default() || namespaces.len() < outline.len() {
        return Err(Problem::invalid("`outline` has each namespace once, and is the only member"));
    }
    outline.iter().filter_map(|part| part.parents.as_deref()).try_for_each(check_parents)?;
    Ok(Some(outline))
}

fn check_parents(parents: &[String]) -> Result<(), Problem> {
    if parents.len() > PARENTS_MAX {
        return Err(Problem::invalid(format!("a namespace has at most {PARENTS_MAX} parents")));
    }
    parents.iter().try_for_each(|parent| namespace_of(parent).map(drop))
}

/// The operations of a request that asks only for warnings.
fn take_check(request: &mut PlanRequest) -> Result<Option<Vec<TxnOp>>, Problem> {
    let Some(ops) = request.check.take() else { return Ok(None) };
    if *request != PlanRequest::default() || !(1..=TXN_OPS_MAX).contains(&ops.len()) {
        return Err(Problem::invalid(format!("`check` has 1 to {TXN_OPS_MAX} operations, and is the only member")));
    }
    for labels in ops.iter().filter_map(|op| op.clone().into_new_value().2?.labels) {
        Labels::try_from(labels).map_err(|error| Problem::invalid(error.to_string()))?;
    }
    Ok(Some(ops))
}

fn reverted_revision(request: &PlanRequest, revert: &PlanRevert) -> Result<LogId, Problem> {
    if !matches!(request, PlanRequest { file: None, edits: None, promote: None, rollback: None, parents: None, .. }) {
        return Err(not_one_goal());
    }
    revert.revision.parse().map_err(|_| Problem::invalid("`revision` is one revision, like 5:42"))
}

async fn series_of(reader: &Reader<'_>, event: &wire::AuditEvent) -> Result<Vec<LogId>, Problem> {
    let max = SERIES_REVISIONS_MAX.get();
    let revisions = reader.series_of(event, max + 1).await?;
    if revisions.len() > max {
        let detail = format!("the series of {} has more than {max} revisions: revert them in parts", event.revision);
        return Err(Problem::new(Slug::PayloadTooLarge, detail));
    }
    Ok(revisions)
}

fn not_one_goal() -> Problem {
    Problem::invalid(format!("send one of file, edits, promote, rollback, revert, parents and check, like {EXAMPLE}"))
}

fn encode(plan: plan::Plan) -> Result<Vec<u8>, Problem> {
    let max = RESPONSE_BYTES_MAX.get();
    let bytes = plan.json_bytes(max).ok_or_else(|| {
        Problem::new(
            Slug::PayloadTooLarge,
            format!("the plan has more than {} MiB of JSON: use the command line", max >> 20),
        )
    })?;
    let mut json = Vec::with_capacity(bytes);
    serde_json::to_writer(&mut json, &plan.into_wire()).expect("plain data with string keys");
    Ok(json)
}

fn goal(request: PlanRequest) -> Result<Result<Goal, Unreadable>, Problem> {
    if let Some(revert) = &request.revert {
        let also = revert.also.iter().map(|text| text.parse().ok()).collect::<Option<Vec<LogId>>>();
        let also = also.filter(|all| all.len() <= FURTHER_REVISIONS_MAX.get());
        let also = also.ok_or_else(|| Problem::invalid("`also` has up to 100 revisions, like 5:42"))?;
        return Ok(Ok(Goal::Revert(Revert {
            revisions: also.into_iter().chain([reverted_revision(&request, revert)?]).collect(),
            within: request.namespace,
            includes_series: revert.series,
            includes_secrets: revert.secrets,
            by_revision: revert.by_revision,
            ..Revert::default()
        })));
    }
    let PlanRequest { namespace, file, edits, promote, rollback, parents, .. } = request;
    let target = || namespace.clone().ok_or_else(|| Problem::invalid("invalid body: missing field `namespace`"));
    if let Some(parents) = parents {
        check_parents(&parents)?;
        let is_alone = file.is_none() && edits.is_none() && promote.is_none() && rollback.is_none();
        return if is_alone { Ok(Ok(Goal::Parents(target()?, parents))) } else { Err(not_one_goal()) };
    }
    Ok(Ok(match (file, edits, promote, rollback) {
        (Some(file), None, None, None) => return Ok(read(file, namespace)?.map(|file| Goal::Files(vec![file]))),
        (None, Some(edits), None, None) if edits.len() > ENTRIES_MAX.get() => return Err(too_large()),
        (None, Some(edits), None, None) => {
            for labels in edits.iter().filter_map(|edit| edit.set.as_ref()?.labels.clone()) {
                Labels::try_from(labels).map_err(|error| Problem::invalid(error.to_string()))?;
            }
            Goal::Edits(target()?, edits)
        }
        (None, None, Some(promotion), None) if Some(&promotion.from) == namespace.as_ref() => {
            return Err(Problem::invalid("a promotion copies from one namespace to another"));
        }
        (None, None, Some(promotion), None) if promotion.keys.len() > ENTRIES_MAX.get() => return Err(too_large()),
        (None, None, Some(promotion), None) => Goal::Promotion(target()?, promotion),
        (None, None, None, Some(rollback)) if rollback.to.is_empty() => return Err(Problem::invalid("`to` is empty")),
        (None, None, None, Some(rollback)) => Goal::Rollback(target()?, rollback),
        _ => return Err(not_one_goal()),
    }))
}

fn read(file: PlanFile, namespace: Option<String>) -> Result<Result<File, Unreadable>, Problem> {
    let PlanFile {
        name,
        text,
        base64,
        format,
        prefix,
        separator,
        spring_profiles,
        prune,
        allow_empty,
        secret_keys,
        ..
    } = file;
    let bytes = match (text, base64) {
        (Some(text), None) => text.into_bytes(),
        (None, Some(text)) => BASE64.decode(text).map_err(|_| Problem::invalid("invalid base64"))?,
        _ => return Err(Problem::invalid("a file has either text or base64")),
    };
    let named = |name: String| {
        let all = formats::Source::SELECTABLE.map(formats::Source::name).join(", ");
        formats::Source::named(&name).ok_or_else(|| Problem::invalid(format!("format is one of {all}")))
    };
    let is_name = |text: &String| text.len() <= formats::KEY_BYTES_MAX;
    let lists = [&spring_profiles, &secret_keys];
    if lists.iter().any(|list| list.len() > OPTIONS_MAX.get())
        || !lists.into_iter().flatten().chain([&prefix]).chain(&separator).all(is_name)
    {
        let max = OPTIONS_MAX.get();
        return Err(Problem::invalid(format!(
            "a file has at most {max} patterns or profiles, and no option is longer than a key"
        )));
    }
    let (name, format) = (name.map(Into::into), format.map(named).transpose()?);
    let options = FileOptions {
        name,
        format,
        namespace,
        prefix,
        separator,
        profiles: spring_profiles,
        prune,
        allow_empty,
        secret_keys,
        items_max: Some(ITEMS_MAX.get()),
        ..Default::default()
    };
    match File::read(&bytes, options) {
        Ok(File { parsed, .. })
            if parsed.lines.len() + parsed.problems.count() + parsed.secrets.len() > ENTRIES_MAX.get() =>
        {
            Err(too_large())
        }
        Err(Unreadable { what, is_too_large: true, .. }) => {
            Err(Problem::new(Slug::PayloadTooLarge, format!("{what}: divide it into several files")))
        }
        read => Ok(read),
    }
}

fn of_unreadable(Unreadable { what, advice, .. }: Unreadable) -> wire::Plan {
    let numbered = what.strip_prefix("line ").and_then(|rest| rest.split_once(": "));
    let (line, what) =
        numbered.and_then(|(line, what)| Some((Some(line.parse().ok()?), what))).unwrap_or((None, &what));
    let message = advice.map_or(what.to_owned(), |advice| format!("{what}. {advice}"));
    let problem = PlanNote { kind: kind::FILE.to_owned(), message, line, ..PlanNote::default() };
    wire::Plan { problems: vec![problem], ..wire::Plan::default() }
}

pub(super) fn namespace_of(path: &str) -> Result<Namespace, Problem> {
    Namespace::parse(path).map_err(|error| Problem::invalid(error.to_string()))
}

fn too_large() -> Problem {
    let (entries, megabytes, reads) = (ENTRIES_MAX.get(), BYTES_MAX.get() >> 20, READS_MAX.get());
    let detail =
        format!("a plan has at most {entries} entries or {megabytes} MiB, from {reads} reads: use the command line");
    Problem::new(Slug::PayloadTooLarge, detail)
}

/// This node as the source of one plan.
pub(super) struct Node<'a> {
    state: &'a HttpState,
    reader: Reader<'a>,
    /// The reads of one plan share it, hence the lock.
    left: Mutex<Budget>,
}

/// What a plan may still read.
struct Budget {
    reads: usize,
    entries: usize,
    bytes: usize,
}

impl<'a> Node<'a> {
    /// A source for a whole family, which may read as much as a plan with its descendants.
    pub(super) fn of_family(state: &'a HttpState, reader: Reader<'a>) -> Node<'a> {
        let reads = READS_MAX.get() + DESCENDANT_READS_MAX.get();
        let entries = ENTRIES_MAX.get() + DESCENDANT_ENTRIES_MAX.get();
        Node { state, reader, left: Mutex::new(Budget { reads, entries, bytes: BYTES_MAX.get() }) }
    }

    /// Counts one read.
    fn spend(&self, entries: usize, bytes: usize) -> Result<(), Problem> {
        let mut left = self.left.lock().expect("no holder of this lock can panic");
        if left.reads == 0 || left.entries < entries || left.bytes < bytes {
            return Err(too_large());
        }
        *left = Budget { reads: left.reads - 1, entries: left.entries - entries, bytes: left.bytes - bytes };
        Ok(())
    }

    fn moment(&self, namespace: &Namespace, at: &str) -> Result<Option<Moment>, Problem> {
        let group = self.state.groups().group_of(namespace);
        (!at.is_empty()).then(|| parse_moment(at, "`to`", group)).transpose()
    }
}

impl Source for Node<'_> {
    type Error = Problem;

    async fn namespaces(&self) -> Result<Option<Vec<wire::Namespace>>, Problem> {
        match self.relatives(&[]).await {
            Err(problem) if problem.slug.status() == 503 && self.state.groups().splits() > 0 => Ok(None),
            listed => listed.map(Some),
        }
    }

    /// Without names, it lists all.
    async fn relatives(&self, named: &[String]) -> Result<Vec<wire::Namespace>, Problem> {
        let related = named.iter().map(|path| namespace_of(path)).collect::<Result<BTreeSet<_>, _>>()?;
        let (mut all, mut cursor) = (Vec::new(), None::<String>);
        loop {
            let page = PageRequest { limit: PAGE_ITEMS_MAX, cursor: cursor.as_deref() };
            let (_, found, next) = self.reader.related_namespaces("", related.clone(), page).await?;
            self.spend(0, found.iter().map(|it| it.path.len() + it.description.len() + it.owner.len()).sum())?;
            all.extend(found);
            cursor = next;
            if cursor.is_none() {
                return Ok(all);
            }
        }
    }

    async fn reach(&self, outline: Vec<wire::PlanOutline>) -> Result<Vec<PlanNote>, Problem> {
        Box::pin(reach::warnings(self.state, &self.reader, outline, Extent::InTurn)).await
    }

    async fn namespace(&self, path: &str) -> Result<Option<wire::Namespace>, Problem> {
        self.spend(0, 0)?;
        let (_, found, _) = self.reader.namespaces(path, PageRequest { limit: 1, cursor: None }).await?;
        Ok(found.into_iter().find(|namespace| namespace.path == path))
    }

    async fn entries(&self, namespace: &str, at: &str, is_effective: bool) -> Result<Listed, Problem> {
        let (namespace, mut listed) = (namespace_of(namespace)?, Listed::default());
        let at = self.moment(&namespace, at)?;
        let mut query = EntryQuery { at, is_effective, ..EntryQuery::all(namespace.clone()) };
        loop {
            let page = self.reader.entries(&query).await?;
            self.spend(
                page.entries.len(),
                page.entries.iter().map(|it| it.key.as_str().len() + it.content.text_bytes()).sum(),
            )?;
            listed.entries.extend(page.entries.into_iter().map(|entry| Reader::masked(entry, &namespace)));
            (query.at, query.after) = (Some(Moment::Revision(page.revision)), page.next);
            if query.after.is_none() {
                return Ok(Listed { revision: page.revision.to_string(), ..listed });
            }
        }
    }

    async fn secret(&self, namespace: &str, key: &str, at: &str) -> Result<Option<wire::Entry>, Problem> {
        let (namespace, key) =
            (namespace_of(namespace)?, Key::parse(key).map_err(|error| Problem::invalid(error.to_string()))?);
        let options = ReadOptions { at: self.moment(&namespace, at)?, is_effective: false };
        self.spend(0, 0)?;
        let Some(entry) = self.reader.entry(&namespace, &key, options).await?.value else { return Ok(None) };
        let plain = self.reader.plain(&entry).await?;
        Ok(Some(Reader::masked(entry, &namespace).revealed(plain)))
    }

    async fn events(&self, revision: LogId) -> Result<Events, Problem> {
        let found = self.reader.events_of(revision).await?;
        // Only a series can have any number of revisions.
        if found.events.iter().any(|event| event.series.is_some()) {
            self.spend(found.events.len(), 0)?;
        }
        Ok(Events { readable: found.events, is_incomplete: found.incomplete })
    }

    async fn series(&self, event: &wire::AuditEvent) -> Result<Vec<LogId>, Problem> {
        series_of(&self.reader, event).await
    }

    async fn live_since(&self, change: &str) -> Result<Option<LogId>, Problem> {
        let (_, mut page) = self.reader.resource::<ChangeRequest>(change).await?;
        let Some(Found::Change(_, view)) = page.found.pop() else { return Ok(None) };
        Ok(match view.change.state {
            ChangeState::Published | ChangeState::Unconfirmed => view.change.published.map(|(revision, _)| revision),
            _ => None,
        })
    }

    fn begin_descendants(&self) {
        *self.left.lock().expect("no holder of this lock can panic") =
            Budget { reads: DESCENDANT_READS_MAX.get(), entries: DESCENDANT_ENTRIES_MAX.get(), bytes: BYTES_MAX.get() };
    }

    fn is_over_budget(problem: &Problem) -> bool {
        problem.slug == Slug::PayloadTooLarge
    }

    fn is_compacted(problem: &Problem) -> bool {
        problem.slug == Slug::Compacted
    }

    fn is_erased(problem: &Problem) -> bool {
        problem.members.contains_key("erased")
    }

    fn is_forbidden(problem: &Problem) -> bool {
        problem.slug == Slug::Forbidden
    }

    async fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        self.state.host().offload(Work::Compute, work).await
    }
}
