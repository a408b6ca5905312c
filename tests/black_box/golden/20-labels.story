# Labels: who needs what is found by them. They stay until a write names others.

> leader admin PUT /api/v1/config/labelled/routes%5B0%5D.id
> Content-Type: application/json
>
> {"value":"orders","labels":{"env":"prod","team":"payments"}}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "namespace": "labelled",
<   "key": "routes[0].id",
<   "value": "orders",
<   "type": "string",
<   "version": 1,
<   "revision": "<r1>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "labels": {
<     "env": "prod",
<     "team": "payments"
<   }
< }

> leader admin PUT /api/v1/config/labelled/routes%5B0%5D.id
> Content-Type: application/json
>
> {"value":"orders-2"}
< 200 OK
< content-type: application/json
< etag: "<r2>"
< x-confman-version: <r2>
<
< {
<   "namespace": "labelled",
<   "key": "routes[0].id",
<   "value": "orders-2",
<   "type": "string",
<   "version": 2,
<   "revision": "<r2>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "labels": {
<     "env": "prod",
<     "team": "payments"
<   }
< }

> leader admin PUT /api/v1/config/labelled/%2Fregistry%2Fa
> Content-Type: application/json
>
> {"value":"1","labels":{"env":"test"}}
< 201 Created
< content-type: application/json
< etag: "<r3>"
< x-confman-version: <r3>
<
< {
<   "namespace": "labelled",
<   "key": "/registry/a",
<   "value": "1",
<   "type": "string",
<   "version": 1,
<   "revision": "<r3>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "labels": {
<     "env": "test"
<   }
< }

> leader reader GET /api/v1/config/labelled?label=env:prod&fields=key,value,labels
< 200 OK
< content-type: application/json
< etag: W/"<r3>"
< x-confman-version: <r3>
<
< {
<   "items": [
<     {
<       "key": "routes[0].id",
<       "value": "orders-2",
<       "labels": {
<         "env": "prod",
<         "team": "payments"
<       }
<     }
<   ],
<   "revision": "<r3>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader reader GET /api/v1/config/labelled?label=env&label=team&fields=key
< 200 OK
< content-type: application/json
< etag: W/"<r3>"
< x-confman-version: <r3>
<
< {
<   "items": [
<     {
<       "key": "routes[0].id"
<     }
<   ],
<   "revision": "<r3>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader reader GET /api/v1/config/labelled?label=env:none&fields=key
< 200 OK
< content-type: application/json
< etag: W/"<r3>"
< x-confman-version: <r3>
<
< {
<   "items": [],
<   "revision": "<r3>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

`{}` removes them.
> leader admin PUT /api/v1/config/labelled/routes%5B0%5D.id
> Content-Type: application/json
>
> {"value":"orders-2","labels":{}}
< 200 OK
< content-type: application/json
< etag: "<r4>"
< x-confman-version: <r4>
<
< {
<   "namespace": "labelled",
<   "key": "routes[0].id",
<   "value": "orders-2",
<   "type": "string",
<   "version": 3,
<   "revision": "<r4>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader reader GET /api/v1/config/labelled/routes%5B0%5D.id/history
< 200 OK
< content-type: application/json
< x-confman-version: <r4>
<
< {
<   "items": [
<     {
<       "namespace": "labelled",
<       "key": "routes[0].id",
<       "revision": "<r4>",
<       "deleted": false,
<       "value": "orders-2",
<       "type": "string",
<       "version": 3,
<       "createdAt": "<time>",
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test"
<     },
<     {
<       "namespace": "labelled",
<       "key": "routes[0].id",
<       "revision": "<r2>",
<       "deleted": false,
<       "value": "orders-2",
<       "type": "string",
<       "labels": {
<         "env": "prod",
<         "team": "payments"
<       },
<       "version": 2,
<       "createdAt": "<time>",
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test"
<     },
<     {
<       "namespace": "labelled",
<       "key": "routes[0].id",
<       "revision": "<r1>",
<       "deleted": false,
<       "value": "orders",
<       "type": "string",
<       "labels": {
<         "env": "prod",
<         "team": "payments"
<       },
<       "version": 1,
<       "createdAt": "<time>",
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test"
<     }
<   ],
<   "revision": "<r4>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader admin PUT /api/v1/config/labelled/k
> Content-Type: application/json
>
> {"value":"v","labels":{"-env":"prod"}}
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "invalid label name \"-env\": a letter or digit, followed by up to 63 of A-Z a-z 0-9 . _ / -",
<   "instance": "/api/v1/config/labelled/k",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }

> leader admin POST /api/v1/txn
> Content-Type: application/json
>
> {"ops":[{"set":{"namespace":"labelled","key":"t","value":"v","labels":{"env":"prod"}}}]}
< 200 OK
< content-type: application/json
< x-confman-version: <r5>
<
< {
<   "revision": "<r5>",
<   "results": [
<     {
<       "namespace": "labelled",
<       "key": "t",
<       "outcome": "created",
<       "version": 1
<     }
<   ]
< }

> leader reader GET /api/v1/config/labelled?label=env:prod&fields=key
< 200 OK
< content-type: application/json
< etag: W/"<r5>"
< x-confman-version: <r5>
<
< {
<   "items": [
<     {
<       "key": "t"
<     }
<   ],
<   "revision": "<r5>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }
