//! The features of a run. A seed draws each one independently, and all use the same names, so that they collide.

use std::collections::BTreeSet;
use std::ops::Range;

use clap::ValueEnum;
use rand::RngExt;
use rand::rngs::StdRng;

use super::generate::pick;
use super::{Application, Expect, Scene, Schedule, Share, What, When, Who, limits};
use crate::seed::stream;
use crate::workload::{
    CONSUL_KINDS, ERASURE_KINDS, GRANT_KINDS, HOOK_KINDS, Kind, PARENT_KINDS, PLAN_KINDS, REVIEW_KINDS, ROLLOUT_KINDS,
    SECRET_KINDS, SPRING_KINDS, TICKET_KINDS,
};

/// The first seed with 16 digits. The leading digit of such a seed forces features.
const LEADING_DIGIT: u64 = 1_000_000_000_000_000;
/// These seeds have several Raft groups.
pub const GROUP_SEEDS: Range<u64> = LEADING_DIGIT..2 * LEADING_DIGIT;
/// These seeds are in liveness mode.
pub const LIVENESS_SEEDS: Range<u64> = 5 * LEADING_DIGIT..6 * LEADING_DIGIT;
/// These seeds have many fleets, and nothing else.
pub(super) const FLEET_SEEDS: Range<u64> = 6 * LEADING_DIGIT..7 * LEADING_DIGIT;

/// A run never leaves out these kinds of a feature, because the others need them.
const BASIC: [&str; 10] =
    ["erase", "skipMessage", "ticket", "propose", "approve", "publish", "setParents", "tree", "spring", "plan"];

/// A run with a topic keeps only one in so many of its other features, and spends its time on the routines.
const BESIDE_A_TOPIC_ONE_IN: u32 = 3;

/// What a run can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Feature {
    /// Change requests, policies and hooks
    Reviews,
    /// Inheritance
    Parents,
    /// Encrypted values
    Secrets,
    /// Consul's KV API
    Consul,
    /// Spring's routes
    Spring,
    /// All file formats and layouts, documents, and gzip
    Files,
    /// Values that refer to other entries
    References,
    /// Plans of nodes and of clients, and their executor
    Plans,
    /// Live views and feeds
    Applications,
    /// Instances and stages, with reviews and applications
    Rollouts,
    /// Rollouts to fleets, with the times of production
    Fleets,
    /// The erasure of earlier values
    Erasure,
    /// Skipped and divided messages of hooks, new signing keys, and all responses of receivers, with reviews
    Hooks,
    /// Tokens of an identity provider, and grants of the cluster
    Tokens,
    /// Tickets for watches
    Tickets,
    /// Splits and moves
    Groups,
    /// Added, removed and replaced nodes
    Members,
    /// An upgrade from the previous release, or from older data
    Upgrade,
    /// A damaged file on one node
    Damage,
    /// A combination of settings, workload and faults
    Theme,
    /// Routines about one topic, with the features that they need
    Topic,
    /// A drill after the run
    Drill,
    /// A long disaster instead of a dense run
    Long,
    /// Liveness mode, which has a workload of its own
    Liveness,
    /// Many operations, and no scenes
    Brief,
}

impl Feature {
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// The percentage of the seeds that draw it, of those whose later features do not exclude it.
    fn percent(self) -> u32 {
        use Feature::*;
        match self {
            Theme | Long => 60,
            Topic => 50,
            Reviews | Parents | Secrets | Files => 45,
            Brief => 40,
            Consul | Applications | References | Members => 35,
            Groups => 30,
            Spring | Plans | Erasure | Tickets => 25,
            Upgrade => 22,
            Drill | Fleets => 20,
            Hooks | Tokens | Rollouts | Damage => 18,
            Liveness => 12,
        }
    }

    /// Whether no run has both. The atlas has the reasons for damage.
    pub fn excludes(self, other: Feature) -> bool {
        use Feature::*;
        match (self.min(other), self.max(other)) {
            (Rollouts | Fleets | Groups | Liveness, Liveness) => false,
            (Members | Upgrade, Damage) | (_, Liveness) => true,
            (Fleets | Drill | Long | Liveness, Brief) => true,
            (Theme, Topic) | (Topic, Long) => true,
            _ => false,
        }
    }

    /// The features that the leading digit of a seed forces, and whether it has groups, if that is not drawn.
    pub fn of_digit(seed: u64) -> (&'static [Feature], Option<bool>) {
        use Feature::*;
        match seed / LEADING_DIGIT {
            1 => (&[Groups], None),
            2 => (&[Reviews], Some(seed % 2 == 1)),
            3 => (&[Parents, Secrets], Some(seed % 2 == 1)),
            4 => (&[Consul], Some(seed % 2 == 1)),
            5 => (&[Liveness], Some(seed % 4 == 3)),
            6 => (&[Fleets], None),
            _ => (&[], None),
        }
    }

