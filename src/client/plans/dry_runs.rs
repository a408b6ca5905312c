//! Lets the cluster check a plan without writing it, and so learns what needs a review.

use std::collections::BTreeSet;

use confman_core::wire::{DraftRequest, Role, Settings, Slug, TxnOp, TxnRequest};
use confman_plans::plan::{Plan, Route, Write, is_within};

use super::Refused;
use crate::{Client, Error};

/// When a plan is proposed instead of written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Review {
    Never,
    /// Where a policy wants approvals.
    IfNeeded,
    Always,
}

/// The dry runs of one plan.
pub struct DryRuns<'a> {
    client: &'a Client,
    plan: &'a Plan,
    /// Whether nothing will be written. The caller may then be a reader.
    is_check: bool,
    /// The namespaces of the plan that the caller may only read.
    read_only: BTreeSet<&'a str>,
    /// Whether the caller proposes [several change requests](Plan::drafts) if one cannot hold the steps.
    pub may_divide: bool,
    /// What could not be checked, and why.
    pub unchecked: BTreeSet<String>,
    /// Whether a policy requires stages for one of the transactions. It remains among the writes of the route.
    pub needs_stages: bool,
}

/// What dry runs say about some transactions.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Direct,
    Review,
    /// The namespaces are in several Raft groups.
    Apart,
}

