//! The checks after the faults.

use std::time::Duration;

use confman::base::limits::PAGE_ITEMS_MAX;
use confman::base::{GroupId, LogId, NodeId};
use confman::client::{Client, Consistency, Error};
use confman::keys::{space_of, split};
use confman::model::GroupState;
use confman::wire::{AuditEvent, ValueType};
use rand::RngExt;

use crate::clients::Plain;
use crate::clients::groups::{Users, read_cut};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::FIRST_CLIENT;
use crate::laws::groups::{CAUSES, CHAINS, Cut, KEPT, ONE_GROUP, SETTLES};
use crate::laws::{restored, served};
use crate::run::leaders::newest_registry;
use crate::run::operator::{Backup, Operator};
use crate::run::settle::as_the_leader_has_it;
use crate::run::{Course, Stopped};
use crate::runtime::{elapsed, sleep};
use crate::schedule::NAMESPACES;
use crate::seed::stream;
use crate::world::{RESTORED, Stop};

const INSPECTOR: u64 = 971;
const PAUSE: Duration = Duration::from_millis(50);

impl Course {
    /// Waits until no split or move is in progress, and each node serves its groups.
    pub(super) async fn settles(&self, users: &Users) -> Result<(), Stopped> {
        let deadline = elapsed() + served::WITHIN;
        while let Err(why) = check_settled(&users.cluster) {
            self.stop_if_violated()?;
            if elapsed() > deadline {
                users.violate(SETTLES, why);
                return Err(Stopped::Violation);
            }
            sleep(PAUSE).await;
            // A removal waits until its node has left all groups, so it can end after the members seemed settled.
            let now = as_the_leader_has_it(&users.cluster);
            if now.committed && !now.joint && now.members().is_subset(&users.cluster.members().into_iter().collect()) {
                users.cluster.set_members(now.members());
            }
        }
        Ok(())
    }

    /// Repeats a request until it has a result.
    async fn insist<T, F: Future<Output = Result<T, Error>>>(
        &self,
        users: &Users,
        law: &'static str,
        ask: impl Fn(Client) -> F,
    ) -> Result<T, Stopped> {
        let (deadline, mut rng) =
            (elapsed() + served::WITHIN, stream(self.schedule.seed, &format!("groups/{:?}", elapsed())));
        loop {
            match ask(users.client(INSPECTOR, Consistency::Linearizable, &mut rng)).await {
                Ok(found) => return Ok(found),
                Err(error) if elapsed() > deadline => {
                    users.violate(law, format!("nodes {:?} keep failing: {error:?}", users.nodes));
                    return Err(Stopped::Violation);
                }
                Err(_) => sleep(PAUSE).await,
            }
            self.stop_if_violated()?;
        }
    }

    /// Every node must show all writes.
    pub(super) async fn has_all_writes(&self, users: &Users) -> Result<(), Stopped> {
        let ledger = users.seen().ledger.clone();
        let on_node = |node| async move {
            let users = Users { nodes: Some(vec![node]), ..users.clone() };
            self.insist(&users, KEPT, |client| async move { read_cut(&client, None, 1000).await }).await
        };
        for cut in futures_util::future::try_join_all(users.cluster.members().into_iter().map(on_node)).await? {
            self.laws.judge(elapsed(), KEPT, ledger.check_cut(&Cut { includes: ledger.counts(), ..cut }, |_| true));
        }
        self.stop_if_violated()
    }

