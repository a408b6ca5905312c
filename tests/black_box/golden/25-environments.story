# Parents, secrets, comparison and search.

> leader admin PUT /api/v1/config/defaults/timeout
> Content-Type: application/json
>
> {"value":"thirty"}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "namespace": "defaults",
<   "key": "timeout",
<   "value": "thirty",
<   "type": "string",
<   "version": 1,
<   "revision": "<r1>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin PUT /api/v1/namespaces/live
> Content-Type: application/json
>
> {"parents":["defaults"]}
< 201 Created
< content-type: application/json
< etag: "<r2>"
< x-confman-version: <r2>
<
< {
<   "path": "live",
<   "description": "",
<   "owner": "admin@test",
<   "createdAt": "<time>",
<   "revision": "<r2>",
<   "parents": [
<     "defaults"
<   ]
< }

> leader admin PUT /api/v1/namespaces/defaults
> Content-Type: application/json
>
> {"parents":["live"]}
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r3>
<
< {
<   "type": "https://confman/errors/inheritance-conflict",
<   "title": "Inheritance conflict",
<   "status": 409,
<   "detail": "nothing was written: defaults would inherit from itself",
<   "instance": "/api/v1/namespaces/defaults",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#inheritance-conflict"
< }

> leader reader GET /api/v1/config/live/timeout
< 404 Not Found
< content-type: application/problem+json
< x-confman-version: <r3>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "the namespace does not have this entry itself, but inherits it from defaults: add ?effective=true",
<   "instance": "/api/v1/config/live/timeout",
<   "requestId": "<request id>",
<   "cause": "the namespace does not have this entry itself, but inherits it from defaults",
<   "docs": "/docs/errors#not-found",
<   "from": "defaults"
< }

> leader admin PUT /api/v1/config/live/password
> Content-Type: application/json
>
> {"value":"hunter2","secret":true}
< 201 Created
< cache-control: no-store
< content-type: application/json
< etag: "<r4>"
< x-confman-version: <r4>
<
< {
<   "namespace": "live",
<   "key": "password",
<   "value": "hunter2",
<   "type": "string",
<   "version": 1,
<   "revision": "<r4>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "secret": true
< }

> leader admin PUT /api/v1/config/live/password
> Content-Type: application/json
>
> {"value":"plain","secret":false}
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r5>
<
< {
<   "type": "https://confman/errors/secret-conflict",
<   "title": "Secret conflict",
<   "status": 409,
<   "detail": "nothing was written: live/-/password is a secret, and cannot become plain. Delete it first",
<   "instance": "/api/v1/config/live/password",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#secret-conflict"
< }

> leader reader GET /api/v1/config/live/password
< 403 Forbidden
< content-type: application/problem+json
< x-confman-version: <r5>
<
< {
<   "type": "https://confman/errors/forbidden",
<   "title": "Not permitted",
<   "status": 403,
<   "detail": "password is a secret: reading it requires the right `secrets` on live. With ?reveal=false, an entry or a list is shown without such values",
<   "instance": "/api/v1/config/live/password",
<   "requestId": "<request id>",
<   "cause": "password is a secret: reading it requires the right `secrets` on live",
<   "docs": "/docs/errors#forbidden",
<   "withheld": [
<     "password"
<   ]
< }

> leader reader GET /api/v1/config/live/password?reveal=false
< 200 OK
< content-type: application/json
< etag: "<r4>"
< x-confman-version: <r5>
<
< {
<   "namespace": "live",
<   "key": "password",
<   "type": "string",
<   "version": 1,
<   "revision": "<r4>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "secret": true
< }

> leader reader GET /api/v1/config/live?effective=true
< 200 OK
< content-type: application/json
< etag: W/"<r4>"
< x-confman-version: <r5>
<
< {
<   "items": [
<     {
<       "namespace": "live",
<       "key": "timeout",
<       "value": "thirty",
<       "type": "string",
<       "version": 1,
<       "revision": "<r1>",
<       "createdAt": "<time>",
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test",
<       "from": "defaults"
<     }
<   ],
<   "revision": "<r5>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   },
<   "withheld": [
<     "password"
<   ]
< }

> leader reader GET /api/v1/diff/live?against=defaults
< 200 OK
< content-type: application/json
< x-confman-version: <r5>
<
< {
<   "items": [
<     {
<       "key": "timeout",
<       "change": "removed",
<       "before": {
<         "namespace": "defaults",
<         "key": "timeout",
<         "value": "thirty",
<         "type": "string",
<         "version": 1,
<         "revision": "<r1>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       }
<     }
<   ],
<   "from": "<r5>",
<   "to": "<r5>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   },
<   "withheld": [
<     "password"
<   ]
< }

> leader reader GET /api/v1/search?q=THIRTY
< 200 OK
< content-type: application/json
< x-confman-version: <r5>
<
< {
<   "items": [
<     {
<       "namespace": "defaults",
<       "key": "timeout",
<       "in": "value",
<       "match": "thirty"
<     }
<   ],
<   "revision": "<r5>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader reader HEAD /api/v1/search?q=THIRTY
< 200 OK
< content-type: application/json
< x-confman-version: <r5>

> leader reader GET /api/v1/recent?namespace=quiet
< 200 OK
< content-type: application/json
< x-confman-version: <r5>
<
< {
<   "problems": [],
<   "items": [],
<   "missing": [],
<   "revision": "<r5>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader reader HEAD /api/v1/recent
< 200 OK
< content-type: application/json
< x-confman-version: <r5>

> leader admin GET /api/v1/keyring
< 200 OK
< content-type: application/json
<
< {
<   "masterKey": "27e857d2ea6de712",
<   "dataKeys": 1,
<   "nodes": [
<     {
<       "node": 1,
<       "masterKeys": [
<         "27e857d2ea6de712"
<       ]
<     },
<     {
<       "node": 2,
<       "masterKeys": [
<         "27e857d2ea6de712"
<       ]
<     },
<     {
<       "node": 3,
<       "masterKeys": [
<         "27e857d2ea6de712"
<       ]
<     }
<   ]
< }

> leader admin HEAD /api/v1/keyring
< 200 OK
< content-type: application/json

> leader admin POST /api/v1/keyring/rotate?force=true
< 200 OK
< content-type: application/json
< x-confman-version: <r6>
<
< {
<   "masterKey": "27e857d2ea6de712",
<   "dataKeys": 2,
<   "nodes": [
<     {
<       "node": 1,
<       "masterKeys": [
<         "27e857d2ea6de712"
<       ]
<     },
<     {
<       "node": 2,
<       "masterKeys": [
<         "27e857d2ea6de712"
<       ]
<     },
<     {
<       "node": 3,
<       "masterKeys": [
<         "27e857d2ea6de712"
<       ]
<     }
<   ]
< }