    /// The features of a seed: those of `forced`, of its leading digit, and those that it draws.
    pub(super) fn of_seed(seed: u64, forced: &[Feature]) -> BTreeSet<Feature> {
        use Feature::*;
        let (of_digit, has_groups) = Feature::of_digit(seed);
        let is_drawn = |feature: &&Feature| match (feature, has_groups) {
            _ if FLEET_SEEDS.contains(&seed) => false,
            (Groups, Some(has_groups)) => has_groups,
            (Liveness | Topic, _) if !of_digit.is_empty() => false,
            _ => stream(seed, &format!("schedule/feature/{feature:?}")).random_ratio(feature.percent(), 100),
        };
        let mut all = BTreeSet::new();
        let rng = &mut stream(seed, "schedule/feature/beside a topic");
        for feature in forced.iter().chain(of_digit).chain(Feature::value_variants().iter().rev().filter(is_drawn)) {
            let is_optional = !forced.contains(feature) && !of_digit.contains(feature);
            if is_optional && all.contains(&Topic) && !rng.random_ratio(1, BESIDE_A_TOPIC_ONE_IN) {
                continue;
            }
            if !all.iter().any(|other| feature.excludes(*other)) {
                all.insert(*feature);
            }
        }
        all
    }

    pub fn is_in(self, schedule: &Schedule) -> bool {
        let workload = &schedule.workload;
        match self {
            Feature::Secrets => workload.shares.contains_key(&Share::Sealed),
            Feature::Tokens => workload.shares.contains_key(&Share::Token),
            Feature::Files => workload.shares.contains_key(&Share::Format),
            Feature::References => workload.shares.contains_key(&Share::Reference),
            Feature::Applications => workload.applications.iter().any(|it| *it != Application::Consul),
            Feature::Rollouts => workload.has_rollouts(),
            Feature::Fleets => schedule.fleets.is_some(),
            Feature::Groups => schedule.groups.as_ref().is_some_and(|plan| !plan.steps.is_empty()),
            Feature::Members => schedule.changes_members(),
            Feature::Upgrade => schedule.knobs.upgrade_after_ms.is_some(),
            Feature::Damage => schedule.expect != Expect::Holds,
            Feature::Theme => schedule.theme.is_some(),
            Feature::Topic => !workload.routines.is_empty(),
            Feature::Drill => schedule.scenes.iter().any(|scene| scene.is_drill()),
            Feature::Long => !schedule.is_dense && schedule.liveness.is_none(),
            Feature::Brief => schedule.is_brief,
            Feature::Liveness => schedule.liveness.is_some(),
            _ => self.requests().0.iter().any(|(kind, ..)| workload.mix.contains_key(*kind)),
        }
    }

