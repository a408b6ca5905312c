# Policies, changes and hooks.

> leader admin PUT /api/v1/policies/prod
> Content-Type: application/json
>
> {"approvals":1,"selfApproval":true,"schemas":{"*.port":{"type":"integer"}}}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "prefix": "prod",
<   "approvals": 1,
<   "selfApproval": true,
<   "schemas": {
<     "*.port": {
<       "type": "integer"
<     }
<   },
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "revision": "<r1>"
< }

> leader reader GET /api/v1/policies
< 200 OK
< content-type: application/json
< x-confman-version: <r1>
<
< {
<   "items": [
<     {
<       "prefix": "prod",
<       "approvals": 1,
<       "selfApproval": true,
<       "schemas": {
<         "*.port": {
<           "type": "integer"
<         }
<       },
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test",
<       "revision": "<r1>"
<     }
<   ],
<   "revision": "<r1>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader reader HEAD /api/v1/policies
< 200 OK
< content-type: application/json
< x-confman-version: <r1>

> leader reader GET /api/v1/policies/prod
< 200 OK
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "prefix": "prod",
<   "approvals": 1,
<   "selfApproval": true,
<   "schemas": {
<     "*.port": {
<       "type": "integer"
<     }
<   },
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "revision": "<r1>"
< }

> leader reader HEAD /api/v1/policies/prod
< 200 OK
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>

> leader reader GET /api/v1/policies/prod/check
< 200 OK
< content-type: application/json
< x-confman-version: <r1>
<
< {
<   "violations": [],
<   "hasMore": false
< }

> leader reader HEAD /api/v1/policies/prod/check
< 200 OK
< content-type: application/json
< x-confman-version: <r1>

A direct write needs an override, which skips no schema.

> leader admin PUT /api/v1/config/prod/db.port
> Content-Type: application/json
>
> {"value":"5432","type":"number"}
< 403 Forbidden
< content-type: application/problem+json
< x-confman-version: <r2>
<
< {
<   "type": "https://confman/errors/change-required",
<   "title": "Change required",
<   "status": 403,
<   "detail": "nothing was written: the policy of prod requires approvals. Propose a change with POST /api/v1/changes. In an emergency, or to change parents, an admin of prod can add ?override=REASON",
<   "instance": "/api/v1/config/prod/db.port",
<   "requestId": "<request id>",
<   "cause": "nothing was written: the policy of prod requires approvals",
<   "docs": "/docs/errors#change-required",
<   "policy": "prod"
< }

> leader admin PUT /api/v1/config/prod/db.port?override=outage
> Content-Type: application/json
>
> {"value":"5432"}
< 422 Unprocessable Entity
< content-type: application/problem+json
< x-confman-version: <r3>
<
< {
<   "type": "https://confman/errors/schema-violation",
<   "title": "Schema violation",
<   "status": 422,
<   "detail": "nothing was written: a schema refuses prod/-/db.port: the value is a string, but the schema requires integer: set the entry's type to number. Correct the values",
<   "instance": "/api/v1/config/prod/db.port",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#schema-violation",
<   "violations": [
<     {
<       "key": "db.port",
<       "message": "the value is a string, but the schema requires integer: set the entry's type to number",
<       "namespace": "prod",
<       "pointer": "",
<       "policy": "prod"
<     }
<   ]
< }

A change is published with its approvals.

> leader admin POST /api/v1/changes
> Content-Type: application/json
>
> {"reason":"new database","ops":[{"set":{"namespace":"prod","key":"db.port","value":"5433","type":"number"}}],"confirmWithin":"1h"}
< 201 Created
< content-type: application/json
< etag: "<r4>"
< x-confman-version: <r4>
<
< {
<   "id": "<change 1>",
<   "state": "draft",
<   "reason": "new database",
<   "digest": "sha256:<hash 1>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r4>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "proposed": {
<         "value": "5433",
<         "type": "number"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [],
<   "confirmWithin": "1h",
<   "approvalsMissing": [
<     {
<       "namespace": "prod",
<       "count": 1
<     }
<   ]
< }

> leader admin POST /api/v1/changes/{{change}}/publish
> Content-Type: application/json
>
> {"digest":"{{digest}}"}
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r5>
<
< {
<   "type": "https://confman/errors/approval-missing",
<   "title": "Approval missing",
<   "status": 409,
<   "detail": "nothing was written: the change has 0 of the 1 approvals that it needs. Ask a publisher to approve it",
<   "instance": "/api/v1/changes/<change 1>/publish",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#approval-missing"
< }

> leader admin POST /api/v1/changes/{{change}}/approve
> Content-Type: application/json
>
> {"digest":"{{digest}}"}
< 200 OK
< content-type: application/json
< etag: "<r6>"
< x-confman-version: <r6>
<
< {
<   "id": "<change 1>",
<   "state": "draft",
<   "reason": "new database",
<   "digest": "sha256:<hash 1>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r6>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "proposed": {
<         "value": "5433",
<         "type": "number"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [
<     {
<       "principal": "admin@test",
<       "timestamp": "<time>"
<     }
<   ],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [],
<   "confirmWithin": "1h"
< }

> leader admin POST /api/v1/changes/{{change}}/publish
> Content-Type: application/json
>
> {"digest":"{{digest}}"}
< 200 OK
< content-type: application/json
< etag: "<r7>"
< x-confman-version: <r7>
<
< {
<   "id": "<change 1>",
<   "state": "unconfirmed",
<   "reason": "new database",
<   "digest": "sha256:<hash 1>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r7>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "proposed": {
<         "value": "5433",
<         "type": "number"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [
<     {
<       "principal": "admin@test",
<       "timestamp": "<time>"
<     }
<   ],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [],
<   "confirmWithin": "1h",
<   "confirmBy": "<time>",
<   "publishedAt": "<time>",
<   "publishedRevision": "<r7>"
< }

> leader admin POST /api/v1/changes/{{change}}/confirm
< 200 OK
< content-type: application/json
< etag: "<r8>"
< x-confman-version: <r8>
<
< {
<   "id": "<change 1>",
<   "state": "published",
<   "reason": "new database",
<   "digest": "sha256:<hash 1>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r8>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "proposed": {
<         "value": "5433",
<         "type": "number"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [
<     {
<       "principal": "admin@test",
<       "timestamp": "<time>"
<     }
<   ],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [],
<   "confirmWithin": "1h",
<   "publishedAt": "<time>",
<   "publishedRevision": "<r7>"
< }

> leader admin POST /api/v1/changes/{{change}}/withdraw
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r9>
<
< {
<   "type": "https://confman/errors/change-conflict",
<   "title": "Change conflict",
<   "status": 409,
<   "detail": "nothing was written: the state of the change is published, which does not allow this step",
<   "instance": "/api/v1/changes/<change 1>/withdraw",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#change-conflict",
<   "state": "published"
< }

Its revert is a draft, which a write makes stale.

> leader admin POST /api/v1/changes/{{change}}/revert
< 201 Created
< content-type: application/json
< etag: "<r10>"
< x-confman-version: <r10>
<
< {
<   "id": "<change 2>",
<   "state": "draft",
<   "reason": "Revert <change 1>",
<   "digest": "sha256:<hash 2>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r10>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "base": {
<         "namespace": "prod",
<         "key": "db.port",
<         "value": "5433",
<         "type": "number",
<         "version": 1,
<         "revision": "<r7>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [],
<   "reverts": "<change 1>",
<   "approvalsMissing": [
<     {
<       "namespace": "prod",
<       "count": 1
<     }
<   ]
< }

> leader admin POST /api/v1/changes/{{change}}/approve
> Content-Type: application/json
>
> {"digest":"{{digest}}"}
< 200 OK
< content-type: application/json
< etag: "<r11>"
< x-confman-version: <r11>
<
< {
<   "id": "<change 2>",
<   "state": "draft",
<   "reason": "Revert <change 1>",
<   "digest": "sha256:<hash 2>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r11>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "base": {
<         "namespace": "prod",
<         "key": "db.port",
<         "value": "5433",
<         "type": "number",
<         "version": 1,
<         "revision": "<r7>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [
<     {
<       "principal": "admin@test",
<       "timestamp": "<time>"
<     }
<   ],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [],
<   "reverts": "<change 1>"
< }

> leader admin PUT /api/v1/config/prod/db.port?override=outage
> Content-Type: application/json
>
> {"value":"5434","type":"number"}
< 200 OK
< content-type: application/json
< etag: "<r12>"
< x-confman-version: <r12>
<
< {
<   "namespace": "prod",
<   "key": "db.port",
<   "value": "5434",
<   "type": "number",
<   "version": 2,
<   "revision": "<r12>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin POST /api/v1/changes/{{change}}/publish
> Content-Type: application/json
>
> {"digest":"{{digest}}"}
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r13>
<
< {
<   "type": "https://confman/errors/change-stale",
<   "title": "Change stale",
<   "status": 409,
<   "detail": "nothing was written: somebody has changed prod/-/db.port in the meantime. Propose a new change, or edit this one if it is a draft",
<   "instance": "/api/v1/changes/<change 2>/publish",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#change-stale",
<   "keys": [
<     "db.port"
<   ]
< }

> leader reader GET /api/v1/changes/{{change}}
< 200 OK
< content-type: application/json
< etag: "<r11>"
< x-confman-version: <r13>
<
< {
<   "id": "<change 2>",
<   "state": "draft",
<   "reason": "Revert <change 1>",
<   "digest": "sha256:<hash 2>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r11>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "base": {
<         "namespace": "prod",
<         "key": "db.port",
<         "value": "5433",
<         "type": "number",
<         "version": 1,
<         "revision": "<r7>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "stale": true,
<       "live": {
<         "namespace": "prod",
<         "key": "db.port",
<         "value": "5434",
<         "type": "number",
<         "version": 2,
<         "revision": "<r12>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       }
<     }
<   ],
<   "compare": [],
<   "approvals": [
<     {
<       "principal": "admin@test",
<       "timestamp": "<time>"
<     }
<   ],
<   "approvalsNeeded": 1,
<   "stale": true,
<   "comments": [],
<   "reverts": "<change 1>",
<   "selfApprovalIn": [
<     "prod"
<   ]
< }

