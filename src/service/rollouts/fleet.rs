//! Collects the reports of all nodes, and reads what their instances should run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogId, NodeId};
use confman_core::model::{Fate, Namespace, Qualifier, StageId};
use futures_util::future::{join_all, try_join};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};

use super::canaries::{Candidate, Eligibility, RolloutView};
use super::collected::{CollectedReports, NodeReports};
use super::counts::{self, FleetCounts, Guard};
use super::offer::Followed;
use super::pages::{self, InstancePage, Listing};
use super::pick::LabelFilter;
use super::published_failures::{self, Failure, Suspects};
use super::refill::is_recovering;
use super::report::InstanceKey;
use super::restarts::{self, Restarts};
use super::status::{CanaryTarget, Target, Targets};
use super::store::ReportQuery;
use super::turnover::is_between_workers;
use super::{Rollouts, objection};
use crate::replica::ReadError;
use crate::routing::Wanted;

limits! {
    /// A node that responds at all usually does so within this time.
    RESPONSE_TIME: Duration = Duration::from_millis(500);
    /// The instances of a node that has just failed report to another one within this time.
    MOVE_TIME: Duration = Duration::from_secs(1);
}

/// What the instances that report follow, by their principals.
pub(crate) type Selections = BTreeMap<Followed, BTreeSet<String>>;

impl Rollouts {
    /// The revision that was read, and a page of the instances of a namespace.
    pub(crate) async fn list_instances(
        &self,
        namespace: &Namespace,
        wanted: &Wanted,
        after: Option<InstanceKey>,
        limit: usize,
    ) -> Result<(LogId, InstancePage), ReadError> {
        // One more instance shows whether there is a next page.
        let query = ReportQuery { namespaces: [namespace.clone()].into(), after, limit: limit + 1 };
        // A silent node must not delay the refusal of a read that misses its timeout.
        let (position, collected) = try_join(self.position(namespace, wanted), self.collect(query).map(Ok)).await?;
        let targets = self.targets(&collected).await?;
        let listing = Listing { collected: &collected, targets: &targets, limit };
        Ok((position.revision, listing.instances()))
    }

    /// A page of the canaries of a change request, in the namespaces that the client may read.
    pub(crate) async fn list_canaries(
        &self,
        home: &Namespace,
        id: &str,
        may_read: impl Fn(&Namespace) -> bool,
        after: Option<InstanceKey>,
        limit: usize,
        wanted: &Wanted,
    ) -> Result<InstancePage, ReadError> {
        let now = self.host().clock.wall();
        let Some(rollout) = self.fetch_rollout(home, id, &wanted.only_timeout()).await? else {
            return Ok(InstancePage::default());
        };
        let mut readable = rollout.namespaces();
        readable.retain(may_read);
        let collected = self.collect(ReportQuery::all(readable.clone())).await;
        let eligibility = self.eligibility(&rollout, &collected).await?;
        let is_listed = |key: &InstanceKey| readable.contains(&key.namespace) && Some(key) > after.as_ref();
        let listing = Listing { collected: &collected, targets: &eligibility.targets, limit };
        let mut page = listing.canaries(&rollout, rollout.canaries().filter(|canary| is_listed(&canary.key)), now);
        if !rollout.reached.is_empty() {
            page.reporting = Some(pages::summarize(&rollout, &eligibility.affected(&rollout, &collected)));
        }
        Ok(page)
    }

    /// The newest state of a change request, if it has stages. Without them, publishing waits for no reports.
    async fn fetch_with_stages(&self, home: &Namespace, id: &str) -> Result<Option<RolloutView>, ReadError> {
        let newest = Wanted { linearizable: true, ..Wanted::default() };
        let rollout = self.fetch_rollout(home, id, &newest).await?;
        Ok(rollout.filter(|rollout| rollout.plan.as_ref().is_some_and(|plan| !plan.stages.is_empty())))
    }

    /// Why the stages of a change request cannot begin: an objection, or no instance could be a canary of the first one.
    pub(crate) async fn obstacle(&self, home: &Namespace, id: &str) -> Result<Option<Qualifier>, ReadError> {
        let Some(rollout) = self.fetch_with_stages(home, id).await? else { return Ok(None) };
        // One slow node must not delay a rollout that the other nodes have canaries for: the leader checks all reports
        // again before it picks. A refusal needs the patient look, because all instances may report to that node.
        let query = ReportQuery::all(rollout.namespaces());
        let collected = self.collect_promptly(&query).await;
        match self.obstacle_in(&rollout, &collected).await? {
            Some(_) if !collected.unreachable.is_empty() => {
                self.obstacle_in(&rollout, &self.collect(query).await).await
            }
            obstacle => Ok(obstacle),
        }
    }

