# Watching by long polls. Streams have no end, and are tried elsewhere.

> leader admin PUT /api/v1/config/watched/a
> Content-Type: application/json
>
> {"value":"1"}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "namespace": "watched",
<   "key": "a",
<   "value": "1",
<   "type": "string",
<   "version": 1,
<   "revision": "<r1>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin PUT /api/v1/config/watched/a
> Content-Type: application/json
>
> {"value":"2"}
< 200 OK
< content-type: application/json
< etag: "<r2>"
< x-confman-version: <r2>
<
< {
<   "namespace": "watched",
<   "key": "a",
<   "value": "2",
<   "type": "string",
<   "version": 2,
<   "revision": "<r2>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin DELETE /api/v1/config/watched/a
< 204 No Content
< x-confman-version: <r3>

> leader reader GET /api/v1/config/watched/a/history
< 200 OK
< content-type: application/json
< x-confman-version: <r3>
<
< {
<   "items": [
<     {
<       "namespace": "watched",
<       "key": "a",
<       "revision": "<r3>",
<       "deleted": true,
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test"
<     },
<     {
<       "namespace": "watched",
<       "key": "a",
<       "revision": "<r2>",
<       "deleted": false,
<       "value": "2",
<       "type": "string",
<       "version": 2,
<       "createdAt": "<time>",
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test"
<     },
<     {
<       "namespace": "watched",
<       "key": "a",
<       "revision": "<r1>",
<       "deleted": false,
<       "value": "1",
<       "type": "string",
<       "version": 1,
<       "createdAt": "<time>",
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test"
<     }
<   ],
<   "revision": "<r3>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

What came after the first of these, on any node.
> follower reader GET /api/v1/watch?namespace=watched&prefix=a&from={{oldest}}&wait=0s
< 200 OK
< content-type: application/json
< x-confman-version: <r3>
<
< {
<   "events": [
<     {
<       "action": "set",
<       "namespace": "watched",
<       "key": "a",
<       "revision": "<r2>",
<       "entry": {
<         "namespace": "watched",
<         "key": "a",
<         "value": "2",
<         "type": "string",
<         "version": 2,
<         "revision": "<r2>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "previous": {
<         "namespace": "watched",
<         "key": "a",
<         "value": "1",
<         "type": "string",
<         "version": 1,
<         "revision": "<r1>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       }
<     },
<     {
<       "action": "delete",
<       "namespace": "watched",
<       "key": "a",
<       "revision": "<r3>",
<       "previous": {
<         "namespace": "watched",
<         "key": "a",
<         "value": "2",
<         "type": "string",
<         "version": 2,
<         "revision": "<r2>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       }
<     }
<   ],
<   "next": "<r3>"
< }

From now on, there is nothing yet.
> leader reader GET /api/v1/watch?wait=0s
< 200 OK
< content-type: application/json
< x-confman-version: <r3>
<
< {
<   "events": [],
<   "next": "<r3>"
< }

> leader reader HEAD /api/v1/watch
< 200 OK
< content-type: application/json
< x-confman-version: <r3>

> leader reader GET /api/v1/watch?from=1:999999
< 409 Conflict
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/version-unknown",
<   "title": "Version unknown",
<   "status": 409,
<   "detail": "<r4> is not in the history of this cluster: a backup was restored since, or the version belongs to another cluster. Read again without it",
<   "instance": "/api/v1/watch",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#version-unknown",
<   "version": "1:999999"
< }

> leader reader GET /api/v1/watch?wait=soon
< 400 Bad Request
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "wait is a number and a unit: 500ms, 30s, 5m",
<   "instance": "/api/v1/watch",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }

> leader reader POST /api/v1/watch/ticket
< 200 OK
< cache-control: no-store
< content-type: application/json
<
< {
<   "ticket": "<ticket>"
< }

> leader nobody GET /api/v1/watch?ticket=1.of-no-good
< 401 Unauthorized
< content-type: application/problem+json
< www-authenticate: Bearer realm="confman", error="invalid_token"
<
< {
<   "type": "https://confman/errors/unauthorized",
<   "title": "Authentication required",
<   "status": 401,
<   "detail": "the ticket is not good: it was used, is older than 30 seconds, or the node that gave it does not answer. POST /api/v1/watch/ticket gives a new one",
<   "instance": "/api/v1/watch",
<   "requestId": "<request id>",
<   "cause": "the ticket is not good: it was used, is older than 30 seconds, or the node that gave it does not answer",
<   "docs": "/docs/errors#unauthorized"
< }