    /// Checks what the clients have seen during the faults.
    pub(super) async fn judge_reads(&self, users: &Users) -> Result<(), Stopped> {
        let all = self
            .insist(users, CHAINS, |client| async move { client.audit(None)?.with_page_size(150).all().await })
            .await?;
        self.verifies(users, users.cluster.members()[0], Some(all.len())).await?;
        self.turns_pages_at_ties(users, &all).await?;
        let (seen, registry) = (users.seen(), newest_registry(&users.cluster));
        registry.groups.keys().for_each(|_| users.count("groups split off"));
        self.laws.judge(elapsed(), ONE_GROUP, seen.ledger.check_groups(&registry));
        self.laws.judge(elapsed(), CAUSES, seen.cuts.iter().try_for_each(|cut| seen.ledger.check_cut(cut, |_| true)));
        if let Err((law, what)) = seen.ledger.check_audit(&all, users.keeps_history) {
            users.violate(law, what);
        }
        for (namespace, events) in &seen.audits {
            let paged = Vec::from_iter(events.iter().map(|event| &event.id));
            let ids =
                all.iter().filter(|event| namespace.is_none_or(|only| only == event.namespace)).map(|event| &event.id);
            let finally = Vec::from_iter(ids.skip_while(|id| Some(id) != paged.first()).take(paged.len()));
            if finally != paged {
                users.violate(CHAINS, format!("pages had {paged:?}, but the log has {finally:?}"));
            }
        }
        self.stop_if_violated()
    }

    /// Ends a page of the audit log between two events of different groups with the same time.
    async fn turns_pages_at_ties(&self, users: &Users, all: &[AuditEvent]) -> Result<(), Stopped> {
        let group = |event: &AuditEvent| event.revision.parse().ok().map(|revision: LogId| revision.group());
        let is_tie =
            |at: &usize| all[at - 1].timestamp == all[*at].timestamp && group(&all[at - 1]) != group(&all[*at]);
        let Some(tie) = (1..all.len().min(PAGE_ITEMS_MAX)).find(is_tie) else { return Ok(()) };
        users.count("audit pages that end at a tie");
        for size in [tie, tie + 1] {
            let two_pages = |client: Client| async move {
                let (mut pages, mut ids) = (client.audit(None)?.with_page_size(size), Vec::new());
                for _ in 0..2 {
                    ids.extend(pages.next_page().await?.into_iter().flat_map(|page| page.items).map(|event| event.id));
                }
                Ok(ids)
            };
            let paged = self.insist(users, CHAINS, two_pages).await?;
            let known = paged.iter().skip_while(|id| **id != all[0].id);
            if let Some((shown, event)) = known.zip(all).find(|(shown, event)| **shown != event.id) {
                users.violate(CHAINS, format!("pages of {size} events have {shown} where the log has {}", event.id));
            }
        }
        self.stop_if_violated()
    }

    async fn verifies(&self, users: &Users, node: u64, events: Option<usize>) -> Result<(), Stopped> {
        let verify = |_| async {
            let request = Plain::get("/api/v1/audit/verify?consistency=linearizable");
            let told = request.send(&users.cluster, FIRST_CLIENT + INSPECTOR, node, ADMIN_KEY).await;
            told.clone().filter(|told| told.status.is_success()).ok_or_else(|| Error::Invalid(format!("{told:?}")))
        };
        let body = self.insist(users, CHAINS, verify).await?.body;
        if body["valid"] != true || events.is_some_and(|events| body["events"].as_u64() < Some(events as u64)) {
            users.violate(CHAINS, format!("the log has {events:?} events, and its verification says {body}"));
        }
        self.stop_if_violated()
    }