    async fn obstacle_in(
        &self,
        rollout: &RolloutView,
        collected: &CollectedReports,
    ) -> Result<Option<Qualifier>, ReadError> {
        let mut candidates = self.eligibility(rollout, collected).await?.affected(rollout, collected);
        if let Some(objection) = objection::find(rollout, &candidates) {
            return Ok(Some(Qualifier::Objection(objection)));
        }
        candidates.retain(|candidate| rollout.is_evidence(candidate));
        let mut labels = LabelFilter::new(rollout, StageId { rollout: LogId::default(), number: 1 }, collected);
        let has_canary = candidates.iter().any(|candidate| labels.admits(candidate.key, candidate.processes));
        Ok((!has_canary).then_some(Qualifier::NoInstances))
    }

    /// The selections of the instances of these namespaces that run, or that keep crashing.
    pub(crate) async fn selections(&self, namespaces: BTreeSet<Namespace>) -> Selections {
        let query = ReportQuery::all(namespaces);
        let mut collected = self.collect(query.clone()).await;
        if collected.instances.is_empty() && !collected.unreachable.is_empty() {
            self.host().sleep(MOVE_TIME.get()).await;
            collected = self.collect(query).await;
        }
        let mut selections = Selections::new();
        for (key, processes) in &collected.instances {
            let is_present =
                processes.alive().next().is_some() || processes.keep_crashing() || is_between_workers(processes);
            for report in processes.reports().filter(|report| is_present && report.is_fresh()) {
                selections.entry(report.followed.clone()).or_default().insert(key.id.principal.clone());
            }
        }
        selections
    }

    /// Whether it is certain that no instance could vouch for a change request, whichever labels its stages name.
    pub(crate) async fn lacks_evidence(&self, home: &Namespace, id: &str) -> Result<bool, ReadError> {
        let Some(rollout) = self.fetch_with_stages(home, id).await? else { return Ok(false) };
        let query = ReportQuery::all(rollout.namespaces());
        let mut collected = self.collect_promptly(&query).await;
        if !collected.unreachable.is_empty() && !self.has_evidence(&rollout, &collected).await? {
            collected = self.collect(query).await;
        }
        Ok(collected.unreachable.is_empty() && !self.has_evidence(&rollout, &collected).await?)
    }

    async fn has_evidence(&self, rollout: &RolloutView, collected: &CollectedReports) -> Result<bool, ReadError> {
        // An instance that checks nothing counts here: its owner can give it a check.
        let candidates = self.eligibility(rollout, collected).await?.affected(rollout, collected);
        let was_unaffected = |candidate: &Candidate<'_>| rollout.record(candidate.key).fate() == Some(Fate::Unaffected);
        // The last attempt may be the reason why no instance reports.
        let has_failed = rollout.canaries().any(|canary| canary.record.fate().is_some_and(Fate::is_failure));
        let is_down =
            collected.instances.iter().any(|(key, processes)| rollout.admits(key) && is_recovering(processes));
        Ok(has_failed || is_down || !candidates.iter().all(was_unaffected))
    }

    /// Asks all members where instances may fail. That spares them from sending the reports of healthy namespaces.
    pub(crate) async fn suspects(&self) -> Suspects {
        let mut suspects = Suspects::default();
        let members = self.members();
        let found = join_all(members.iter().map(|node| self.fetch_suspects(*node))).await;
        for (node, namespaces) in members.into_iter().zip(found) {
            if let Some(namespaces) = namespaces {
                suspects.namespaces.extend(namespaces);
            } else {
                suspects.unreachable.insert(node);
            }
        }
        suspects
    }

