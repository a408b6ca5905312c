//! Decodes the requests of other nodes, and passes each to its feature. The types of their responses are declared with
//! [`Rpc`] and [`NodeRpc`].

use std::sync::Arc;

use bytes::Bytes;
use confman_consensus::peer::FrameKind;
use confman_core::base::GroupId;
use serde::{Deserialize, Serialize};

use super::backup::{Section, SectionAt};
use super::hooks::{EffectiveHookLag, HookLag};
use super::recent::{ExplainFailures, RecentWithReverts};
use super::repairs::{ExamineWrite, FindDefaultStages, GetEarlierValues};
use super::search::SearchQuery;
use super::secrets::ListMasterKeys;
use super::services::Services;
use super::warnings::WarningsQuery;
use crate::replica::ApiHandle;
use crate::replica::read::effective::InheritedQuery;
use crate::replica::write::forward;
use crate::rollouts::GetFollowers;
use crate::rollouts::requests::{
    FindAffected, GetBoundRollout, GetCheckedRollout, GetOffer, GetPosition, GetReportsWithCourses, GetSuspects,
};
use crate::routing::audit::{AuditQuery, AuditValues, VerifyChain};
use crate::routing::change_sources::ChangesAfter;
use crate::routing::changes::AwaitIndex;
use crate::routing::excerpts::ExcerptQuery;
use crate::routing::gateway::{Head, LastChange, RemoteWrite};
use crate::routing::inherited::{AncestorsEver, InheritedBy};
use crate::routing::lists::{NamespaceQuery, QuotaQuery};
use crate::routing::read::LineageQuery;
use crate::routing::relatives::HiddenDescendants;
use crate::routing::relay::Relay;
use crate::routing::rpc::{AnyRpc, Ask, BoundRpc, NodeRpc, Rpc};
use crate::routing::series::SeriesQuery;
use crate::routing::state::GetState;
use crate::routing::streams::{DiscardStream, KeepStream, NextPiece};
use crate::routing::transport::GetReadied;
use crate::routing::tree::IndexedBranchQuery;
use crate::routing::violations::{CheckEntries, Descendants, LackingKeys};
use crate::routing::{EntryQuery, OwnRequests, ResourceQuery};

