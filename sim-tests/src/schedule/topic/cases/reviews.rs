//! The cases of reviews, schemas, rollouts and hooks.

use super::{Topic, quick, slow};
use crate::schedule::Feature::*;

pub(super) const CASES: &[Topic] = &[
    quick(
        "parent and child at once",
        &[Parents, Reviews],
        &[
            "inherit ^set set requireKey writeBoth writeBoth list+effective deletePolicy",
            "^set+small set+small setSchema writeBoth|writeBoth+small watch+effective|audit+teams deletePolicy",
        ],
    ),
    quick(
        "checks at stages",
        &[Rollouts],
        &[
            "set+small+override propose+small+rollout publish requireApprovals advance deletePolicy reject change get",
            "set+small+override propose+rollout publish setSchema|requireKey advance deletePolicy reject change get",
            "delete+override propose+small+rollout setQuota publish advance advance deleteQuota reject change quota",
            "revokeKey createKey+spanning propose+small+rollout approve+ownKey publish requireApprovals revokeKey \
             deletePolicy reject change canaries",
        ],
    ),
    quick(
        "disarmed reverts",
        &[Reviews],
        &[
            "set+small+override propose+small+timer publish set+small+override|delete+override confirm set+small+override",
            "propose+small+timer publish txn+override|repair+override revert confirm",
            "propose+small+timer publish propose+small change publish get",
        ],
    ),
    quick(
        "blocked reverts",
        &[Reviews, Plans],
        &["propose+small+timer|propose+timer+spanning publish propose+small change askPlan askPlan reject confirm"],
    ),
    quick(
        "early advances",
        &[Rollouts],
        &[
            "^requireStages revokeKey createKey+spanning propose+small+ownKey publish advance|advance+override+ownKey \
             advance+override advance+override reject get history audit",
            "propose+small publish ^requireStages advance+override reject change audit",
            "^deletePolicy propose+small+rollout ^requireStages change edit+small|edit+rollout|comment publish abort \
             publish+noRollout reject",
            "^deletePolicy propose+small+rollout publish ^requireStages advance+override reject change audit",
        ],
    ),
    quick(
        "leftovers of keys",
        &[Rollouts],
        &[
            "revokeKey createKey+spanning propose+small+rollout publish+ownKey leftovers reject leftovers",
            "revokeKey createKey+spanning propose+small+scheduled+ownKey publish leftovers|leftovers+ownKey reject",
            "revokeKey leftovers createKey+spanning setHook+ownKey propose+small+rollout publish leftovers reject",
        ],
    ),
    quick(
        "keys of a team's admin",
        &[Reviews],
        &[
            "revokeKey createAdmin ^requireApprovals createReviewer+ownKey rotateReviewer+ownKey \
             propose+small+ownKey approve approve change publish reject",
            "requireApprovals propose+small approve+ownKey approve change publish reject",
        ],
    ),
    quick(
        "strangers",
        &[Rollouts],
        &["revokeKey createKey+spanning propose+small+rollout poll poll+ownKey publish change abort reject"],
    ),
    quick(
        "edited drafts",
        &[Reviews, Secrets],
        &[
            "propose+small edit change comment|approve edit change edit+small change reject",
            "propose+small+spanning approve edit change edit+spanning change edit+sealed change reject change",
            "revokeKey createKey+spanning propose+small edit+ownKey comment+ownKey edit+label change comment \
             edit+ownKey change publish change",
            "propose+small+sealed edit+small change approve edit+small edit+small set+sealed change+ownKey reject",
        ],
    ),
    slow(
        "failed timers",
        &[Reviews],
        &[
            "set+small+override propose+small+timer publish set+small+override|delete+override change",
            "set+override propose+small+timer publish setSchema changes",
            "propose+small+scheduled publish set+small+override|delete+override|edit+small|comment changes",
            "delete+override propose+small+timer publish requireKey watch changes audit",
        ],
    ),
    slow(
        "inherited overlays",
        &[Rollouts, Parents],
        &[
            "inherit delete+override ^propose+small+rollout publish watch canaries poll set+small+override|disinherit \
             poll instances change reject inherit",
            "^set+small+override set+small+override propose+small+rollout+spanning publish watch poll canaries \
             get+effective advance advance instances reject",
            "delete+override ^delete+override ^^propose+small+rollout publish watch poll canaries ^set+small+override \
             poll abort instances reject",
        ],
    ),
    quick(
        "kept policy members",
        &[Reviews],
        &[
            "set+small+override requireKey setSchema policy delete set requireApprovals policy delete+override \
             deletePolicy",
            "set+override set+small+override setSchema repair set+dryRun set+override txn+override deletePolicy \
             repair",
            "set+small+override ^setSchema setPolicy+sameKeys set+sameKeys setPolicy+sameKeys set+sameKeys policy \
             policy deletePolicy ^deletePolicy",
            "set+override propose+small publish setSchema revert revert+teams deletePolicy revert get",
        ],
    ),
    quick(
        "nested stages",
        &[Rollouts],
        &[
            "^requireStages requireStages propose+small|propose+small+spanning publish change advance+override change \
             reject",
            "revokeKey createKey+spanning requireStages set+small+override+ownKey propose+small \
             publish+noRollout+override+ownKey audit reject",
            "setPolicy+required policy requireKey|setPolicy+rollout policy set+small propose+small publish change \
             reject deletePolicy",
            "^deletePolicy ^^requireStages requireStages ^propose+small+spanning publish change txn reject",
        ],
    ),
    quick(
        "repairing drafts",
        &[Rollouts],
        &[
            "^requireStages set+small+override set+override propose+small publish+noRollout revert publish+noRollout \
             publish change reject",
            "revokeKey createKey+spanning ^set+small+override ^set+override ^propose+small ^publish+noRollout+ownKey \
             ^repair ^change ^reject",
            "set+small+override set+override repair propose+small publish+noRollout reject set+small+override+label \
             set+override+label propose+small publish+noRollout repair reject",
            "set+small+override ^set+small+override set+override propose+small+spanning publish+noRollout \
             publish+noRollout+override revert audit",
        ],
    ),
    quick(
        "repairs of repairs",
        &[Rollouts],
        &[
            "^requireStages set+small+override set+small+override repair repair set+small+override repair history",
            "set+small+override propose+small publish+noRollout+override revert repair revert get",
            "set+small+override|delete+override propose+small publish+noRollout+override repair revert \
             repair+override repair history",
            "set+small+override set+small+override ^deletePolicy repair ^requireStages repair repair history",
        ],
    ),
    slow(
        "replaced hooks",
        &[Hooks, Secrets],
        &[
            "setHook set rotateHook set setHook txn rotateHook set hook",
            "setHook txn txn hook skipMessage skipMessage hook",
            "setHook set set+sealed deleteHook set setHook set hook",
        ],
    ),
    quick(
        "revert drafts",
        &[Reviews],
        &[
            "^requireApprovals set+small+override|delete+override propose+small approve approve publish revert \
             approve approve publish changes revert change reject get",
            "set+small+override propose+small approve approve publish revert edit+small approve approve publish \
             changes audit",
            "propose+small+spanning approve approve publish set+small+override|^set+small+override|delete+override \
             revert revert+teams change",
            "propose+small approve approve publish revert set+small+override approve approve publish change reject \
             changes",
        ],
    ),
    quick(
        "reverts and secrets",
        &[Reviews, Secrets, Erasure],
        &[
            "delete+override set+small+override+label propose+small+label publish revert get history",
            "delete+override set+small+override propose+small+sealed publish revert get+masked change history",
            "delete+override set+small+override+sealed propose+small publish rotateKeyring|erase revert get change",
            "delete+override set+small+override propose+small edit+small set+sealed erase change edit+small publish \
             get",
        ],
    ),
    quick(
        "schemas of grandparents",
        &[Reviews, Parents],
        &[
            "inherit ^inherit ^^set+small+override ^delete+override delete+override setSchema ^^set ^^propose ^^txn \
             policy deletePolicy",
            "^disinherit ^^set ^delete+override delete+override setSchema ^inherit ^^set+small+override ^inherit \
             deletePolicy",
            "inherit ^inherit ^^set+small+override requireKey delete+override ^delete+override ^^delete ^disinherit \
             ^set+small+override ^^delete policy deletePolicy",
            "^^set+small+override ^delete+override delete+override propose+small change ^set+small+override change \
             publish change",
        ],
    ),
    quick(
        "second attempts",
        &[Rollouts],
        &[
            "propose+small+rollout approve publish abort recent change publish advance advance change reject",
            "propose+small+rollout publish edit+small change advance publish change reject canaries",
            "propose+small+rollout publish abort publish+noRollout change revert audit recent",
            "propose+small+rollout+timer publish comment approve confirm advance advance advance change revert reject",
        ],
    ),
    quick(
        "stages of parents",
        &[Rollouts, Parents],
        &[
            "^requireStages requireStages requireStages ^requireStages ^deletePolicy policies deletePolicy",
            "^deletePolicy deletePolicy disinherit requireStages inherit ^requireStages inherit deletePolicy \
             ^deletePolicy inherit",
            "^requireStages ^^set+small+override ^set+small+override audit+teams disinherit ^deletePolicy",
            "deletePolicy ^deletePolicy setPolicy+rollout set+small ^set+small ^^set+small ^propose+small publish \
             reject deletePolicy",
        ],
    ),
    quick(
        "two teams",
        &[Reviews],
        &[
            "requireApprovals ^deletePolicy revokeKey createKey+spanning propose+small+spanning approve+ownKey change \
             ^requireApprovals change publish approve change reject+ownKey",
            "revokeKey createKey+spanning propose+small+ownKey approve+ownKey edit approve+ownKey requireApprovals \
             change publish reject+ownKey",
            "revokeKey createKey+spanning propose+small edit+ownKey edit approve+ownKey change reject+ownKey",
            "revokeKey createKey+spanning requireApprovals ^requireApprovals|^deletePolicy set+small+override+ownKey \
             propose+small approve approve publish revert+teams+ownKey audit",
        ],
    ),
    quick(
        "types of messages",
        &[Hooks, Parents, Erasure],
        &[
            "setHook+teams setHook ^requireApprovals ^^set+small+override ^set+small+override propose+small+spanning \
             approve approve publish revert approve approve publish ^deletePolicy",
            "revokeKey createKey+spanning setHook+ownKey propose+small approve+ownKey revokeKey reject hook",
            "setHook set+override set+override erase disinherit ^set+small+override inherit ^delete+override hook",
        ],
    ),
    quick(
        "unconfirmed changes",
        &[Reviews],
        &[
            "delete+override propose+small+timer publish requireKey revert deletePolicy get reject",
            "set+override propose+small+timer publish setSchema revert deletePolicy change confirm",
            "propose+small+timer publish requireApprovals revert deletePolicy get reject",
            "propose+small+timer publish propose+small+timer publish revert changes reject",
        ],
    ),
    quick(
        "withdrawn approvals",
        &[Reviews, Rollouts],
        &[
            "requireApprovals revokeKey createKey+spanning propose+small+spanning approve+ownKey withdraw+ownKey \
             withdraw+ownKey publish rejectWithReason change audit",
            "requireApprovals revokeKey createKey+spanning propose+small+scheduled approve+ownKey approve publish \
             withdraw+ownKey withdraw change audit rejectWithReason",
            "set+small+override requireApprovals revokeKey createKey+spanning poll propose+small+rollout \
             approve+ownKey approve publish withdraw+ownKey withdraw poll change audit rejectWithReason",
        ],
    ),
    quick(
        "published overrides",
        &[Reviews, Parents, Secrets, Erasure],
        &["inherit ^set+small+override delete+override propose+small publish change ^set+override|^set+sealed change \
           ^erase change ^delete+override disinherit changes"],
    ),
    quick(
        "void approvals",
        &[Reviews],
        &[
            "requireApprovals revokeKey createKey+spanning propose+small approve+ownKey rotateKey change revokeKey \
             createKey+spanning publish audit reject",
            "revokeKey createKey+spanning propose+small approve+ownKey approve approve publish revokeKey change audit",
            "revokeKey createKey+spanning propose+small approve+ownKey propose+small approve+ownKey approve approve \
             revokeKey changes publish reject",
            "revokeKey createKey+spanning propose+small+scheduled approve+ownKey approve publish revokeKey change \
             audit reject",
        ],
    ),
    quick(
        "workers",
        &[Rollouts],
        &[
            "poll+worker poll+worker instances poll+worker instances recent",
            "revokeKey createKey+spanning poll+worker+ownKey poll+worker instances+ownKey set+small instances",
            "poll+worker propose+small+rollout publish canaries poll+worker instances reject canaries",
        ],
    ),
    quick(
        "default stages",
        &[Rollouts],
        &[
            "defaultStages set+small+staged poll set+small+staged delete+staged|txn+staged set+small set+small \
             repair+staged|rollBack+staged get",
            "inherit defaultStages poll ^set+small+staged ^propose+small+staged change publish+noRollout+staged|publish \
             abort reject disinherit+staged deletePolicy disinherit",
            "inherit ^set+small delete defaultStages poll propose+small publish+noRollout ^set revert+staged change \
             publish+noRollout+staged|publish abort reject disinherit",
            "revokeKey createKey+spanning ^defaultStages ^set+small ^propose+small+ownKey \
             ^publish+noRollout+staged+ownKey ^reject",
        ],
    ),
    quick(
        "objections",
        &[Rollouts],
        &[
            "revokeKey createKey+spanning poll poll+ownKey propose+small+rollout publish change abort reject",
            "^requireStages|^requireStages+unchecked poll+unchecked propose+small publish canaries poll publish \
             canaries abort reject",
        ],
    ),
    quick(
        "stale rollouts",
        &[Rollouts],
        &["propose+rollout+small publish set+small advance+override advance+override change reject"],
    ),
];
