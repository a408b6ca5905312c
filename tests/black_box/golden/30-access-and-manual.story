# Grants of the cluster. This cluster has no identity provider, so they have no effect.

> leader admin PUT /api/v1/grants/payments
> Content-Type: application/json
>
> {"claim":"groups","value":"payments","grants":[{"role":"writer","prefix":"teams/payments"}]}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
< x-confman-warning: the grant has no effect, because the node has no section [auth.oidc]
<
< {
<   "name": "payments",
<   "issuer": "oidc",
<   "claim": "groups",
<   "value": "payments",
<   "grants": [
<     {
<       "role": "writer",
<       "prefix": "teams/payments"
<     }
<   ],
<   "inactive": "the node has no section [auth.oidc]",
<   "revision": "<r1>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin GET /api/v1/grants/payments
< 200 OK
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "name": "payments",
<   "issuer": "oidc",
<   "claim": "groups",
<   "value": "payments",
<   "grants": [
<     {
<       "role": "writer",
<       "prefix": "teams/payments"
<     }
<   ],
<   "inactive": "the node has no section [auth.oidc]",
<   "revision": "<r1>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin HEAD /api/v1/grants/payments
< 200 OK
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>

> leader admin GET /api/v1/grants
< 200 OK
< content-type: application/json
< x-confman-version: <r1>
<
< {
<   "items": [
<     {
<       "name": "payments",
<       "issuer": "oidc",
<       "claim": "groups",
<       "value": "payments",
<       "grants": [
<         {
<           "role": "writer",
<           "prefix": "teams/payments"
<         }
<       ],
<       "inactive": "the node has no section [auth.oidc]",
<       "revision": "<r1>",
<       "updatedAt": "<time>",
<       "updatedBy": "admin@test"
<     }
<   ],
<   "revision": "<r1>",
<   "pagination": {
<     "limit": 50,
<     "hasMore": false
<   }
< }

> leader admin HEAD /api/v1/grants
< 200 OK
< content-type: application/json
< x-confman-version: <r1>

> leader reader GET /api/v1/grants
< 403 Forbidden
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/forbidden",
<   "title": "Not permitted",
<   "status": 403,
<   "detail": "requires role admin: the API key 'reader' has the role reader",
<   "instance": "/api/v1/grants",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#forbidden"
< }

> leader admin GET /api/v1/access?namespace=teams/payments
< 200 OK
< content-type: application/json
< x-confman-version: <r1>
<
< {
<   "namespace": "teams/payments",
<   "items": [
<     {
<       "source": {
<         "kind": "file-key",
<         "name": "admin",
<         "principal": "admin@test",
<         "grants": [
<           {
<             "role": "admin"
<           }
<         ]
<       },
<       "role": "admin",
<       "readsSecrets": true
<     },
<     {
<       "source": {
<         "kind": "file-key",
<         "name": "reader",
<         "principal": "reader@test",
<         "grants": [
<           {
<             "role": "reader"
<           }
<         ]
<       },
<       "role": "reader",
<       "readsSecrets": false
<     }
<   ],
<   "complete": true
< }

> leader admin HEAD /api/v1/access?namespace=teams/payments
< 200 OK
< content-type: application/json
< x-confman-version: <r1>

> leader admin DELETE /api/v1/grants/payments
< 204 No Content
< x-confman-version: <r2>

> leader reader POST /api/v1/names
> Content-Type: application/json
>
> {"principals":["oidc:1"]}
< 200 OK
< content-type: application/json
<
< {
<   "names": {}
< }

> leader admin POST /api/v1/backup-keys
> Content-Type: application/json
>
> {"name":"nightly"}
< 201 Created
< cache-control: no-store
< content-type: application/json
< x-confman-version: <r3>
<
< {
<   "apiKey": {
<     "name": "nightly",
<     "principal": "nightly",
<     "grants": [],
<     "createdAt": "<time>",
<     "createdBy": "admin@test",
<     "revision": "<r3>"
<   },
<   "secret": "<secret>"
< }

# The manual needs no key.

> leader nobody GET /docs
< 200 OK
< content-security-policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'
< content-type: text/html; charset=utf-8
< x-content-type-options: nosniff
<
< <!doctype html>
< <html lang="en">
<   <head>
<     <meta charset="utf-8" />
<     <meta name="viewport" content="width=device-width, initial-scale=1" />
<     <meta name="referrer" content="no-referrer" />
<     <title>The manual of Confman</title>
<     <link rel="icon" href="ui/icon.svg" />
<     <link rel="stylesheet" href="ui/manual.css" />
<     <script type="module" src="ui/manual.js"></script>
<   </head>
<   <body>
<     <noscript>The manual needs JavaScript. Its pages are also in the source, in src/docs.</noscript>
<     <div id="app"></div>
<   </body>
< </html>

> leader nobody HEAD /docs
< 200 OK
< content-security-policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'
< content-type: text/html; charset=utf-8
< x-content-type-options: nosniff

> leader nobody GET /docs/
< 302 Found
< location: ../docs

> leader nobody HEAD /docs/
< 302 Found
< location: ../docs

> leader nobody GET /docs/rollouts
< 200 OK
< content-security-policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'
< content-type: text/html; charset=utf-8
< x-content-type-options: nosniff
<
< <!doctype html>
< <html lang="en">
<   <head>
<     <meta charset="utf-8" />
<     <meta name="viewport" content="width=device-width, initial-scale=1" />
<     <meta name="referrer" content="no-referrer" />
<     <title>The manual of Confman</title>
<     <link rel="icon" href="../ui/icon.svg" />
<     <link rel="stylesheet" href="../ui/manual.css" />
<     <script type="module" src="../ui/manual.js"></script>
<   </head>
<   <body>
<     <noscript>The manual needs JavaScript. Its pages are also in the source, in src/docs.</noscript>
<     <div id="app"></div>
<   </body>
< </html>

> leader nobody HEAD /docs/rollouts
< 200 OK
< content-security-policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'
< content-type: text/html; charset=utf-8
< x-content-type-options: nosniff

> leader nobody GET /docs/nothing
< 404 Not Found
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "the manual has nothing of this name: see /docs",
<   "instance": "/docs/nothing",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#not-found"
< }

> leader nobody GET /docs/files/rollout.svg
< 200 OK
< content-type: image/svg+xml
< etag: W/"<r4>;<id 1>"
< x-content-type-options: nosniff
<
< (bytes)

> leader nobody HEAD /docs/files/rollout.svg
< 200 OK
< content-type: image/svg+xml
< etag: W/"<r4>;<id 1>"
< x-content-type-options: nosniff
