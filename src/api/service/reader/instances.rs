//! The poll of an instance, and the lists of instances.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;

use super::{Reader, Refusal};
use crate::api::groups::instances::{Census, CensusQuery, Followed, Health, InstanceKey, Offer, Report};
use crate::api::service::delivery::{Body, Digests, Order, Unreadable};
use crate::api::{Age, ReadError, Readiness, Wanted};
use crate::base::{GroupId, Level, LogId, Monotonic, sha256};
use crate::model::{InstanceId, Namespace};
use crate::wire::{Instance, InstanceStatus, ReportingInstances};

/// What a process waits for.
pub(crate) struct Poll {
    pub id: InstanceId,
    pub process: String,
    pub followed: Followed,
    pub is_required: bool,
    /// Whether it still has the items of `seen`, and will keep the next ones.
    pub takes_delta: bool,
    pub seen: Option<String>,
    pub deadline: Monotonic,
}

pub(crate) struct Polled {
    pub revision: LogId,
    pub age: Age,
    /// The tag and the JSON, unless the tag is the one that was seen.
    pub news: Option<(String, Result<Bytes, Unreadable>)>,
}

#[derive(Default)]
pub(crate) struct InstancePage {
    pub items: Vec<Instance>,
    pub unreachable: Vec<u64>,
    pub reporting: Option<ReportingInstances>,
    /// If there are more, they are after this one.
    pub next: Option<InstanceKey>,
}

impl Poll {
    fn key(&self) -> (InstanceKey, String) {
        ((self.followed.namespace.clone(), self.id.clone()), self.process.clone())
    }
}

impl InstancePage {
    fn of(census: &Census, mut all: impl Iterator<Item = (InstanceKey, Instance)>, limit: usize) -> InstancePage {
        let (mut keys, items): (Vec<_>, _) = all.by_ref().take(limit).unzip();
        let unreachable = census.unreachable.iter().map(|node| node.0).collect();
        InstancePage { items, unreachable, reporting: None, next: all.next().and(keys.pop()) }
    }
}