    /// Its kinds of requests, and the percentages of its options that a run chooses from.
    fn requests(self) -> (&'static [Kind], &'static [(Share, &'static [u32])]) {
        use Share::*;
        match self {
            Feature::Reviews => (
                REVIEW_KINDS,
                &[
                    (SameKeys, &[70, 100, 100]),
                    (Teams, &[10, 30, 60]),
                    (Reviewed, &[0, 0, 10]),
                    (DryRun, &[0, 5, 20]),
                    (Override, &[0, 30, 80]),
                    (Timer, &[0, 30, 30, 70]),
                    (FailingReceiver, &[0, 0, 20, 50]),
                    (Race, &[0, 50, 100]),
                    (DraftDryRun, &[0, 5, 15]),
                ],
            ),
            Feature::Parents => (PARENT_KINDS, &[(Effective, &[50, 90])]),
            Feature::Secrets => (SECRET_KINDS, &[(Sealed, &[10, 25, 50]), (Masked, &[0, 10, 30])]),
            Feature::Consul => {
                (CONSUL_KINDS, &[(Cas, &[30, 70]), (Folders, &[0, 30, 60]), (ConsulForms, &[0, 15, 40])])
            }
            Feature::Spring => (SPRING_KINDS, &[(SpringForms, &[0, 30, 60])]),
            Feature::Files => (
                &[],
                &[
                    (Format, &[80]),
                    (Gzip, &[20, 70]),
                    (Layout, &[30, 60]),
                    (NestedKey, &[0, 15, 40]),
                    (Document, &[0, 20, 60]),
                    (Duplicates, &[50]),
                    (MustExist, &[0, 30]),
                ],
            ),
            Feature::References => {
                (&[], &[(Reference, &[20, 50, 80]), (Resolve, &[50, 80]), (ResolvingApplication, &[60])])
            }
            Feature::Applications => (&[], &[(Type, &[20, 70])]),
            Feature::Rollouts => (
                ROLLOUT_KINDS,
                &[(Rollout, &[50, 90]), (Required, &[10, 60]), (Worker, &[0, 50, 80]), (Staged, &[0, 0, 30])],
            ),
            Feature::Plans => (PLAN_KINDS, &[(NeverPromoted, &[0, 10]), (Import, &[20, 50]), (Series, &[0, 30, 70])]),
            Feature::Erasure => (ERASURE_KINDS, &[(Past, &[15, 50])]),
            Feature::Hooks => (HOOK_KINDS, &[(PickyReceiver, &[60, 100]), (FailingReceiver, &[5, 20, 50])]),
            Feature::Tokens => {
                (GRANT_KINDS, &[(Token, &[15, 40]), (Claims, &[0, 25, 50]), (OtherIssuer, &[0, 30, 60])])
            }
            Feature::Tickets => (TICKET_KINDS, &[(Ticket, &[50, 90])]),
            _ => (&[], &[]),
        }
    }

    /// Adds what the feature brings to the workload.
    pub(super) fn add_to(self, schedule: &mut Schedule, rng: &mut StdRng) {
        let ((kinds, shares), workload) = (self.requests(), &mut schedule.workload);
        let scale = workload.basic_weight().div_ceil(90).max(1);
        for (kind, weight, _) in kinds {
            let factor = *pick(rng, if BASIC.contains(kind) { &[1, 1, 2] } else { &[0, 1, 1, 1, 2] });
            workload.mix.extend((factor > 0).then(|| ((*kind).to_owned(), weight * factor * scale)));
        }
        let shares = shares.iter().map(|(share, choices)| (*share, *pick(rng, choices)));
        workload.shares.extend(shares.filter(|(_, percent)| *percent > 0));
        match self {
            Feature::Reviews => disturb_timers(schedule, rng),
            Feature::Parents => {
                workload.namespaces = workload.namespaces.max(*pick(rng, &[2, 3, 4]));
                // Namespaces must have keys in common.
                (workload.keys, workload.watchers) = (workload.keys.min(50), workload.watchers.max(1));
                workload.first_parents = rng.random_bool(0.7);
                limits::add_those_of_features(rng, &mut schedule.knobs.limits);
            }
            // An entry needs several values.
            Feature::Erasure => workload.keys = workload.keys.min(10),
            Feature::Hooks => {
                let failing = workload.shares[&Share::FailingReceiver];
                if !workload.has_reviews() {
                    Feature::Reviews.add_to(schedule, rng);
                }
                schedule.workload.shares.insert(Share::FailingReceiver, failing);
                schedule.workload.mix.entry("setHook".to_owned()).or_insert(2 * scale);
                schedule.workload.mix.insert("hook".to_owned(), 3 * scale);
            }
            Feature::Tickets => drop(workload.mix.insert("watch".to_owned(), 5 * scale)),
            Feature::Files => drop(workload.mix.insert("file".to_owned(), 6 * scale)),
            Feature::Consul => workload.applications.extend([Application::Consul; 2]),
            Feature::Applications => workload.applications.extend([Application::Live, Application::Feed]),
            Feature::Rollouts => {
                workload.applications.extend([
                    Application::Feed,
                    Application::Live,
                    Application::Feed,
                    Application::Feed,
                ]);
                workload.first_entries = workload.first_entries.max(30);
                schedule.scenes.extend((!schedule.is_brief).then_some(Scene::SteadyFleet));
                if !workload.has_reviews() {
                    Feature::Reviews.add_to(schedule, rng);
                }
                // Most other writes would make the rolling changes stale.
                schedule.workload.shares.insert(Share::SameKeys, *pick(rng, &[10, 30, 70]));
            }
            _ => {}
        }
    }
}

/// Sometimes adds a leader with a wrong clock, and a restore.
fn disturb_timers(schedule: &mut Schedule, rng: &mut StdRng) {
    let mut faults = Vec::new();
    if rng.random_ratio(1, 5) {
        faults.push((Who::Leader, What::ClockStep { ms: *pick(rng, &[-5_000, 5_000, 30_000, 3_600_000]) }));
    }
    if rng.random_ratio(1, 6) && !schedule.faults.iter().any(|fault| matches!(fault.what, What::Restore { .. })) {
        faults.push((
            Who::Nodes(vec![rng.random_range(1..=schedule.nodes)]),
            What::Restore { power_losses: 0, across_switch: false },
        ));
    }
    for (who, what) in faults {
        let when = When::AtMs(rng.random_range(schedule.disturbed_ms / 4..schedule.disturbed_ms * 3 / 4));
        schedule.add_fault(when, rng.random_range(2_000..6_000), who, what);
    }
}
