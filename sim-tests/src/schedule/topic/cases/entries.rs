//! The cases of entries, environments, access, plans, and the clients of Consul and Spring.

use super::{Topic, quick, slow};
use crate::schedule::Feature::*;

pub(super) const CASES: &[Topic] = &[
    quick(
        "caches",
        &[Parents, References],
        &[
            "set+reference get+resolve+effective txn|^txn get+cache get+cache get+cache",
            "inherit delete ^delete ^^set list+effective|file+effective ^inherit|^disinherit list+cache list+cache \
             list+effective",
        ],
    ),
    quick(
        "reverts of revisions",
        &[Plans, Parents, Secrets, Reviews, Erasure],
        &[
            "set+label set|delete|txn askRevert set askRevert askRevert revertRevision askRevert askRevert",
            "set set+sealed askRevert askRevert revertRevision erase askRevert askRevert diff+masked list+past+masked delete",
            "propose+small publish askRevert askRevert revertRevision askRevert",
            "set+series txn+series askRevert propose+small+series publish askRevert recent revertRevision recent",
            "revokeKey createKey askRevert txn askRevert+ownKey askRevert+ownKey inherit askRevert",
        ],
    ),
    quick(
        "consul overrides",
        &[Consul, Parents, Secrets],
        &[
            "delete ^delete ^set+small+label ^consulSet+folders ^get consulDelete consulSet get tree",
            "delete ^set+sealed consulSet get+masked consulSet+folders list consulDelete tree ^delete",
            "delete ^set tree tree consulSet+cas get consulDelete+cas tree consulDelete+cas consulSet+cas list",
            "^set set tree delete tree tree disinherit inherit tree tree consulSet+cas+rival",
            "set+label consulSet+folders get consulSet get repair tree",
        ],
    ),
    quick(
        "consul rights",
        &[Consul, Parents, Secrets],
        &[
            "revokeKey createKey delete ^set+sealed tree+ownKey tree+ownKey ^tree+ownKey consulSet+ownKey get ^delete \
             delete ^tree+ownKey",
            "revokeKey createKey+spanning disinherit set ^^^set ^consulDelete+folders+ownKey \
             consulDelete+folders+ownKey ^tree inherit",
            "^set ^^set consulDelete+folders ^consulDelete+folders ^tree+folders ^^^set tree+folders tree+folders",
        ],
    ),
    quick(
        "filtered overrides",
        &[Parents, Files],
        &[
            "^set+label+small delete set list+effective+label list+effective+label list+effective+type \
             list+effective+type file+effective+label",
            "^set+small set+small+label compare+effective set+small+label diff+effective delete diff+effective get \
             get+effective+condition",
            "^set ^^set delete setParents list+effective setParents list+cache diff+effective inherit",
        ],
    ),
    quick(
        "recent revisions",
        &[Secrets, Parents],
        &[
            "revokeKey createKey ^set inherit set ^set recent+ownKey delete ^set recent+ownKey disinherit ^set recent",
            "delete set set+sealed recent delete recent+ownKey set txn ^txn recent",
        ],
    ),
    quick(
        "former plain values",
        &[Secrets, Parents],
        &[
            "revokeKey createKey delete ^delete ^set ^set+sealed get+past+effective+ownKey list+past+effective+ownKey \
             diff+effective+ownKey audit+teams search",
            "revokeKey ^createKey delete set set+sealed compare+past+ownKey ^compare+past+ownKey repair+ownKey \
             get+masked delete history+ownKey repair+ownKey get+ownKey",
            "^set+sealed delete set+dryRun txn compare+effective+ownKey delete diff+effective+masked \
             file+effective+ownKey",
        ],
    ),
    quick(
        "consul forms",
        &[Consul, Parents, Secrets, Files],
        &[
            "consulSet+consulForms ^consulSet+consulForms tree+consulForms tree+consulForms ^tree file+effective \
             consulDelete+consulForms ^consulDelete+consulForms",
            "revokeKey createKey ^consulSet+consulForms tree+consulForms+ownKey tree+consulForms+ownKey \
             ^^tree+consulForms+ownKey set+sealed tree+consulForms+ownKey consulSet+consulForms+ownKey",
        ],
    ),
    quick(
        "spring forms over groups",
        &[Spring, Groups],
        &[
            "set+springForms set+springForms ^^set spring+springForms set spring+springForms spring+springForms \
             delete+springForms spring+springForms",
            "^^^set+springForms ^^^set ^^^spring+springForms ^set+springForms ^spring+springForms",
            "revokeKey ^createKey set+springForms spring+springForms+ownKey spring+springForms+ownKey \
             ^^^spring+springForms+ownKey",
        ],
    ),
    quick(
        "spring forms",
        &[Spring, Parents, Secrets],
        &[
            "set+springForms set+springForms ^^set spring+springForms set spring+springForms spring+springForms \
             delete+springForms spring+springForms",
            "^^^set+springForms ^^^set ^^^spring+springForms ^set+springForms ^spring+springForms",
            "revokeKey ^createKey set+springForms spring+springForms+ownKey spring+springForms+ownKey \
             ^^^spring+springForms+ownKey",
        ],
    ),
    quick(
        "imports over parents",
        &[Plans, Parents, Files],
        &[
            "delete ^set+type|^set+document askPlan+import askPlan+import askPlan+import set+small+label \
             askPlan+import askPlan+import",
            "set+nestedKey set+nestedKey ^set+nestedKey+document ^askPlan+import ^askPlan+import askPlan+import \
             askPlan+import askPlan+nestedKey ^askPlan+nestedKey delete+nestedKey delete+nestedKey",
            "set+document+label set+small askPlan askPlan plan list",
        ],
    ),
    quick(
        "keys of teams",
        &[Secrets, Tokens],
        &[
            "revokeKey createKey+spanning keys+ownKey key+ownKey rotateKey+ownKey createKey+ownKey ^audit+ownKey \
             revokeKey+ownKey key",
            "revokeKey createKey key+token rotateKey+token keys+token revokeKey+token createKey+token key",
            "revokeKey createKey+spanning rotateKey+ownKey revokeKey ^createKey keys+ownKey rotateKey+ownKey \
             key+oldKey revokeKey+ownKey key",
            "revokeKey createKey ^^get+ownKey ^^^set+ownKey txn+ownKey+condition txn+ownKey+condition compare+ownKey \
             search+ownKey namespaces+ownKey",
        ],
    ),
    quick(
        "long lines",
        &[Parents],
        &[
            "^^^set ^^^^set ^^^^^set ^^^^^^set ^^^^^^^set ^^^^^^^^set ^^^^^^^inherit ^^^^^^inherit ^^^^^inherit \
             ^^^inherit ^^inherit ^^^^inherit ^inherit inherit list+effective ^^^^^^^disinherit ^^^^inherit delete \
             ^delete ^^delete list+effective ^^^^disinherit diff+effective audit+teams",
            "revokeKey createKey+spanning ^^^^set ^^^set ^^^inherit ^^inherit ^inherit disinherit inherit+ownKey \
             inherit inherit+ownKey setNamespace+ownKey namespace disinherit+draftDryRun list+effective",
        ],
    ),
    quick(
        "nested quotas",
        &[Consul],
        &[
            "^setQuota setQuota ^^^set ^^set txn ^^^delete set quotas ^^^set quotas deleteQuota",
            "delete ^^delete ^setQuota set+dryRun ^^set+idempotencyKey txn ^quota ^deleteQuota again namespaces",
            "^setQuota set+small set repair consulDelete+folders ^quota ^setQuota consulSet delete repair quotas \
             ^deleteQuota",
        ],
    ),
    quick(
        "plans for heirs",
        &[Plans, Parents, References],
        &[
            "inherit ^inherit set+reference ^set+small ^^set ^askPlan ^askPlan ^^askPlan ^^askPlan delete ^askPlan \
             ^^askPlan",
            "^disinherit setParents delete ^delete ^^set+small ^askPlan ^askPlan ^set ^askPlan ^askPlan",
            "^delete ^^set+reference set+reference askPlan askPlan ^^askPlan ^^askPlan plan list+effective+resolve",
        ],
    ),
    quick(
        "plans of teams",
        &[Plans, Parents, Secrets],
        &[
            "revokeKey createKey ^set+sealed|^set set askPlan+ownKey askPlan+ownKey askPlan+ownKey delete \
             askPlan+ownKey askPlan+ownKey",
            "revokeKey ^createKey set+small+sealed ^set+sealed askPlan+ownKey+small askPlan+ownKey+small \
             askPlan+ownKey+small set+small askPlan+ownKey askPlan+ownKey plan+ownKey list delete",
            "delete set+small askPlan+sealed askPlan+sealed set+small+sealed askPlan+small askPlan+small delete",
        ],
    ),
    quick(
        "protected promotions",
        &[Plans, Parents, Secrets],
        &[
            "inherit delete ^set+neverPromoted ^^set askPlan askPlan askPlan askPlan plan list ^delete",
            "inherit delete ^set+sealed ^^delete ^^set askPlan askPlan askPlan askPlan plan list ^delete",
            "set+neverPromoted|set+sealed ^delete ^^delete askPlan askPlan askPlan ^askPlan ^^askPlan delete",
        ],
    ),
    quick(
        "quotas of secrets",
        &[Secrets, Erasure, Reviews],
        &[
            "^deleteQuota set+sealed ^^set+sealed ^setQuota ^quota set+small rotateKeyring repair erase delete ^quota \
             ^deleteQuota",
            "^deleteQuota set propose+spanning+small publish ^setQuota revert ^quota ^deleteQuota",
            "^deleteQuota set+sealed txn+sealed ^setQuota ^quota set+small rotateKeyring repair erase delete ^quota \
             ^deleteQuota",
            "revokeKey ^createKey setQuota+ownKey ^setQuota+ownKey ^setQuota quotas+ownKey ^deleteQuota+ownKey \
             deleteQuota+ownKey ^deleteQuota deleteQuota",
        ],
    ),
    quick(
        "reborn namespaces",
        &[Parents, Files],
        &[
            "^^^^setNamespace ^^^inherit ^^^^deleteNamespace ^^^list+mustExist ^^^deleteNamespace ^^^list+mustExist \
             ^^^^deleteNamespace ^^^inherit ^^^namespace",
            "^^^^set ^^^inherit ^^^list+effective ^^^deleteNamespace ^^^list+cache ^^^setNamespace ^^^list+effective \
             ^^^diff+effective ^^^file+past+effective+mustExist ^^^^delete",
            "revokeKey createKey ^^^^setNamespace ^^^inherit ^^^deleteNamespace+ownKey ^^^deleteNamespace+condition \
             ^^^setNamespace+draftDryRun ^^^namespace",
        ],
    ),
    quick(
        "repeated refusals",
        &[Secrets],
        &[
            "delete delete+idempotencyKey set again get set+idempotencyKey+dryRun again history",
            "set+label set+label repair+idempotencyKey+condition delete again get repair+dryRun repair get",
            "set+sealed+idempotencyKey rotateKeyring delete again get txn+idempotencyKey+condition set again list",
            "revokeKey createKey+spanning set+ownKey+idempotencyKey rotateKey set+ownKey+repeat again \
             ^deleteNamespace+idempotencyKey+condition again",
        ],
    ),
    quick(
        "rival writes",
        &[Parents, Consul],
        &[
            "inherit ^set delete consulSet+cas+rival tree consulSet+cas+rival|consulDelete+cas+rival history",
            "get set+condition+rival|txn+condition+rival set+idempotencyKey+rival history",
        ],
    ),
    quick(
        "secret references",
        &[References, Secrets, Parents],
        &[
            "revokeKey createKey delete ^set+sealed set+sealed+reference get+resolve+ownKey list+resolve+ownKey \
             list+resolve+masked file+resolve+ownKey",
            "delete ^set+sealed+reference get+resolve+effective list+resolve+effective+ownKey list+resolve+effective \
             get+cache",
            "delete set+reference get+resolve set+sealed list+past+resolve+ownKey get+past+resolve+ownKey \
             list+past+resolve",
            "set+reference|^set+reference get+resolve+effective+ownKey list+resolve+effective+ownKey \
             list+resolve+effective+masked file+resolve+effective+ownKey",
        ],
    ),
    quick(
        "spring ancestors",
        &[Spring, Parents, Secrets],
        &[
            "^inherit ^delete delete revokeKey ^createKey ^^set+sealed spring+ownKey ^set spring+ownKey ^^delete \
             spring+past+ownKey spring+ownKey",
            "^^^^set ^^^set ^^^inherit ^^inherit ^inherit ^^delete ^delete spring ^^^spring ^^disinherit spring+past \
             spring+past",
            "revokeKey createKey spring+ownKey ^^^spring+ownKey delete set set+sealed spring+past delete",
        ],
    ),
    quick(
        "new overrides",
        &[Files, Parents, Secrets],
        &[
            "inherit delete ^set+type set+untyped|txn+untyped get",
            "inherit ^set+nestedKey+document ^set+nestedKey+document ^delete+nestedKey ^delete+nestedKey \
             set+nestedKey+untyped set+nestedKey+untyped delete+nestedKey delete+nestedKey delete+nestedKey",
            "inherit ^set+nestedKey+sealed ^delete+nestedKey set+nestedKey+document set+nestedKey+document \
             delete+nestedKey delete+nestedKey delete+nestedKey",
        ],
    ),
    quick(
        "layers",
        &[Files, Parents],
        &[
            "^inherit inherit ^^set+nestedKey+document ^^set+nestedKey ^set+nestedKey+document ^set+nestedKey \
             set+nestedKey file+effective+layout file+effective+layout file+effective list+effective",
            "delete+nestedKey ^delete+nestedKey ^^delete+nestedKey delete+nestedKey ^delete+nestedKey \
             ^^delete+nestedKey file+effective+layout set+nestedKey+document file+effective+layout",
        ],
    ),
    quick(
        "spring merges",
        &[Spring, Files, References, Erasure],
        &[
            "^set+document set+document spring spring spring set+small spring spring",
            "set+nestedKey+document ^set+nestedKey+document set+nestedKey ^set+nestedKey spring spring spring",
            "^set+reference delete spring+resolve spring+resolve set+reference spring+resolve spring+resolve set \
             erase spring+past spring+past",
        ],
    ),
    slow(
        "tickets of readers",
        &[Tickets, Tokens, Secrets],
        &[
            "revokeKey createKey set+sealed ^^set ticket+ownKey watch+ticket",
            "set+sealed ^set ticket+token+otherIssuer|ticket+token watch+ticket",
            "revokeKey createKey ticket+ownKey rotateKey|revokeKey|set createKey|set watch+ticket",
        ],
    ),
    quick(
        "two issuers",
        &[Tokens, Secrets, Parents],
        &[
            "set+sealed ^^set+sealed get+token+otherIssuer get+token+otherIssuer ^^get+token+otherIssuer \
             list+effective+token+otherIssuer namespaces+token+otherIssuer namespaces+token+otherIssuer \
             ^set+token+otherIssuer",
            "set+token+idempotencyKey set+token+otherIssuer+repeat set+token+otherIssuer+repeat \
             set+token+otherIssuer+idempotencyKey set+token+repeat set+token+repeat history",
            "set+token+claims set+token+claims set+token+claims set+token+claims set+token+otherIssuer+claims \
             set+token+otherIssuer+claims set+token+otherIssuer+claims ^^^set+token+claims ^^^namespace ^^^delete \
             ^^^deleteNamespace",
        ],
    ),
    quick(
        "patches",
        &[Files],
        &["delete set+document ^set+document compare diff set+document diff compare diff set+document diff"],
    ),
    quick(
        "trees over groups",
        &[Consul, Groups],
        &[
            "^tree ^^set ^tree ^tree set ^tree consulSet+folders tree consulSet tree",
            "^setQuota txn txn ^quota ^deleteQuota namespaces",
        ],
    ),
];