impl Reader<'_> {
    /// Keeps the report of a poll. A node takes it in any state: the leader may still be able to ask for it.
    pub fn report(&self, poll: &Poll, report: Report) -> Result<(), Refusal> {
        self.require(&poll.followed.namespace)?;
        if self.groups.level() < Level::TEAMS {
            self.groups.main.may_watch()?;
            return Err(if self.groups.main.is_initialized() {
                ReadError::UpgradeInProgress
            } else {
                ReadError::NoLeader
            }
            .into());
        }
        self.groups.instance_table().inventory.add(poll.key(), report, self.groups.host().clock.now());
        Ok(())
    }

    /// Whether the leader of a namespace can be expected to get the reports that this node keeps.
    pub fn passes_reports_on(&self, namespace: &Namespace) -> bool {
        matches!(self.groups.main.ready(), Readiness::Ready { .. })
            && !self.groups.is_cut_off(self.groups.group_of(namespace))
    }

    /// Waits until the entries of a process have another tag than it has seen, or until the deadline.
    pub async fn poll(&self, poll: &Poll) -> Result<Polled, Refusal> {
        self.require(&poll.followed.namespace)?;
        let polled = self.wait_for_news(poll).await;
        self.may_go_on()?;
        if let Ok(Polled { news: Some((_, Err(Unreadable::TooLarge))), .. }) = polled {
            // It goes on with lists, and would look outdated for ever.
            self.groups.instance_table().inventory.remove(&poll.key());
        }
        polled
    }

    async fn wait_for_news(&self, poll: &Poll) -> Result<Polled, Refusal> {
        let (groups, Poll { followed, seen, .. }) = (self.groups, poll);
        let group = Box::pin(self.find_group(&followed.namespace)).await?;
        let (position, age) =
            Box::pin(groups.with_age(&[group], groups.position(&followed.namespace, &self.wanted))).await;
        let (mut position, mut age) = (position?, if self.wanted.linearizable { Age::default() } else { age });
        // A node that may have missed an abort helps a process to start, and nothing more.
        let is_cut_off = !self.wanted.linearizable && groups.is_cut_off(group);
        if is_cut_off && seen.is_some() {
            return Err(ReadError::NoLeader.into());
        }
        let rights = postcard::to_stdvec(self.rights()).expect("plain data into memory always encodes");
        let rights = hex::encode(&sha256(&[&rights])[..4]);
        let tag_of = |stamp: &_, rollout| groups.version_of(followed, stamp, rollout) + &rights;
        loop {
            if position.stamp.canaries.is_some() || Some(tag_of(&position.stamp, None)) != *seen {
                let offer = Box::pin(groups.offer(followed, &mut position)).await?;
                let rollout = offer.rollout_for(&poll.id).filter(|_| !is_cut_off);
                let tag = tag_of(&position.stamp, rollout);
                if Some(&tag) != seen.as_ref() {
                    let published_tag = rollout.map(|_| tag_of(&position.stamp, None)).unwrap_or_default();
                    let order = Order {
                        followed: followed.clone(),
                        is_required: poll.is_required,
                        rollout,
                        tag,
                        published_tag,
                    };
                    let json = Box::pin(self.body(poll, &order, offer)).await?.at(&mut position.revision);
                    return Ok(Polled { revision: position.revision, age, news: Some((order.tag, json)) });
                }
            }
            let later = groups.host().until(poll.deadline, groups.position_after(&followed.namespace, position)).await;
            age = groups.age(groups.group_of(&followed.namespace));
            match later {
                Some(later) => position = later?,
                None => return Ok(Polled { revision: position.revision, age, news: None }),
            }
        }
    }

    /// The group of a namespace, once group 0 is as new as a read of that group needs it.
    async fn find_group(&self, namespace: &Namespace) -> Result<GroupId, ReadError> {
        self.groups.learn(&self.wanted.versions, self.wanted.timeout).await?;
        let group = self.groups.group_of(namespace);
        if group != GroupId::MAIN {
            self.groups.main.fresh(&self.of_main(group)).await?;
        }
        Ok(group)
    }

    /// Each principal has its own, so that the log shows who has read a secret.
    async fn body(&self, poll: &Poll, order: &Order, offer: Arc<Offer>) -> Result<Arc<Body>, Refusal> {
        let (host, table) = (self.groups.host(), self.groups.instance_table());
        // A tag of another reader or selection must not reveal its keys.
        let (reader, now) = ((&poll.id.principal, self.rights(), &poll.followed), host.clock.now());
        let seen = poll.seen.as_ref().filter(|_| poll.takes_delta).and_then(|tag| table.digests.find(&(tag, reader)));
        let key = (order, offer.position.stamp, reader, poll.takes_delta, seen.as_ref().and(poll.seen.as_ref()));
        let fill = || async {
            let (own, disclosure, takes_delta) = (order.clone(), self.disclosure().await?, poll.takes_delta);
            let bytes = offer.bytes();
            let encode = move || {
                let mut values = own.fill(&offer, &disclosure)?;
                let digests = values.as_ref().ok().filter(|_| takes_delta).and_then(Digests::of);
                if let (Ok(values), Some((digests, _)), Some(seen)) = (&mut values, &digests, &seen) {
                    digests.reduce(values, seen);
                }
                Ok::<_, Refusal>((Body::of(values, offer.position.revision), digests))
            };
            let (body, digests) = host.compute(bytes, encode).await?;
            if let Some(digests) = digests {
                table.digests.get(&(&order.tag, reader), now, || async { Ok::<_, Refusal>(digests) }).await?;
            }
            Ok(body)
        };
        table.bodies.get(&key, now, fill).await
    }

    /// The revision that was read, and a page of the instances of a namespace.
    pub async fn instances(
        &self,
        namespace: &Namespace,
        after: Option<InstanceKey>,
        limit: usize,
    ) -> Result<(LogId, InstancePage), Refusal> {
        self.require(namespace)?;
        let groups = self.groups;
        let read = async {
            let census =
                groups.census(CensusQuery { namespaces: [namespace.clone()].into(), after, limit: limit + 1 }).await;
            let revision = groups.position(namespace, &self.wanted).await?.revision;
            let targets = groups.targets(&census).await?;
            let all = census.instances.iter();
            let all = all.map(|(key, it)| (key.clone(), it.shown(key, groups.status_of(&targets, &key.1, it))));
            Ok((revision, InstancePage::of(&census, all, limit)))
        };
        self.confirmed(read.await)
    }

    /// A page of the canaries of a change request that this reader has found. Only of namespaces that it may read.
    pub async fn canaries(
        &self,
        (home, id): (&Namespace, &str),
        after: Option<InstanceKey>,
        limit: usize,
    ) -> Result<InstancePage, Refusal> {
        let (groups, now) = (self.groups, self.groups.host().clock.wall());
        let read = async {
            let Some(rollout) = groups.rollout(home, id, &Wanted::default()).await? else {
                return Ok(InstancePage::default());
            };
            let mut readable = rollout.namespaces();
            readable.retain(|namespace| self.require(namespace).is_ok());
            let census = groups.census_of(readable.clone()).await;
            let (targets, candidates) = (groups.targets(&census).await?, groups.candidates(&rollout, &census).await?);
            let wanted = rollout.canaries().filter(|(key, _)| readable.contains(&key.0) && Some(key) > after.as_ref());
            let all = wanted.filter_map(|(key, left_at)| {
                let (attempt, processes) = (rollout.attempt.as_ref()?, census.processes(&key));
                let health = processes.health(attempt, left_at, now);
                let status = match health {
                    Health::Rejects => {
                        (InstanceStatus::Rejected, processes.rejection_of(attempt.progress.stage.rollout))
                    }
                    Health::Left => (InstanceStatus::Left, None),
                    Health::Healthy | Health::Unproven => groups.status_of(&targets, &key.1, processes),
                };
                let healthy = rollout.is_rolling.then_some(health == Health::Healthy);
                let shown = Instance { healthy, ..processes.shown(&key, status) };
                Some((key, shown))
            });
            let reporting = (!rollout.reached.is_empty()).then(|| ReportingInstances {
                names: candidates.len() as u64,
                processes: candidates.iter().map(|it| it.processes.alive().count() as u64).sum(),
                principals: Vec::from_iter(BTreeSet::from_iter(candidates.iter().map(|it| it.key.1.principal.clone()))),
            });
            Ok(InstancePage { reporting, ..InstancePage::of(&census, all, limit) })
        };
        self.confirmed(read.await)
    }
}
