//! The table of all that the simulator does not draw, or does not check.
//!
//! Each row has its reason, and a test that covers the gap. Code that accepts a response without computing it
//! [grants](Excuses::grant) an excuse, and a swarm prints how many responses each row has excused. `tests/tidy` fails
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
    /// The model or a law accepts some responses without computing them. They are counted.
    Responses,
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
        gap: Responses,
        reason: "A 307, 503, 504 or 507 without a certain cause: a healthy but slow cluster has missed a timeout, \
                 other writes can have overtaken the request, or its last fault ended 4 to 12 s before.",
        file: "tests/black_box/no_quorum.rs",
        test: "without_a_quorum_nothing_is_acknowledged_and_it_heals_by_itself",
    }
    Damage {
        gap: Responses,
        reason: "The model does not know the disks. The law of damage checks that only damage is reported as damage.",
        file: "tests/black_box/damage.rs",
        test: "damaged_files_never_give_wrong_data",
    }
    ClockOfNode {
        gap: Responses,
        reason: "The clock of a node decides whether an API key has expired, or would have.",
        file: "tests/black_box/keys.rs",
        test: "a_key_expires_where_nobody_writes",
    }
    OrderOfRefusals {
        gap: Responses,
        reason: "The manual does not say which refusal a request with several mistakes gets.",
        file: "tests/black_box/golden.rs",
        test: "the_contract_is_what_the_stories_say",
    }
    ClosedChanges {
        gap: Responses,
        reason: "Closed changes are removed in steps. If a run has more than fit into one, a step on an old one may \
                 get any refusal.",
        file: "tests/black_box/environments/teams.rs",
        test: "closed_changes_count_as_history",
    }
    MasterKeys {
        gap: Responses,
        reason: "The model does not know the master keys of the nodes. So it accepts a rotation that is refused \
                 because of them.",
        file: "tests/black_box/environments/secrets.rs",
        test: "keys_are_rotated_and_a_node_without_one_still_lists_and_deletes",
    }
    OpaqueMembers {
        gap: Members(&["secrets of keys and hooks", "ids and digests", "warnings", "messages"]),
        reason: "They are random, or the manual does not define their text. The model checks the other members of \
                 these responses.",
        file: "tests/black_box/golden.rs",
        test: "the_contract_is_what_the_stories_say",
    }

    // Waits that the law of waiting would find too long, or does not limit.
    WaitAcrossSplit {
        gap: Responses,
        reason: "A split restarts the requests in flight. A late response is accepted also if no election of the new \
                 group explains it.",
        file: "tests/black_box/groups/load.rs",
        test: "groups_are_split_and_moved_under_load_while_leaders_are_killed",
    }
    WaitForCredential {
        gap: Responses,
        reason: "A token can wait for the identity provider, and a ticket for the node that has given it.",
        file: "tests/black_box/oidc.rs",
        test: "a_token_works_on_all_nodes",
    }
    WaitAfterClients {
        gap: Responses,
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
