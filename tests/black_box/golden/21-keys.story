# API keys of the cluster: each has roles on namespaces.

> leader admin POST /api/v1/keys
> Content-Type: application/json
>
> {"name":"payments-ci","principal":"ci@example.org","grants":[{"role":"writer","prefix":"teams/payments"},{"role":"reader"}],"expiresAt":"2100-01-02T03:04:05Z"}
< 201 Created
< cache-control: no-store
< content-type: application/json
< x-confman-version: <r1>
<
< {
<   "apiKey": {
<     "name": "payments-ci",
<     "principal": "ci@example.org",
<     "grants": [
<       {
<         "role": "reader"
<       },
<       {
<         "role": "writer",
<         "prefix": "teams/payments"
<       }
<     ],
<     "createdAt": "<time>",
<     "createdBy": "admin@test",
<     "expiresAt": "<time>",
<     "revision": "<r1>"
<   },
<   "secret": "<secret>"
< }

> leader admin POST /api/v1/keys
> Content-Type: application/json
>
> {"name":"payments-ci","grants":[{"role":"reader"}]}
< 409 Conflict
< cache-control: no-store
< content-type: application/problem+json
< x-confman-version: <r2>
<
< {
<   "type": "https://confman/errors/api-key-exists",
<   "title": "API key exists",
<   "status": 409,
<   "detail": "nothing was written: there is an API key with this name. Use another name, or rotate that key",
<   "instance": "/api/v1/keys",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#api-key-exists"
< }

> leader admin POST /api/v1/keys
> Content-Type: application/json
> Idempotency-Key: once
>
> {"name":"other","grants":[{"role":"reader"}]}
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "cluster changes do not support an Idempotency-Key: omit it. A change that is already in effect is not repeated",
<   "instance": "/api/v1/keys",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }

> leader admin GET /api/v1/keys
< 200 OK
< content-type: application/json
< x-confman-version: <r2>
<
< {
<   "items": [
<     {
<       "name": "payments-ci",
<       "principal": "ci@example.org",
<       "grants": [
<         {
<           "role": "reader"
<         },
<         {
<           "role": "writer",
<           "prefix": "teams/payments"
<         }
<       ],
<       "createdAt": "<time>",
<       "createdBy": "admin@test",
<       "expiresAt": "<time>",
<       "revision": "<r1>"
<     }
<   ],
<   "revision": "<r2>"
< }

> leader reader GET /api/v1/keys
< 403 Forbidden
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/forbidden",
<   "title": "Not permitted",
<   "status": 403,
<   "detail": "requires role admin: the API key 'reader' has the role reader",
<   "instance": "/api/v1/keys",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#forbidden"
< }

> leader admin GET /api/v1/keys/payments-ci
< 200 OK
< content-type: application/json
< x-confman-version: <r2>
<
< {
<   "name": "payments-ci",
<   "principal": "ci@example.org",
<   "grants": [
<     {
<       "role": "reader"
<     },
<     {
<       "role": "writer",
<       "prefix": "teams/payments"
<     }
<   ],
<   "createdAt": "<time>",
<   "createdBy": "admin@test",
<   "expiresAt": "<time>",
<   "revision": "<r1>"
< }

> leader admin POST /api/v1/keys/payments-ci/rotate
> Content-Type: application/json
>
> {"keepOld":"24h"}
< 200 OK
< cache-control: no-store
< content-type: application/json
< x-confman-version: <r3>
<
< {
<   "apiKey": {
<     "name": "payments-ci",
<     "principal": "ci@example.org",
<     "grants": [
<       {
<         "role": "reader"
<       },
<       {
<         "role": "writer",
<         "prefix": "teams/payments"
<       }
<     ],
<     "createdAt": "<time>",
<     "createdBy": "admin@test",
<     "expiresAt": "<time>",
<     "revision": "<r3>"
<   },
<   "secret": "<secret>"
< }

> leader admin GET /api/v1/audit?limit=2
< 200 OK
< content-type: application/json
< x-confman-version: <r3>
<
< {
<   "items": [
<     {
<       "id": "<r3>:0",
<       "timestamp": "<time>",
<       "action": "key.rotate",
<       "actor": "admin@test",
<       "namespace": "",
<       "key": "payments-ci",
<       "oldValue": "{\"expiresAt\":\"<time>\",\"grants\":[\"reader on everything\",\"writer on teams/payments\"],\"principal\":\"ci@example.org\"}",
<       "newValue": "{\"expiresAt\":\"<time>\",\"grants\":[\"reader on everything\",\"writer on teams/payments\"],\"principal\":\"ci@example.org\"}",
<       "oldDigest": "sha256:5fd6ea5b2ee3c45f7ec274077adbe0966b2f3f7246504ac500d726e9050e70b3",
<       "newDigest": "sha256:5fd6ea5b2ee3c45f7ec274077adbe0966b2f3f7246504ac500d726e9050e70b3",
<       "revision": "<r3>",
<       "requestId": "<request id>",
<       "previousHash": "<hash 1>",
<       "hash": "<hash 2>"
<     },
<     {
<       "id": "<r1>:0",
<       "timestamp": "<time>",
<       "action": "key.create",
<       "actor": "admin@test",
<       "namespace": "",
<       "key": "payments-ci",
<       "newValue": "{\"expiresAt\":\"<time>\",\"grants\":[\"reader on everything\",\"writer on teams/payments\"],\"principal\":\"ci@example.org\"}",
<       "newDigest": "sha256:5fd6ea5b2ee3c45f7ec274077adbe0966b2f3f7246504ac500d726e9050e70b3",
<       "revision": "<r1>",
<       "requestId": "<request id>",
<       "previousHash": "<hash 3>",
<       "hash": "<hash 1>"
<     }
<   ],
<   "revision": "<r3>",
<   "pagination": {
<     "limit": 2,
<     "hasMore": true,
<     "nextCursor": "<cursor>"
<   }
< }

> leader admin GET /api/v1/keys/payments-ci/leftovers
< 200 OK
< content-type: application/json
< x-confman-version: <r3>
<
< {}

> leader admin HEAD /api/v1/keys/payments-ci/leftovers
< 200 OK
< content-type: application/json
< x-confman-version: <r3>

> leader admin DELETE /api/v1/keys/payments-ci
< 204 No Content
< x-confman-version: <r4>

> leader admin GET /api/v1/keys/payments-ci
< 404 Not Found
< content-type: application/problem+json
< x-confman-version: <r4>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "no API key with this name that you may manage: GET /api/v1/keys lists those that you may",
<   "instance": "/api/v1/keys/payments-ci",
<   "requestId": "<request id>",
<   "cause": "no API key with this name that you may manage",
<   "docs": "/docs/errors#not-found"
< }

> leader admin HEAD /api/v1/keys
< 200 OK
< content-type: application/json
< x-confman-version: <r4>

> leader admin HEAD /api/v1/keys/payments-ci
< 404 Not Found
< content-type: application/problem+json
< x-confman-version: <r4>
