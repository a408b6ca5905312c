//! Creates the features of a node, and connects them.

use std::sync::{Arc, Weak};

use confman_core::base::{GroupId, LogIndex};
use confman_core::config::RolloutWaits;
use confman_core::host::BoxFuture;
use confman_core::metrics::Metrics;
use confman_storage::watch::{Ended, Filter, Since};

use super::compare::Comparisons;
use super::feed::Feeds;
use super::hooks::credentials::HookCredentials;
use super::hooks::{HookOptions, Hooks};
use super::recent::Recent;
use super::search::Search;
use super::secrets::Secrets;
use super::submit::Submissions;
use super::warnings::Warnings;
use crate::replica::siblings::Siblings;
use crate::replica::{ApiHandle, Readiness};
use crate::rollouts::Rollouts;
use crate::routing::OpenState;
use crate::routing::approvals::Approvals;
use crate::routing::audit::AuditLog;
use crate::routing::audit_search::AuditSearch;
use crate::routing::backup::Backups;
use crate::routing::changes::Watches;
use crate::routing::contacts::Contacts;
use crate::routing::disclosure::Disclosures;
use crate::routing::gateway::Gateway;
use crate::routing::inherited::InheritedEvents;
use crate::routing::lists::Lists;
use crate::routing::locator::Locator;
use crate::routing::read::EntryReads;
use crate::routing::relay::Relays;
use crate::routing::resources::Resources;
use crate::routing::state::Transfers;
use crate::routing::status::GroupStatus;
use crate::routing::transport::Transport;
use crate::routing::tree::Trees;
use crate::routing::violations::Violations;
use crate::routing::write::Writes;

/// The features of a node. Each one has its own state, and holds the others that it uses.
pub struct Services {
    pub groups: Arc<Locator>,
    pub contacts: Arc<Contacts>,
    pub transport: Arc<Transport>,
    pub gateway: Arc<Gateway>,
    pub relays: Arc<Relays>,
    pub transfers: Arc<Transfers>,
    pub status: Arc<GroupStatus>,
    pub backups: Arc<Backups>,
    pub entries: Arc<EntryReads>,
    pub lists: Arc<Lists>,
    pub resources: Arc<Resources>,
    pub audit: Arc<AuditLog>,
    pub audit_search: Arc<AuditSearch>,
    pub violations: Arc<Violations>,
    pub watches: Arc<Watches>,
    pub trees: Arc<Trees>,
    pub approvals: Arc<Approvals>,
    pub writes: Arc<Writes>,
    pub disclosures: Arc<Disclosures>,
    pub rollouts: Rollouts,
    pub secrets: Arc<Secrets>,
    pub submissions: Arc<Submissions>,
    pub warnings: Arc<Warnings>,
    pub comparisons: Arc<Comparisons>,
    pub search: Arc<Search>,
    pub recent: Recent,
    pub feeds: Arc<Feeds>,
    pub hooks: Arc<Hooks>,
    pub hook_credentials: Arc<HookCredentials>,
}

impl Services {
    /// Builds the features on the replica of group 0.
    pub fn new(main: ApiHandle, rollout_waits: RolloutWaits, hooks: HookOptions) -> Arc<Services> {
        Arc::new_cyclic(|this: &Weak<Services>| {
            main.shared.siblings.get_or_init(|| this.clone());
            let groups = Locator::new(main);
            let contacts = Contacts::new(&groups);
            let transport = Transport::new(&groups, this.clone());
            let gateway = Gateway::new(&groups, &contacts, &transport);
            let relays = Relays::new(&gateway);
            let transfers = Transfers::new(&groups, &transport);
            let status = GroupStatus::new(&groups);
            let backups = Backups::new(&groups, &gateway, &status);
            let entries = EntryReads::new(&groups, &gateway);
            let lists = Lists::new(&groups, &gateway);
            let resources = Resources::new(&groups, &gateway);
            let audit = AuditLog::new(&groups, &gateway);
            let inherited = InheritedEvents::new(&groups, &gateway);
            let audit_search = AuditSearch::new(&audit, &inherited);
            let violations = Violations::new(&groups, &gateway);
            let watches = Watches::new(&groups, &contacts, &gateway);
            let trees = Trees::new(&groups, &contacts, &gateway, &watches);
            let approvals = Approvals::new(&groups, &gateway);
            let writes = Writes::new(&groups, &gateway, &approvals, &resources);
            let disclosures = Disclosures::new(&groups);
            let rollouts = Rollouts::new(&groups, &contacts, &transport, &gateway, rollout_waits);
            let secrets = Secrets::new(&groups, &transport, &resources, &writes);
            let submissions = Submissions::new(&groups, &writes, &rollouts, &secrets);
            let warnings = Warnings::new(&groups, &gateway);
            let comparisons = Comparisons::new(&groups, &entries);
            let search = Search::new(&groups, &gateway);
            let recent = Recent::new(&groups, &gateway, &rollouts);
            let feeds = Feeds::new(&groups, &gateway, &watches, &disclosures);
            let hooks = Hooks::new(&groups, &gateway, &entries, &audit, &inherited, hooks);
            let hook_credentials = HookCredentials::new(&groups, &secrets);
            Services {
                groups,
                contacts,
                transport,
                gateway,
                relays,
                transfers,
                status,
                backups,
                entries,
                lists,
                resources,
                audit,
                audit_search,
                violations,
                watches,
                trees,
                approvals,
                writes,
                disclosures,
                rollouts,
                secrets,
                submissions,
                warnings,
                comparisons,
                search,
                recent,
                feeds,
                hooks,
                hook_credentials,
            }
        })
    }

    /// The replica of group 0.
    pub fn main(&self) -> &ApiHandle {
        self.groups.main()
    }

    /// Serves a further group from a replica on this node.
    pub fn add_replica(&self, replica: &ApiHandle, open_state: OpenState) {
        self.transfers.offer_state(replica.identity().group, Some(open_state));
        self.groups.add_replica(replica);
    }

    pub fn remove_replica(&self, group: GroupId) {
        self.groups.remove_replica(group);
        self.transfers.offer_state(group, None);
    }

    /// Ends all watches and long polls on this node, permanently.
    pub fn end_watches(&self) {
        self.rollouts.table().end_waits();
        self.watches.end();
    }

    /// Registers the metrics of this node and its Raft groups.
    pub fn register(self: &Arc<Self>, metrics: &Metrics) {
        let hooks = self.hooks.clone();
        metrics.register_check(move || hooks.troubles());
        let services = self.clone();
        metrics.register(move |report| {
            let main = services.main();
            let is_ready = matches!(services.status.ready(), Readiness::Ready { .. });
            let watchers = services.watches.watchers() + services.rollouts.table().waiting_polls();
            main.report_metrics(report, is_ready, watchers)?;
            services.rollouts.table().report(report, services.groups.host().clock.now())?;
            main.report_alarms(report, &main.members())
        });
    }
}

impl Siblings for Services {
    fn replicas(&self) -> Vec<ApiHandle> {
        self.groups.replicas()
    }

    fn local(&self, group: GroupId) -> Option<ApiHandle> {
        self.groups.local(group)
    }

    fn changes_before_splits(&self, after: LogIndex, filter: Filter) -> BoxFuture<'_, Result<Since, Ended>> {
        Box::pin(self.watches.changes_before_splits(after, filter))
    }
}