/// Declares an enum of requests. It compiles only if each variant has the tag with which its type is sent.
macro_rules! requests {
    ($(#[$attribute:meta])* enum $name:ident { $($variant:ident($request:ty),)* }) => {
        $(#[$attribute])*
        #[derive(Serialize, Deserialize)]
        pub(crate) enum $name {
            $($variant($request),)*
        }

        const _: () = {
            let tags = [$(<$request>::KIND as usize),*];
            let mut position = 0;
            while position < tags.len() {
                assert!(tags[position] == position, "the variants must have the order of their kinds");
                position += 1;
            }
        };
    };
}

/// Holds the position of a request that no supported version sends. It has no values, so such a request fails to decode.
#[derive(Serialize, Deserialize)]
pub(crate) enum Retired<const TAG: usize> {}

impl<const TAG: usize> Retired<TAG> {
    const KIND: usize = TAG;
}

requests! {
    /// The body of a [`FrameKind::Group`](confman_consensus::peer::FrameKind).
    enum GroupRequest {
        Ask(Ask<Box<Question>>),
        More(NextPiece),
        Keep(KeepStream),
        Discard(DiscardStream),
        Readied(GetReadied),
        State(GetState),
        MasterKeys(ListMasterKeys),
        RetiredReports(Retired<7>),
        RetiredDetailedReports(Retired<8>),
        Suspects(GetSuspects),
        ReportsWithCourses(GetReportsWithCourses),
        Followers(GetFollowers),
    }
}

requests! {
    /// A request to a replica.
    enum Question {
        Head(Head),
        Advanced(AwaitIndex),
        LastChange(LastChange),
        Write(RemoteWrite),
        Relay(Relay),
        Changes(ChangesAfter),
        Namespaces(NamespaceQuery),
        Quotas(QuotaQuery),
        Audit(AuditQuery),
        Values(AuditValues),
        Verify(VerifyChain),
        Backup(Section),
        BackupAt(SectionAt),
        Resources(ResourceQuery),
        Violations(CheckEntries),
        Lag(HookLag),
        Entries(EntryQuery),
        Checks(Descendants),
        Lineage(LineageQuery),
        Inherited(InheritedQuery),
        Search(SearchQuery),
        RetiredBranch(Retired<21>),
        AncestorsEver(AncestorsEver),
        InheritedBy(InheritedBy),
        EffectiveLag(EffectiveHookLag),
        Lacking(LackingKeys),
        RetiredWarnings(Retired<26>),
        Position(GetPosition),
        Offer(GetOffer),
        RetiredRollout(Retired<29>),
        Affected(FindAffected),
        RetiredRecordedRollout(Retired<31>),
        Excerpt(ExcerptQuery),
        IndexedBranch(IndexedBranchQuery),
        WriteWarnings(WarningsQuery),
        RetiredRecent(Retired<35>),
        RetiredCauses(Retired<36>),
        BoundRollout(GetBoundRollout),
        RecentWithReverts(RecentWithReverts),
        Explain(ExplainFailures),
        Examine(ExamineWrite),
        EarlierValues(GetEarlierValues),
        HiddenDescendants(HiddenDescendants),
        CheckedRollout(GetCheckedRollout),
        DefaultStages(FindDefaultStages),
        Series(SeriesQuery),
    }
}

impl Question {
    fn bind<'a>(&'a self, services: &'a Services) -> Box<dyn AnyRpc + 'a> {
        match self {
            Question::Head(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Advanced(request) => Box::new(BoundRpc { request, state: &() }),
            Question::LastChange(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Write(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Relay(request) => Box::new(BoundRpc { request, state: &*services.relays }),
            Question::Changes(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Namespaces(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Quotas(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Audit(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Values(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Verify(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Backup(request) => Box::new(BoundRpc { request, state: &() }),
            Question::BackupAt(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Resources(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Violations(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Lag(request) => Box::new(BoundRpc { request, state: &*services.hooks }),
            Question::Entries(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Checks(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Lineage(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Inherited(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Search(request) => Box::new(BoundRpc { request, state: &*services.search }),
            Question::AncestorsEver(request) => Box::new(BoundRpc { request, state: &() }),
            Question::InheritedBy(request) => Box::new(BoundRpc { request, state: &() }),
            Question::EffectiveLag(request) => Box::new(BoundRpc { request, state: &*services.hooks }),
            Question::Lacking(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Position(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Offer(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Excerpt(request) => Box::new(BoundRpc { request, state: &() }),
            Question::IndexedBranch(request) => Box::new(BoundRpc { request, state: &() }),
            Question::WriteWarnings(request) => Box::new(BoundRpc { request, state: &() }),
            Question::BoundRollout(request) => Box::new(BoundRpc { request, state: &() }),
            Question::RecentWithReverts(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Explain(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Examine(request) => Box::new(BoundRpc { request, state: &() }),
            Question::EarlierValues(request) => Box::new(BoundRpc { request, state: &() }),
            Question::HiddenDescendants(request) => Box::new(BoundRpc { request, state: &() }),
            Question::CheckedRollout(request) => Box::new(BoundRpc { request, state: &() }),
            Question::DefaultStages(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Series(request) => Box::new(BoundRpc { request, state: &() }),
            Question::Affected(request) => Box::new(BoundRpc { request, state: &() }),
            Question::RetiredBranch(never) => match *never {},
            Question::RetiredWarnings(never) => match *never {},
            Question::RetiredRollout(never) => match *never {},
            Question::RetiredRecordedRollout(never) => match *never {},
            Question::RetiredRecent(never) => match *never {},
            Question::RetiredCauses(never) => match *never {},
        }
    }
}

impl Services {
    /// Serves the requests that this node sends to itself, like those of other nodes. Runs as long as the node.
    pub async fn serve_own(self: Arc<Self>, requests: OwnRequests) {
        let handle = |(group, body)| {
            let services = self.clone();
            async move { services.handle(group, body).await }
        };
        requests.serve(self.groups.host().clone(), handle).await;
    }

    /// Serves a forwarded write, a ticket, or a request for the status that another node has sent to a replica.
    pub async fn handle_at(&self, replica: &ApiHandle, kind: FrameKind, body: Bytes) -> Result<Bytes, String> {
        match kind {
            FrameKind::Forward => Ok(replica.handle_forward(body).await),
            FrameKind::Ticket => Ok(self.tickets.handle_ticket(&body)),
            FrameKind::Status => Ok(self.health.handle_status(replica)),
            _ => Err(format!("a request of kind {kind:?} is for Raft")),
        }
    }

    /// Serves a request of another node.
    pub async fn handle(&self, group: GroupId, body: Bytes) -> Result<Bytes, String> {
        let streams = &self.transport.streams;
        let host = self.groups.host();
        Ok(match host.compute(body.len(), move || forward::decode(&body)).await? {
            GroupRequest::Ask(request) => {
                let bound = request.question.bind(self);
                request.respond(&self.gateway.reply(group, &*bound, request.requirements).await)
            }
            GroupRequest::More(request) => request.respond(&streams.more(host, request.id).await),
            GroupRequest::Keep(request) => {
                streams.keep(host, request.id);
                request.respond(&())
            }
            GroupRequest::Discard(request) => {
                streams.discard(request.id);
                request.respond(&())
            }
            GroupRequest::Readied(request) => request.respond(&self.transfers.own_readied(group)),
            GroupRequest::State(request) => request.respond(&self.transfers.send_state(group).await),
            GroupRequest::MasterKeys(request) => request.respond(&self.main().vault().master_keys().ids()),
            GroupRequest::Followers(request) => {
                request.respond(&self.rollouts.send_followers(request.namespaces.clone()).await)
            }
            GroupRequest::Suspects(request) => request.respond(&self.rollouts.send_suspects().await),
            GroupRequest::ReportsWithCourses(request) => {
                request.respond(&self.rollouts.send_reports(request.query.clone()).await)
            }
        })
    }

    /// Serves such a request on a node that has no actors yet. A gateway must learn that its write was not executed.
    pub fn handle_while_starting(body: &[u8]) -> Result<Bytes, String> {
        match forward::decode(body)? {
            GroupRequest::Ask(request) => Ok(request.respond(&None)),
            _ => Err("this node is starting: try again".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::routing::rpc::Requirements;
    use crate::testing::World;

    #[test]
    fn a_retired_request_gets_an_error() {
        let world = World::new();
        let node = world.node(1);
        let handle = |body| world.run(node.services.handle(GroupId::MAIN, body));
        let ask_for_rollout = |tag: u8| forward::encode(&(0_u8, tag, "id", Requirements::default()));
        assert!(handle(ask_for_rollout(GetBoundRollout::KIND as u8)).is_ok());
        for tag in [21, 26, 29, 31, 35, 36] {
            assert!(handle(ask_for_rollout(tag)).is_err(), "{tag}");
        }
        for tag in [7_u8, 8] {
            assert!(handle(forward::encode(&(tag, [0_u8; 3]))).is_err(), "{tag}");
        }
    }
}

#[cfg(test)]
mod pinned {
    use confman_core::base::pins::Pins;

    use super::*;
    use crate::features::hooks::Hooks;
    use crate::features::search::Search;
    use crate::replica::ReadError;
    use crate::rollouts::ReportsWithCourses;
    use crate::routing::relay::Relays;

    #[test]
    fn requests_to_nodes() {
        Pins::verify("node-requests", |pins| {
            pins.check::<GroupRequest>("Request");
            pins.check::<<Ask<Box<Question>> as NodeRpc>::Response>("Response.Ask");
            pins.check::<<NextPiece as NodeRpc>::Response>("Response.More");
            pins.check::<<KeepStream as NodeRpc>::Response>("Response.Keep");
            pins.check::<<DiscardStream as NodeRpc>::Response>("Response.Discard");
            pins.check::<<GetReadied as NodeRpc>::Response>("Response.Readied");
            pins.check::<<GetState as NodeRpc>::Response>("Response.State");
            pins.check::<<ListMasterKeys as NodeRpc>::Response>("Response.MasterKeys");
            pins.check::<<GetSuspects as NodeRpc>::Response>("Response.Suspects");
            pins.check::<<GetReportsWithCourses as NodeRpc>::Response>("Response.ReportsWithCourses");
            pins.check::<ReportsWithCourses>("ReportsWithCourses");
            pins.check::<<GetFollowers as NodeRpc>::Response>("Response.Followers");
            pins.check::<crate::rollouts::LastPoll>("LastPoll");
            pins.check_value::<ReadError>("ReadError");
            for request in pins.variants_of("GroupRequest") {
                pins.require(&format!("Response.{request}"));
            }
        });
    }

    #[test]
    fn requests_to_replicas() {
        Pins::verify("replica-requests", |pins| {
            pins.check::<Question>("Request");
            pins.check::<<Head as Rpc>::Response>("Response.Head");
            pins.check::<<AwaitIndex as Rpc>::Response>("Response.Advanced");
            pins.check::<<LastChange as Rpc>::Response>("Response.LastChange");
            pins.check::<<RemoteWrite as Rpc>::Response>("Response.Write");
            pins.check::<<Relay as Rpc<Relays>>::Response>("Response.Relay");
            pins.check::<<ChangesAfter as Rpc>::Response>("Response.Changes");
            pins.check::<<NamespaceQuery as Rpc>::Response>("Response.Namespaces");
            pins.check::<<QuotaQuery as Rpc>::Response>("Response.Quotas");
            pins.check::<<AuditQuery as Rpc>::Response>("Response.Audit");
            pins.check::<<AuditValues as Rpc>::Response>("Response.Values");
            pins.check::<<VerifyChain as Rpc>::Response>("Response.Verify");
            pins.check::<<ResourceQuery as Rpc>::Response>("Response.Resources");
            pins.check::<<CheckEntries as Rpc>::Response>("Response.Violations");
            pins.check::<<HookLag as Rpc<Hooks>>::Response>("Response.Lag");
            pins.check::<<EntryQuery as Rpc>::Response>("Response.Entries");
            pins.check::<<Descendants as Rpc>::Response>("Response.Checks");
            pins.check::<<LineageQuery as Rpc>::Response>("Response.Lineage");
            pins.check::<<InheritedQuery as Rpc>::Response>("Response.Inherited");
            pins.check::<<SearchQuery as Rpc<Search>>::Response>("Response.Search");
            pins.check::<<AncestorsEver as Rpc>::Response>("Response.AncestorsEver");
            pins.check::<<InheritedBy as Rpc>::Response>("Response.InheritedBy");
            pins.check::<<EffectiveHookLag as Rpc<Hooks>>::Response>("Response.EffectiveLag");
            pins.check::<<LackingKeys as Rpc>::Response>("Response.Lacking");
            pins.check::<<GetPosition as Rpc>::Response>("Response.Position");
            pins.check::<<GetOffer as Rpc>::Response>("Response.Offer");
            pins.check::<<FindAffected as Rpc>::Response>("Response.Affected");
            pins.check::<<ExcerptQuery as Rpc>::Response>("Response.Excerpt");
            pins.check::<<IndexedBranchQuery as Rpc>::Response>("Response.IndexedBranch");
            pins.check::<<WarningsQuery as Rpc>::Response>("Response.WriteWarnings");
            pins.check::<<GetBoundRollout as Rpc>::Response>("Response.BoundRollout");
            pins.check::<<RecentWithReverts as Rpc>::Response>("Response.RecentWithReverts");
            pins.check::<<ExplainFailures as Rpc>::Response>("Response.Explain");
            pins.check::<<ExamineWrite as Rpc>::Response>("Response.Examine");
            pins.check::<<GetEarlierValues as Rpc>::Response>("Response.EarlierValues");
            pins.check::<<HiddenDescendants as Rpc>::Response>("Response.HiddenDescendants");
            pins.check::<<GetCheckedRollout as Rpc>::Response>("Response.CheckedRollout");
            pins.check::<<FindDefaultStages as Rpc>::Response>("Response.DefaultStages");
            pins.check::<<SeriesQuery as Rpc>::Response>("Response.Series");
            for request in pins.variants_of("Question") {
                // The response to a request for a backup is a snapshot file. `tests/released` has those.
                if !matches!(request, "Backup" | "BackupAt") {
                    pins.require(&format!("Response.{request}"));
                }
            }
        });
    }
}
