use super::{
    acknowledged, answers, audit, clocks, conditions, cut_off, damage, deaths, durable, emptied, entries, evidence,
    expiry, failover, files, floor, fresh, grants, handover, leaders, linearizable, links, lists, log_time, members,
    monotonic, past, progress, prompt, quorum, quotas, read_index, reads, reports, restored, revisions, rows, secrets,
    served, sessions, state, strangers, tickets, transactions, upgrade, votes, waiting, watch, witness,
};

/// The behavior that a law requires, as a sentence for the trace. Its file has the details and the source.
pub fn expected(law: &'static str) -> &'static str {
    match law {
        acknowledged::NAME => "Acknowledged writes survive on every node. A refused write has no effect.",
        answers::NAME => "Each response is valid for its request under the REST contract.",
        audit::NAME => "A valid audit log is reported as valid.",
        clocks::NAME => "A clock that runs ahead moves log time ahead by at most a minute.",
        conditions::NAME => "A conditional write takes effect only if its condition holds at its place in the log.",
        cut_off::NAME => "A node without contact to a leader refuses requests for new data.",
        damage::NAME => "A node that reads damaged data repairs it, or stops and names the file.",
        deaths::NAME => "A node stops itself only after an error of its disk.",
        emptied::NAME => "A member whose data was deleted is refused by the others.",
        entries::NAME => "A read of an entry returns its exact state at one revision.",
        evidence::NAME => "An event in the audit log shows the values that its digests stand for.",
        expiry::NAME => "A repeated write returns its first result for a day, and is executed again after that.",
        failover::NAME => "A client waits only once for a node that does not respond.",
        files::NAME => "A file contains the entries of its namespace at one revision, and all of them.",
        floor::NAME => "All nodes have the same limit of the history at a revision, and it never goes back.",
        fresh::NAME => "A read is as new as its consistency level requires.",
        grants::READS => "A node returns only data that the newest grants that it has applied cover.",
        grants::WRITES => "A write of a revoked API key takes no effect after the revocation.",
        handover::NAME => "Without faults, a requested leadership transfer takes less than an election timeout.",
        leaders::NAME => "A term has at most one leader.",
        linearizable::NAME => "The operations on an entry have an order that explains all responses, in real time.",
        links::NAME => "A node stops using a connection on which it gets no responses.",
        lists::NAME => "All pages of a list show the entries at one revision.",
        log_time::NAME => "No event in the log has an earlier time than the event before it.",
        members::NAME => "The members of the cluster are those that operators have requested.",
        monotonic::NAME => "A node never returns an older state than before, also after restarts.",
        past::NAME => "Responses about the past match the log.",
        progress::NAME => "The term, the committed index and the applied index of a process never go back.",
        prompt::NAME => "Without faults, every node responds to every request promptly.",
        quorum::NAME => "A removal that would lose the majority is refused.",
        quotas::NAME => "A namespace never exceeds its quota of entries.",
        read_index::NAME => "A read index covers all that was acknowledged or read before the request.",
        reads::NAME => "A read returns a written value, always with the same revision and version.",
        crate::model::NAME => {
            "Each response has exactly the content that the REST API defines for the writes before it."
        }
        reports::NAME => "A node reports the hash of the state that it names, and raises no false alarm.",
        reports::CALM => "Without faults, there are no alarms, and all members respond.",
        restored::NAME => "A restored cluster has the state of the backup, and does not reuse revisions.",
        revisions::NAME => "Two writes never have the same revision, and a later write has a greater one.",
        rows::NAME => "The rows of a node match its state hash and each other.",
        secrets::NAME => "A secret of an API key is accepted until its end, and not after it.",
        served::NAME => "All members serve requests again within 30 s after the faults.",
        sessions::NAME => "A session continues after the version that it has seen is lost.",
        state::NAME => "Nodes that have applied the same log entry have the same state hash and audit chain.",
        strangers::NAME => "A node with a copy of the data of a running member is refused.",
        tickets::NAME => "A ticket admits one watch, at any node.",
        transactions::NAME => {
            "The changes of a transaction take effect together, if all comparisons hold, or not at all."
        }
        upgrade::EARLY => {
            "The cluster uses new formats after all members have run the new version for the configured time."
        }
        upgrade::NAME => "After an upgrade is finished, every node uses the new formats.",
        votes::NAME => "A node votes for only one candidate in a term, also after restarts.",
        waiting::NAME => "A node that has all that a request waits for responds within a quarter of a second.",
        watch::NAME => "A watch delivers each matching change once, in order and complete.",
        witness::NAME => "The audit log is the same on all nodes, with one event for each change that took effect.",
        _ => super::groups::expected(law).unwrap_or_else(|| durable::expected(law)),
    }
}