> leader reader HEAD /api/v1/changes/{{change}}
< 200 OK
< content-type: application/json
< etag: "<r11>"
< x-confman-version: <r13>

> leader admin PUT /api/v1/changes/{{change}}
> Content-Type: application/json
>
> {"reason":"back to the old one","ops":[{"set":{"namespace":"prod","key":"db.port","value":"5432","type":"number"}}]}
< 200 OK
< content-type: application/json
< etag: "<r14>"
< x-confman-version: <r14>
<
< {
<   "id": "<change 2>",
<   "state": "draft",
<   "reason": "back to the old one",
<   "digest": "sha256:<hash 3>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r14>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "base": {
<         "namespace": "prod",
<         "key": "db.port",
<         "value": "5434",
<         "type": "number",
<         "version": 2,
<         "revision": "<r12>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "proposed": {
<         "value": "5432",
<         "type": "number"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [],
<   "approvalsMissing": [
<     {
<       "namespace": "prod",
<       "count": 1
<     }
<   ]
< }

> leader admin POST /api/v1/changes/{{change}}/comments
> Content-Type: application/json
>
> {"text":"not today"}
< 200 OK
< content-type: application/json
< etag: "<r15>"
< x-confman-version: <r15>
<
< {
<   "id": "<change 2>",
<   "state": "draft",
<   "reason": "back to the old one",
<   "digest": "sha256:<hash 3>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r15>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "base": {
<         "namespace": "prod",
<         "key": "db.port",
<         "value": "5434",
<         "type": "number",
<         "version": 2,
<         "revision": "<r12>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "proposed": {
<         "value": "5432",
<         "type": "number"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [
<     {
<       "author": "admin@test",
<       "timestamp": "<time>",
<       "text": "not today"
<     }
<   ],
<   "approvalsMissing": [
<     {
<       "namespace": "prod",
<       "count": 1
<     }
<   ]
< }

> leader admin POST /api/v1/changes/{{change}}/reject
< 200 OK
< content-type: application/json
< etag: "<r16>"
< x-confman-version: <r16>
<
< {
<   "id": "<change 2>",
<   "state": "rejected",
<   "reason": "back to the old one",
<   "digest": "sha256:<hash 3>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r16>",
<   "diff": [
<     {
<       "namespace": "prod",
<       "key": "db.port",
<       "base": {
<         "namespace": "prod",
<         "key": "db.port",
<         "value": "5434",
<         "type": "number",
<         "version": 2,
<         "revision": "<r12>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "proposed": {
<         "value": "5432",
<         "type": "number"
<       },
<       "stale": false
<     }
<   ],
<   "compare": [],
<   "approvals": [],
<   "approvalsNeeded": 1,
<   "stale": false,
<   "comments": [
<     {
<       "author": "admin@test",
<       "timestamp": "<time>",
<       "text": "not today"
<     }
<   ]
< }

> leader reader GET /api/v1/changes?state=draft
< 200 OK
< content-type: application/json
< x-confman-version: <r16>
<
< {
<   "items": [],
<   "revision": "<r16>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader reader HEAD /api/v1/changes
< 200 OK
< content-type: application/json
< x-confman-version: <r16>

> leader admin DELETE /api/v1/policies/prod
< 204 No Content
< x-confman-version: <r17>

Without `hooks.allow`, hooks are off.

> leader admin PUT /api/v1/hooks/ci
> Content-Type: application/json
>
> {"url":"https://ci.example.org/confman"}
< 422 Unprocessable Entity
< cache-control: no-store
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/hook-not-allowed",
<   "title": "Hook not allowed",
<   "status": 422,
<   "detail": "nothing was written: hooks are off: the setting hooks.allow names no receiver. Ask the operator",
<   "instance": "/api/v1/hooks/ci",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#hook-not-allowed"
< }

> leader admin GET /api/v1/hooks
< 200 OK
< cache-control: no-store
< content-type: application/json
< x-confman-version: <r17>
<
< {
<   "items": [],
<   "revision": "<r17>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader admin HEAD /api/v1/hooks
< 200 OK
< cache-control: no-store
< content-type: application/json
< x-confman-version: <r17>

> leader admin GET /api/v1/hooks/ci
< 404 Not Found
< cache-control: no-store
< content-type: application/problem+json
< x-confman-version: <r17>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "no such hook that you may read",
<   "instance": "/api/v1/hooks/ci",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#not-found"
< }

> leader admin HEAD /api/v1/hooks/ci
< 404 Not Found
< cache-control: no-store
< content-type: application/problem+json
< x-confman-version: <r17>

> leader admin POST /api/v1/hooks/ci/test
< 404 Not Found
< content-type: application/problem+json
< x-confman-version: <r17>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "no such hook that you may read",
<   "instance": "/api/v1/hooks/ci/test",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#not-found"
< }

> leader admin DELETE /api/v1/hooks/ci
< 404 Not Found
< content-type: application/problem+json
< x-confman-version: <r18>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "no such hook that you may read",
<   "instance": "/api/v1/hooks/ci",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#not-found"
< }
