# Quotas: how many entries, and how many bytes of values, a namespace has together with all namespaces below it.

> leader admin PUT /api/v1/quotas/shops
> Content-Type: application/json
>
> {"maxEntries":1,"maxBytes":100}
< 200 OK
< content-type: application/json
< x-confman-version: <r1>
<
< {
<   "path": "shops",
<   "maxEntries": 1,
<   "maxBytes": 100,
<   "entries": 0,
<   "bytes": 0,
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "revision": "<r1>"
< }

> leader admin PUT /api/v1/config/shops/payments/-/url
> Content-Type: application/json
>
> {"value":"postgres://db-1"}
< 201 Created
< content-type: application/json
< etag: "<r2>"
< x-confman-version: <r2>
<
< {
<   "namespace": "shops/payments",
<   "key": "url",
<   "value": "postgres://db-1",
<   "type": "string",
<   "version": 1,
<   "revision": "<r2>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin PUT /api/v1/config/shops/billing/-/url
> Content-Type: application/json
>
> {"value":"postgres://db-2"}
< 409 Conflict
< content-type: application/problem+json
< x-confman-version: <r3>
<
< {
<   "type": "https://confman/errors/quota-exceeded",
<   "title": "Quota exceeded",
<   "status": 409,
<   "detail": "nothing was written: the quota of shops, together with all namespaces below it, is 1 entry. Delete entries there, or ask for a higher quota",
<   "instance": "/api/v1/config/shops/billing/-/url",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#quota-exceeded",
<   "quota": "shops"
< }

> leader reader GET /api/v1/quotas
< 200 OK
< content-type: application/json
< x-confman-version: <r3>
<
< {
<   "items": [
<     {
<       "path": "shops",
<       "maxEntries": 1,
<       "maxBytes": 100,
<       "entries": 1,
<       "bytes": 15,
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test",
<       "revision": "<r1>"
<     }
<   ],
<   "revision": "<r3>"
< }

> leader reader HEAD /api/v1/quotas
< 200 OK
< content-type: application/json
< x-confman-version: <r3>

> leader reader GET /api/v1/quotas/shops
< 200 OK
< content-type: application/json
< x-confman-version: <r3>
<
< {
<   "path": "shops",
<   "maxEntries": 1,
<   "maxBytes": 100,
<   "entries": 1,
<   "bytes": 15,
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test",
<   "revision": "<r1>"
< }

> leader reader HEAD /api/v1/quotas/shops
< 200 OK
< content-type: application/json
< x-confman-version: <r3>

> leader reader GET /api/v1/quotas/shops/payments/-
< 404 Not Found
< content-type: application/problem+json
< x-confman-version: <r3>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "this namespace has no quota of its own: GET /api/v1/quotas lists them",
<   "instance": "/api/v1/quotas/shops/payments/-",
<   "requestId": "<request id>",
<   "cause": "this namespace has no quota of its own",
<   "docs": "/docs/errors#not-found"
< }

> leader reader PUT /api/v1/quotas/shops
> Content-Type: application/json
>
> {"maxEntries":9}
< 403 Forbidden
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/forbidden",
<   "title": "Not permitted",
<   "status": 403,
<   "detail": "requires role admin: the API key 'reader' has the role reader",
<   "instance": "/api/v1/quotas/shops",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#forbidden"
< }

> leader admin DELETE /api/v1/quotas/shops
< 204 No Content
< x-confman-version: <r4>

> leader admin DELETE /api/v1/quotas/shops
< 404 Not Found
< content-type: application/problem+json
< x-confman-version: <r5>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "this namespace has no quota of its own: GET /api/v1/quotas lists them",
<   "instance": "/api/v1/quotas/shops",
<   "requestId": "<request id>",
<   "cause": "this namespace has no quota of its own",
<   "docs": "/docs/errors#not-found"
< }
