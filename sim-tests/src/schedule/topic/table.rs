//! All topics. [`Routine`](crate::schedule::Routine) explains the texts.

use super::Topic;
use super::conditions::*;
use crate::schedule::Feature::*;

pub(super) const TOPICS: &[Topic] = &[
    Topic {
        name: "inheritance",
        features: &[Parents, Reviews, Applications],
        routines: &[
            "^set set delete|repair ^set|^delete audit+teams get+effective|list+effective|watch+effective",
            "set|delete ^set|^delete|^txn delete|^repair diff+effective|watch+effective|compare+effective audit+teams",
            "^set setParents|^setParents get+effective+past|list+effective+past inherit watch+effective|audit+teams",
            "list+effective|file+effective ^set|^delete|inherit list+cache",
            "setHook+teams set|delete ^propose ^change ^publish propose change",
        ],
        prepare: nothing_more,
    },
    Topic {
        name: "required keys",
        features: &[Parents, Reviews, Consul, Plans],
        routines: &[
            "deletePolicy ^delete set delete set requireKey repair|repair|delete|txn|consulDelete|plan policy",
            "^set requireKey set|delete ^delete|^repair|^consulDelete|setParents delete|repair inherit",
            "deletePolicy delete propose|propose+timer publish requireKey|requireKey+ownKey revert|repair change",
            "createKey ^set inherit+ownKey|inherit requireKey+ownKey|requireKey propose|^propose publish ^delete",
        ],
        prepare: nothing_more,
    },
    Topic {
        name: "schemas",
        features: &[Parents, Reviews, Secrets, Consul],
        routines: &[
            "deletePolicy set+small|delete ^set+small setSchema+crowd policy",
            "deletePolicy inherit delete ^delete setSchema+crowd",
            "disinherit ^set+small delete setSchema inherit+crowd policy",
            "deletePolicy ^delete set|set+sealed set+small setSchema repair|txn|consulSet|^set|^set+sealed|^repair",
            "deletePolicy delete ^delete propose|^propose|propose+timer setSchema publish|edit+crowd revert|change",
            "createKey ^set+small|^set+sealed delete setSchema+ownKey inherit+ownKey ^set ^repair+ownKey|^txn policy",
        ],
        prepare: slow_commits,
    },
    Topic {
        name: "approvals",
        features: &[Parents, Reviews],
        routines: &[
            "^requireApprovals propose approve edit|comment|approve|set+override change publish revert|revert+teams",
            "revokeKey createKey propose approve+ownKey revokeKey|rotateKey|edit+ownKey change publish",
            "createKey propose+ownKey comment|approve edit|edit+ownKey approve+ownKey change reject+ownKey|publish",
            "propose+timer|^propose approve requireApprovals|^requireApprovals|deletePolicy publish change|changes",
            "revokeKey createKey+spanning ^requireApprovals propose+spanning approve+ownKey publish+ownKey|change",
            "requireApprovals ^set+override|set+override+ownKey|setParents|inherit|repair|^deletePolicy audit",
            "^deletePolicy requireApprovals ^set ^set+override|^delete ^propose publish ignoreSpring ^set deletePolicy",
            "createAdmin ^requireApprovals createReviewer|createReviewer+ownKey rotateReviewer|rotateReviewer+ownKey \
             propose+ownKey|propose approve approve+ownKey|approve change publish reject",
        ],
        prepare: nothing_more,
    },
    Topic {
        name: "timers",
        features: &[Reviews, Secrets, Erasure],
        routines: &[
            "set|delete|set+sealed propose+timer publish set|set+sealed|erase|edit|confirm|revert|reject watch change",
            "set|delete propose+timer publish setQuota|setSchema|requireKey|propose+timer watch publish|change",
            "deletePolicy deleteQuota propose+timer publish watch change changes",
        ],
        prepare: timers_under_new_leaders,
    },
    Topic {
        name: "waiting changes",
        features: &[Rollouts, Parents],
        routines: &[
            "^deletePolicy propose+scheduled publish|publish+noRollout ^requireStages|^requireApprovals|^setSchema",
            "propose+scheduled publish+noRollout+override|publish+noRollout requireStages|deletePolicy|^requireStages",
            "createKey+spanning propose+scheduled approve+ownKey publish+noRollout+override|publish \
             revokeKey|revokeKey|rotateKey|edit change",
            "propose+scheduled+spanning publish+noRollout+override ^set+override|comment|reject|abort|revert changes|recent",
        ],
        prepare: timers_with_instance,
    },
    Topic {
        name: "roles",
        features: &[Reviews, Parents, Secrets, Erasure],
        routines: &[
            "revokeKey createKey+spanning propose+spanning|propose+spanning+ownKey approve+ownKey|reject+ownKey \
             publish+ownKey revert+ownKey+teams|confirm+ownKey change+ownKey",
            "createKey+spanning ^requireApprovals|requireApprovals+ownKey|^deletePolicy|deletePolicy+ownKey \
             set+override+ownKey|^set+override+ownKey|inherit+ownKey|txn+ownKey",
            "createKey+spanning ^set+sealed+override erase+ownKey|^erase+ownKey|setQuota+ownKey|setHook+ownKey \
             list+effective+ownKey|hook+ownKey|changes+ownKey|search+ownKey|audit+teams+ownKey",
        ],
        prepare: nothing_more,
    },
    Topic {
        name: "the past",
        features: &[Parents, References, Secrets, Files, Spring, Plans],
        routines: &[
            "inherit ^set+reference set+reference|delete disinherit|^set|^delete \
             get+past+effective+resolve list+past+effective+resolve|file+past+effective+resolve|spring+past",
            "set+label|^set set+sealed|delete|^delete|setParents diff+past+effective|compare+past+effective|askPlan",
            "set delete set history get+past|list+past+label rollBack",
        ],
        prepare: nothing_more,
    },
    Topic {
        name: "repairs",
        features: &[Rollouts, Parents, Consul],
        routines: &[
            "set+override delete+override|set+override ^requireStages repair repair|rollBack",
            "set+override delete+override set+override ^requireStages repair repair",
            "set+override|delete+override propose publish+noRollout+override revert|repair \
             revert|repair|publish+noRollout",
            "set+small+override set+small+override|delete+override propose+small publish+noRollout revert|repair",
            "propose ^requireStages|requireStages|^deletePolicy publish|edit advance|advance+override change",
            "^requireStages set|txn|consulSet|consulDelete|disinherit|inherit|^set+override",
        ],
        prepare: one_instance,
    },
    Topic {
        name: "stages",
        features: &[Rollouts, Parents],
        routines: &[
            "propose+rollout+small|^propose+rollout+small publish canaries watch advance|change canaries instances",
            "propose+rollout|^propose+rollout publish watch abort|edit|reject|set|^set|delete|setSchema poll publish",
            "deletePolicy|requireStages|^requireStages inherit poll instances recent watch canaries changes",
        ],
        prepare: more_instances,
    },
    Topic {
        name: "erasure",
        features: &[Erasure, Reviews, Secrets, Parents],
        routines: &[
            "delete ^set+small|^set+sealed set+small+untyped+idempotencyKey|txn+untyped set|delete|^set again get",
            "set+idempotencyKey set|txn+idempotencyKey repair+idempotencyKey set|delete|set+sealed erase again again",
            "set set|delete erase|erase+crowd history|get+past|list+past|rollBack|diff|watch|audit|askPlan",
            "set propose+idempotencyKey publish+idempotencyKey|edit set erase change|changes revert|publish|again",
            "^set ^set|^delete|set ^erase get+effective+past|watch+effective|diff+effective|audit+teams",
        ],
        prepare: long_logs,
    },
    Topic {
        name: "secrets",
        features: &[Secrets, Parents, Reviews, References, Consul],
        routines: &[
            "createKey delete set set+sealed history+ownKey|get+past+ownKey|diff+ownKey|watch+ownKey|repair+ownKey",
            "^set+sealed delete|set+reference get+effective+ownKey|list+effective+resolve+ownKey|tree+ownKey|search",
            "set+sealed rotateKeyring|rotateKeyring+crowd set|txn|consulSet|repair get|list+masked|file+ownKey",
            "set|set+sealed propose|propose+sealed edit|set+sealed|publish change+ownKey publish|revert get audit",
        ],
        prepare: nothing_more,
    },
    Topic {
        name: "keys",
        features: &[Tickets],
        routines: &[
            "createKey rotateKey rotateKey get+oldKey|set+oldKey get+oldKey get+ownKey key",
            "createKey set+ownKey+idempotencyKey revokeKey again|set+ownKey|watch+ownKey createKey get+oldKey",
            "createKey ticket+ownKey rotateKey|revokeKey|get watch+ticket keys+ownKey|namespaces+ownKey|audit+ownKey",
        ],
        prepare: nothing_more,
    },
    Topic {
        name: "quotas",
        features: &[Reviews, Secrets],
        routines: &[
            "deleteQuota ^deleteQuota setQuota+crowd quotas",
            "set delete|set setQuota set|set+sealed|txn|repair|set+dryRun quotas deleteQuota",
            "set propose|propose+timer setQuota publish revert quotas",
        ],
        prepare: slow_commits,
    },
    Topic {
        name: "hooks",
        features: &[Hooks, Parents, Secrets],
        routines: &[
            "setHook|setHook+teams set|txn|^set set+sealed|delete|^delete hook",
            "txn hook skipMessage|rotateHook|get set hook",
            "set propose publish|reject hook|deleteHook",
        ],
        prepare: failing_receivers,
    },
    Topic {
        name: "programs",
        features: &[Parents, Consul, Spring, References, Files, Plans, Applications],
        routines: &[
            "^set|^consulSet tree consulSet+cas|consulDelete+cas tree consulDelete|^delete|disinherit tree inherit",
            "^set+reference|^set+document set+reference|delete spring|file+effective+resolve|get+effective+resolve",
            "set+nestedKey|^set+nestedKey file+effective+layout|spring",
            "^set|^txn set|delete askPlan plan|plan+crowd list",
        ],
        prepare: nothing_more,
    },
    Topic {
        name: "no majority",
        features: &[Applications],
        routines: &["set+idempotencyKey|txn+idempotencyKey get again get+linearizable", "get list get watch"],
        prepare: lost_majority,
    },
    Topic {
        name: "lag",
        features: &[],
        routines: &["set get get list|watch|get+session|get+linearizable get"],
        prepare: lagging_node,
    },
    Topic {
        name: "clocks",
        features: &[Reviews],
        routines: &["propose+timer publish set get+past", "createKey rotateKey get+oldKey set+idempotencyKey again"],
        prepare: wrong_clocks,
    },
    Topic {
        name: "replication",
        features: &[],
        routines: &["set+crowd|txn+crowd get+linearizable|get+session"],
        prepare: full_pipelines,
    },
    Topic {
        name: "backups",
        features: &[Groups],
        routines: &["set+session ^set+session txn namespaces|audit|watch|list+past"],
        prepare: backups_during_splits,
    },
];
