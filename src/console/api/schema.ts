// Generated from the OpenAPI document by generate.mjs.

export type paths = Record<string, never>;
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        /** @description Why a rollout is aborted. */
        AbortRequest: {
            /** @example The error rate has doubled */
            reason: string;
        };
        /** @description Who can read or change a namespace. */
        AccessList: {
            /** @description False unless the request has the role admin on everything. Others see only what they may manage. */
            complete: boolean;
            /** @description The keys and grants that are in effect. */
            items: components["schemas"]["NamespaceAccess"][];
            namespace: components["schemas"]["NamespacePath"];
        };
        /** @description The node to add. */
        AddMemberRequest: {
            /** @description An id that was never used in this cluster. */
            id: components["schemas"]["NodeId"];
            peer: components["schemas"]["PeerAddress"];
            /**
             * @description Whether the node becomes a voter once it has caught up. By default true.
             * @example true
             */
            promote?: boolean;
            url: components["schemas"]["Url"];
        };
        /** @description The stage to pass, as `progress` names it. */
        AdvanceRequest: {
            rollout: components["schemas"]["Revision"];
            stage: number;
        };
        /** @description A condition that needs an operator. */
        Alarm: {
            /**
             * @description What was seen, and what to do.
             * @example nodes 1 and 2 have different API keys
             */
            detail: string;
            kind: components["schemas"]["AlarmKind"];
            /** @description The members concerned. */
            nodes: number[];
        };
        /**
         * @description The kind of an alarm. `state-hash-mismatch`: Two members have different states at the same applied id. It stays until the node restarts. `state-damaged`: A member found its own state damaged, and does not serve it. `api-keys-differ`: Two members have different API keys. `history-differs`: Two members have different settings of `[history]`. `clocks-differ`: The clock of a member is far from those of the others. `not-a-member`: The node that answers was removed from the cluster, or is not added yet.
         * @enum {string}
         */
        AlarmKind: "state-hash-mismatch" | "state-damaged" | "api-keys-differ" | "history-differs" | "clocks-differ" | "not-a-member";
        /** @description An API key, without its secret. */
        ApiKey: {
            createdAt: components["schemas"]["Time"];
            createdBy: components["schemas"]["Principal"];
            /** @description Absent if the key does not expire. */
            expiresAt?: components["schemas"]["Time"];
            /** @description A key for backups has none. */
            grants: components["schemas"]["Grant"][];
            name: components["schemas"]["ApiKeyName"];
            principal: components["schemas"]["Principal"];
            /** @description The write that created the key or last rotated it. */
            revision: components["schemas"]["Revision"];
            /** @description The namespaces whose secrets it may read, each with all below it. `*` is all. An admin needs no entry here. */
            secrets?: string[];
        };
        /** @description The API keys that the request may manage. */
        ApiKeyList: {
            /** @description Sorted by name. */
            items: components["schemas"]["ApiKey"][];
            /** @description What this node had applied. Absent before the first write. */
            revision?: components["schemas"]["Revision"];
        };
        /** @example payments-ci */
        ApiKeyName: string;
        /** @description A new API key, or one with a new secret. */
        ApiKeySecret: {
            apiKey: components["schemas"]["ApiKey"];
            /**
             * @description What clients send as `X-API-Key`. It cannot be shown again: the cluster stores only its hash.
             * @example cfm_2e1f0d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0
             */
            secret: string;
        };
        /** @description The values that a process runs. */
        AppliedValues: {
            /**
             * @description How long the process has run that rollout, or else that tag. By default 0.
             * @example 0
             */
            forMs?: number;
            revision?: components["schemas"]["Revision"];
            /** @description Only if they have an overlay. */
            rollout?: components["schemas"]["Revision"];
            /** @example 77e0 */
            tag: string;
        };
        /** @description Who has approved a change. */
        Approval: {
            principal: components["schemas"]["Principal"];
            timestamp: components["schemas"]["Time"];
        };
        /** @description Where and why an audit chain is broken. */
        AuditBreak: {
            /** @description The first invalid event. Absent if it cannot be read, or if events are missing after the last one. */
            id?: components["schemas"]["EventId"];
            /**
             * @description What is wrong, and what to do.
             * @example the event does not match its hash
             */
            reason: string;
        };
        /** @description One effective change, chained to the event before it by its hash. */
        AuditEvent: {
            /** @enum {string} */
            action: "config.set" | "config.delete" | "namespace.set" | "namespace.delete" | "key.create" | "key.rotate" | "key.revoke" | "quota.set" | "quota.delete" | "group.split" | "policy.set" | "policy.delete" | "policy.override" | "change.create" | "change.edit" | "change.approve" | "change.schedule" | "change.publish" | "change.confirm" | "change.revert" | "change.reject" | "change.comment" | "change.publish-failed" | "change.revert-failed" | "change.reason" | "change.approval-void" | "change.stage" | "change.abort" | "change.no-rollout" | "change.progress" | "change.withdraw" | "hook.set" | "hook.delete" | "hook.skip" | "hook.rotate" | "keyring.set" | "keyring.delete" | "config.erase" | "backup.download" | "member.add" | "member.promote" | "member.remove" | "member.replace" | "member.move" | "grant.set" | "grant.delete";
            actor: components["schemas"]["Principal"];
            /**
             * @description The change that the event belongs to.
             * @example 19b7d5c1a2e4f09c
             */
            change?: string;
            /** @description The settings of a policy or a hook, the reason of a change, a comment, or why a timer has failed. */
            detail?: string;
            /** @description SHA-256 of `previousHash` and the event in canonical JSON (RFC 8785) without values and hashes. Empty without the right to all secrets. */
            hash: components["schemas"]["Hash"];
            id: components["schemas"]["EventId"];
            /** @description The key of the entry, the name of the API key or the hook, or the id of the change. Absent if the action is on a namespace. */
            key?: components["schemas"]["Key"];
            /**
             * @description Of an API key, the innermost namespace that contains all its grants. Empty if there is none.
             * @example payments
             */
            namespace: string;
            /** @description Like `oldDigest`, of the new value. */
            newDigest?: components["schemas"]["Digest"];
            /** @description Like `oldValue`, after the event. */
            newValue?: components["schemas"]["Value"];
            /** @description The digest of the old value, as it enters the hash. Absent if there was none. Of an erased value, or an earlier one of a secret, a key without the right to secrets gets `withheld`, with the revision of the value. */
            oldDigest?: components["schemas"]["Digest"];
            /** @description Absent if there was none, or if history no longer has it. An earlier value of a secret needs the right to secrets. */
            oldValue?: components["schemas"]["Value"];
            /** @description Why an admin wrote the entry without the approvals of its policy. */
            override?: string;
            /** @description The hash of the event before. Zeros for the first event. Empty without the right to all secrets. */
            previousHash: components["schemas"]["Hash"];
            requestId: components["schemas"]["RequestId"];
            revision: components["schemas"]["Revision"];
            /** @description The id of the series that the write belongs to. */
            series?: string;
            /** @description Log time: it never goes back, and is the same on every node. */
            timestamp: components["schemas"]["Time"];
        };
        /** @description A page of events, newest first. */
        AuditList: {
            /** @description With several Raft groups: the pages have all events up to this time, and no later ones. */
            completeUntil?: string;
            items: components["schemas"]["AuditEvent"][];
            pagination: components["schemas"]["Pagination"];
            /** @description What this node had applied when it read the page. Absent before the first write. */
            revision?: components["schemas"]["Revision"];
        };
        /** @description The result of verifying the audit chain of one node. */
        AuditVerification: {
            /** @description Absent if the chain is valid. */
            broken?: components["schemas"]["AuditBreak"];
            /** @description The number of valid events, from the first one on. */
            events: number;
            /** @description The first event. */
            firstId?: components["schemas"]["EventId"];
            /** @description The chains of the other Raft groups. `valid`, `events` and `broken` include them; the rest is about group 0. */
            groups?: components["schemas"]["GroupChain"][];
            /** @description The hash of the last valid event, which stands for all events up to it. Zeros if there is none. */
            lastHash: components["schemas"]["Hash"];
            /** @description The last valid event. */
            lastId?: components["schemas"]["EventId"];
            /** @description All events up to this revision were verified. */
            revision?: components["schemas"]["Revision"];
            /** @description Whether every event matches its hash and follows the event before it, and none is missing. */
            valid: boolean;
        };
        /** @description What a change does to one entry. */
        ChangeDiff: {
            /** @description The entry when the change was written. Absent if there was none. */
            base?: components["schemas"]["Entry"];
            /** @description Which of `base`, `proposed` and `inherited` have lost their value in an erasure. */
            erased?: string[];
            /** @description The inherited value that a new entry replaces or a delete uncovers. Once the change is published, only reads have it, with the value of that time. Absent after 4 MiB of such values. */
            inherited?: {
                /**
                 * @description The namespace that stores it.
                 * @example shop
                 */
                from: string;
                /** @description Absent: the entry keeps the labels that it has. */
                labels?: {
                    [key: string]: string;
                };
                /** @description Present only in a secret. */
                secret?: boolean;
                /**
                 * @description The type of a value. A value that does not parse as its type is refused with the position of the error. `string`: Any text. `number`: A JSON number (RFC 8259, section 6), with nothing around it. `boolean`: `true` or `false`. `json`: A JSON text (RFC 8259), nested at most 128 deep. `yaml`: One or more YAML 1.2 documents; lists in brackets may be indented as PyYAML takes them.
                 * @enum {string}
                 */
                type: "string" | "number" | "boolean" | "json" | "yaml";
                /** @description Absent from a secret. */
                value?: components["schemas"]["Value"];
            };
            key: components["schemas"]["Key"];
            /** @description The current entry, if it is stale and exists. Absent after 4 MiB of such values. */
            live?: components["schemas"]["Entry"];
            namespace: components["schemas"]["NamespacePath"];
            /** @description Absent if the change deletes the entry. */
            proposed?: components["schemas"]["Proposed"];
            /** @description The namespaces that inherit the entry, while the change is open. Only those that the key may read, and not all of many. */
            reaches?: string[];
            /** @description The number of further namespaces that inherit it. */
            reachesOthers?: number;
            /** @description Whether the entry has changed since. */
            stale: boolean;
        };
        /** @description A stored transaction with a reason. Readers of entries see it only once it is published. */
        ChangeRequest: {
            /** @description Of the current digest. */
            approvals: components["schemas"]["Approval"][];
            /** @description The namespaces that lack approvals, until it is published. */
            approvalsMissing?: {
                count: number;
                namespace: components["schemas"]["NamespacePath"];
            }[];
            /** @description What its policies require now. */
            approvalsNeeded: number;
            author: components["schemas"]["Principal"];
            comments: components["schemas"]["Comment"][];
            /** @description Its comparisons. */
            compare: components["schemas"]["Compare"][];
            /**
             * Format: date-time
             * @description When it is reverted, unless it is confirmed.
             */
            confirmBy?: string;
            confirmWithin?: string;
            createdAt: components["schemas"]["Time"];
            /** @description One item for each operation. */
            diff: components["schemas"]["ChangeDiff"][];
            /** @description Covers the operations, the recorded revisions, both times and its own stages. Each edit changes it. It is `withheld` if it covers an erased value or an earlier value of a secret, and the key lacks the right to secrets. */
            digest: components["schemas"]["Digest"];
            /** @description What its edits have replaced, until it is published. Only in the responses to reads. */
            edited?: {
                /**
                 * @description Who has edited it last.
                 * @example deploy
                 */
                by: string;
                /** @description Without those of namespaces that the change no longer has. */
                entries: {
                    key: components["schemas"]["Key"];
                    namespace: components["schemas"]["NamespacePath"];
                    /** @description Only if both versions set a plain value. Absent after 256 KiB of such values. */
                    proposed?: {
                        /** @description Absent: the entry keeps the labels that it has. */
                        labels?: {
                            [key: string]: string;
                        };
                        /** @description Present only in a secret. */
                        secret?: boolean;
                        /**
                         * @description The type of a value. A value that does not parse as its type is refused with the position of the error. `string`: Any text. `number`: A JSON number (RFC 8259, section 6), with nothing around it. `boolean`: `true` or `false`. `json`: A JSON text (RFC 8259), nested at most 128 deep. `yaml`: One or more YAML 1.2 documents; lists in brackets may be indented as PyYAML takes them.
                         * @enum {string}
                         */
                        type: "string" | "number" | "boolean" | "json" | "yaml";
                        /** @description Absent from a secret. */
                        value?: components["schemas"]["Value"];
                    };
                    /**
                     * @description What the earlier version did to an entry. With `absent`, it had no operation on it.
                     * @enum {string}
                     */
                    was: "absent" | "delete" | "set";
                }[];
                timestamp: components["schemas"]["Time"];
            };
            /** @description Who has edited it, besides its author. */
            editors?: string[];
            /** @example 19b7d5c1a2e4f09c */
            id: string;
            /** @description How far its last rollout had got when it ended. */
            lastProgress?: {
                /**
                 * Format: date-time
                 * @description When the stage got its canaries. Absent while the leader looks for them.
                 */
                bakingSince?: string;
                /** @description The number of canaries of this stage and the earlier ones. */
                canaries: number;
                /**
                 * Format: date-time
                 * @description When the rollout is aborted, unless the stage has passed. Absent if the stage waits for `advance`.
                 */
                deadline?: string;
                /** @description The revision that has started this attempt. */
                rollout: components["schemas"]["Revision"];
                /** @description From 1. */
                stage: number;
            };
            /** @description Why it was not published or reverted at its time, why its rollout was aborted, or why it was rejected. */
            notice?: string;
            /** @description Only while it is rolling out. */
            progress?: {
                /**
                 * Format: date-time
                 * @description When the stage got its canaries. Absent while the leader looks for them.
                 */
                bakingSince?: string;
                /** @description The number of canaries of this stage and the earlier ones. */
                canaries: number;
                /**
                 * Format: date-time
                 * @description When the rollout is aborted, unless the stage has passed. Absent if the stage waits for `advance`.
                 */
                deadline?: string;
                /** @description The revision that has started this attempt. */
                rollout: components["schemas"]["Revision"];
                /** @description From 1. */
                stage: number;
            };
            /** Format: date-time */
            publishAt?: string;
            /** Format: date-time */
            publishedAt?: string;
            /** @description The revision of its entries. */
            publishedRevision?: components["schemas"]["Revision"];
            /** @example Move to the new database */
            reason: string;
            /**
             * @description The change that it reverts.
             * @example 19b7d5c1a2e4f09c
             */
            reverts?: string;
            /** @description Its last step. */
            revision: components["schemas"]["Revision"];
            /** @description Its stages, with the defaults of its policies. */
            rollout?: {
                /** @description Only the instances of these principals can be canaries. By default those of the policies, or else all. */
                principals?: string[];
                /**
                 * @description A change needs at least one.
                 * @default []
                 * @example [
                 *       {
                 *         "bake": "5m",
                 *         "percent": 5
                 *       }
                 *     ]
                 */
                stages?: {
                    /**
                     * @description How long the canaries must run the change. Without it, the stage waits for `advance`.
                     * @example 5m
                     */
                    bake?: string;
                    /**
                     * @description Only instances with all these labels.
                     * @example {
                     *       "zone": "a"
                     *     }
                     */
                    labels?: {
                        [key: string]: string;
                    };
                    /** @description The share of the instances of each namespace, rounded up. Earlier canaries count towards it. */
                    percent: number;
                }[];
                /**
                 * @description How long a stage may take beyond its `bake`. By default `5m`.
                 * @example 5m
                 */
                timeout?: string;
                /**
                 * @description The share of the canaries that may be unhealthy when a stage passes. A rejection always aborts.
                 * @default 0
                 */
                toleratePercent?: number;
            };
            /** @description Whether the stages are those of a policy. */
            rolloutIsDefault?: boolean;
            /** @description The number of outcomes that each stage waits for. */
            rolloutMinOutcomes?: number;
            /** @description Whether a policy requires these stages, until it is published. */
            rolloutRequired?: boolean;
            /** @description The namespaces in which the approval of its author or an editor counts. Only in the responses to reads of drafts. */
            selfApprovalIn?: string[];
            /** @description Whether an entry has changed since it was written. It must be edited before it can be published. */
            stale: boolean;
            state: components["schemas"]["ChangeState"];
            updatedAt: components["schemas"]["Time"];
            /** @description What is probably a mistake, as far as the key may read. Only in the response to the read of one draft. */
            warnings?: components["schemas"]["PlanNote"][];
        };
        /** @description A page of policies, changes or hooks. */
        ChangeRequestList: {
            items: components["schemas"]["ChangeRequest"][];
            pagination: components["schemas"]["Pagination"];
            /** @description What the node had applied. Later pages can be newer. */
            revision?: components["schemas"]["Revision"];
        };
        /**
         * @description Where a change is in its life. `draft`: It can be edited, approved and published. `scheduled`: It is published at `publishAt`. With `progress`, it is rolling out. `unconfirmed`: It is published, and is reverted at `confirmBy`. `published`: It is published. `reverted`: What it had replaced was restored. `rejected`: It will not be published.
         * @enum {string}
         */
        ChangeState: "draft" | "scheduled" | "unconfirmed" | "published" | "reverted" | "rejected";
        /** @description The cluster as one node sees it now. */
        Cluster: {
            /**
             * @description What needs an operator. Empty if all is well.
             * @example []
             */
            alarms: components["schemas"]["Alarm"][];
            /**
             * @description The name of the cluster.
             * @example main
             */
            cluster: string;
            /** @description The formats that the cluster uses. */
            formats?: components["schemas"]["Formats"];
            /** @description The Raft groups. Absent if there is only one. */
            groups?: components["schemas"]["Group"][];
            /** @description The node that answers. */
            node: components["schemas"]["NodeId"];
            /** @description All members, sorted by id. */
            nodes: components["schemas"]["ClusterNode"][];
            /** @description Further conditions that need an operator. Absent if there are none. */
            warnings?: components["schemas"]["Warning"][];
        };
        /** @description A grant of the cluster. */
        ClusterGrant: {
            /** @example groups */
            claim: string;
            expiresAt?: components["schemas"]["Time"];
            grants: components["schemas"]["Grant"][];
            /**
             * @description Why it gives nothing on this node. Absent if it is in effect.
             * @example it has expired
             */
            inactive?: string;
            /** @example oidc */
            issuer: string;
            name: components["schemas"]["ApiKeyName"];
            revision: components["schemas"]["Revision"];
            secrets?: string[];
            updatedAt: components["schemas"]["Time"];
            updatedBy: components["schemas"]["Principal"];
            /** @example payments */
            value: components["schemas"]["Value"];
        };
        /** @description A page of policies, changes or hooks. */
        ClusterGrantList: {
            items: components["schemas"]["ClusterGrant"][];
            pagination: components["schemas"]["Pagination"];
            /** @description What the node had applied. Later pages can be newer. */
            revision?: components["schemas"]["Revision"];
        };
        /** @description One Raft group on one member, as that member reports it. */
        ClusterGroup: {
            /**
             * Format: version-token
             * @description The last log entry that it has applied.
             * @example 5:42
             */
            applied: string | null;
            /** @description Whether it has recovered and serves reads. */
            caughtUp: boolean;
            /**
             * Format: version-token
             * @description The last log entry that it knows to be committed.
             * @example 5:42
             */
            committed: string | null;
            /**
             * @description The id of the group.
             * @example 0
             */
            group: number;
            /**
             * @description How many log entries it has yet to apply, counted to the highest committed one that any member reported.
             * @example 0
             */
            lag: number;
            /** @description The last entry of its log. */
            lastLogIndex: number | null;
            /**
             * @description The leader as this member knows it.
             * @example 3
             */
            leader: number | null;
            /**
             * Format: version-token
             * @description The last log entry that it has purged.
             * @example 5:42
             */
            purged: string | null;
            /** @enum {string} */
            role: "leader" | "follower" | "candidate" | "learner";
            /**
             * Format: version-token
             * @description The last log entry in its newest snapshot.
             * @example 5:42
             */
            snapshot: string | null;
            /**
             * @description A hash of the state, in hexadecimal. The same on all members at equal `applied`. Empty without the right to all secrets.
             * @example 00c9ff3d5f8f1d20a5f4d6ab2c1e9b73
             */
            stateHash: string;
            /** @description The Raft term. */
            term: number;
        };
        /** @description One member, as it reports itself. */
        ClusterNode: {
            address: components["schemas"]["PeerAddress"];
            /** @description Why it did not answer. */
            error?: string;
            /** @description The cause of `error`: `secret`, `other-directory`, `versions`, `starting`, `identity`, `tls`, `host-name`, `no-descriptors`, `not-listening` or `other`. Later versions may add causes. */
            errorKind?: string;
            groups: components["schemas"]["ClusterGroup"][];
            node: components["schemas"]["NodeId"];
            /** @description Whether it answered in time. If not, `version` is absent and `groups` is empty. */
            reachable: boolean;
            storage: components["schemas"]["StorageId"];
            /**
             * @description The ports on which it accepts connections from other machines without TLS.
             * @example [
             *       "http",
             *       "peer"
             *     ]
             */
            unencrypted?: string[];
            url: components["schemas"]["Url"];
            /**
             * @description Its release.
             * @example 0.1.0
             */
            version?: string;
            /** @description Whether it is a voter or a learner. */
            voter: boolean;
        };
        /** @description A comment on a change. */
        Comment: {
            author: components["schemas"]["Principal"];
            /** @example Is the replica ready? */
            text: string;
            timestamp: components["schemas"]["Time"];
        };
        /** @description A comment to add. */
        CommentRequest: {
            /** @example Is the replica ready? */
            text: string;
        };
        /** @description The revision that an entry must be at. */
        Compare: {
            key: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
            /**
             * Format: version-token
             * @description Null if the entry must not exist.
             * @example 5:42
             */
            revision: string | null;
        };
        /** @enum {string} */
        Consistency: "eventual" | "read-your-writes" | "linearizable";
        /** @description The API key to create. */
        CreateApiKeyRequest: {
            /** @description When the key expires. By default it does not. */
            expiresAt?: components["schemas"]["Time"];
            /** @description 1 to 32 grants. They add up. */
            grants: components["schemas"]["Grant"][];
            name: components["schemas"]["ApiKeyName"];
            /** @description The author of what is written with the key. By default its name. Another one requires the role admin on everything. */
            principal?: string;
            /** @description The namespaces whose secrets it may read, each with all below it. `*` is all. An admin needs no entry here. */
            secrets?: string[];
        };
        /**
         * @description How a program has ended without being asked to. `failed`: It has failed by itself. `killed`: Something else has ended it, with SIGKILL or SIGTERM. Its values are not suspected.
         * @enum {string}
         */
        Death: "failed" | "killed";
        /** @description Something that this node has done or seen. */
        DebugEvent: {
            /** @description They depend on the kind. */
            fields: {
                [key: string]: unknown;
            };
            /**
             * @description `start`, `stop`, `fatal`, `panic`, `election` or `members`.
             * @example stop
             */
            kind: string;
            /** @example 2026-01-15T08:00:00.000Z */
            time: string;
        };
        /** @description The state of one Raft group on this node. */
        DebugReplica: {
            auditEvents: number;
            /** @description The features of which the group has data. Absent if its store does not respond. */
            features?: string[];
            group: number;
            historyBytes: number;
            /** @description The format level. */
            level: number;
            /** @example 2026-01-15T08:00:00.000Z */
            logTime: string;
        };
        /** @description What one node knows about itself. It contains no value of an entry, and no credential. */
        DebugReport: {
            /** @description Oldest first. */
            events: components["schemas"]["DebugEvent"][];
            node: components["schemas"]["NodeId"];
            /**
             * @description The operating system and the processor, like `linux-x86_64`.
             * @example linux-x86_64
             */
            platform: string;
            replicas: components["schemas"]["DebugReplica"][];
            /** @description The settings in effect, by name. A list in `[auth]` has only the number of its items. */
            settings: {
                [key: string]: unknown;
            };
            /**
             * @description The time of the machine's clock, which the events and the warnings use too.
             * @example 2026-01-15T08:00:00.000Z
             */
            time: string;
            /** @example 0.5.0 */
            version: string;
            /** @description The last warnings and errors of each kind since the start, oldest first. */
            warnings: components["schemas"]["DebugWarning"][];
        };
        /** @description A line of the log, without the texts that could quote a value or a credential. */
        DebugWarning: {
            /** @description How many warnings this source has logged since the start, up to this one. */
            count: number;
            /** @description The message, and the other fields of the line. */
            fields: {
                [key: string]: unknown;
            };
            /**
             * @description `WARN` or `ERROR`.
             * @example WARN
             */
            level: string;
            /**
             * @description The module and the line of the code.
             * @example confman_real::blocked:42
             */
            source: string;
            /** @example 2026-01-15T08:00:00.000Z */
            time: string;
        };
        /**
         * @description At most 4096 bytes of UTF-8.
         * @example What the payment services read
         */
        Description: string;
        /**
         * @description How an entry differs.
         * @enum {string}
         */
        DiffChange: "added" | "changed" | "removed";
        /** @description An entry whose value, type or labels differ between two revisions. */
        DiffItem: {
            /** @description The entry at the second revision. Absent if it was removed. */
            after?: components["schemas"]["Entry"];
            /** @description The entry at the first revision. Absent if it was added. */
            before?: components["schemas"]["Entry"];
            change: components["schemas"]["DiffChange"];
            key: components["schemas"]["Key"];
            /** @description The JSON Patch (RFC 6902) from `before` to `after`, if both have the type `json`. */
            patch?: {
                [key: string]: unknown;
            }[];
        };
        /** @description A page of the differences between two revisions of a namespace, or between two namespaces, keys in byte order. */
        DiffList: {
            /** @description The first revision. All pages of one cursor compare the same two. */
            from: components["schemas"]["Revision"];
            items: components["schemas"]["DiffItem"][];
            pagination: components["schemas"]["Pagination"];
            /** @description The second revision. */
            to: components["schemas"]["Revision"];
            /** @description The keys of the secrets that are left out, because the key may not read them. Absent if there are none. */
            withheld?: string[];
        };
        /** @example sha256:2e1f0d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0 */
        Digest: string;
        /** @description The version of a change that its reviewer has seen. */
        DigestRequest: {
            digest: components["schemas"]["Digest"];
        };
        /** @description A transaction to be reviewed. */
        DraftRequest: {
            /** @description As in a transaction. They must hold now, and when it is published. */
            compare?: components["schemas"]["Compare"][];
            /**
             * @description It is reverted unless it is confirmed within this time after its publishing.
             * @example 10m
             */
            confirmWithin?: string;
            /** @description As in a transaction. The old and new values may have 4 MiB together. */
            ops: components["schemas"]["TxnOp"][];
            /**
             * Format: date-time
             * @description Publishing only schedules it for this time.
             */
            publishAt?: string;
            /**
             * @description Why it is needed.
             * @example Move to the new database
             */
            reason: string;
            /** @description Secrets that return to earlier values. The key need not be able to read them. `ops` can then be empty. */
            restore?: components["schemas"]["Restore"][];
            /** @description Its stages. An edit without this member keeps them, and `null` removes them. */
            rollout?: null | components["schemas"]["Rollout"];
            /** @description The number of outcomes that each stage waits for. An edit without this member keeps it, and 0 removes it. */
            rolloutMinOutcomes?: number;
        };
        /** @description The new content of a change. It needs at least one item in `ops` or `keep`. */
        EditRequest: {
            /** @description As in a transaction. They must hold now, and when it is published. */
            compare?: components["schemas"]["Compare"][];
            /**
             * @description It is reverted unless it is confirmed within this time after its publishing.
             * @example 10m
             */
            confirmWithin?: string;
            /** @description The entries whose operations remain unchanged, so that secrets need not be sent again. */
            keep?: components["schemas"]["EntryName"][];
            /** @description As in a transaction. The old and new values may have 4 MiB together. */
            ops?: components["schemas"]["TxnOp"][];
            /**
             * Format: date-time
             * @description Publishing only schedules it for this time.
             */
            publishAt?: string;
            /**
             * @description Why it is needed.
             * @example Move to the new database
             */
            reason: string;
            /** @description Its stages. An edit without this member keeps them, and `null` removes them. */
            rollout?: null | components["schemas"]["Rollout"];
            /** @description The number of outcomes that each stage waits for. An edit without this member keeps it, and 0 removes it. */
            rolloutMinOutcomes?: number;
        };
        /** @description One entry. */
        Entry: {
            createdAt: components["schemas"]["Time"];
            /** @description The namespace that it is inherited from. Absent if it is an entry of the namespace itself. */
            from?: string;
            key: components["schemas"]["Key"];
            /** @description Absent if there are none. */
            labels?: {
                [key: string]: string;
            };
            namespace: components["schemas"]["NamespacePath"];
            /** @description The write that made this state. */
            revision: components["schemas"]["Revision"];
            /** @description Present only in a secret. */
            secret?: boolean;
            type: components["schemas"]["ValueType"];
            updatedAt: components["schemas"]["Time"];
            /** @description The principal that wrote it. */
            updatedBy: components["schemas"]["Principal"];
            /** @description Absent only from a secret that is shown without it. */
            value?: components["schemas"]["Value"];
            version: components["schemas"]["EntryVersion"];
        };
        /** @description A page of entries, keys in byte order. */
        EntryList: {
            /** @description The namespaces that an effective list inherits from, the strongest first. Absent unless there are several. */
            ancestors?: string[];
            items: components["schemas"]["ListedEntry"][];
            pagination: components["schemas"]["Pagination"];
            /** @description The revision that all pages of one cursor show. Absent before the first write. */
            revision?: components["schemas"]["Revision"];
            /** @description The keys of the secrets that are left out, because the key may not read them. Absent if there are none. */
            withheld?: string[];
        };
        /** @description Names an entry. */
        EntryName: {
            key: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
        };
        /**
         * @description The number of writes to the entry since it was created, from 1.
         * @example 3
         */
        EntryVersion: number;
        /** @description The result of an erasure. */
        Erasure: {
            key: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
            revision: components["schemas"]["Revision"];
            /**
             * @description What it cannot undo.
             * @example [
             *       "old backups still have the values"
             *     ]
             */
            warnings: string[];
        };
        /**
         * @description An audit event: its revision, and its number within that.
         * @example 5:42:0
         */
        EventId: string;
        /** @description A comparison that does not hold. */
        FailedCompare: {
            /**
             * Format: version-token
             * @description The current revision. Null if the entry does not exist.
             * @example 5:42
             */
            current: string | null;
            /**
             * Format: version-token
             * @description The revision in the request.
             * @example 5:42
             */
            expected: string | null;
            key: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
        };
        /** @description How new the formats are that the cluster uses, and what an upgrade to newer ones waits for. */
        Formats: {
            /** @description All members run the new version: the upgrade finishes by itself after this time. */
            finishesInMs?: number;
            /** @description The format level of the cluster. Version 0.1.0 has level 1. */
            level: number;
            /** @description The level that the upgrade leads to. Absent if none is in progress. */
            next?: number;
            /** @description The ids of the members that respond and run an older version. */
            outdated?: number[];
            /** @description Members that do not run the new version, and why each one is named. */
            waitsFor?: string[];
        };
        /** @description A role on a namespace prefix. */
        Grant: {
            /**
             * @description The namespace. The grant also covers all namespaces below it. Without a prefix, it covers everything.
             * @example teams/payments
             */
            prefix?: components["schemas"]["NamespacePath"];
            role: components["schemas"]["Role"];
        };
        /** @description Where grants come from. */
        GrantSource: {
            /**
             * @description What those tokens must have, each as `CLAIM=VALUE`.
             * @example [
             *       "groups=payments"
             *     ]
             */
            claims?: string[];
            expiresAt?: components["schemas"]["Time"];
            /** @description A key for backups has none. */
            grants: components["schemas"]["Grant"][];
            /**
             * @description The issuer of the tokens of a grant.
             * @example oidc
             */
            issuer?: string;
            /**
             * @description `grant` and `key` are in the cluster. `file-grant` and `file-key` are in the configuration file of this node.
             * @example grant
             */
            kind: string;
            /** @description A grant in a file has none. */
            name?: components["schemas"]["ApiKeyName"];
            /** @description The principal of a key. */
            principal?: components["schemas"]["Principal"];
            secrets?: string[];
        };
        /** @description A Raft group: some namespaces with a log, a leader and members of their own. */
        Group: {
            /**
             * Format: version-token
             * @description The last log entry that one of its nodes has applied.
             * @example 5:42
             */
            applied: string | null;
            /**
             * @description The voters that do not respond, or have no working replica.
             * @example []
             */
            down: number[];
            /**
             * @description Its number.
             * @example 1
             */
            group: number;
            /**
             * @description Its leader, if it has one.
             * @example 3
             */
            leader: number | null;
            /**
             * @description The nodes that only receive its log.
             * @example []
             */
            learners: number[];
            /**
             * @description It has these namespaces and all below them, unless another group has a longer prefix.
             * @example [
             *       "teams/payments"
             *     ]
             */
            prefixes: string[];
            /**
             * @description It has the namespaces with these hash slots, unless a prefix applies. Empty if it has no slots.
             * @example 128-255
             */
            slots: string;
            /**
             * @description The revision of group 0 at which it was split off.
             * @example 5:42
             */
            splitAt?: string;
            /**
             * @description A split passes `preparing`, `starting` and `cleaning`. From `starting` on, the group has its namespaces.
             * @enum {string}
             */
            state: "active" | "preparing" | "starting" | "cleaning" | "moving";
            /** @description While it is moving: the voters that it will have. */
            target?: number[];
            /** @description The nodes that vote in it. */
            voters: number[];
        };
        /** @description The audit chain of a Raft group. It begins with the event of its split in the chain of group 0. */
        GroupChain: {
            /** @description The number of valid events after that of the split. */
            events: number;
            /** @description The number of the group. */
            group: number;
            /** @description The hash of the last valid event. */
            lastHash: components["schemas"]["Hash"];
            /** @description Whether the chain and its beginning are valid. */
            valid: boolean;
        };
        /** @description The Raft groups of a cluster. */
        GroupList: {
            /** @description Sorted by number. */
            items: components["schemas"]["Group"][];
        };
        /** @example 2e1f0d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0 */
        Hash: string;
        /** @description The process can serve. */
        Health: {
            /** @constant */
            status: "healthy";
        };
        /** @description One revision of an entry: as it was set, or its deletion. */
        HistoryItem: {
            createdAt?: components["schemas"]["Time"];
            /**
             * @description Whether this revision deleted the entry. Then `value`, `type`, `version` and `createdAt` are absent.
             * @example false
             */
            deleted: boolean;
            /** @description Present if the value was erased. */
            erased?: boolean;
            key: components["schemas"]["Key"];
            labels?: {
                [key: string]: string;
            };
            namespace: components["schemas"]["NamespacePath"];
            /** @description The write or deletion. */
            revision: components["schemas"]["Revision"];
            /** @description Present if it was a secret. Then `value` is absent, unless the key may read it. */
            secret?: boolean;
            type?: components["schemas"]["ValueType"];
            /** @description When the entry was set or deleted. */
            updatedAt: components["schemas"]["Time"];
            /** @description The principal that set or deleted it. */
            updatedBy: components["schemas"]["Principal"];
            value?: components["schemas"]["Value"];
            version?: components["schemas"]["EntryVersion"];
        };
        /** @description A page of an entry's history, newest first. */
        HistoryList: {
            items: components["schemas"]["HistoryItem"][];
            pagination: components["schemas"]["Pagination"];
            /** @description What this node had applied when it read the page. Absent before the first write. */
            revision?: components["schemas"]["Revision"];
        };
        /** @description A receiver of audit events. */
        Hook: {
            /**
             * @example [
             *       "change.*"
             *     ]
             */
            actions: string[];
            /** @description Whether it also gets the events of what its namespaces inherit. A request without it keeps what the hook has. */
            effective?: boolean;
            format: components["schemas"]["HookFormat"];
            /** @description The number of revisions that wait for delivery, within the next 10,000 events of each group. Only a request for one hook has it, and only if all groups respond. */
            lag?: number;
            name: components["schemas"]["ApiKeyName"];
            namespace?: components["schemas"]["NamespacePath"];
            /** @description Whether it sends nothing until it is set again, because a backup was restored. */
            paused: boolean;
            /** @description Everything up to this revision was delivered. With several Raft groups, one of each. */
            position: components["schemas"]["Revision"];
            /** @description The last attempts, newest first. */
            responses: components["schemas"]["HookResponse"][];
            revision: components["schemas"]["Revision"];
            /** @description The key for signatures. Only the responses that create the hook or rotate its secret have it. */
            secret?: string;
            updatedAt: components["schemas"]["Time"];
            updatedBy: components["schemas"]["Principal"];
            /** @example https://ci.example.org/confman */
            url: string;
            values: boolean;
        };
        /**
         * @description The form of the messages of a hook. `json`: The events of one revision. `slack`: A `text` for people, as the incoming webhooks of Slack take it.
         * @enum {string}
         */
        HookFormat: "json" | "slack";
        /** @description A page of policies, changes or hooks. */
        HookList: {
            items: components["schemas"]["Hook"][];
            pagination: components["schemas"]["Pagination"];
            /** @description What the node had applied. Later pages can be newer. */
            revision?: components["schemas"]["Revision"];
        };
        /** @description The result of one message to a receiver. */
        HookResponse: {
            /** @description Whether the status was 2xx. */
            delivered: boolean;
            /** @description Why there was no response. */
            error?: string;
            /** @description The revision of the message. */
            revision: components["schemas"]["Revision"];
            /** @description Absent if there was no response. */
            status?: number;
            timestamp: components["schemas"]["Time"];
        };
        /** @description The parameters of the authorization code flow with PKCE. */
        IdentityProvider: {
            /**
             * @description What tokens must have in their claim `aud`.
             * @example confman
             */
            audience: string;
            /** @example confman-console */
            clientId: string;
            /** @example https://login.example.com */
            issuer: string;
            /** @example openid profile email */
            scope: string;
        };
        /** @description The processes of a namespace that share a name and a principal. */
        Instance: {
            /** @description The time since its last report. Absent if no node has one. */
            ageMs?: number;
            /** @description Whether its last process has reported a crash, and no other one runs. */
            crashed?: boolean;
            /** @description Whether nearly all of its latest requests have failed, on published values. */
            failsRequests?: boolean;
            /** @description Why a canary no longer takes part: `rejected`, `crashed`, `vanished`, `restarted`, `failed-requests`, `left` or `unaffected`. Later versions may add more. */
            fate?: string;
            /** @description Of a canary while its change rolls: whether it counts for the stage. */
            healthy?: boolean;
            labels: {
                [key: string]: string;
            };
            /** @example shop-7f9c */
            name: string;
            namespace: components["schemas"]["NamespacePath"];
            /** @description Up to 20 keys whose values it has, and runs only after a restart. It is then outdated. */
            needsRestart?: string[];
            /** @description The requests that its live processes have recorded since they started. */
            outcomes?: components["schemas"]["Outcomes"];
            principal: components["schemas"]["Principal"];
            /** @description How many of them report. */
            processes: number;
            rejected?: components["schemas"]["Rejection"];
            /** @description Of a canary with the fate `left`: it needed a restart, and a new instance has taken its place. It may still run. */
            replaced?: boolean;
            /** @description The oldest revision that one of them runs. */
            revision?: components["schemas"]["Revision"];
            /** @description The rollout whose overlay it runs. */
            rollout?: components["schemas"]["Revision"];
            status: components["schemas"]["InstanceStatus"];
        };
        /** @description A page of instances, in the order of their namespaces and names. */
        InstanceList: {
            items: components["schemas"]["Instance"][];
            pagination: components["schemas"]["Pagination"];
            /** @description Of a change that is not published yet: the instances that can be its canaries. */
            reporting?: components["schemas"]["ReportingInstances"];
            /** @description The nodes that have not responded. The reports that only they have are missing. */
            unreachable: number[];
        };
        /** @description All that one process has to say. Each poll repeats it, so that any node can continue. */
        InstanceReport: {
            applied?: components["schemas"]["AppliedValues"];
            /** @description The process ends because of a failure. The response is 204, at once. */
            crashed?: boolean;
            /** @description How the program has ended that this process runs. */
            death?: components["schemas"]["Death"];
            /**
             * @example {
             *       "zone": "a"
             *     }
             */
            labels?: {
                [key: string]: string;
            };
            /** @description The process ends in good order. The response is 204, at once. */
            leaving?: boolean;
            /**
             * @description Processes with the same name and principal are one instance, and get the same values.
             * @example shop-7f9c
             */
            name: string;
            /** @description The keys whose values in `applied` the process runs only after a restart. The node keeps 20. */
            needsRestart?: string[];
            /** @description The requests that the process has served since its start. */
            outcomes?: components["schemas"]["Outcomes"];
            /**
             * @description Random, and new after each start.
             * @example 9b1e44d0
             */
            process: string;
            rejected?: components["schemas"]["Rejection"];
            /** @description The tag of the last response. Without it, the node responds at once. */
            seen?: string;
            /**
             * @description Greater with each report of the process. By default 0.
             * @example 0
             */
            sequence?: number;
            /** @description The overlay of `applied` makes no difference to the process, so its health says nothing about the change. */
            unaffected?: boolean;
            /** @description The process checks nothing but that it has written a file. */
            unchecked?: boolean;
        };
        /**
         * @description The state of an instance. `current`: All its processes run the values that they should. `outdated`: One of them runs other values or none yet, or needs a restart. `rejected`: One of them cannot use its values. `silent`: It has not reported for 30 seconds, or has crashed. `left`: It has said goodbye.
         * @enum {string}
         */
        InstanceStatus: "current" | "outdated" | "rejected" | "silent" | "left";
        /** @description The entries of an instance. */
        InstanceValues: {
            /** @description With an overlay: the keys that only it has. */
            added?: string[];
            /** @description The namespaces that the entries are inherited from, the strongest first. Absent unless there are several. */
            ancestors?: string[];
            /** @description Why the references of the overlay cannot be resolved. */
            error?: string;
            /** @description In the byte order of their keys. */
            items: components["schemas"]["Entry"][];
            /** @description With an overlay: the published entries that it replaces or deletes. */
            published?: components["schemas"]["Entry"][];
            /** @description With an overlay: the tag of the published entries. Absent if they are incomplete or cannot be read. */
            publishedTag?: string;
            /** @description Only after `delta=true`. Then `items` has only what differs from those of `seen`, and these keys are gone. */
            removed?: string[];
            revision: components["schemas"]["Revision"];
            /** @description Only if `items` have the overlay of a rolling change: the revision that has started it. */
            rollout?: components["schemas"]["Revision"];
            /**
             * @description Equal tags mean equal items.
             * @example c41d
             */
            tag: string;
            /**
             * @description The keys that `items` lack, because they are secrets that the key may not read, or because of `error`. A client rejects such a response.
             * @example []
             */
            withheld: string[];
        };
        /**
         * @description Up to 512 bytes of printable characters. No segment between its slashes is empty, `.` or `..`. A `/` is `%2F` in a URL.
         * @example db/url
         */
        Key: string;
        /** @description What the principal of an API key has set up, and what stays in effect without the key. Empty lists are absent. */
        KeyLeftovers: {
            /**
             * @description The keys that it has created since the key exists, and those that they have created.
             * @example [
             *       "payments-ci"
             *     ]
             */
            createdKeys?: string[];
            /**
             * @description The grants of the cluster that it or one of those keys has set last.
             * @example [
             *       "payments"
             *     ]
             */
            grants?: string[];
            /**
             * @description The hooks that it has set last.
             * @example [
             *       "chat"
             *     ]
             */
            hooks?: string[];
            /**
             * @description The same for the changes that are rolling out.
             * @example [
             *       "19b7d5c1a2e4f09d"
             *     ]
             */
            rollouts?: string[];
            /**
             * @description The ids of the changes that wait for their time, and that it has written, edited or published.
             * @example [
             *       "19b7d5c1a2e4f09c"
             *     ]
             */
            scheduledChanges?: string[];
        };
        /** @description The keys that encrypt secrets. A master key is named by its id. */
        Keyring: {
            /**
             * @description Each rotation adds one.
             * @example 1
             */
            dataKeys: number;
            /**
             * @description The key that each node needs. Absent before the first secret.
             * @example 5f0c2b7e9a41d863
             */
            masterKey?: string;
            nodes: components["schemas"]["NodeKeys"][];
        };
        /** @description The current leader. */
        Leader: {
            node: components["schemas"]["NodeId"];
        };
        /** @description One entry. With `fields` only the members that were asked for. */
        ListedEntry: {
            createdAt?: components["schemas"]["Time"];
            /** @description The namespace that it is inherited from. Absent if it is an entry of the namespace itself. */
            from?: string;
            key?: components["schemas"]["Key"];
            /** @description Absent if there are none. */
            labels?: {
                [key: string]: string;
            };
            namespace?: components["schemas"]["NamespacePath"];
            /** @description The write that made this state. */
            revision?: components["schemas"]["Revision"];
            /** @description Present only in a secret. */
            secret?: boolean;
            type?: components["schemas"]["ValueType"];
            updatedAt?: components["schemas"]["Time"];
            /** @description The principal that wrote it. */
            updatedBy?: components["schemas"]["Principal"];
            /** @description Absent only from a secret that is shown without it. */
            value?: components["schemas"]["Value"];
            version?: components["schemas"]["EntryVersion"];
        };
        /** @description The sender of a request. */
        Me: {
            /** @description A key for backups has none. */
            grants: components["schemas"]["Grant"][];
            /** @description The newest grants of the cluster that match the token, if it would have too many with them. */
            ignoredGrants?: string[];
            /** @description The name of its API key. Missing for a token. */
            key?: components["schemas"]["Key"];
            /**
             * @description The readable name in its token. Its holder may have chosen it.
             * @example alice
             */
            name?: components["schemas"]["ApiKeyName"];
            /** @description The author of what it writes. */
            principal: components["schemas"]["Principal"];
            /**
             * @description The namespaces whose secrets it may read, besides those where it is an admin. `*` is all.
             * @example [
             *       "teams/payments"
             *     ]
             */
            secrets: string[];
            /** @description Where the grants of a token come from. */
            sources?: components["schemas"]["GrantSource"][];
        };
        /** @description One member of the cluster. */
        Member: {
            id: components["schemas"]["NodeId"];
            /** @description Whether it is the leader, as the node that answers knows it. */
            leader: boolean;
            peer: components["schemas"]["PeerAddress"];
            storage: components["schemas"]["StorageId"];
            url: components["schemas"]["Url"];
            /** @description Whether it is a voter. Otherwise it is a learner, which only receives the log. */
            voter: boolean;
        };
        /** @description The result of a change that adds or promotes a node. */
        MemberChanged: {
            id: components["schemas"]["NodeId"];
            /**
             * @description Whether the node is still a learner. The leader promotes it once it has caught up.
             * @example false
             */
            pending: boolean;
            /**
             * Format: version-token
             * @description The log entry of the change, committed.
             * @example 5:42
             */
            revision: string | null;
        };
        /** @description The members of the cluster, as the node that answers knows them. */
        MemberList: {
            /**
             * @description Whether a change of voters is in progress: the old and the new voters then decide together.
             * @example false
             */
            changing: boolean;
            /** @description Sorted by id. */
            items: components["schemas"]["Member"][];
            /**
             * Format: version-token
             * @description The log entry of the last change of members.
             * @example 5:42
             */
            revision: string | null;
        };
        /** @description The nodes that a group moves to. */
        MoveRequest: {
            /**
             * @description Three or five members of the cluster. They may be learners in group 0.
             * @example [
             *       1,
             *       2,
             *       3
             *     ]
             */
            voters: number[];
        };
        /** @description The readable names of people. Their holders may have chosen them, so show each with its principal. */
        Names: {
            /**
             * @description The keys are principals. One without a name is absent.
             * @example {
             *       "oidc:6620a351": "alice"
             *     }
             */
            names: {
                [key: string]: string;
            };
        };
        /** @description The principals whose names are wanted. */
        NamesRequest: {
            /**
             * @example [
             *       "oidc:6620a351"
             *     ]
             */
            principals: string[];
        };
        /** @description One namespace. */
        Namespace: {
            createdAt: components["schemas"]["Time"];
            description: components["schemas"]["Description"];
            /** @description At first the principal that created the namespace. */
            owner: components["schemas"]["Owner"];
            /** @description The namespaces that it inherits from. Absent if there are none. */
            parents?: string[];
            path: components["schemas"]["NamespacePath"];
            /** @description The write that last set description, owner or parents. Writes of entries do not change it. */
            revision: components["schemas"]["Revision"];
        };
        /** @description What one key or grant allows in a namespace. */
        NamespaceAccess: {
            readsSecrets: boolean;
            /** @description Its highest role there. Absent for a key for backups, and if it has only the right to secrets. */
            role?: components["schemas"]["Role"];
            source: components["schemas"]["GrantSource"];
        };
        /** @description A page of namespaces, in byte order. */
        NamespaceList: {
            items: components["schemas"]["Namespace"][];
            pagination: components["schemas"]["Pagination"];
            /** @description The revision that all pages of one cursor show. Absent before the first write. */
            revision?: components["schemas"]["Revision"];
        };
        /**
         * @description 1 to 8 segments joined by `/`, which is `%2F` in a URL.
         * @example payments
         * @example teams/payments
         */
        NamespacePath: string;
        /** @description The API key for backups to create. */
        NewBackupKey: {
            /** @description When the key expires. By default it does not. */
            expiresAt?: components["schemas"]["Time"];
            name: components["schemas"]["ApiKeyName"];
            /** @description The author of its downloads in the audit log. By default its name. */
            principal?: string;
        };
        /**
         * @description The id of a node.
         * @example 3
         */
        NodeId: number;
        /** @description The master keys in the file of a node. */
        NodeKeys: {
            /**
             * @description Oldest first. Absent if the node does not respond.
             * @example [
             *       "5f0c2b7e9a41d863"
             *     ]
             */
            masterKeys?: string[];
            node: components["schemas"]["NodeId"];
        };
        /** @enum {string} */
        OnStale: "redirect";
        /** @description How many requests have succeeded and failed in an application. */
        Outcomes: {
            failed: number;
            ok: number;
        };
        /**
         * @description At most 256 bytes of UTF-8.
         * @example payments@example.org
         */
        Owner: string;
        /** @description Where a page ends and how to get the next. */
        Pagination: {
            /** @description Whether more items follow. */
            hasMore: boolean;
            /** @description The requested limit. A page ends earlier at 4 MiB. */
            limit: number;
            /**
             * @description The `cursor` of the next page, on any node. Opaque. Absent on the last page.
             * @example AYEIAQ5nW2QmFvK0
             */
            nextCursor?: string;
        };
        /**
         * @description Where other nodes reach the node: host and port.
         * @example 10.0.0.3:7500
         */
        PeerAddress: string;
        /** @description What would change, and the transactions that do it. */
        Plan: {
            /** @description The change that a reverted revision has published. There are no transactions then: revert that change. */
            change?: string;
            /** @description The format in which the file was read. */
            format?: string;
            /** @description What cannot be written, and has no step. With a problem, a file deletes nothing, and a revert has no steps. */
            problems: components["schemas"]["PlanNote"][];
            /** @description With `byRevision`, the secrets that the transaction lacks. Propose both together, as one change. */
            restore?: components["schemas"]["Restore"][];
            /** @description What is left alone on purpose. */
            skipped: components["schemas"]["PlanNote"][];
            /** @description In the order in which they are written: sets, then deletes. */
            steps: components["schemas"]["PlanStep"][];
            /** @description To send in this order. Each fails if an entry has changed since the plan. They contain the plain text of secrets. */
            transactions: components["schemas"]["TxnRequest"][];
            /** @description The number of entries that already have what is wanted. */
            unchanged: number;
            /** @description What is probably a mistake. No message quotes a value. */
            warnings: components["schemas"]["PlanNote"][];
            /** @description The response to `eventsOnly`. */
            written?: components["schemas"]["PlanEvents"];
        };
        /** @description One entry to set or delete. */
        PlanEdit: {
            /**
             * @description An invalid one is a problem of the plan.
             * @example db/url
             */
            key: string;
            /** @description Absent: the entry is deleted. */
            set?: components["schemas"]["SetRequest"];
        };
        /** @description What one revision did. */
        PlanEvents: {
            /** @description Those of its events that the key may read, in their order, without values. */
            events: components["schemas"]["AuditEvent"][];
            /** @description Whether it also wrote entries that the key may not read. */
            incomplete: boolean;
            /** @description With `series` in the request: all revisions of its series, oldest first. */
            series?: string[];
        };
        /** @description A file, with the options of `confman import`. */
        PlanFile: {
            /**
             * @description With `prune`, accept a file without entries. A pulled file does not need it. By default false.
             * @example false
             */
            allowEmpty?: boolean;
            /** @description Its bytes, instead of `text`: UTF-8, or UTF-16 with a byte order mark. */
            base64?: string;
            /** @description A format of `confman import --format`. Absent: it is detected. */
            format?: string;
            /**
             * @description The name of the file, which helps to detect its format.
             * @example app.yaml
             */
            name?: string;
            /**
             * @description Added to each key. By default "".
             * @example
             */
            prefix?: string;
            /**
             * @description Delete the entries with the prefix that the file does not have, except secrets. By default false.
             * @example false
             */
            prune?: boolean;
            /**
             * @description Patterns of the keys that become secrets. `*` stands for any text. By default [].
             * @example []
             */
            secretKeys?: string[];
            /** @description Between the names of a nested document. Absent: a dot. */
            separator?: string;
            /**
             * @description The Spring profiles whose documents are read, in addition to the general ones. By default [].
             * @example []
             */
            springProfiles?: string[];
            /**
             * @description Its content.
             * @example timeout: 30
             */
            text?: string;
        };
        /** @description A warning, a problem, or the reason why an entry is skipped. */
        PlanNote: {
            /** @example db/url */
            key?: string;
            /**
             * @description Warnings that stop: `empty-secret`, `placeholder`, `sops`, `ciphertext`, `credential`, `overrides-secret`, `unpaired-secret`, `broken-reference`, `variable-clash`, `stops-instances`, `blocks-revert`, `changes-meaning`, `no-entries`, `assignment`. Warnings that inform: `file`, `type-change`, `unset-secret`, `possible-credential`, `unresolved-reference`, `round-trip`, `unknown-heirs`, `unreadable-heirs`, `new-namespace`, `secret-reference`, `disarms-revert`, `old-values`, `unknown-parent`, `unknown-instances`, `layout`, `replaced-keys`, `unchecked`. Problems: `file`, `empty`, `invalid`, `missing`, `secret`, `changed`, `erased`, `forbidden`, `irreversible`, `settings`. Skipped: `promote-never`, `secret`, `settings`, `erased`, `outside`. Later versions may add kinds.
             * @example type-change
             */
            kind: string;
            /** @description The line of the file. */
            line?: number;
            /**
             * @description A sentence for people. It repeats neither `key` nor `line`.
             * @example the type changes from number to string
             */
            message: string;
            namespace?: components["schemas"]["NamespacePath"];
            /** @description Present only in a warning of known harm. Write nothing unless a person accepts it. */
            stops?: boolean;
        };
        /** @description What a plan does to one namespace. It has no value of a secret. */
        PlanOutline: {
            deletedKeys?: string[];
            namespace: components["schemas"]["NamespacePath"];
            /** @description Its parents afterwards. Absent: it keeps them. */
            parents?: string[];
            /** @description The keys that get another plain value. */
            plainKeys?: string[];
            /** @description The keys that are written, and stay a secret or keep their value. */
            rewrittenKeys?: string[];
            /** @description The keys that get a secret. */
            secretKeys?: string[];
            /** @description The keys that get a plain value which is blank or has references, with that value. */
            texts?: {
                [key: string]: string;
            };
        };
        /** @description A promotion, with the options of `confman promote`. */
        PlanPromotion: {
            /**
             * @description The namespace to copy from.
             * @example staging
             */
            from: string;
            /** @description Only these keys. Absent: all. */
            keys?: string[];
            /**
             * @description Also delete the entries that `from` does not store. By default false.
             * @example false
             */
            prune?: boolean;
            /** @description The secrets to include. Other secrets are skipped, also those in `keys`. */
            secrets?: string[];
        };
        /** @description What to make a plan for. It has exactly one of `file`, `edits`, `promote`, `rollback`, `revert`, `parents`, `check` and `outline`. */
        PlanRequest: {
            /** @description The operations of a transaction. The plan then has only warnings, and reads only the entries that those depend on. */
            check?: components["schemas"]["TxnOp"][];
            /** @description Entries to set or delete. Each key at most once. */
            edits?: components["schemas"]["PlanEdit"][];
            file?: components["schemas"]["PlanFile"];
            /** @description The namespace to change. An export of Confman, which names its namespaces, needs none. `check` has none. It limits a `revert` to this namespace and those below it. */
            namespace?: components["schemas"]["NamespacePath"];
            /** @description A plan that the client has made itself. The response has only the warnings that the client cannot find: those of instances, and of descendants that it may not read. */
            outline?: components["schemas"]["PlanOutline"][];
            /** @description New parents of the namespace. The plan then has only warnings and problems. */
            parents?: string[];
            promote?: components["schemas"]["PlanPromotion"];
            revert?: components["schemas"]["PlanRevert"];
            rollback?: components["schemas"]["PlanRollback"];
        };
        /** @description A revert, with the options of `confman revert`. */
        PlanRevert: {
            /** @description Further revisions for the same plan. */
            also?: string[];
            /** @description With `secrets`: name the secrets in `restore`, instead of giving their values. The key need not be able to read them. */
            byRevision?: boolean;
            /**
             * @description Return only `written`, for a client that makes the plan itself. By default false.
             * @example false
             */
            eventsOnly?: boolean;
            /** @description The revision to take back. */
            revision: components["schemas"]["Revision"];
            /**
             * @description Also take back what it did to secrets. Otherwise they are skipped. By default false.
             * @example false
             */
            secrets?: boolean;
            /** @description Also take back the other revisions of their series. */
            series?: boolean;
        };
        /** @description A rollback, with the options of `confman rollback --to`. */
        PlanRollback: {
            /** @description Name the secrets in `restore`, instead of giving their values. */
            byRevision?: boolean;
            /**
             * @description Leave secrets as they are now. By default false.
             * @example false
             */
            keepSecrets?: boolean;
            /** @description Only these keys. Absent: all. */
            keys?: string[];
            /**
             * @description A revision or a time.
             * @example 5:42
             */
            to: string;
        };
        /** @description The change of one entry. It has no value of a secret. */
        PlanStep: {
            /** @description The effective entry after the whole plan. */
            after?: components["schemas"]["PlanValue"];
            /** @description The effective entry now. With `from`, it is inherited. */
            before?: components["schemas"]["Entry"];
            /** @description What an application sees. An override of an inherited entry is `changed`, and so is a delete that uncovers one. */
            change: components["schemas"]["DiffChange"];
            /** @description Whether it deletes the entry that the namespace stores. */
            deletes: boolean;
            key: components["schemas"]["Key"];
            /** @description The line of the file. */
            line?: number;
            namespace: components["schemas"]["NamespacePath"];
            /** @description The descendants in which the change shows, as far as the caller may read them. */
            reaches?: string[];
        };
        /** @description An entry after a plan. */
        PlanValue: {
            /** @description The namespace that it is inherited from. */
            from?: string;
            /** @description Absent if there are none. */
            labels?: {
                [key: string]: string;
            };
            /** @description Present only in a secret. */
            secret?: boolean;
            type: components["schemas"]["ValueType"];
            /** @description Absent from a secret. */
            value?: components["schemas"]["Value"];
        };
        /** @description The rules for a namespace and all namespaces below it. */
        Policy: {
            approvals: number;
            /** @description Whether the keyword `format` refuses values. A request without it keeps what the policy has. */
            checkFormats?: boolean;
            prefix: components["schemas"]["NamespacePath"];
            /** @description The keys that no namespace may lose. A request without it keeps what the policy has. */
            required?: string[];
            revision: components["schemas"]["Revision"];
            /** @description The stages of changes that have none, and the principals of canaries. A request without it keeps what the policy has, and `null` removes it. */
            rollout?: null | components["schemas"]["Rollout"];
            /** @description Whether instances that check nothing can pass required stages. A request without it keeps what the policy has. */
            rolloutAcceptUnchecked?: boolean;
            /** @description The number of outcomes that each stage waits for. A request without it keeps what the policy has. */
            rolloutMinOutcomes?: number;
            /** @description Whether all writes must go through these stages. A request without it keeps what the policy has. */
            rolloutRequired?: boolean;
            schemas: {
                [key: string]: unknown;
            };
            selfApproval: boolean;
            /** @description False if no application reads these namespaces with Spring. Otherwise, Spring's other sources can only be written if they are as well protected. A request without it keeps what the policy has. */
            spring?: boolean;
            updatedAt: components["schemas"]["Time"];
            updatedBy: components["schemas"]["Principal"];
            /** @description Unknown keywords of schemas, and sources of Spring that need fewer approvals. Only after a set or a check. */
            warnings?: string[];
        };
        /** @description The current values that the schemas of a policy refuse. */
        PolicyCheck: {
            /** @description Whether the check has ended early, because it has found so many. */
            hasMore: boolean;
            /** @description At most 1000. */
            violations: components["schemas"]["Violation"][];
            /** @description Unknown keywords of schemas, and sources of Spring that need fewer approvals. Only after a set or a check. */
            warnings?: string[];
        };
        /** @description A page of policies, changes or hooks. */
        PolicyList: {
            items: components["schemas"]["Policy"][];
            pagination: components["schemas"]["Pagination"];
            /** @description What the node had applied. Later pages can be newer. */
            revision?: components["schemas"]["Revision"];
        };
        /**
         * @description The principal of the API key that was used.
         * @example ann@example.org
         */
        Principal: string;
        /** @description An error (RFC 9457). */
        Problem: {
            /** @description Of change-conflict: the change that is rolling out to the same namespace. */
            blockingChange?: string;
            /** @description `detail` without its advice about headers, parameters and paths. Absent if it has none. */
            cause?: string;
            /** @description Of invalid-value: the column where the value does not parse, from 1. */
            column?: number;
            /** @description Of precondition-failed: the current revision, null if there is none. Of compacted: the newest revision. */
            current?: string | null;
            /** @description What happened this time, and what to do next. */
            detail: string;
            /** @description The path at which each node explains this kind of problem. */
            docs?: string;
            /** @description Of compacted: the entry whose value was erased. `oldest` is the revision of that value. */
            erased?: string;
            /** @description Of precondition-failed: the comparisons of a transaction that do not hold. */
            failed?: components["schemas"]["FailedCompare"][];
            /** @description Of storage-full: the free bytes on the disk. */
            freeBytes?: number;
            /** @description Of not-found: the namespace from which the entry is inherited. */
            from?: string;
            /** @description Of different-groups: their numbers. */
            groups?: number[];
            /** @description What the same request does with `force=true`. Absent if that changes nothing. */
            ifForced?: string;
            /** @description The path of the request. Empty if the request was too malformed to tell. */
            instance?: string;
            /** @description Of invalid-request in a search: the query parameter with the invalid value. */
            invalidParameter?: string;
            /** @description Of invalid-value: the keys that the format cannot represent. Of change-stale: those that have changed. */
            keys?: components["schemas"]["Key"][];
            /**
             * Format: uri
             * @description Of not-leader: the leader's base URL.
             */
            leader?: string;
            /** @description Of invalid-value: the line where the value does not parse, from 1. */
            line?: number;
            /** @description Of rollout-required: why the write is not a repair. */
            noRepair?: {
                /** @description Whether a publisher could skip the stages. */
                emergency: boolean;
                /** @description Like partial, uncovers or discarded. Later versions may add more. */
                kind: string;
                /** @description The same for a person. */
                message: string;
            };
            /** @description Of change-conflict: why the instances cannot vouch, like several-principals or unchecked. */
            objection?: string;
            /** @description Of compacted: the oldest revision that can still be read. */
            oldest?: string;
            /** @description Of a transaction: the number of the operation, from 0. */
            op?: number;
            /** @description Of change-required and rollout-required: the namespace with the policy. */
            policy?: string;
            /** @description Of the objection several-principals: up to 64 of them, if the key may read their namespace. */
            principals?: string[];
            /** @description Of quota-exceeded: the namespace with the quota. */
            quota?: string;
            /** @description The `X-Request-ID` of this response, also in the log. */
            requestId: string;
            /** @description Of rollout-required: any writer may skip the stages. */
            rolloutIsDefault?: boolean;
            /** @description Of invalid-request: a session whose time was refused. */
            session?: string;
            /** @description Of change-conflict: the state of the change. */
            state?: string;
            status: number;
            /** @description Of a poll whose entries cannot be read: with it as `seen`, the next poll waits for a change. */
            tag?: string;
            /** @description The same for every occurrence. */
            title: string;
            /**
             * @description The kind of problem. Its name never changes.
             * @enum {string}
             */
            type: "https://confman/errors/not-found" | "https://confman/errors/method-not-allowed" | "https://confman/errors/unauthorized" | "https://confman/errors/forbidden" | "https://confman/errors/invalid-request" | "https://confman/errors/invalid-cursor" | "https://confman/errors/cursor-expired" | "https://confman/errors/invalid-value" | "https://confman/errors/payload-too-large" | "https://confman/errors/header-too-large" | "https://confman/errors/unsupported-media-type" | "https://confman/errors/not-acceptable" | "https://confman/errors/precondition-failed" | "https://confman/errors/idempotency-mismatch" | "https://confman/errors/namespace-not-empty" | "https://confman/errors/membership-conflict" | "https://confman/errors/api-key-exists" | "https://confman/errors/quota-exceeded" | "https://confman/errors/different-groups" | "https://confman/errors/group-conflict" | "https://confman/errors/upgrade-in-progress" | "https://confman/errors/not-a-member" | "https://confman/errors/version-not-reached" | "https://confman/errors/version-unknown" | "https://confman/errors/compacted" | "https://confman/errors/no-leader" | "https://confman/errors/not-leader" | "https://confman/errors/outcome-unknown" | "https://confman/errors/rate-limited" | "https://confman/errors/overloaded" | "https://confman/errors/storage-full" | "https://confman/errors/not-implemented" | "https://confman/errors/internal" | "https://confman/errors/change-required" | "https://confman/errors/schema-violation" | "https://confman/errors/approval-missing" | "https://confman/errors/change-stale" | "https://confman/errors/change-conflict" | "https://confman/errors/hook-not-allowed" | "https://confman/errors/inheritance-conflict" | "https://confman/errors/secret-conflict" | "https://confman/errors/secret-unavailable" | "https://confman/errors/weak-source" | "https://confman/errors/rollout-required";
            /** @description Of invalid-request: the query parameter that the path does not accept. */
            unknownParameter?: string;
            /** @description Of not-found: the API has no such path. */
            unknownPath?: boolean;
            /** @description Of version-unknown: the version that is not in the history of this cluster. */
            version?: string;
            /** @description Of schema-violation: what is refused. */
            violations?: components["schemas"]["Violation"][];
            /** @description Of forbidden or compacted: the secret. */
            withheld?: components["schemas"]["Key"][];
        };
        /** @description What a learner becomes. */
        PromoteMemberRequest: {
            /**
             * @description A voter cannot become a learner again.
             * @constant
             */
            voter: true;
        };
        /** @description What a change sets an entry to. */
        Proposed: {
            /** @description Absent: the entry keeps the labels that it has. */
            labels?: {
                [key: string]: string;
            };
            /** @description Present only in a secret. */
            secret?: boolean;
            type: components["schemas"]["ValueType"];
            /** @description Absent from a secret. */
            value?: components["schemas"]["Value"];
        };
        /** @description The version of a change to publish. */
        PublishRequest: {
            digest: components["schemas"]["Digest"];
            /** @description Publish it without its stages. That requires the role publisher, and the audit log shows it. */
            noRollout?: boolean;
        };
        /** @description The quota of a namespace together with all namespaces below it, and how much of it is used. */
        Quota: {
            /** @description The size of all values together. */
            bytes: number;
            /** @description The number of entries. */
            entries: number;
            /** @description Absent if there is no maximum. */
            maxBytes?: number;
            /** @description Absent if there is no maximum. */
            maxEntries?: number;
            /** @description The namespace. */
            path: components["schemas"]["NamespacePath"];
            /** @description The write that last set the limits. */
            revision: components["schemas"]["Revision"];
            updatedAt: components["schemas"]["Time"];
            updatedBy: components["schemas"]["Principal"];
        };
        /** @description The quotas of the namespaces that the request may read. */
        QuotaList: {
            /** @description In byte order of the paths. */
            items: components["schemas"]["Quota"][];
            /** @description What this node had applied. Absent before the first write. */
            revision?: components["schemas"]["Revision"];
        };
        /** @description The node can be sent requests. */
        Ready: {
            /** @description The leader's advertised base URL. */
            leader: components["schemas"]["Url"];
            /** @constant */
            status: "ready";
        };
        /** @description The change of one entry, namespace, policy or quota. */
        RecentDiff: {
            /**
             * @description The action in the audit log.
             * @example config.set
             */
            action: string;
            /** @description Whether it did not exist before. */
            created: boolean;
            /** @description The new parents of a namespace, or the first 80 characters of the settings of a policy. */
            detail?: string;
            key?: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
            /** @description The same part of the new value. For a deleted entry, it is the inherited one. */
            new?: string;
            /** @description Up to 80 characters of the old value, around the first difference, with `…` where it was cut. For a created entry, it is the inherited one. Absent if there was none, or if it is erased or no longer kept. */
            old?: string;
            /** @description Whether the entry was or is a secret. It has no values then. */
            secret: boolean;
        };
        /** @description A page of revisions, newest first. It can be short or empty although more follow. */
        RecentList: {
            items: components["schemas"]["RecentRevision"][];
            /**
             * @description A sentence for each group or node whose part is missing.
             * @example []
             */
            missing: string[];
            pagination: components["schemas"]["Pagination"];
            /** @description What is wrong now. Only the first page has it. */
            problems: components["schemas"]["RecentProblem"][];
            /** @description The revisions that this page was read from, one for each group. */
            revision?: components["schemas"]["Revision"];
        };
        /** @description Something that is wrong now. */
        RecentProblem: {
            /** @description The last revision before the instances began to fail, unless other instances run it well or several revisions are in doubt. It may not be the cause: act only on `revert`. */
            after?: components["schemas"]["RecentRevision"];
            /** @description The id of the change. */
            change?: string;
            /** @description The number of instances that fail in this way. */
            failing?: number;
            /** @description The number of instances of these namespaces that run the current values, and do not fail. */
            healthy?: number;
            /** @description Of `needs-restart`: up to 20 keys whose values the instances do not run. */
            keys?: string[];
            /**
             * @description Of instances: `rejecting`, `crashing`, `failing-requests` or `needs-restart`. Of a change: `rollout-aborted`, `timer-failed` or `timer-overdue`. Later versions may add more.
             * @example rejecting
             */
            kind: string;
            /** @example 3 of 3 instances reject their values: pool.size: invalid value */
            message: string;
            namespace: components["schemas"]["NamespacePath"];
            /** @description The further namespaces whose instances fail in the same way, after the same write. */
            others?: string[];
            /** @description What to take back. It is present only if the evidence leaves one write. */
            revert?: components["schemas"]["RecentRevert"];
            /**
             * Format: date-time
             * @description When the instances began to fail, as far as the nodes remember.
             */
            since?: string;
            /** @description The last five or fewer writes that reached the instances before they began to fail, newest first. */
            writes?: components["schemas"]["RecentRevision"][];
        };
        /** @description The revert of the write that has made instances fail. */
        RecentRevert: {
            /** @description Whether the revert must include secrets. */
            hasSecrets: boolean;
            /**
             * @description Newest first. There are several for an import, and if later writes have tried to fix the same entries.
             * @example [
             *       "5:42"
             *     ]
             */
            revisions: string[];
            /**
             * @description The secrets that would return, in the namespaces that the key may read.
             * @example []
             */
            secrets: components["schemas"]["EntryName"][];
            /** @description Whether the revert must include the other revisions of their series. */
            series?: boolean;
        };
        /** @description What one revision has changed in the selected namespaces. */
        RecentRevision: {
            actor: components["schemas"]["Principal"];
            /** @description The author of the change that it has published. Show it instead of `actor`. */
            author?: components["schemas"]["Principal"];
            /** @description The change that it has published or reverted. */
            change?: string;
            /** @description Whether it has the same series as the item before it on this page. */
            continues: boolean;
            /** @description The number of all its differences. */
            count: number;
            /** @description The first five of them. */
            diffs: components["schemas"]["RecentDiff"][];
            /**
             * @example [
             *       "payments"
             *     ]
             */
            namespaces: string[];
            /** @description Why somebody has skipped approvals or stages. */
            override?: string;
            /** @description The reason of that change, if the key may read it. A revert has `Revert: ` before it. */
            reason?: string;
            /** @description Whether it has written entries or parents, and history has the state before it. */
            revertible: boolean;
            /** @description The revision that it takes back: each of its entries has the value from before that one again. */
            reverts?: string;
            revision: components["schemas"]["Revision"];
            /** @description The id of its series. The revisions of one command, like a large import, share it. */
            series?: string;
            timestamp: components["schemas"]["Time"];
        };
        /** @description The rejection of a change. */
        RejectRequest: {
            /**
             * @description The change shows it in its `notice`.
             * @example The replica is not ready
             */
            reason?: string;
        };
        /** @description The values that a process cannot use. */
        Rejection: {
            /**
             * @description All readers of the namespace see it, so it must quote no secret. The node keeps 512 characters. By default "".
             * @example invalid value
             */
            error?: string;
            /**
             * @description The entry at fault, if it is known.
             * @example pool.size
             */
            key?: string;
            /** @description Only if they have an overlay. The rejection of a canary aborts that rollout. */
            rollout?: components["schemas"]["Revision"];
            /** @example c41d */
            tag: string;
        };
        /** @description The node that takes the place of another one. */
        ReplaceMemberRequest: {
            /** @description An id that was never used in this cluster. */
            id: components["schemas"]["NodeId"];
            peer: components["schemas"]["PeerAddress"];
            url: components["schemas"]["Url"];
        };
        /** @description How many instances report. */
        ReportingInstances: {
            names: number;
            /**
             * @example [
             *       "shop"
             *     ]
             */
            principals: string[];
            processes: number;
            /** @description What the rollout would not see: labels that match no instance, a name that many processes share, and instances that check nothing. */
            warnings?: string[];
        };
        /**
         * @description The `X-Request-ID` of the request.
         * @example 0d6f6f2b0f9a4c3e8b7a6d5c4b3a2910
         */
        RequestId: string;
        /** @description Gives an entry the value, the type and the labels that it got at a revision, as a secret. */
        Restore: {
            key: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
            /** @description A revision from the history of the entry. */
            revision: components["schemas"]["Revision"];
        };
        /**
         * Format: version-token
         * @description The version token of a write. Opaque; it never repeats and never goes back.
         * @example 5:42
         */
        Revision: string;
        /**
         * @description What a key may do. Each role includes those before it. `reader`: Reads. `writer`: Also sets and deletes entries and namespaces. `publisher`: Also approves reviewed changes. `admin`: Also manages API keys within the prefix, and without a prefix also the cluster.
         * @enum {string}
         */
        Role: "reader" | "writer" | "publisher" | "admin";
        /** @description The revision to roll back to. */
        RollbackRequest: {
            /** @description A revision from the entry's history. */
            revision: components["schemas"]["Revision"];
        };
        /** @description How a change reaches its instances: some canaries first, and all others when the last stage has passed. */
        Rollout: {
            /** @description Only the instances of these principals can be canaries. By default those of the policies, or else all. */
            principals?: string[];
            /**
             * @description A change needs at least one. By default [].
             * @example [
             *       {
             *         "bake": "5m",
             *         "percent": 5
             *       }
             *     ]
             */
            stages?: components["schemas"]["RolloutStage"][];
            /**
             * @description How long a stage may take beyond its `bake`. By default `5m`.
             * @example 5m
             */
            timeout?: string;
            /**
             * @description The share of the canaries that may be unhealthy when a stage passes. A rejection always aborts. By default 0.
             * @example 0
             */
            toleratePercent?: number;
        };
        /** @description A stage of a rollout. */
        RolloutStage: {
            /**
             * @description How long the canaries must run the change. Without it, the stage waits for `advance`.
             * @example 5m
             */
            bake?: string;
            /**
             * @description Only instances with all these labels.
             * @example {
             *       "zone": "a"
             *     }
             */
            labels?: {
                [key: string]: string;
            };
            /** @description The share of the instances of each namespace, rounded up. Earlier canaries count towards it. */
            percent: number;
        };
        /** @description How to rotate an API key. */
        RotateApiKeyRequest: {
            /**
             * @description How long the old secret stays valid, like `24h`. By default it becomes invalid at once.
             * @example 24h
             */
            keepOld?: string;
        };
        /** @description A new signing secret. */
        RotateHookRequest: {
            /**
             * @description How long messages also have the signature of the old secret. By default `24h`.
             * @example 24h
             */
            keepOld?: string;
        };
        /** @description An entry that contains the text. */
        SearchItem: {
            /**
             * @description Where `match` is from: `value`, or `key` if only that contains the text.
             * @example value
             * @enum {string}
             */
            in: "key" | "value";
            key: components["schemas"]["Key"];
            /**
             * @description The key, or the text in the value with up to 40 characters of its line on each side.
             * @example postgres://db.example.org/pay
             */
            match: string;
            namespace: components["schemas"]["NamespacePath"];
            /** @description Present in a secret, which is found only by its key. */
            secret?: boolean;
        };
        /** @description A page of a search, in the order of namespaces and keys. It can be empty although more follow. */
        SearchList: {
            items: components["schemas"]["SearchItem"][];
            pagination: components["schemas"]["Pagination"];
            /** @description The revision that this page was read from. */
            revision?: components["schemas"]["Revision"];
        };
        /** @description Gives grants to all tokens of an issuer that have a value in a claim. */
        SetGrantRequest: {
            /**
             * @description The grant has an effect only if the setting `grantClaims` of the issuer lists this claim.
             * @example groups
             */
            claim: string;
            /** @description When the grant expires. By default it does not. */
            expiresAt?: components["schemas"]["Time"];
            grants: components["schemas"]["Grant"][];
            /**
             * @description The `name` of one of `[[auth.issuers]]`. By default `oidc`, which is `[auth.oidc]`.
             * @example oidc
             */
            issuer?: string;
            /** @description The namespaces whose secrets they may read, each with all below it. `*` is all. */
            secrets?: string[];
            /** @example payments */
            value: string;
        };
        /** @description Where to send which events. */
        SetHookRequest: {
            /**
             * @description Only these actions, like `change.publish` or `change.*`. By default all.
             * @example [
             *       "change.*"
             *     ]
             */
            actions?: string[];
            /** @description Whether it also gets the events of what its namespaces inherit. A request without it keeps what the hook has. */
            effective?: boolean;
            /**
             * @description By default "json".
             * @example json
             */
            format?: components["schemas"]["HookFormat"];
            /** @description Only events of this namespace and of those below it. By default all. */
            namespace?: components["schemas"]["NamespacePath"];
            /**
             * @description The receiver. The setting `hooks.allow` must name it.
             * @example https://ci.example.org/confman
             */
            url: string;
            /**
             * @description Whether messages contain the values of entries. By default false.
             * @example false
             */
            values?: boolean;
        };
        /** @description What to set a namespace to. Without `parents`, description and owner are required. */
        SetNamespaceRequest: {
            description?: components["schemas"]["Description"];
            owner?: components["schemas"]["Owner"];
            /** @description Up to 8 namespaces to inherit from. Earlier ones win. Absent: it keeps the parents that it has. */
            parents?: string[];
        };
        /** @description The rules for a namespace and all namespaces below it. */
        SetPolicyRequest: {
            /**
             * @description How many principals must approve a change. From 1 on, entries cannot be written directly. By default 0.
             * @example 0
             */
            approvals?: number;
            /** @description Whether the keyword `format` refuses values. A request without it keeps what the policy has. */
            checkFormats?: boolean;
            /** @description The keys that no namespace may lose. A request without it keeps what the policy has. */
            required?: string[];
            /** @description The stages of changes that have none, and the principals of canaries. A request without it keeps what the policy has, and `null` removes it. */
            rollout?: null | components["schemas"]["Rollout"];
            /** @description Whether instances that check nothing can pass required stages. A request without it keeps what the policy has. */
            rolloutAcceptUnchecked?: boolean;
            /** @description The number of outcomes that each stage waits for. A request without it keeps what the policy has. */
            rolloutMinOutcomes?: number;
            /** @description Whether all writes must go through these stages. A request without it keeps what the policy has. */
            rolloutRequired?: boolean;
            /**
             * @description A JSON Schema for each pattern of keys. `*` matches any characters. By default {}.
             * @example {}
             */
            schemas?: {
                [key: string]: unknown;
            };
            /**
             * @description Whether the approval of an author counts. By default false.
             * @example false
             */
            selfApproval?: boolean;
            /** @description False if no application reads these namespaces with Spring. Otherwise, Spring's other sources can only be written if they are as well protected. A request without it keeps what the policy has. */
            spring?: boolean;
        };
        /** @description The limits to set. At least one is required. */
        SetQuotaRequest: {
            /**
             * @description The maximum size of all values together, in bytes. By default there is none.
             * @example 10485760
             */
            maxBytes?: number;
            /**
             * @description The maximum number of entries. By default there is none.
             * @example 10000
             */
            maxEntries?: number;
        };
        /** @description What to set an entry to. */
        SetRequest: {
            /**
             * @description Absent: the entry keeps the labels that it has. `{}` removes them.
             * @example {
             *       "env": "prod"
             *     }
             */
            labels?: {
                [key: string]: string;
            };
            /** @description True makes the entry a secret. Absent: a secret remains one, and a new override of an inherited secret becomes one. False makes such an override plain, and is refused for a secret. */
            secret?: boolean;
            /** @description Absent or null: the value must fit the type that the entry has or inherits. Any other new entry is a string. */
            type?: components["schemas"]["ValueType"];
            value: components["schemas"]["Value"];
        };
        /** @description How a browser can sign in, besides with an API key. */
        SignIn: {
            identityProvider?: components["schemas"]["IdentityProvider"];
            /** @description True if the authorization request needs the parameter `audience`. */
            sendAudience?: boolean;
        };
        /** @description A message to give up. */
        SkipMessageRequest: {
            /** @description That of a response that has failed. By default the last one. */
            revision?: components["schemas"]["Revision"];
        };
        /** @description What a split would move. */
        SplitPreview: {
            /** @description The number of their entries. */
            entries: number;
            /** @description The number of namespaces. */
            namespaces: number;
            /** @description The number of transactions in the kept history that changed entries on both sides. Such transactions are refused after the split. */
            transactionCount: number;
            /** @description The newest 100 of them. */
            transactions: components["schemas"]["SplitTransaction"][];
        };
        /** @description What a new group takes from group 0: prefixes, hash slots, or both. */
        SplitRequest: {
            /**
             * @description Only report what would move. By default false.
             * @example true
             */
            dryRun?: boolean;
            /** @description Numbers and ranges from 0 to 255, like `7,128-255`. The slot of a namespace is the first byte of the SHA-256 of its first segment. */
            slots?: string;
            /**
             * @description Namespaces, each with all namespaces below it.
             * @example [
             *       "teams/payments"
             *     ]
             */
            take?: string[];
        };
        /** @description A transaction that changed entries on both sides of a split. */
        SplitTransaction: {
            /**
             * @description The namespaces that it changed.
             * @example [
             *       "shop",
             *       "teams/payments"
             *     ]
             */
            namespaces: string[];
            revision: components["schemas"]["Revision"];
        };
        /**
         * @description The identity of the node's data directory.
         * @example 8f14e45fceea167a5a36dedd4bea2543
         */
        StorageId: string;
        /**
         * Format: date-time
         * @description RFC 3339, UTC, milliseconds.
         * @example 2026-01-02T03:04:05.678Z
         */
        Time: string;
        /** @description The next leader. */
        TransferRequest: {
            /** @description The id of a voter. */
            node: components["schemas"]["NodeId"];
        };
        /** @description The result of an applied transaction. */
        TxnAnswer: {
            /** @description One result for each operation, in the same order. */
            results: components["schemas"]["TxnResult"][];
            /** @description The revision of all its changes. */
            revision: components["schemas"]["Revision"];
        };
        /** @description One operation of a transaction. */
        TxnOp: components["schemas"]["TxnOpSet"] | components["schemas"]["TxnOpDelete"];
        /** @description Deletes an entry. */
        TxnOpDelete: {
            delete: components["schemas"]["TxnOpDeleteData"];
        };
        TxnOpDeleteData: {
            key: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
        };
        /** @description Sets an entry. */
        TxnOpSet: {
            set: components["schemas"]["TxnOpSetData"];
        };
        TxnOpSetData: {
            key: components["schemas"]["Key"];
            /**
             * @description Absent: the entry keeps the labels that it has. `{}` removes them.
             * @example {
             *       "env": "prod"
             *     }
             */
            labels?: {
                [key: string]: string;
            };
            namespace: components["schemas"]["NamespacePath"];
            /** @description True makes the entry a secret. Absent: a secret remains one, and a new override of an inherited secret becomes one. False makes such an override plain, and is refused for a secret. */
            secret?: boolean;
            /** @description Absent or null: the value must fit the type that the entry has or inherits. Any other new entry is a string. */
            type?: components["schemas"]["ValueType"];
            value: components["schemas"]["Value"];
        };
        /**
         * @description What an operation did. `created`: The entry did not exist, and was created. `set`: The entry existed, and was set. `deleted`: The entry was deleted. `absent`: There was no entry to delete.
         * @enum {string}
         */
        TxnOutcome: "created" | "set" | "deleted" | "absent";
        /** @description Changes that are applied together, if all comparisons hold. */
        TxnRequest: {
            /** @description The conditions. Each entry at most once. */
            compare?: components["schemas"]["Compare"][];
            /**
             * @description The changes, all at one revision. Each entry at most once.
             * @example [
             *       {
             *         "set": {
             *           "key": "db/url",
             *           "namespace": "payments",
             *           "value": "postgres://db.example.org/pay"
             *         }
             *       },
             *       {
             *         "delete": {
             *           "key": "db/old-url",
             *           "namespace": "payments"
             *         }
             *       }
             *     ]
             */
            ops: components["schemas"]["TxnOp"][];
        };
        /** @description The result of one operation. */
        TxnResult: {
            key: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
            /** @example set */
            outcome: components["schemas"]["TxnOutcome"];
            /** @description Absent if the entry was not set. */
            version?: components["schemas"]["EntryVersion"];
        };
        /**
         * Format: uri
         * @description Where clients reach the node: its advertised base URL.
         * @example http://10.0.0.3:7400
         */
        Url: string;
        /**
         * @description At most 1048576 bytes of UTF-8.
         * @example postgres://db.example.org/pay
         */
        Value: string;
        /**
         * @description The type of a value. A value that does not parse as its type is refused with the position of the error. `string`: Any text. `number`: A JSON number (RFC 8259, section 6), with nothing around it. `boolean`: `true` or `false`. `json`: A JSON text (RFC 8259), nested at most 128 deep. `yaml`: One or more YAML 1.2 documents; lists in brackets may be indented as PyYAML takes them.
         * @enum {string}
         */
        ValueType: "string" | "number" | "boolean" | "json" | "yaml";
        /** @description A value that a schema refuses. */
        Violation: {
            key: components["schemas"]["Key"];
            /** @example the value is less than the minimum of 1 */
            message: string;
            namespace: components["schemas"]["NamespacePath"];
            /**
             * @description The place within the value, as a JSON pointer. Empty for the whole value.
             * @example /perDay
             */
            pointer: string;
            /**
             * @description The prefix of the policy with the schema.
             * @example payments
             */
            policy: string;
        };
        /** @description Like an alarm, but later versions may add kinds. */
        Warning: {
            /**
             * @description What was seen, and what to do.
             * @example writes are impossible
             */
            detail: string;
            /**
             * @description `no-majority`: a Raft group has no leader, and too few of its voters respond to elect one. `no-progress`: a member is stale and does not catch up. `slow-link`: a round trip is too long for the timeouts.
             * @example no-majority
             */
            kind: string;
            /** @description The members concerned. */
            nodes: number[];
        };
        /**
         * @description What a change did to an entry.
         * @enum {string}
         */
        WatchAction: "set" | "delete";
        /** @description One change of one entry. */
        WatchEvent: {
            action: components["schemas"]["WatchAction"];
            /** @description The entry after the change. Absent if it was deleted. */
            entry?: components["schemas"]["Entry"];
            key: components["schemas"]["Key"];
            namespace: components["schemas"]["NamespacePath"];
            /** @description The entry before the change. Absent if there was none, or if one transaction replaced so much that this entry is larger than its share of 16 MiB. */
            previous?: components["schemas"]["Entry"];
            /** @description The write or deletion. All changes of a transaction have the same revision. */
            revision: components["schemas"]["Revision"];
        };
        /** @description The `data` of one message of a stream: the changes of one revision that match the watch. */
        WatchMessage: {
            events: components["schemas"]["WatchEvent"][];
            /** @description Also the `id` of the message. */
            revision: components["schemas"]["Revision"];
            /** @description The keys of the secrets that are left out, because the key may not read them. Absent if there are none. In a watch of all namespaces, each is `namespace/-/key`. */
            withheld?: string[];
        };
        /** @description The answer to a long poll. */
        WatchPage: {
            /** @description In order, and for each revision all or nothing. Empty if nothing changed in time. */
            events: components["schemas"]["WatchEvent"][];
            /** @description The `from` of the next poll. */
            next: components["schemas"]["Revision"];
            /** @description The keys of the secrets that are left out, because the key may not read them. Absent if there are none. In a watch of all namespaces, each is `namespace/-/key`. */
            withheld?: string[];
        };
        /** @description A ticket for one watch. */
        WatchTicket: {
            /**
             * @description For `ticket` in the query of one watch that begins within 30 seconds.
             * @example Yw1d3nUa0cFjQ7h2Zz0m4nB8b2yQ6bq0W3pT5kR9sXc
             */
            ticket: string;
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type $defs = Record<string, never>;
export type operations = Record<string, never>;
