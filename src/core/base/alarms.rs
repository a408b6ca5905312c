//! All alarms, each with its name, its title, and the advice that its detail does not give.
//!
//! The name is also the heading of its runbook in `src/docs/alarms.md`, which must contain the advice. The console reads
//! this table from `src/console/api/alarms.json`, which a test below writes with `UPDATE_EXPECT=1`.

macro_rules! alarms {
    ($($variant:ident = $text:literal, $title:literal $(, $advice:literal)?;)+) => {
        /// An alarm that this version can raise. Between nodes and in the API it is a text, because a newer node may
        /// know more of them.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum AlarmName {
            $($variant,)+
        }

        impl AlarmName {
            pub const ALL: &[AlarmName] = &[$(AlarmName::$variant,)+];

            pub fn as_str(self) -> &'static str {
                match self {
                    $(AlarmName::$variant => $text,)+
                }
            }

            pub fn title(self) -> &'static str {
                match self {
                    $(AlarmName::$variant => $title,)+
                }
            }

            /// `None` if the detail of the alarm has the next step. Backticks enclose commands.
            pub fn advice(self) -> Option<&'static str> {
                match self {
                    $($(AlarmName::$variant => Some($advice),)?)+
                    _ => None,
                }
            }
        }
    };
}

impl PartialEq<AlarmName> for String {
    fn eq(&self, name: &AlarmName) -> bool {
        self == name.as_str()
    }
}

alarms! {
    AddressWrong = "address-wrong", "Wrong peer address";
    ApiKeysDiffer = "api-keys-differ", "Nodes accept different keys",
        "Give all nodes the same `[auth]` settings, and run `systemctl reload confman`.";
    CatchingUp = "catching-up", "Catching up";
    CertificateExpires = "certificate-expires", "A certificate expires";
    ChangeFailed = "change-failed", "Change failed",
        "A value that nobody has confirmed may be live. The change says why.";
    ChangeOverdue = "change-overdue", "Change overdue",
        "The timer continues by itself once the cause is gone.";
    ClocksDiffer = "clocks-differ", "Clocks differ",
        "Check `timedatectl status`, and turn on NTP.";
    CutOff = "cut-off", "Cut off";
    DescriptorsExhausted = "descriptors-exhausted", "Too many open files";
    DiskFull = "disk-full", "Disk full";
    DiskSlow = "disk-slow", "Slow disk";
    DiskStuck = "disk-stuck", "Stuck disk";
    DiskTight = "disk-tight", "Work waits for disk space";
    ErasureUnfinished = "erasure-unfinished", "Erasure unfinished";
    HandoverPostponed = "handover-postponed", "Handover postponed";
    HistoryDiffers = "history-differs", "Nodes have different history settings",
        "Give all nodes the same `[history]` settings, and restart those that had others.";
    HooksFailing = "hooks-failing", "A hook keeps failing";
    HooksPaused = "hooks-paused", "Hooks are paused";
    IssuerKeysMissing = "issuer-keys-missing", "Keys of an issuer are missing";
    KeyFile = "key-file", "Unusable key file";
    LinkBroken = "link-broken", "Broken link";
    LinkMtu = "link-mtu", "Large packets are lost";
    LinkUnstable = "link-unstable", "Unstable link";
    LogDropped = "log-dropped", "Log lines dropped";
    LogTimeAhead = "log-time-ahead", "Log time is ahead";
    LogTimeStopped = "log-time-stopped", "Log time stands still";
    MasterKeyMissing = "master-key-missing", "Master key missing",
        "While this node leads, hooks and some timers wait.";
    MoveWaits = "move-waits", "A move waits";
    NoLeader = "no-leader", "No leader";
    NoMajority = "no-majority", "No majority",
        "Start the missing nodes with `systemctl start confman`, or repair the network. The cluster then continues by itself. Use disaster recovery only if the nodes are lost for good.";
    NoProgress = "no-progress", "No progress",
        "Send its clients to other nodes.";
    NoService = "no-service", "Serves no clients";
    NotAMember = "not-a-member", "Not a member",
        "If the node waits to be added, run the command in its log. If it was removed, stop it.";
    PortDead = "port-dead", "Clients cannot connect";
    ReplicaFailing = "replica-failing", "Cannot make a replica";
    ResolverFailing = "resolver-failing", "Name resolution fails";
    RolledBack = "rolled-back", "Disk rolled back";
    SlowLink = "slow-link", "Slow link",
        "After a change of the settings, restart the nodes one at a time.";
    SnapshotFailing = "snapshot-failing", "Cannot store a snapshot";
    SplitWaits = "split-waits", "A split waits";
    StateDamaged = "state-damaged", "Damaged store",
        "Run `systemctl restart confman`. The node repairs itself, or logs what it cannot repair.";
    StateHashMismatch = "state-hash-mismatch", "Nodes have different data",
        "Keep both data directories, and report the bug. Replace the node that differs from all others with `confman cluster replace`.";
    StoreSlow = "store-slow", "Slow store";
    StoreStuck = "store-stuck", "Stuck store";
    Unreachable = "unreachable", "Unreachable";
    UpgradeUnfinished = "upgrade-unfinished", "Upgrade unfinished";
}

#[cfg(test)]
mod tests {
    use serde_json::{Map, json};

    use super::*;

    #[test]
    fn the_manual_has_a_runbook_with_the_advice_of_each() {
        let page = include_str!("../../docs/alarms.md");
        for alarm in AlarmName::ALL {
            let heading = format!("\n### {}\n", alarm.as_str());
            let (_, rest) = page.split_once(&heading).unwrap_or_else(|| panic!("alarms.md lacks {heading}"));
            let runbook = rest.split("\n#").next().unwrap().replace('\n', " ");
            assert!(runbook.contains(alarm.advice().unwrap_or_default()), "{alarm:?} lacks its advice: {runbook}");
        }
    }

    #[test]
    fn the_console_has_the_same_table() {
        let mut table = Map::new();
        for alarm in AlarmName::ALL {
            let row = match alarm.advice() {
                Some(advice) => json!({ "advice": advice, "title": alarm.title() }),
                None => json!({ "title": alarm.title() }),
            };
            table.insert(alarm.as_str().to_owned(), row);
        }
        let text = serde_json::to_string_pretty(&table).unwrap() + "\n";
        expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../console/api/alarms.json")].assert_eq(&text);
    }
}
