//! The long poll of a process: it reports, and waits until it has other entries.
//!
//! Each instance holds the future of a poll for seconds. So the larger steps are boxed, and take no memory while it waits.

use std::sync::Arc;

use bytes::Bytes;
use confman_consensus::raft::Age;
use confman_core::base::limits::COMPUTE_HERE_BYTES;
use confman_core::base::{GroupId, LogId, Monotonic, sha256};
use confman_core::model::{Grants, InstanceId};

use super::Rollouts;
use super::delivery::{Body, Delivery, Digests, PollError, Unreadable};
use super::offer::{Audience, Followed, Offer, Position};
use super::report::{InstanceKey, ProcessKey, Report};
use super::report_actor::Arrival;
use super::takeover::FIRST_POLL_MAX;
use crate::replica::ReadError;
use crate::routing::{Disclosure, Wanted};

/// What a process waits for.
pub struct Poll {
    pub id: InstanceId,
    pub process: String,
    pub followed: Followed,
    /// Whether a missing namespace is an error.
    pub is_required: bool,
    /// Whether the process still has the items of `seen`, and will keep the next ones.
    pub takes_delta: bool,
    pub seen: Option<String>,
    /// Whether the process reads some keys only once, and would rather wait than miss a place as a canary.
    pub awaits_place: bool,
    pub deadline: Monotonic,
}

pub struct Polled {
    pub revision: LogId,
    pub age: Age,
    /// `None` if the tag is still the one that the process has seen.
    pub news: Option<News>,
}

pub struct News {
    pub tag: String,
    pub json: Result<Bytes, Unreadable>,
}

/// The client of a poll, which may read the namespace.
pub(crate) trait Recipient: Sync {
    fn wanted(&self) -> &Wanted;
    /// The roles of the client, with its rights to secrets.
    fn rights(&self) -> &Grants;
    fn disclosure(&self) -> impl Future<Output = Result<Disclosure, ReadError>> + Send;
}

impl Poll {
    fn key(&self) -> ProcessKey {
        let instance = InstanceKey { namespace: self.followed.namespace.clone(), id: self.id.clone() };
        ProcessKey { instance, process: self.process.clone() }
    }
}

impl Rollouts {
    /// Keeps the report of a poll. A node takes it in any state: the leader may still be able to ask for it.
    pub(crate) async fn keep_report(
        &self,
        poll: &Poll,
        mut report: Report,
        rights: &Arc<Grants>,
    ) -> Result<(), ReadError> {
        self.require_initialized()?;
        report.course.got_until = self.applied(&poll.followed.namespace);
        let at = self.host().clock.now();
        self.reports.add(Arrival { key: poll.key(), report, rights: rights.clone(), at }).await;
        Ok(())
    }

    /// Drops the report of a process whose selection is too large. It goes on with lists, and would look outdated for ever.
    pub(crate) async fn forget_if_too_large(&self, poll: &Poll, polled: &Polled) {
        if let Some(News { json: Err(Unreadable::TooLarge), .. }) = polled.news {
            self.reports.forget(poll.key()).await;
        }
    }

    /// Waits until the entries of a process have another tag than it has seen, or until the deadline.
    pub(crate) async fn poll(
        &self,
        poll: &Poll,
        group: GroupId,
        recipient: &impl Recipient,
    ) -> Result<Polled, PollError> {
        let followed = &poll.followed;
        let (mut position, mut age) =
            Box::pin(self.position_with_age(group, &followed.namespace, recipient.wanted())).await?;
        // A node that may have missed an abort helps a process to start, and nothing more.
        let is_cut_off = !recipient.wanted().linearizable && self.is_cut_off(group);
        if is_cut_off && poll.seen.is_some() {
            return Err(ReadError::NoLeader.into());
        }
        let suffix = tag_suffix(recipient.rights());
        let tag_of = |stamp: &_, rollout| followed.version(stamp, rollout, self.cluster_key()) + &suffix;
        let give = |rollout: Option<LogId>| self.give(poll, rollout.filter(|_| !is_cut_off));
        let now = self.host().clock.now();
        let mut awaits_place = poll.awaits_place && !is_cut_off;
        let deadline = if awaits_place { poll.deadline.min(now.after(FIRST_POLL_MAX.get())) } else { poll.deadline };
        loop {
            let audience = Box::pin(self.audience(followed, &mut position)).await?;
            let rollout = give(audience.rollout_for(&poll.id)).await;
            if Some(tag_of(&position.stamp, rollout)) != poll.seen {
                let offer = Box::pin(self.offer(followed, &mut position)).await?;
                let rollout = give(offer.rollout_for(&poll.id)).await;
                let tag = tag_of(&position.stamp, rollout);
                awaits_place &= rollout.is_none() && position.stamp.canaries.is_some();
                if Some(&tag) != poll.seen.as_ref() && !awaits_place {
                    let delivery = Delivery {
                        followed: followed.clone(),
                        is_required: poll.is_required,
                        rollout,
                        tag,
                        published_tag: rollout.is_some().then(|| tag_of(&position.stamp, None)),
                    };
                    let body = Box::pin(self.body(poll, &delivery, offer, recipient)).await?;
                    let news = News { tag: delivery.tag, json: body.at(&mut position.revision) };
                    return Ok(Polled { revision: position.revision, age, news: Some(news) });
                }
            }
            let later = self.host().until(deadline, self.position_after(&followed.namespace, position)).await;
            age = self.age(&followed.namespace);
            match later {
                Some(later) => position = later?,
                None if awaits_place => awaits_place = false,
                None => return Ok(Polled { revision: position.revision, age, news: None }),
            }
        }
    }

