//! The table of all that the simulator does not draw, or does not check.
//!
//! Each row has its reason, and a test that covers the gap. Code that accepts a response without computing it
//! [grants](Excuses::grant) an excuse, and a swarm checks how many responses each row has excused. `tests/tidy` fails
//! if the table grows, or if a test does not exist.
//!
//! This module imports nothing of the simulator.

mod counts;

pub use counts::{Cases, Counts, Excuses};

/// What a row leaves out.
pub enum Gap {
    /// No client draws these. Each is the beginning of a path, the name of a parameter, or a text like
    /// `dryRun of POST /api/v1/changes`.
    Requests(&'static [&'static str]),
    /// The model or a law accepts some responses without computing them. A swarm of plain seeds fails if the row excuses
    /// more than `per_100k_max` in 100,000 of the responses whose kinds begin with `of`.
    Responses { of: &'static str, per_100k_max: u64 },
    /// The model accepts any value of these members.
    Members(&'static [&'static str]),
}

/// A row of the table.
pub struct Row {
    pub name: &'static str,
    pub gap: Gap,
    pub reason: &'static str,
    /// The file of the test that covers the gap.
    pub file: &'static str,
    /// The name of that test.
    pub test: &'static str,
}

macro_rules! table {
    ($($name:ident { gap: $gap:expr, reason: $reason:literal, file: $file:literal, test: $test:literal, })*) => {
        /// The name of a row of [`TABLE`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Exemption {
            $(#[doc = $reason] $name,)*
        }

        /// All rows, in the order of [`Exemption`].
        pub const TABLE: &[Row] = {
            use Gap::*;
            &[$(Row { name: stringify!($name), gap: $gap, reason: $reason, file: $file, test: $test },)*]
        };
    };
}

