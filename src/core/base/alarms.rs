//! The names of all alarms. `src/docs/alarms.md` has an entry for each, and `confman status` links to it.

macro_rules! alarms {
    ($($variant:ident = $text:literal,)+) => {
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
        }
    };
}

impl PartialEq<AlarmName> for String {
    fn eq(&self, name: &AlarmName) -> bool {
        self == name.as_str()
    }
}

alarms! {
    AddressWrong = "address-wrong",
    ApiKeysDiffer = "api-keys-differ",
    CatchingUp = "catching-up",
    CertificateExpires = "certificate-expires",
    ChangeFailed = "change-failed",
    ChangeOverdue = "change-overdue",
    ClocksDiffer = "clocks-differ",
    CutOff = "cut-off",
    DescriptorsExhausted = "descriptors-exhausted",
    DiskFull = "disk-full",
    DiskSlow = "disk-slow",
    DiskStuck = "disk-stuck",
    DiskTight = "disk-tight",
    ErasureUnfinished = "erasure-unfinished",
    HandoverPostponed = "handover-postponed",
    HistoryDiffers = "history-differs",
    HooksFailing = "hooks-failing",
    HooksPaused = "hooks-paused",
    IssuerKeysMissing = "issuer-keys-missing",
    KeyFile = "key-file",
    LinkBroken = "link-broken",
    LinkMtu = "link-mtu",
    LinkUnstable = "link-unstable",
    LogDropped = "log-dropped",
    LogTimeAhead = "log-time-ahead",
    LogTimeStopped = "log-time-stopped",
    MasterKeyMissing = "master-key-missing",
    MoveWaits = "move-waits",
    NoLeader = "no-leader",
    NoMajority = "no-majority",
    NoProgress = "no-progress",
    NoService = "no-service",
    NotAMember = "not-a-member",
    PortDead = "port-dead",
    ReplicaFailing = "replica-failing",
    ResolverFailing = "resolver-failing",
    RolledBack = "rolled-back",
    SlowLink = "slow-link",
    SnapshotFailing = "snapshot-failing",
    SplitWaits = "split-waits",
    StateDamaged = "state-damaged",
    StateHashMismatch = "state-hash-mismatch",
    StoreSlow = "store-slow",
    StoreStuck = "store-stuck",
    Unreachable = "unreachable",
    UpgradeUnfinished = "upgrade-unfinished",
}