impl<'a> DryRuns<'a> {
    pub fn new(client: &'a Client, plan: &'a Plan, is_check: bool) -> DryRuns<'a> {
        DryRuns {
            client,
            plan,
            is_check,
            read_only: BTreeSet::new(),
            may_divide: false,
            unchecked: BTreeSet::new(),
            needs_stages: false,
        }
    }

    /// Whether the caller may write nothing of the plan. Known after [`DryRuns::route`].
    pub fn is_of_reader(&self) -> bool {
        self.read_only.len() == self.plan.namespaces().len()
    }

    /// A plan that fits into one transaction is written or proposed as a whole. Of a larger one, only the namespaces that
    /// need a review are proposed.
    pub async fn route(&mut self, review: Review) -> Result<Route, Refused> {
        let plan = self.plan;
        // Only a check may come from a reader.
        let me = if self.is_check { Some(self.client.me().await.map_err(Refused::Entries)?) } else { None };
        let allows = |namespace: &str, writes: bool| {
            let mut grants = me.iter().flat_map(|me| &me.grants).filter(|grant| !writes || grant.role != Role::Reader);
            me.is_none() || grants.any(|grant| grant.prefix.as_ref().is_none_or(|prefix| is_within(namespace, prefix)))
        };
        self.read_only = plan.namespaces().into_iter().filter(|namespace| !allows(namespace, true)).collect();
        if let Some(first) = self.read_only.first() {
            let others = if self.read_only.len() > 1 { " and others" } else { "" };
            self.unchecked
                .insert(format!("what only a write to {first}{others} would show: your key may not write there"));
        }

        let route = self.entries(review).await?;
        for write in &route.writes {
            if let Write::Settings(namespace, new) = write {
                self.settings(namespace, new).await.map_err(|error| Refused::Settings(namespace.clone(), error))?;
            }
        }
        let drafts = if self.may_divide { plan.drafts(&route.draft).changes } else { vec![route.draft.clone()] };
        if self.is_check || drafts.len() > 1 || plan.notes.empties_namespace {
            for steps in drafts {
                self.draft(&steps).await.map_err(Refused::Entries)?;
            }
        }
        let mut tops = plan.namespaces().into_iter().filter_map(|namespace| namespace.split('/').next());
        if route.batches().count() > 1
            && let Some(top) = tops.find(|top| !allows(top, false))
        {
            self.unchecked
                .insert(format!("a quota of {top} against all transactions together: your key may not read it"));
        }
        Ok(route)
    }

    async fn entries(&mut self, review: Review) -> Result<Route, Refused> {
        let (plan, all) = (self.plan, BTreeSet::from_iter(self.plan.namespaces()));
        let (whole, steps) = (plan.direct(false), Vec::from_iter(0..plan.steps.len()));
        let verdict = self.transactions(&whole, review).await?;
        let is_apart = verdict == Verdict::Apart;
        let route = match review {
            Review::Always => Route { draft: steps, ..Route::default() },
            _ if verdict == Verdict::Direct => return Ok(whole),
            _ if !is_apart && whole.batches().count() == 1 => plan.route(&all, false),
            _ => {
                let mut reviewed = BTreeSet::new();
                let mut steps = steps;
                steps.sort_by_key(|n| &plan.steps[*n].namespace);
                for own in steps.chunk_by(|one, other| plan.steps[*one].namespace == plan.steps[*other].namespace) {
                    let writes = plan.batches(own.to_vec(), false).into_iter().map(Write::Entries).collect();
                    if self.transactions(&Route { writes, ..Route::default() }, review).await? == Verdict::Review {
                        reviewed.insert(plan.steps[own[0]].namespace.as_str());
                    }
                }
                plan.route(&reviewed, is_apart)
            }
        };
        if self.may_divide {
            return Ok(route);
        }
        let alone = Route { writes: vec![Write::Entries(route.draft.clone())], ..Route::default() };
        if !plan.fit_one_draft(&route.draft) || (is_apart && self.transactions(&alone, review).await? == Verdict::Apart)
        {
            return Err(Refused::NoDraft);
        }
        Ok(route)
    }

    /// The transaction of those steps that the caller may write.
    fn writable(&self, steps: &[usize]) -> Option<TxnRequest> {
        let steps = steps.iter().filter(|n| !self.read_only.contains(self.plan.steps[**n].namespace.as_str()));
        Some(self.plan.transaction(&Vec::from_iter(steps.copied()))).filter(|txn| !txn.ops.is_empty())
    }

    async fn transactions(&mut self, route: &Route, review: Review) -> Result<Verdict, Refused> {
        let mut verdict = Verdict::Direct;
        for (n, batch) in route.batches().enumerate() {
            let Some(txn) = self.writable(batch) else { continue };
            let Err(error) = self.client.dry_run(&txn).await else { continue };
            match error.slug() {
                Some(Slug::DifferentGroups) => return Ok(Verdict::Apart),
                Some(Slug::ChangeRequired) if review != Review::Never => verdict = Verdict::Review,
                _ if error.is_rollout_required() => {
                    self.needs_stages = true;
                    self.draft(batch).await.map_err(Refused::Entries)?;
                }
                // Earlier transactions may make room.
                Some(Slug::QuotaExceeded)
                    if n > 0 && route.batches().take(n).flatten().any(|it| self.makes_room(*it)) => {}
                // Quotas count when a draft is published.
                Some(Slug::QuotaExceeded) if review == Review::Always && !self.is_check => {}
                // An import leaves such entries out.
                Some(Slug::PreconditionFailed) if review == Review::Never => {}
                _ => return Err(Refused::Entries(error)),
            }
        }
        Ok(verdict)
    }

    fn makes_room(&self, step: usize) -> bool {
        self.plan.replaced(&self.plan.steps[step]).is_some()
    }

    /// A dry run of a transaction ends at the approvals. That of a draft checks schemas and sizes.
    async fn draft(&self, steps: &[usize]) -> Result<(), Error> {
        let Some(TxnRequest { compare, ops }) = self.writable(steps) else { return Ok(()) };
        let draft = DraftRequest { reason: "dry run".to_owned(), ops, compare, ..DraftRequest::default() };
        self.client.dry_run_change(&draft).await.map(drop)
    }

    async fn settings(&mut self, namespace: &str, new: &Settings) -> Result<(), Error> {
        if self.read_only.contains(namespace) {
            return Ok(());
        }
        let (plan, target) = (self.plan, (namespace, self.plan.current(namespace)));
        // Earlier writes of the plan create a parent, or remove what would be a cycle.
        let is_unready = |parent: &String| plan.current(parent).is_none() || plan.inherits_now(parent, namespace);
        let (unready, parents): (Vec<_>, Vec<_>) = new.parents.iter().cloned().partition(is_unready);
        let mut checked = self.client.write_settings(target, new, true).await.map(drop);
        if let Some(parent) = unready.first()
            && checked.as_ref().is_err_and(|error| error.slug() == Some(Slug::InheritanceConflict))
        {
            checked = self.client.write_settings(target, &Settings { parents, ..new.clone() }, true).await.map(drop);
            // New parents need the approvals and stages that entries need.
            let ops = vec![TxnOp::Delete { namespace: namespace.to_owned(), key: "dry-run".to_owned() }];
            if let Err(error) = self.client.dry_run(&TxnRequest { compare: Vec::new(), ops }).await
                && (error.slug() == Some(Slug::ChangeRequired) || error.is_rollout_required())
            {
                return Err(error);
            }
            if self.client.override_reason.is_some() {
                self.unchecked.insert(format!("whether {parent} needs as many approvals as {namespace}: it is new"));
            }
        }
        checked
    }
}
