# Required stages

A direct write skips default stages, with a warning.

> leader admin PUT /api/v1/policies/till
> Content-Type: application/json
>
> {"rollout":{"stages":[{"percent":100,"bake":"5m"}],"principals":["till"]}}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "prefix": "till",
<   "approvals": 0,
<   "selfApproval": false,
<   "schemas": {},
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "revision": "<r1>",
<   "rollout": {
<     "stages": [
<       {
<         "percent": 100,
<         "bake": "5m"
<       }
<     ],
<     "toleratePercent": 0,
<     "principals": [
<       "till"
<     ]
<   }
< }

> leader admin PUT /api/v1/config/till/pool
> Content-Type: application/json
>
> {"value":"5"}
< 201 Created
< content-type: application/json
< etag: "<r2>"
< x-confman-version: <r2>
< x-confman-warning: the policy of till has stages, and this direct write has skipped them. Propose a change to use them
<
< {
<   "namespace": "till",
<   "key": "pool",
<   "value": "5",
<   "type": "string",
<   "version": 1,
<   "revision": "<r2>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

Required stages refuse it, and a change with stages of its own.

> leader admin PUT /api/v1/policies/till
> Content-Type: application/json
>
> {"rolloutRequired":true,"rolloutMinOutcomes":100}
< 200 OK
< content-type: application/json
< etag: "<r3>"
< x-confman-version: <r3>
<
< {
<   "prefix": "till",
<   "approvals": 0,
<   "selfApproval": false,
<   "schemas": {},
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "revision": "<r3>",
<   "rollout": {
<     "stages": [
<       {
<         "percent": 100,
<         "bake": "5m"
<       }
<     ],
<     "toleratePercent": 0,
<     "principals": [
<       "till"
<     ]
<   },
<   "rolloutRequired": true,
<   "rolloutMinOutcomes": 100
< }

> leader admin PUT /api/v1/config/till/pool
> Content-Type: application/json
>
> {"value":"6"}
< 403 Forbidden
< content-type: application/problem+json
< x-confman-version: <r4>
<
< {
<   "type": "https://confman/errors/rollout-required",
<   "title": "Rollout required",
<   "status": 403,
<   "detail": "nothing was written: the policy of till requires stages. Propose a change with POST /api/v1/changes, and publish it. In an emergency, an admin of till can add ?override=REASON",
<   "instance": "/api/v1/config/till/pool",
<   "requestId": "<request id>",
<   "cause": "nothing was written: the policy of till requires stages",
<   "docs": "/docs/errors#rollout-required",
<   "policy": "till"
< }

> leader admin POST /api/v1/changes
> Content-Type: application/json
>
> {"reason":"larger pool","ops":[{"set":{"namespace":"till","key":"pool","value":"6"}}],"rollout":{"stages":[{"percent":1}]}}
< 403 Forbidden
< content-type: application/problem+json
< x-confman-version: <r5>
<
< {
<   "type": "https://confman/errors/rollout-required",
<   "title": "Rollout required",
<   "status": 403,
<   "detail": "nothing was written: the policy of till requires stages, so a change cannot name its own. Omit the member rollout",
<   "instance": "/api/v1/changes",
<   "requestId": "<request id>",
<   "cause": "nothing was written: the policy of till requires stages, so a change cannot name its own",
<   "docs": "/docs/errors#rollout-required",
<   "policy": "till"
< }

A change gets the plan of the policy. An admin can override that.

> leader admin POST /api/v1/changes
> Content-Type: application/json
>
> {"reason":"larger pool","ops":[{"set":{"namespace":"till","key":"pool","value":"6"}}]}
< 201 Created
< content-type: application/json
< etag: "<r6>"
< x-confman-version: <r6>
<
< {
<   "id": "<change 1>",
<   "state": "draft",
<   "reason": "larger pool",
<   "digest": "sha256:<hash 1>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r6>",
<   "diff": [
<     {
<       "namespace": "till",
<       "key": "pool",
<       "base": {
<         "namespace": "till",
<         "key": "pool",
<         "value": "5",
<         "type": "string",
<         "version": 1,
<         "revision": "<r2>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "proposed": {
<         "value": "6",
<         "type": "string"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [],
<   "approvalsNeeded": 0,
<   "stale": false,
<   "comments": [],
<   "rollout": {
<     "stages": [
<       {
<         "percent": 100,
<         "bake": "5m"
<       }
<     ],
<     "toleratePercent": 0,
<     "principals": [
<       "till"
<     ]
<   },
<   "rolloutIsDefault": true,
<   "rolloutRequired": true,
<   "rolloutMinOutcomes": 100
< }

> leader admin POST /api/v1/changes/{{change}}/publish?override=outage
> Content-Type: application/json
>
> {"digest":"{{digest}}","noRollout":true}
< 200 OK
< content-type: application/json
< etag: "<r7>"
< x-confman-version: <r7>
<
< {
<   "id": "<change 1>",
<   "state": "published",
<   "reason": "larger pool",
<   "digest": "sha256:<hash 1>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r7>",
<   "diff": [
<     {
<       "namespace": "till",
<       "key": "pool",
<       "base": {
<         "namespace": "till",
<         "key": "pool",
<         "value": "5",
<         "type": "string",
<         "version": 1,
<         "revision": "<r2>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "proposed": {
<         "value": "6",
<         "type": "string"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [],
<   "approvalsNeeded": 0,
<   "stale": false,
<   "comments": [],
<   "publishedAt": "<time>",
<   "publishedRevision": "<r7>"
< }
