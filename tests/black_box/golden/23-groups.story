# Raft groups in a cluster that has only group 0. Splits and moves are in groups.rs.

> leader reader GET /api/v1/groups
< 200 OK
< content-type: application/json
<
< {
<   "items": [
<     {
<       "group": 0,
<       "state": "active",
<       "prefixes": [],
<       "slots": "0-255",
<       "voters": [
<         1,
<         2,
<         3
<       ],
<       "learners": [],
<       "leader": 1,
<       "applied": "<r1>",
<       "down": []
<     }
<   ]
< }

> leader reader GET /api/v1/groups/0
< 200 OK
< content-type: application/json
<
< {
<   "group": 0,
<   "state": "active",
<   "prefixes": [],
<   "slots": "0-255",
<   "voters": [
<     1,
<     2,
<     3
<   ],
<   "learners": [],
<   "leader": 1,
<   "applied": "<r1>",
<   "down": []
< }

> leader reader HEAD /api/v1/groups
< 200 OK
< content-type: application/json

> leader reader HEAD /api/v1/groups/0
< 200 OK
< content-type: application/json

> leader reader GET /api/v1/groups/1
< 404 Not Found
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "there is no group 1: see GET /api/v1/groups",
<   "instance": "/api/v1/groups/1",
<   "requestId": "<request id>",
<   "cause": "there is no group 1",
<   "docs": "/docs/errors#not-found"
< }

# A dry run changes nothing.

> leader admin POST /api/v1/txn
> Content-Type: application/json
>
> {"ops":[{"set":{"namespace":"depot","key":"a","value":"1"}},{"set":{"namespace":"depot/west","key":"a","value":"1"}}]}
< 200 OK
< content-type: application/json
< x-confman-version: <r2>
<
< {
<   "revision": "<r2>",
<   "results": [
<     {
<       "namespace": "depot",
<       "key": "a",
<       "outcome": "created",
<       "version": 1
<     },
<     {
<       "namespace": "depot/west",
<       "key": "a",
<       "outcome": "created",
<       "version": 1
<     }
<   ]
< }

> leader admin POST /api/v1/groups
> Content-Type: application/json
>
> {"take":["depot/west"],"dryRun":true}
< 200 OK
< content-type: application/json
<
< {
<   "namespaces": 1,
<   "entries": 1,
<   "transactionCount": 1,
<   "transactions": [
<     {
<       "revision": "<r2>",
<       "namespaces": [
<         "depot",
<         "depot/west"
<       ]
<     }
<   ]
< }

# Refused requests.

> leader reader POST /api/v1/groups
> Content-Type: application/json
>
> {"take":["depot"]}
< 403 Forbidden
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/forbidden",
<   "title": "Not permitted",
<   "status": 403,
<   "detail": "requires role admin: the API key 'reader' has the role reader",
<   "instance": "/api/v1/groups",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#forbidden"
< }

> leader admin POST /api/v1/groups
> Content-Type: application/json
>
> {}
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "say what the new group takes: namespaces in take, or hash slots in slots",
<   "instance": "/api/v1/groups",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }

> leader admin POST /api/v1/groups
> Content-Type: application/json
>
> {"slots":"200-256"}
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "slots are numbers and ranges from 0 to 255, like 7,128-255",
<   "instance": "/api/v1/groups",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }

> leader admin POST /api/v1/groups/0/move
> Content-Type: application/json
>
> {"voters":[1,2]}
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "a group has three or five different voters",
<   "instance": "/api/v1/groups/0/move",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }

> leader admin POST /api/v1/groups/0/move
> Content-Type: application/json
>
> {"voters":[1,2,3]}
< 409 Conflict
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/group-conflict",
<   "title": "Group conflict",
<   "status": 409,
<   "detail": "group 0 is on all nodes: change its voters with `confman cluster`",
<   "instance": "/api/v1/groups/0/move",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#group-conflict"
< }

> leader admin DELETE /api/v1/groups/0
< 409 Conflict
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/group-conflict",
<   "title": "Group conflict",
<   "status": 409,
<   "detail": "group 0 is not being prepared, and groups cannot be joined again",
<   "instance": "/api/v1/groups/0",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#group-conflict"
< }

> leader reader GET /api/v1/config/depot/a
> X-Confman-Session: yesterday
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "invalid X-Confman-Session: send that of a response unchanged",
<   "instance": "/api/v1/config/depot/a",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }
