//! An operator changes members and groups while some nodes are down. A model says what is refused, and what follows.

use std::collections::BTreeSet;

use futures_util::future::{join, try_join};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::new_cluster::{self, SPARES};
use super::requests::{MEMBERS, lead};
use super::stage::{CAUSE, SECOND, Stage, soon};
use crate::plain::Plain;

use super::checked::{Checked, require, same};
use crate::host::files::DiskFault;
use crate::laws::reports::check_has;
use crate::model::is_within;
use crate::runtime::{elapsed, sleep};
use crate::schedule::NAMESPACES;
use crate::world::Stop;

const STEPS: usize = 12;
const GROUPS_MAX: usize = 2;

type Nodes = BTreeSet<u64>;

#[derive(Default)]
struct Model {
    voters: Nodes,
    learners: Nodes,
    down: Nodes,
    last_node: u64,
    /// From group 1 on.
    groups: Vec<Group>,
}

struct Group {
    prefix: Option<&'static str>,
    /// The first and the last one.
    slots: Option<(u8, u8)>,
    voters: Nodes,
    /// A move fixes the number of its voters.
    size: usize,
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    loses_its_leaders(stage).await?;
    let mut model = Model { voters: [1, 2, 3].into(), last_node: 3, ..Model::default() };
    // Groups on learners can lose their majority while group 0 has one.
    let mut first = stage.pick([vec![], vec!["split"], vec!["move", "learner", "learner", "split"]]);
    while stage.steps.len() < STEPS {
        let steps = [
            "stop", "stop", "stop", "start", "add", "learner", "promote", "remove", "remove", "replace", "lead",
            "split", "move", "give up",
        ];
        let (step, node) = (first.pop().unwrap_or_else(|| stage.pick(steps)), stage.pick(model.members()));
        if model.is_decided(stage, step, node) {
            stage.steps.push(format!("{step} {node}"));
            model.step(stage, step, node).await?;
            model.is_shown(stage).await?;
            model.serves(stage).await?;
        }
    }
    model.down.iter().for_each(|node| stage.cluster.start(*node));
    new_cluster::obeys_the_laws(stage, model.members()).await
}

/// Requests in flight succeed when their leader freezes, or is stopped. Node 1 leads before and after it.
async fn loses_its_leaders(stage: &Stage) -> Checked {
    let (world, write) = (stage.cluster.world(), Plain::set("probe/failover", ""));
    // Followers keep their link open for the election.
    stage.shows(2, "/metrics", json!({ "confman_link_slow{peer=\"3\"}": 0 })).await?;
    stage.ok(2, write.clone()).await?;
    world.pause(1, CAUSE);
    sleep(SECOND / 2).await;
    let read = Plain::get(format!("{}?consistency=linearizable&timeout=5s", write.path));
    try_join(stage.ok(2, write.clone().with("idempotency-key", "failover")), stage.ok(3, read)).await?;
    world.resume(1, CAUSE);
    stage.caught_up(1).await?;

    let leader = stage.cluster.leader().ok_or("no leader")?;
    (1..=3).for_each(|node| world.disk(node).disturb(CAUSE, DiskFault::Stall(elapsed() + SECOND / 10)));
    let restart = async {
        sleep(SECOND / 100).await;
        stage.restart(leader).await
    };
    let (written, restarted) = join(stage.ok(leader, write), restart).await;
    written.and(restarted)?;
    (1..=3).for_each(|node| world.disk(node).mend(CAUSE));
    soon(async || stage.ok(1, lead(1)).await).await.map(drop)
}

impl Group {
    fn slots_text(&self) -> Option<String> {
        self.slots.map(|(first, last)| if first == last { first.to_string() } else { format!("{first}-{last}") })
    }
}

impl Model {
    fn members(&self) -> Nodes {
        &self.voters | &self.learners
    }

    fn up(&self) -> Nodes {
        &self.members() - &self.down
    }

    /// Whether a member runs that all nodes have in their settings.
    fn has_first_member(&self) -> bool {
        self.up().first().is_some_and(|first| *first <= 3)
    }

    fn has_majority(&self, voters: &Nodes) -> bool {
        (voters - &self.down).len() * 2 > voters.len()
    }

    fn groups_on(&self, node: u64) -> impl Iterator<Item = &Nodes> {
        self.groups.iter().map(|group| &group.voters).filter(move |voters| voters.contains(&node))
    }

    /// The longest prefix decides, then the slot.
    fn group_of(&self, namespace: &str) -> usize {
        let slot = Sha256::digest(namespace.split('/').next().unwrap_or_default())[0];
        let ranks = self.groups.iter().zip(1..).filter_map(|(group, number)| match (group.prefix, group.slots) {
            (Some(prefix), _) if is_within(namespace, prefix) => Some((prefix.len(), number)),
            (_, Some((first, last))) if (first..=last).contains(&slot) => Some((0, number)),
            _ => None,
        });
        ranks.max().map_or(0, |(_, number)| number)
    }

    /// Whether a step is possible, and would not stay half done until a node returns.
    fn is_decided(&self, stage: &Stage, step: &str, node: u64) -> bool {
        let (is_up, others) = (!self.down.contains(&node), |all: &Nodes| all - &[node].into());
        match step {
            "start" => !is_up,
            "remove" if self.groups_on(node).any(|voters| !self.has_majority(voters)) => true,
            _ if self.groups.iter().any(|group| !self.has_majority(&group.voters)) => false,
            "stop" => {
                is_up
                    && stage.cluster.leader() != Some(node)
                    && (&others(&self.voters) - &self.down).len() * 2 > self.voters.len()
            }
            "remove" => self.groups_on(node).all(|voters| self.has_majority(&others(voters))),
            "add" | "learner" | "replace" => {
                self.last_node < 3 + SPARES
                    && self.members().len() < 6
                    && (step != "replace" || (self.voters.contains(&node) && self.voters.len() > 1))
            }
            "give up" => self.last_node < 3 + SPARES,
            "promote" => self.learners.contains(&node) && is_up,
            "split" => self.groups.len() < GROUPS_MAX,
            "move" => !self.groups.is_empty() && self.up().len() >= 3,
            _ => true,
        }
    }

    async fn step(&mut self, stage: &mut Stage, step: &str, node: u64) -> Checked {
        let asked = stage.pick(self.up().into_iter().filter(|it| *it != node || self.up().len() == 1));
        match step {
            "stop" => {
                self.down.insert(node);
                stage.cluster.stop(node, Stop::Crash);
            }
            "start" => {
                self.down.remove(&node);
                stage.cluster.start(node);
            }
            "lead" => {
                let is_fit = self.voters.contains(&node) && !self.down.contains(&node);
                stage.expect(asked, lead(node), &[if is_fit { 200 } else { 409 }]).await?;
                same("whether it leads", is_fit, stage.cluster.leader() == Some(node))?;
            }
            "promote" => {
                stage.ok(asked, Plain::put(format!("{MEMBERS}/{node}"), json!({ "voter": true }))).await?;
                self.promote(node);
            }
            "remove" => {
                let is_safe = self.has_majority(&(&self.voters - &[node].into()));
                let is_done = is_safe && self.groups_on(node).all(|voters| self.has_majority(voters));
                let remove =
                    Plain::delete(format!("{MEMBERS}/{node}")).asking("force", [is_safe && stage.pick([false, true])]);
                let began = elapsed();
                stage.expect(asked, remove, &[if is_done { 204 } else { 409 }]).await?;
                require(is_done || elapsed() < began + SECOND * 10, "the refusal is late")?;
                if is_done {
                    self.remove(stage, node).await?;
                }
            }
            "split" => self.split(stage, asked).await?,
            "give up" => self.give_up(stage, asked).await?,
            "move" => {
                let (number, mut voters) = (stage.pick(0..self.groups.len()), self.up());
                while voters.len() > 3 {
                    voters.remove(&stage.pick(voters.iter().copied().take(3)));
                }
                let request =
                    Plain::post(format!("/api/v1/groups/{}/move", number + 1), Some(json!({ "voters": voters })));
                // Each step waits for the nodes that are down.
                let told =
                    stage.expect(asked, request, if self.down.is_empty() { &[200] } else { &[200, 202] }).await?;
                if told.status == 200 {
                    check_has(&json!({ "voters": voters, "learners": [], "target": null }), &told.body)?;
                }
                (self.groups[number].voters, self.groups[number].size) = (voters, 3);
            }
            _ => self.add(stage, asked, step == "learner", (step == "replace").then_some(node)).await?,
        }
        sleep(SECOND * if self.groups.is_empty() { 1 } else { 3 }).await;
        Ok(())
    }

    fn promote(&mut self, node: u64) {
        self.learners.remove(&node);
        self.voters.insert(node);
        self.groups.iter_mut().filter(|it| it.voters.len() < it.size).for_each(|it| it.voters.extend([node]));
    }

    async fn remove(&mut self, stage: &Stage, node: u64) -> Checked {
        for nodes in self.groups.iter_mut().map(|it| &mut it.voters).chain([&mut self.voters, &mut self.learners]) {
            nodes.remove(&node);
        }
        // A node that was down learns it from a member that it knows.
        if !self.down.remove(&node) || self.has_first_member() {
            stage.cluster.start(node);
            is_outside(stage, node).await?;
        }
        stage.cluster.stop(node, Stop::Crash);
        Ok(())
    }

    /// If the new node is slow, the leader responds before its timeout, and completes the change later.
    async fn add(&mut self, stage: &mut Stage, asked: u64, stays_learner: bool, replaced: Option<u64>) -> Checked {
        self.last_node += 1;
        let (node, mut body) = (self.last_node, stage.newcomer(self.last_node).await);
        if self.has_first_member() {
            is_outside(stage, node).await?;
        }
        let is_slow = !stays_learner && replaced != stage.cluster.leader() && stage.pick(0..4) == 0;
        if is_slow {
            stage.cluster.world().disk(node).disturb(CAUSE, DiskFault::Stall(elapsed() + SECOND * 21));
        }
        if stays_learner {
            body["promote"] = false.into();
        }
        let request =
            Plain::post(replaced.map_or(MEMBERS.to_owned(), |old| format!("{MEMBERS}/{old}/replace")), Some(body));
        stage.expect(asked, request.clone(), &[if is_slow { 202 } else { 201 }]).await?;
        if let Some(old) = replaced {
            self.groups.iter_mut().filter(|it| it.voters.contains(&old)).for_each(|it| it.voters.extend([node]));
            self.remove(stage, old).await?;
        }
        if stays_learner {
            self.learners.insert(node);
        } else {
            self.promote(node);
        }
        self.is_shown(stage).await?;
        // A repeat finds the change done.
        stage.ok(stage.cluster.leader().unwrap_or(asked), request).await.map(drop)
    }

    /// A new node does not catch up. Its change blocks others, until it is cancelled or has made no progress for a
    /// minute. Then the node can be removed.
    async fn give_up(&mut self, stage: &mut Stage, asked: u64) -> Checked {
        self.last_node += 1;
        let (node, body, leader) = (self.last_node, stage.newcomer(self.last_node).await, stage.cluster.leader());
        stage.cluster.world().disk(node).disturb(CAUSE, DiskFault::Stall(elapsed() + SECOND * 600));
        stage.expect(asked, Plain::post(MEMBERS, Some(body)), &[202]).await?;
        stage.cluster.stop(node, Stop::Crash);
        // The leader is a voter already, so only the running change can cause a refusal.
        let other = Plain::put(format!("{MEMBERS}/{}", leader.ok_or("no leader")?), json!({ "voter": true }));
        stage.expect(asked, other.clone(), &[409]).await?;
        if stage.pick([false, true]) {
            sleep(SECOND * 61).await;
            stage.ok(asked, other).await?;
        }
        let began = elapsed();
        stage.ok(asked, Plain::delete(format!("{MEMBERS}/{node}"))).await?;
        require(elapsed() < began + SECOND * 10, "the removal waits for the change that it cancels")
    }

    async fn split(&mut self, stage: &mut Stage, asked: u64) -> Checked {
        let slots = stage.pick([None, None, None, Some((62, 62)), Some((24, 62)), Some((63, 255))]);
        let prefix = slots.is_none().then(|| stage.pick(["a", "a/x", "b"]));
        let group = Group { prefix, slots, voters: self.voters.clone(), size: usize::MAX };
        let overlaps =
            |other: &Group| slots.zip(other.slots).is_some_and(|(one, other)| one.0 <= other.1 && other.0 <= one.1);
        let is_taken = prefix.is_some_and(|it| self.group_of(it) != 0) || self.groups.iter().any(overlaps);
        let body = json!({ "take": Vec::from_iter(prefix), "slots": group.slots_text() });
        stage.expect(asked, Plain::post("/api/v1/groups", Some(body)), &[if is_taken { 409 } else { 201 }]).await?;
        self.groups.extend((!is_taken).then_some(group));
        Ok(())
    }

    async fn is_shown(&self, stage: &Stage) -> Checked {
        let members =
            Value::from_iter(self.members().iter().map(|id| json!({ "id": id, "voter": self.voters.contains(id) })));
        let groups = self.groups.iter().map(|it| {
            json!({
                "state": "active", "prefixes": Vec::from_iter(it.prefix), "slots": it.slots_text().unwrap_or_default(),
                "voters": it.voters, "learners": [], "down": &it.voters & &self.down,
            })
        });
        let groups =
            Value::from_iter([json!({ "voters": self.voters, "learners": self.learners })].into_iter().chain(groups));
        for node in self.up() {
            soon(async || stage.shows(node, MEMBERS, json!({ "items": members })).await).await?;
            soon(async || stage.shows(node, "/api/v1/groups", json!({ "items": groups })).await).await?;
            for (_, number) in self.groups.iter().zip(1..).filter(|(group, _)| !group.voters.contains(&node)) {
                let is_of_group = |path: &String| {
                    path.contains(&format!("/{number}-")) || path.ends_with(&format!("CURRENT-{number}"))
                };
                soon(async || {
                    same(
                        "a file of a group that has left",
                        None,
                        stage.cluster.world().disk(node).paths().into_iter().find(is_of_group),
                    )
                })
                .await?;
            }
        }
        Ok(())
    }

    /// Each write is in the group of its namespace. A backup warns of a group without a majority.
    async fn serves(&self, stage: &mut Stage) -> Checked {
        let (node, namespace) = (stage.pick(self.up()), stage.pick(&NAMESPACES[..8]));
        let (group, write) = (self.group_of(namespace), Plain::set(&format!("{namespace}/-/k"), ""));
        if group == 0 || self.has_majority(&self.groups[group - 1].voters) {
            let told = soon(async || stage.ok(node, write.clone()).await).await?;
            same("the group of a write", Some(group as u32), told.version.map(|it| it.group().0))?;
        } else {
            stage.expect(node, Plain::get(format!("{}?consistency=linearizable", write.path)), &[503]).await?;
        }
        if self.groups.iter().any(|it| it.voters.is_subset(&self.down)) {
            return Ok(());
        }
        let (backup, is_whole) =
            (Plain::get("/api/v1/backup"), self.groups.iter().all(|it| self.has_majority(&it.voters)));
        soon(async || {
            let told = stage.raw(node, backup.clone()).await?;
            same(
                "the status and the warning of a backup",
                (200, !is_whole),
                (told.status().as_u16(), told.headers().contains_key("x-confman-warning")),
            )
        })
        .await
    }
}

async fn is_outside(stage: &Stage, node: u64) -> Checked {
    soon(async || stage.shows(node, "/metrics", json!({ "confman_alarms{kind=\"not-a-member\"}": 1 })).await).await?;
    stage.expect(node, Plain::get("/health/ready"), &[503]).await?;
    stage.shows(node, "/api/v1/cluster", json!({ "alarms": [{ "kind": "not-a-member", "nodes": [node] }] })).await
}
