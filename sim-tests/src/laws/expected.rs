use super::{
    applications, audit, clients, clocks, culprit, cut_off, damage, deaths, drills, durable, emptied, expiry, failover,
    fleets, handover, hangs, hooks, leaders, leftovers, linearizable, links, members, metrics, mistakes, plain_text,
    progress, prompt, quorum, read_index, recovered, renames, reports, responses, rest, restored, resumed, rollouts,
    rows, secrets, served, sessions, sizes, state, stopped, storage, strangers, tickets, timers, traces, unavailable,
    undisturbed, upgrade, votes, waiting,
};

/// The behavior that a law requires, as a sentence for the trace. Its file has the details and the source.
pub fn expected(law: &'static str) -> &'static str {
    match law {
        applications::HOLDS => "An application holds the effective state of some revision, and never goes back.",
        applications::CURRENT => "An application becomes current once it can reach the cluster.",
        unavailable::NAME => "A response 307, 503, 504 or 507 has its documented cause near the time of its request.",
        undisturbed::NAME => "Without faults, a step of an operator succeeds at once, and each group keeps a leader.",
        audit::NAME => "A valid audit log is reported as valid.",
        clients::LIBRARY => "The client library reports what the nodes have responded, within its timeout.",
        clients::REDIRECTS => "A request reaches a node that answers it after at most three redirects.",
        clocks::MAJORITY => "Log time is not further ahead than the clocks of a majority have been.",
        clocks::NAME => "A clock that runs ahead moves log time ahead by at most a minute.",
        cut_off::NAME => "A node without contact to a leader refuses requests for new data.",
        damage::NAME => "A node that reads damaged data repairs it, or stops and names the file.",
        deaths::NAME => "A node stops itself only after an error of its disk.",
        drills::SPACE => "Full disks allow backups and deletes, and lower limits of history free them without a write.",
        drills::LAGGARDS => "The leader removes erased values and old log entries, however slow a follower is.",
        drills::TIGHT_DISK => "Work without space writes nothing, has an alarm, and finishes once there is space.",
        drills::SETBACKS => "Log time, moves and hooks have an alarm while they wait, and only then.",
        drills::ERASURE => "After 30 seconds, no response and no file of a node has an erased value.",
        drills::COSTS => "A load needs no more time, frames, reads and writes than its budget allows.",
        drills::LIMITS => "A request at a documented limit succeeds, and one beyond it is refused.",
        drills::MEETINGS => "A new cluster waits for its members, and members with new addresses are found.",
        drills::MEMBERS => "Members, groups and routes are those that the accepted changes lead to.",
        drills::REPAIRS => "A node reports damage and a lack of space, serves no damaged data, and recovers.",
        drills::SETTINGS => "Alarms and the use of secrets follow the clocks, the settings and the keys of the nodes.",
        emptied::NAME => "A member whose data was deleted is refused by the others.",
        super::erasure::NAME => "After 30 seconds, no file and no store of a member has an erased value.",
        expiry::NAME => "A repeated write returns its first result for a day, and is executed again after that.",
        failover::NAME => "A client waits only once for a node that does not respond.",
        handover::NAME => "Without faults, a requested leadership transfer takes less than an election timeout.",
        hangs::ENDS => "All that a run waits for happens within its limit of virtual time.",
        hangs::SPINS => "A task that has nothing to do waits, so that time passes.",
        hooks::NAME => "A hook gets each event that it matches at least once, after the earlier ones.",
        leaders::NAME => "A term has at most one leader.",
        leftovers::NAME => "A node removes the files, log entries, watches and tasks that it no longer needs.",
        linearizable::NAME => "The operations on an entry have an order that explains all responses, in real time.",
        links::NAME => "A node stops using a connection on which it gets no responses.",
        members::NAME => "The members of the cluster are those that operators have requested.",
        metrics::NAME => "The metrics of a node show its state, count its refusals, and no counter goes back.",
        recovered::NAME => "After the faults, each voter can become the leader, and then serves requests.",
        responses::form::NAME => "A response has the headers, and an error the form, that the manual describes.",
        responses::privacy::NAME => {
            "A response with a secret forbids caching. A report has no value and no credential."
        }
        responses::causes::REFUSALS => "A request is refused only for a cause that has occurred.",
        responses::causes::ALARMS => "An alarm names only a cause that has occurred, and the node that had it.",
        responses::times::NAME => "A poll without news lasts for its wait, and a read gives up at its timeout.",
        mistakes::NAME => "A change of the members that cannot work is refused with its reason, and has no effect.",
        plain_text::NAME => "A secret is encrypted before a node sends, stores or logs it.",
        progress::NAME => "The term, the committed index and the applied index of a process never go back.",
        prompt::NAME => "Without faults, every node responds to every request promptly.",
        quorum::NAME => "A removal that would lose the majority is refused.",
        read_index::NAME => "A read index covers all that was acknowledged or read before the request.",
        crate::model::NAME => {
            "Each response has exactly the content that the REST API defines for a state that is new enough."
        }
        renames::NAME => "A file is synced before it is renamed, and its folder after that.",
        reports::NAME => "A node reports the hash of the state that it names, and raises no false alarm.",
        reports::CALM => "Without faults, there are no alarms, and the reports of the nodes are true.",
        rest::NAME => "A cluster without requests does not write, and reads a small state from memory.",
        restored::NAME => "A restored cluster has the state of the backup, and does not reuse revisions.",
        resumed::NAME => "A restored cluster continues at a position in its backup, and refuses one that was lost.",
        rows::NAME => "The rows of a node match its state hash and each other.",
        secrets::NAME => "A secret of an API key is accepted until its end, and not after it.",
        drills::SPREAD => "Ten minutes after a rolling restart, each node has a part of the instances.",
        culprit::NAME => "The first page of recent revisions has failing instances, and the write that harmed them.",
        fleets::STOPS => "A harmful value is aborted, reaches at most twice the share of its stage, and is taken back.",
        fleets::PASSES => "A harmless value is published, although instances come and go.",
        fleets::SHARE => "The instances that run the value of a stage are its share of the fleet.",
        rollouts::EVIDENCE => "The leader passes a stage only if enough canaries have run its overlay for its time.",
        rollouts::ENDS => "A good change reaches all instances. A bad one is aborted, and reaches only its canaries.",
        rollouts::QUIET => "Reports that say nothing new change nothing. A restored cluster gives nobody an overlay.",
        served::NAME => "All members serve requests again within 30 s after the faults.",
        sessions::NAME => "A session continues after the version that it has seen is lost.",
        sizes::NAME => "Pages and appends keep their limits, and the pages of a list have all its items.",
        state::NAME => "Nodes that have applied the same log entry have the same state hash and audit chain.",
        stopped::NAME => {
            "A stopped node has all its data on disk. With damaged files, it loses nothing or refuses to start."
        }
        storage::LOG => "The log keeps all that it has confirmed, and refuses damaged files.",
        storage::SNAPSHOTS => "The newest complete snapshot is the current one, and no other file remains.",
        strangers::NAME => "A node with a copy of the data of a running member is refused.",
        tickets::NAME => "A ticket admits one watch, at any node.",
        timers::NAME => "A timer fires when the clocks of a majority have reached its time, and not before.",
        super::tokens::NAME => "A node accepts a token if and only if it has fetched the key of its signature.",
        traces::NAME => "The trace of a write has all its steps, and other requests have no spans.",
        upgrade::EARLY => {
            "The cluster uses new formats after all members have run the new version for the configured time."
        }
        upgrade::NAME => "After an upgrade is finished, every node uses the new formats.",
        votes::NAME => "A node votes for only one candidate in a term, also after restarts.",
        waiting::NAME => "A node that has all that a request waits for responds at once.",
        _ => super::groups::expected(law).or(super::liveness::expected(law)).unwrap_or_else(|| durable::expected(law)),
    }
}