    /// Records that a process gets the overlay of a rollout. Returns `None` if its instance has crashed on that.
    async fn give(&self, poll: &Poll, rollout: Option<LogId>) -> Option<LogId> {
        let rollout = rollout?;
        self.reports.give(poll.key(), rollout).await.then_some(rollout)
    }

    /// The audience of [`Rollouts::offer`].
    pub(super) async fn audience(
        &self,
        followed: &Followed,
        position: &mut Position,
    ) -> Result<Arc<Audience>, ReadError> {
        if position.stamp.canaries.is_none() {
            return Ok(Arc::default());
        }
        let now = self.host().clock.now();
        if let Some(known) = self.table().audiences.touch(&(followed, position.stamp), now) {
            return Ok(known);
        }
        let offer = self.offer(followed, position).await?;
        self.table().audiences.get(&(followed, position.stamp), now, || async { Ok(offer.audience()) }).await
    }

    /// The offer at a position that this node has read, or at a later one. `position` becomes the one that it is for.
    async fn offer(&self, followed: &Followed, position: &mut Position) -> Result<Arc<Offer>, ReadError> {
        let now = self.host().clock.now();
        let mut offer =
            self.table().offers.get(&(followed, position.stamp), now, || self.fetch_offer(followed)).await?;
        // An abort brings an earlier stamp back.
        if offer.position.stamp != position.stamp && offer.position.revision < position.revision {
            offer = Arc::new(Box::pin(self.fetch_offer(followed)).await?);
        }
        position.revision = position.revision.max(offer.position.revision);
        position.stamp = offer.position.stamp;
        Ok(offer)
    }

    /// Each principal has its own body, so that the log shows who has read a secret.
    async fn body(
        &self,
        poll: &Poll,
        delivery: &Delivery,
        offer: Arc<Offer>,
        recipient: &impl Recipient,
    ) -> Result<Arc<Body>, PollError> {
        let table = self.table();
        let now = self.host().clock.now();
        let takes_delta = poll.takes_delta;
        // A tag of another reader or selection must not reveal its keys.
        let scope = (&poll.id.principal, recipient.rights(), &poll.followed);
        let base = match &poll.seen {
            Some(tag) if takes_delta => table.digests.find(&(tag, scope)),
            _ => None,
        };
        let base_tag = base.as_ref().and(poll.seen.as_ref());
        let key = (delivery, offer.position.stamp, scope, takes_delta, base_tag);
        let make = || async {
            let disclosure = recipient.disclosure().await?;
            let bytes = offer.bytes();
            let owned = delivery.clone();
            let encode = move || {
                let mut values = owned.values(&offer, &disclosure)?;
                let digests = match &mut values {
                    Ok(values) if takes_delta => Digests::reduce(values, base.as_deref()),
                    _ => None,
                };
                Ok::<_, PollError>((Body::new(values, offer.position.revision), digests))
            };
            let turn = if bytes > COMPUTE_HERE_BYTES.get() { Some(table.encoding.lock().await) } else { None };
            let (body, digests) = self.host().compute(bytes, encode).await?;
            drop(turn);
            if let Some(digests) = digests {
                table.digests.get(&(&delivery.tag, scope), now, || async { Ok::<_, PollError>(digests) }).await?;
            }
            Ok(body)
        };
        table.bodies.get(&key, now, make).await
    }
}

/// The part of a tag that depends on the rights of its reader.
fn tag_suffix(rights: &Grants) -> String {
    let encoded = postcard::to_vec(rights).expect("plain data into memory always encodes");
    hex::encode(&sha256(&[&encoded])[..4])
}
