//! Creates the features of a node, and connects them.

use std::sync::Arc;
use std::time::Duration;

use confman_core::base::GroupId;
use confman_core::base::limits::limits;
use confman_core::config::RolloutWaits;
use confman_core::metrics::Metrics;
use confman_storage::apply::GroupSignals;

use super::backup::Backups;
use super::compare::Comparisons;
use super::feed::Feeds;
use super::hooks::credentials::HookCredentials;
use super::hooks::{HookOptions, Hooks};
use super::recent::Recent;
use super::search::Search;
use super::secrets::Secrets;
use super::submit::Submissions;
use super::tickets::Tickets;
use super::warnings::Warnings;
use crate::health::{HealthActor, HealthHandle, HealthOptions};
use crate::replica::{ApiHandle, Readiness};
use crate::rollouts::{ReportActor, ReportHandle, Rollouts};
use crate::routing::approvals::Approvals;
use crate::routing::audit::AuditLog;
use crate::routing::audit_search::AuditSearch;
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
use crate::routing::{OpenState, OwnRequests, RelayedReads};

limits! {
    /// How often old reports and cached responses are dropped. The responses can have the plain text of secrets.
    EXPIRY_INTERVAL: Duration = Duration::from_millis(500);
}

/// What the features get from the configuration and the other parts of their node.
#[derive(Default)]
pub struct ServiceOptions {
    pub health: HealthOptions,
    pub rollouts: RolloutWaits,
    pub hooks: HookOptions,
}

/// The features of a node, and the other ends of their channels. The node runs a task for each of those.
pub struct ServiceParts {
    pub services: Arc<Services>,
    pub health: HealthActor,
    pub reports: ReportActor,
    pub own_requests: OwnRequests,
    pub relayed_reads: RelayedReads,
}

/// The features of a node. Each one has its own state, and holds the others that it uses.
pub struct Services {
    pub groups: Arc<Locator>,
    pub contacts: Arc<Contacts>,
    pub transport: Arc<Transport>,
    pub gateway: Arc<Gateway>,
    pub relays: Arc<Relays>,
    pub transfers: Arc<Transfers>,
    pub status: Arc<GroupStatus>,
    pub health: HealthHandle,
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
    pub tickets: Tickets,
    pub hooks: Arc<Hooks>,
    pub hook_credentials: Arc<HookCredentials>,
}

impl Services {
    /// Builds the features on the replica of group 0.
    pub fn build(main: ApiHandle, signals: GroupSignals, options: ServiceOptions) -> ServiceParts {
        let groups = Locator::new(main, signals);
        let contacts = Contacts::new(&groups);
        let (transport, own_requests) = Transport::new(&groups);
        let gateway = Gateway::new(&groups, &contacts, &transport);
        let (relays, relayed_reads) = Relays::new(&gateway);
        let transfers = Transfers::new(&groups, &transport);
        let status = GroupStatus::new(&groups);
        let (health, health_actor) = HealthHandle::new(&groups, &contacts, options.health);
        let backups = Backups::new(&groups, &gateway, &health);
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
        let (reports, report_actor) = ReportHandle::new();
        let rollouts = Rollouts::new(&groups, &contacts, &transport, &gateway, reports, options.rollouts);
        let secrets = Secrets::new(&groups, &transport, &resources, &writes);
        let submissions = Submissions::new(&groups, &writes, &rollouts, &secrets);
        let warnings = Warnings::new(&groups, &gateway);
        let comparisons = Comparisons::new(&groups, &entries);
        let search = Search::new(&groups, &gateway);
        let recent = Recent::new(&groups, &gateway, &rollouts);
        let feeds = Feeds::new(&groups, &gateway, &watches, &disclosures);
        let tickets = Tickets::new(groups.main());
        let hooks = Hooks::new(&groups, &gateway, &entries, &audit, &inherited, options.hooks);
        let hook_credentials = HookCredentials::new(&groups, &secrets);
        let services = Arc::new(Services {
            groups,
            contacts,
            transport,
            gateway,
            relays,
            transfers,
            status,
            health,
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
            tickets,
            hooks,
            hook_credentials,
        });
        ServiceParts { services, health: health_actor, reports: report_actor, own_requests, relayed_reads }
    }

    /// The replica of group 0.
    pub fn main(&self) -> &ApiHandle {
        self.groups.main()
    }

    /// Serves a further group from a replica on this node.
    pub fn add_replica(&self, replica: &ApiHandle, open_state: OpenState) {
        self.transfers.offer_state(replica.identity().group, Some(open_state));
        self.watches.add_replica(replica);
        self.groups.add_replica(replica);
    }

    /// Also ends the watches that use the replica.
    pub fn remove_replica(&self, group: GroupId) {
        self.groups.remove_replica(group);
        self.watches.remove_replica(group);
        self.transfers.offer_state(group, None);
    }

    /// Ends all watches and long polls on this node, permanently.
    pub fn end_watches(&self) {
        self.rollouts.table().end_waits();
        self.watches.end();
    }

    /// Drops old reports, and what the caches no longer need. Runs as long as the node.
    pub async fn expire(self: Arc<Self>) {
        let clock = &self.groups.host().clock;
        loop {
            clock.sleep_until(clock.now().next_multiple(EXPIRY_INTERVAL.get())).await;
            self.rollouts.expire(clock.now()).await;
            self.groups.all_replicas().iter().for_each(|replica| replica.shared.rolling.forget_unused());
        }
    }

    /// Registers the metrics of this node and its Raft groups.
    pub fn register(self: &Arc<Self>, metrics: &Metrics) {
        let hooks = self.hooks.clone();
        metrics.register_check(move || hooks.alarms());
        let services = self.clone();
        metrics.register(move |report| {
            let is_ready = matches!(services.status.ready(), Readiness::Ready { .. });
            let watchers = services.watches.watchers() + services.rollouts.table().waiting_polls();
            services.health.report_metrics(report, is_ready, watchers)?;
            services.backups.report_metrics(report)?;
            services.rollouts.table().report_metrics(report)
        });
    }
}
