# Instances and rollouts

Lists of instances depend on the speed of the other nodes, so only their refusals are here.

> leader reader GET /api/v1/instances/shop?cursor=x
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-cursor",
<   "title": "Invalid cursor",
<   "status": 400,
<   "detail": "the cursor belongs to another query: start again without it, and use the same path and query for all pages",
<   "instance": "/api/v1/instances/shop",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-cursor"
< }

> leader reader HEAD /api/v1/instances/shop?cursor=x
< 400 Bad Request
< content-type: application/problem+json

> leader admin POST /api/v1/changes
> Content-Type: application/json
>
> {"reason":"smaller pool","ops":[{"set":{"namespace":"shop","key":"pool","value":"5"}}],"rollout":{"stages":[{"percent":5,"bake":"5m"}]}}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "id": "<change 1>",
<   "state": "draft",
<   "reason": "smaller pool",
<   "digest": "sha256:<hash 1>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r1>",
<   "diff": [
<     {
<       "namespace": "shop",
<       "key": "pool",
<       "proposed": {
<         "value": "5",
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
<         "percent": 5,
<         "bake": "5m"
<       }
<     ],
<     "toleratePercent": 0
<   }
< }

> leader reader GET /api/v1/changes/{{change}}/instances?cursor=x
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-cursor",
<   "title": "Invalid cursor",
<   "status": 400,
<   "detail": "the cursor belongs to another query: start again without it, and use the same path and query for all pages",
<   "instance": "/api/v1/changes/<change 1>/instances",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-cursor"
< }

> leader reader HEAD /api/v1/changes/{{change}}/instances?cursor=x
< 400 Bad Request
< content-type: application/problem+json

Without an instance, it does not roll out.

> leader admin POST /api/v1/changes/{{change}}/publish
> Content-Type: application/json
>
> {"digest":"{{digest}}"}
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r2>
<
< {
<   "type": "https://confman/errors/change-conflict",
<   "title": "Change conflict",
<   "status": 409,
<   "detail": "nothing was written: no instance that would get the change reports, so no stage can pass. Start one that has the labels of the first stage and an allowed principal, or publish with --no-rollout (\"noRollout\":true)",
<   "instance": "/api/v1/changes/<change 1>/publish",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#change-conflict"
< }

> leader admin POST /api/v1/changes/{{change}}/advance
> Content-Type: application/json
>
> {"rollout":"1:1","stage":1}
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r3>
<
< {
<   "type": "https://confman/errors/change-conflict",
<   "title": "Change conflict",
<   "status": 409,
<   "detail": "nothing was written: the change is not rolling out",
<   "instance": "/api/v1/changes/<change 1>/advance",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#change-conflict"
< }

> leader admin POST /api/v1/changes/{{change}}/abort
> Content-Type: application/json
>
> {"reason":"errors"}
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r4>
<
< {
<   "type": "https://confman/errors/change-conflict",
<   "title": "Change conflict",
<   "status": 409,
<   "detail": "nothing was written: the change is not rolling out",
<   "instance": "/api/v1/changes/<change 1>/abort",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#change-conflict"
< }

> leader admin POST /api/v1/changes/{{change}}/publish
> Content-Type: application/json
>
> {"digest":"{{digest}}","noRollout":true}
< 200 OK
< content-type: application/json
< etag: "<r5>"
< x-confman-version: <r5>
<
< {
<   "id": "<change 1>",
<   "state": "published",
<   "reason": "smaller pool",
<   "digest": "sha256:<hash 1>",
<   "author": "admin@test",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "revision": "<r5>",
<   "diff": [
<     {
<       "namespace": "shop",
<       "key": "pool",
<       "proposed": {
<         "value": "5",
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
<   "publishedRevision": "<r5>"
< }

> leader reader POST /api/v1/instances/shop
> Content-Type: application/json
>
> {"name":"shop-1","process":"9b1e44d0","sequence":1}
< 200 OK
< cache-control: no-store
< content-type: application/json
< x-confman-report-level: 7
< x-confman-version: <r5>
<
< {
<   "revision": "<r5>",
<   "tag": "<tag>",
<   "withheld": [],
<   "items": [
<     {
<       "namespace": "shop",
<       "key": "pool",
<       "value": "5",
<       "type": "string",
<       "version": 1,
<       "revision": "<r5>",
<       "createdAt": "<time>",
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test"
<     }
<   ]
< }

> leader reader POST /api/v1/instances/shop
> Content-Type: application/json
>
> {"name":"shop-1","process":"9b1e44d0","sequence":2,"leaving":true}
< 204 No Content
< cache-control: no-store
