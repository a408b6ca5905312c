//! Topics whose routines are drawn, so that they also take the steps that nobody has thought of.
//!
//! A walk has only a few kinds of writes and reads, and takes them in turn (Groce and others 2012). So it comes back to
//! the same read after each change of its entry.

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::{Topic, single_node};
use crate::schedule::Feature::{self, *};
use crate::schedule::generate::pick;
use crate::schedule::{Routine, Schedule};

const WALKS_PER_RUN: usize = 30;
const WRITES_PER_WALK: usize = 8;
const KINDS_OF_WRITES: usize = 4;
const KINDS_OF_READS: usize = 3;
const LENGTH_MS: u64 = 4_000;

pub(super) const TOPICS: &[Topic] = &[
    walks("walks of layers", &[Parents, Secrets, References]),
    walks("walks of programs", &[Parents, Secrets, References, Files, Spring, Consul]),
    walks("walks of plans", &[Parents, Secrets, Files, Plans, Erasure]),
    walks("walks of reviews", &[Parents, Secrets, Reviews, Erasure]),
    walks("walks of rollouts", &[Parents, Secrets, Rollouts]),
    walks("walks of hooks", &[Parents, Secrets, Hooks]),
    walks("walks of groups", &[Parents, Reviews, Consul, Groups]),
];

/// The steps that walks choose from. A comma joins steps that come together. A repeated one is more frequent.
struct Steps {
    feature: Option<Feature>,
    writes: &'static str,
    reads: &'static str,
}

const STEPS: &[Steps] = &[
    Steps {
        feature: None,
        writes: "set+label set+type set+small set+condition set+ownKey delete txn txn+ownKey repair rollBack \
                 set+idempotencyKey,again txn+idempotencyKey+condition,again setQuota revokeKey,createKey \
                 deleteNamespace",
        reads: "get list list file history diff compare compare+crowd list+crowd watch audit audit+teams recent search \
                namespace|namespaces|quotas",
    },
    Steps {
        feature: Some(Parents),
        writes: "^set ^set+small ^set+label ^delete ^delete ^txn ^repair ^^set|^^delete inherit|disinherit \
                 inherit|disinherit ^inherit|^disinherit ^inherit|^disinherit setParents writeBoth writeBoth",
        reads: "",
    },
    Steps { feature: Some(Secrets), writes: "set+sealed set+sealed ^set+sealed txn+sealed rotateKeyring", reads: "" },
    Steps { feature: Some(References), writes: "set+reference set+reference+sealed ^set+reference", reads: "" },
    Steps {
        feature: Some(Files),
        writes: "set+document ^set+document set+nestedKey ^set+nestedKey delete+nestedKey",
        reads: "file file",
    },
    Steps { feature: Some(Spring), writes: "", reads: "spring spring spring spring" },
    Steps {
        feature: Some(Consul),
        writes: "consulSet ^consulSet consulSet+cas+rival consulSet+folders consulDelete+cas consulDelete+folders",
        reads: "tree tree tree tree+folders ^tree",
    },
    Steps {
        feature: Some(Plans),
        writes: "plan plan plan+crowd set+neverPromoted ^set+neverPromoted",
        reads: "askPlan askPlan askPlan askPlan askPlan askPlan+import",
    },
    Steps { feature: Some(Erasure), writes: "erase erase set,erase delete,erase ^set,^erase", reads: "" },
    Steps {
        feature: Some(Reviews),
        writes: "propose propose+small propose+spanning propose+sealed propose,publish propose+small,publish \
                 ^propose,publish propose+timer,publish propose+scheduled,publish propose,edit \
                 propose,approve+ownKey approve,publish publish revert revert|confirm|reject requireKey setSchema \
                 requireApprovals,propose deletePolicy set+override set+dryRun",
        reads: "change change change change changes policy",
    },
    Steps {
        feature: Some(Rollouts),
        writes: "propose+rollout+small,publish propose+rollout,publish ^propose+rollout+small,publish \
                 propose+rollout+spanning,publish propose+rollout+timer,publish propose,publish+noRollout \
                 requireStages requireStages repair advance abort",
        reads: "poll poll canaries canaries instances instances",
    },
    Steps {
        feature: Some(Hooks),
        writes: "setHook setHook+teams setHook+teams skipMessage rotateHook",
        reads: "hook hook",
    },
];

/// Options of reads, each with the percentage of the walks that have it.
const READ_OPTIONS: [(&str, u32); 3] = [("+past", 25), ("+ownKey", 20), ("+cache", 25)];

const fn walks(name: &'static str, features: &'static [Feature]) -> Topic {
    Topic { name, features, routines: &[], prepare }
}

fn prepare(schedule: &mut Schedule, rng: &mut StdRng) {
    schedule.workload.routines = (0..WALKS_PER_RUN).map(|_| draw_walk(schedule, rng)).collect();
    single_node::prepare(schedule, LENGTH_MS, rng);
}

fn draw_walk(schedule: &Schedule, rng: &mut StdRng) -> Routine {
    let available = || STEPS.iter().filter(|steps| steps.feature.is_none_or(|feature| feature.is_in(schedule)));
    let all_writes = Vec::from_iter(available().flat_map(|steps| steps.writes.split_whitespace()));
    let all_reads = Vec::from_iter(available().flat_map(|steps| steps.reads.split_whitespace()));
    let mut writes = Vec::from_iter(all_writes.sample(rng, KINDS_OF_WRITES).copied());
    writes.push(*pick(rng, &["set|delete", "set+small|delete"]));
    let mut reads = Vec::new();
    for _ in 0..KINDS_OF_READS {
        let mut read = (*pick(rng, &all_reads)).to_owned();
        read.extend(READ_OPTIONS.iter().filter(|(_, percent)| rng.random_ratio(*percent, 100)).map(|(name, _)| *name));
        reads.push(read);
    }

    // An earlier walk may have left a rule that refuses most writes.
    let mut steps = vec!["deleteQuota|deleteQuota|^deleteQuota"];
    if Reviews.is_in(schedule) {
        steps.push("deletePolicy|deletePolicy|^deletePolicy");
    }
    for _ in 0..WRITES_PER_WALK {
        steps.extend(pick(rng, &writes).split(','));
        steps.push(pick(rng, &reads).as_str());
    }
    Routine::try_from(steps.join(" ")).expect("the table has valid steps")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::with_features;
    use crate::seed::stream;

    #[test]
    fn all_steps_are_valid() {
        for steps in STEPS {
            Routine::try_from(format!("{} {}", steps.writes, steps.reads).replace(',', " ")).unwrap();
        }
    }

    #[test]
    fn a_walk_uses_only_the_features_of_its_run() {
        let schedule = with_features(1, &[Consul].into());
        let rng = &mut stream(1, "walks");
        let walks = Vec::from_iter((0..WALKS_PER_RUN).map(|_| draw_walk(&schedule, rng)));
        assert!(walks.iter().any(|walk| walk.has_kind("consulSet")));
        assert!(!walks.iter().any(|walk| walk.has_kind("propose")));
    }
}