    /// The instances of these namespaces that fail, and those that need a restart. It skips the `unreachable` nodes, and adds
    /// those that do not respond.
    pub(crate) async fn failures(
        &self,
        namespaces: BTreeSet<Namespace>,
        unreachable: &mut BTreeSet<NodeId>,
    ) -> Result<(Vec<Failure>, BTreeMap<Vec<String>, Restarts>), ReadError> {
        let nodes = self.members().into_iter().filter(|node| !unreachable.contains(node)).collect();
        let asked_at = self.host().clock.wall();
        let reports = self.collect_from(nodes, ReportQuery::all(namespaces)).await;
        // The ages of reports are from the responses. A failure must not seem earlier than its cause.
        let now = self.host().clock.wall().min(asked_at.after(RESPONSE_TIME.get()));
        unreachable.extend(&reports.unreachable);
        Ok((published_failures::failures(&reports, &self.targets(&reports).await?, now), restarts::by_keys(&reports)))
    }

    /// Counts the instances of these namespaces, and looks for processes from before a revision.
    pub(crate) async fn count_instances(
        &self,
        guards: &BTreeMap<Namespace, Guard>,
        revision: Option<LogId>,
    ) -> Result<FleetCounts, ReadError> {
        let reports = self.collect(ReportQuery::all(guards.keys().cloned().collect())).await;
        Ok(counts::count(&reports, &self.targets(&reports).await?, guards, revision))
    }

    /// Asks all members for their reports.
    pub(super) async fn collect(&self, query: ReportQuery) -> CollectedReports {
        self.collect_from(self.members(), query).await
    }

    async fn collect_from(&self, nodes: Vec<NodeId>, query: ReportQuery) -> CollectedReports {
        let responses = join_all(nodes.iter().map(|node| self.fetch_reports(*node, &query))).await;
        self.merge(nodes.into_iter().zip(responses).collect(), query.limit).await
    }

    /// Like [`Rollouts::collect`], but once a majority has responded, it waits only briefly for the others.
    async fn collect_promptly(&self, query: &ReportQuery) -> CollectedReports {
        let mut responses: BTreeMap<NodeId, Option<NodeReports>> =
            self.members().into_iter().map(|node| (node, None)).collect();
        let ask = |&node| self.fetch_reports(node, query).map(move |response| (node, response));
        let mut pending: FuturesUnordered<_> = responses.keys().map(ask).collect();
        while 2 * responses.values().flatten().count() <= responses.len()
            && let Some((node, response)) = pending.next().await
        {
            responses.insert(node, response);
        }
        let deadline = self.host().clock.now().after(RESPONSE_TIME.get());
        while let Some(Some((node, response))) = self.host().until(deadline, pending.next()).await {
            responses.insert(node, response);
        }
        self.merge(responses.into_iter().collect(), query.limit).await
    }

    async fn merge(&self, responses: Vec<(NodeId, Option<NodeReports>)>, limit: usize) -> CollectedReports {
        let reports = responses.iter().filter_map(|(_, response)| response.as_ref());
        let bytes = reports.map(|response| size_of_val(&response.reports[..])).sum();
        self.host().compute(bytes, move || CollectedReports::merge(responses, limit)).await
    }

    pub(super) async fn eligibility(
        &self,
        rollout: &RolloutView,
        collected: &CollectedReports,
    ) -> Result<Eligibility, ReadError> {
        let targets = self.targets(collected).await?;
        let mut selections = BTreeSet::new();
        for (_, processes) in collected.instances.iter().filter(|(key, _)| rollout.admits(key)) {
            selections.extend(processes.reports().filter(|report| report.is_fresh()).map(|report| &report.followed));
        }
        let affected = self.fetch_affected(rollout, selections.into_iter().cloned().collect()).await?;
        Ok(Eligibility { targets, affected })
    }

    /// The targets are read after the reports, so that a process that is ahead of this node hardly ever looks outdated.
    async fn targets(&self, collected: &CollectedReports) -> Result<Targets, ReadError> {
        let mut targets = Targets::default();
        for followed in Targets::needed_for(collected) {
            let mut position = self.position(&followed.namespace, &Wanted::default()).await?;
            let audience = self.audience(followed, &mut position).await?;
            let for_canaries = audience.rollout.map(|rollout| {
                let version = followed.version(&position.stamp, Some(rollout), self.cluster_key());
                CanaryTarget { audience, version }
            });
            let published_version = followed.version(&position.stamp, None, self.cluster_key());
            targets.by_selection.insert(followed.clone(), Target { published_version, for_canaries });
        }
        Ok(targets)
    }
}