table! {
    // Requests that the workload does not draw.
    Administration {
        gap: Requests(&["/api/v1/cluster", "/api/v1/groups", "/api/v1/backup"]),
        reason: "They concern the whole cluster. The operator sends them, and other laws check their effects.",
        file: "tests/black_box/groups.rs",
        test: "changes_of_the_cluster_act_on_all_groups_of_a_node",
    }
    Reports {
        gap: Requests(&["/api/v1/audit/verify", "/api/v1/debug", "/api/v1/keyring"]),
        reason: "The auditor and the checks after the faults send them, and have laws of their own.",
        file: "tests/black_box/debug.rs",
        test: "the_archive_has_all_nodes_that_respond_and_no_value_or_credential",
    }
    Stateless {
        gap: Requests(&["/health", "/metrics", "/openapi.json", "/swagger", "/ui", "/docs", "/api/v1/me", "/api/v1/sign-in"]),
        reason: "They have no replicated state, besides the rights of the caller, by which all other requests are judged.",
        file: "tests/black_box/roles.rs",
        test: "every_route_of_the_document_is_closed_to_those_it_is_not_for",
    }
    Continuations {
        gap: Requests(&["cursor", "hop"]),
        reason: "Clients take them from the page before, or from a redirect.",
        file: "tests/black_box/cli.rs",
        test: "lists_with_several_pages_are_complete",
    }
    OtherConsulRoutes {
        gap: Requests(&["/v1/agent", "/v1/status", "/v1/catalog", "/v1/session", "dc", "acquire", "release"]),
        reason: "They read no entries, or are refused in any state.",
        file: "tests/black_box/environments/consul.rs",
        test: "both_apis_see_the_same_entries",
    }

    // Responses that the model accepts without computing them.
    Unavailable {
        gap: Responses { of: "", per_100k_max: 150 },
        reason: "A 307, 503, 504 or 507 without a certain cause: a healthy but slow cluster has missed a timeout, \
                 other writes can have overtaken the request, or its last fault ended 4 to 12 s before.",
        file: "tests/black_box/no_quorum.rs",
        test: "without_a_quorum_nothing_is_acknowledged_and_it_heals_by_itself",
    }
    Damage {
        gap: Responses { of: "", per_100k_max: 20 },
        reason: "The model does not know the disks. The law of damage checks that only damage is reported as damage.",
        file: "tests/black_box/damage.rs",
        test: "damaged_files_never_give_wrong_data",
    }
    ClockOfNode {
        gap: Responses { of: "", per_100k_max: 20 },
        reason: "The clock of a node decides whether an API key or a grant has expired, or would have.",
        file: "tests/black_box/keys.rs",
        test: "a_key_expires_where_nobody_writes",
    }
    OrderOfRefusals {
        gap: Responses { of: "", per_100k_max: 20 },
        reason: "The manual does not say which refusal a request with several mistakes gets.",
        file: "tests/black_box/golden.rs",
        test: "the_contract_is_what_the_stories_say",
    }
    RemovedHistory {
        gap: Responses { of: "", per_100k_max: 300 },
        reason: "History and closed changes are removed in steps. Meanwhile a list may have such a change, a step on it \
                 may get any refusal, and a restored draft may show the past of a secret that is gone.",
        file: "tests/black_box/environments/teams.rs",
        test: "closed_changes_count_as_history",
    }
    MasterKeys {
        gap: Responses { of: "", per_100k_max: 20 },
        reason: "The model does not know the master keys of the nodes. So it accepts a rotation that is refused \
                 because of them, and a rollback that does not show its secret.",
        file: "tests/black_box/environments/secrets.rs",
        test: "keys_are_rotated_and_a_node_without_one_still_lists_and_deletes",
    }
    Unchecked {
        gap: Responses { of: "", per_100k_max: 20 },
        reason: "A node may be unable to read the entries for some warnings, or have no replica of their group.",
        file: "tests/black_box/environments/writes.rs",
        test: "single_writes_warn_once_of_each_mistake",
    }
    DryRuns {
        gap: Responses { of: "", per_100k_max: 100 },
        reason: "No log entry says whether its node has taken a dry run for a repair, or what it has read in other groups.",
        file: "tests/black_box/rollouts/required.rs",
        test: "b10_a_job_cannot_write_directly_by_rest_or_consul_or_to_a_parent",
    }
    EqualSecrets {
        gap: Responses { of: "", per_100k_max: 20 },
        reason: "A diff may list a secret that was written again with the same value, because the ciphertexts differ.",
        file: "tests/black_box/environments/secrets.rs",
        test: "only_the_right_shows_a_secret_and_no_file_has_it",
    }
    UnreadClocks {
        gap: Responses { of: "", per_100k_max: 20 },
        reason: "Log time stands still until a leader that has just started has read the clocks of a majority.",
        file: "src/consensus/peer/clocks.rs",
        test: "only_the_first_writes_wait_for_readings_that_do_not_come",
    }
    RememberedToken {
        gap: Responses { of: "", per_100k_max: 100 },
        reason: "A node remembers a verified token for some minutes, also if its key is withdrawn meanwhile.",
        file: "src/service/oidc/tests.rs",
        test: "new_keys_are_fetched_when_they_are_used",
    }
    LongSearch {
        gap: Responses { of: "history of an entry", per_100k_max: 20 },
        reason: "The search for a linearizable order has a budget. The model still checks each of these responses.",
        file: "sim-tests/src/laws/linearizable/tests.rs",
        test: "long_histories_are_judged_within_the_budget_and_one_wrong_answer_is_seen",
    }
    FalseAlarm {
        gap: Responses { of: "harmless rollout", per_100k_max: 1_000 },
        reason: "Requests fail by chance in some fleets, and can look like harm.",
        file: "src/service/rollouts/tests/failure_rates.rs",
        test: "harm_is_found_and_noise_is_not",
    }
    OpaqueMembers {
        gap: Members(&["secrets of keys and hooks", "ids and digests", "warnings", "messages", "of a cut change"]),
        reason: "They are random, or the manual does not define their text, or `erased` and `approvalsNeeded` of a \
                 closed change that a split has cut. The model checks the other members of these responses.",
        file: "tests/black_box/golden.rs",
        test: "the_contract_is_what_the_stories_say",
    }

    // Waits that a law would find too long or too short, or does not limit.
    WaitNearFault {
        gap: Responses { of: "", per_100k_max: 8_000 },
        reason: "If a node that a request needs lags, has a fault or changes its leader, its moment to respond is unknown.",
        file: "tests/black_box/consistency.rs",
        test: "without_a_quorum_a_linearizable_read_is_refused_in_time",
    }
    SilentReplica {
        gap: Responses { of: "", per_100k_max: 100 },
        reason: "A gateway may exceed a timeout by the two seconds and four round trips in which it gives up a replica.",
        file: "tests/black_box/groups.rs",
        test: "a_gateway_turns_from_a_frozen_replica_to_the_next_one",
    }
    OtherFolder {
        gap: Responses { of: "", per_100k_max: 10 },
        reason: "Spring's blocking query of a folder ends early if another folder of that client changes.",
        file: "tests/black_box/environments/consul.rs",
        test: "a_readable_change_ends_the_waits_of_spring_at_other_folders",
    }
    WaitAcrossSplit {
        gap: Responses { of: "", per_100k_max: 10 },
        reason: "A split restarts the requests in flight. A late response is accepted also if no election of the new \
                 group explains it.",
        file: "tests/black_box/groups/load.rs",
        test: "groups_are_split_and_moved_under_load_while_leaders_are_killed",
    }
    WaitForCredential {
        gap: Responses { of: "", per_100k_max: 10 },
        reason: "A token can wait for the identity provider, and a ticket for the node that has given it.",
        file: "tests/black_box/oidc.rs",
        test: "a_token_works_on_all_nodes",
    }
    WaitAfterClients {
        gap: Responses { of: "", per_100k_max: 10 },
        reason: "Scenes disturb the cluster in ways that are not recorded, and have their own limits. From the first \
                 one on, a wait for a leader may be longer.",
        file: "tests/black_box/rolling.rs",
        test: "a_rolling_restart_fails_no_write",
    }
}

/// The paths and parameters that no client draws. See [`Gap::Requests`].
pub fn not_drawn() -> impl Iterator<Item = &'static str> {
    let names = |row: &Row| if let Gap::Requests(names) = row.gap { names } else { &[] };
    TABLE.iter().flat_map(names).copied()
}