    /// Checks a backup from the time of the faults, or else sometimes a new one.
    pub(in crate::run) async fn restores_all_groups(
        &self,
        users: &Users,
        earlier: Option<(&Cluster, Backup)>,
    ) -> Result<(), Stopped> {
        let (cluster, ledger, mut rng) =
            (&users.cluster, users.seen().ledger.clone(), stream(self.schedule.seed, "groups/restore"));
        let (onto, includes) = match earlier {
            Some((onto, Backup { revision, .. })) => {
                // Each group has at least what group 0 had given it.
                let inherited = |writes: &Vec<crate::laws::groups::Done>| {
                    writes.iter().take_while(|done| done.revision <= revision).count()
                };
                (onto.clone(), ledger.0.iter().map(|(writer, writes)| (*writer, inherited(writes))).collect())
            }
            None if cluster.world().incarnation(RESTORED) == 0 && rng.random_bool(0.2) => {
                let (onto, members) = (cluster.another(), cluster.members());
                let operator = Operator { cluster: cluster.clone(), laws: self.laws.clone(), patience: served::WITHIN };
                let from = members[rng.random_range(0..members.len())];
                if operator.restore(&onto, from, elapsed() + served::WITHIN, 2, &mut rng).await.is_none() {
                    users.violate(restored::NAME, format!("node {from} gives no backup"));
                    return Err(Stopped::Violation);
                }
                (onto, ledger.counts())
            }
            None => return Ok(()),
        };
        let users = Users { cluster: onto.clone(), nodes: Some(vec![RESTORED]), ..users.clone() };
        let cut =
            self.insist(&users, restored::NAME, |client| async move { read_cut(&client, None, 1000).await }).await?;
        let cut = Cut { includes, ..cut };
        if earlier.is_some_and(|(_, backup)| backup.is_one_moment) {
            users.count("backups at one moment");
            self.laws.judge(elapsed(), CAUSES, ledger.check_cut(&cut, |_| true));
        }
        for namespace in NAMESPACES {
            self.laws.judge(elapsed(), restored::NAME, ledger.check_cut(&cut, |name| name.0 == namespace));
            let write = |client: Client| async move { client.set(namespace, "new", "", ValueType::String).await };
            let written: LogId =
                self.insist(&users, restored::NAME, write).await?.now.revision.parse().expect("a revision");
            if let Some(old) = ledger
                .0
                .values()
                .flatten()
                .find(|old| old.revision.group() == written.group() && old.revision.term >= written.term)
            {
                users.violate(
                    restored::NAME,
                    format!("{written} is not in a later term than {} of the old cluster", old.revision),
                );
            }
        }
        self.verifies(&users, RESTORED, None).await?;
        users.count("backups restored and found whole");
        onto.stop(RESTORED, Stop::PowerLoss);
        Ok(())
    }
}

fn check_settled(cluster: &Cluster) -> Result<(), String> {
    let (registry, members) = (newest_registry(cluster), cluster.members());
    let is_member = |node: &NodeId| members.contains(&node.0) || cluster.has_given_up(node.0);
    if let Some(split) = &registry.split {
        return Err(format!("the split of group {} stays in {:?}", split.group, split.phase));
    }
    let is_unsettled = |state: &GroupState| state.is_moving() || !state.target.iter().all(is_member);
    if let Some(group) = registry.groups.iter().find(|(_, state)| is_unsettled(state)) {
        return Err(format!("the cluster has the nodes {members:?}, and a group stays {group:?}"));
    }
    let mut nodes = Vec::new();
    for &node in &members {
        let serving = cluster.node(node).ok_or_else(|| format!("node {node} does not run"))?.1;
        let groups =
            serving.groups().filter(|groups| groups.registry() == registry && groups.main().members().caught_up);
        let groups = groups.ok_or_else(|| format!("node {node} lags in group 0"))?;
        for group in (1..=registry.last_group.0).map(GroupId) {
            let should = registry.groups.get(&group).is_some_and(|state| state.target.contains(&NodeId(node)));
            let serves = groups.local(group).is_some_and(|replica| replica.members().leader.is_some());
            let has_store =
                cluster.world().shelf(node).names().iter().any(|name| name.starts_with(&format!("state-{group}-")));
            if (serves, has_store) != (should, should) {
                return Err(format!(
                    "node {node} and group {group}: is a voter: {should}, serves it: {serves}, has a store: {has_store}"
                ));
            }
        }
        nodes.push(serving);
    }
    // The states of all nodes are compared elsewhere.
    for row in nodes[0].rows(GroupId::MAIN).unwrap_or_default() {
        let space = space_of(GroupId::MAIN, &row.0).filter(|space| split::MOVED.contains(space));
        let namespace = space.and_then(|space| split::namespace_of(space, &row).ok()?);
        if let Some(namespace) = namespace.filter(|namespace| registry.routes.group_of(namespace) != GroupId::MAIN) {
            return Err(format!("group 0 keeps a row of {namespace} in {space:?}"));
        }
    }
    Ok(())
}
