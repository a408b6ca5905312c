# The document and the page to try it. Of the document the golden shows what there is, for whom, and how it is answered.

> leader nobody GET /openapi.json
< 200 OK
< content-type: application/json
<
< GET / (none): 302 400 408 431 500 503
< HEAD / (none): 302 400 408 431 500 503
< GET /api/v1/access (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/access (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< GET /api/v1/audit (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/audit (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< GET /api/v1/audit/verify (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/audit/verify (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< GET /api/v1/audit/{namespace} (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/audit/{namespace} (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< GET /api/v1/backup (admin): 200 307 400 401 403 406 408 409 429 431 500 503 507
< HEAD /api/v1/backup (admin): 200 307 400 401 403 406 408 409 429 431 500 503 507
< POST /api/v1/backup-keys (admin): 201 307 400 401 403 406 408 409 413 415 429 431 500 501 503 504 507
< GET /api/v1/changes (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/changes (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< POST /api/v1/changes (admin): 201 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< GET /api/v1/changes/{id} (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/changes/{id} (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< PUT /api/v1/changes/{id} (admin): 200 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/changes/{id}/abort (admin): 200 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/changes/{id}/advance (admin): 200 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/changes/{id}/approve (admin): 200 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/changes/{id}/comments (admin): 200 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/changes/{id}/confirm (admin): 200 307 400 401 403 404 406 408 409 410 412 413 422 429 431 500 503 504 507
< GET /api/v1/changes/{id}/instances (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/changes/{id}/instances (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< POST /api/v1/changes/{id}/publish (admin): 200 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/changes/{id}/reject (admin): 200 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/changes/{id}/revert (admin): 200 201 307 400 401 403 404 406 408 409 410 412 413 422 429 431 500 503 504 507
< POST /api/v1/changes/{id}/withdraw (admin): 200 307 400 401 403 404 406 408 409 410 412 413 422 429 431 500 503 504 507
< GET /api/v1/cluster (reader): 200 400 401 403 406 408 429 431 500 503
< HEAD /api/v1/cluster (reader): 200 400 401 403 406 408 429 431 500 503
< POST /api/v1/cluster/finish-upgrade (admin): 200 307 400 401 403 406 408 409 429 431 500 503 504 507
< POST /api/v1/cluster/leader (admin): 200 307 400 401 403 404 406 408 409 413 415 429 431 500 501 503 504 507
< GET /api/v1/cluster/members (reader): 200 400 401 403 406 408 429 431 500 503
< HEAD /api/v1/cluster/members (reader): 200 400 401 403 406 408 429 431 500 503
< POST /api/v1/cluster/members (admin): 201 202 307 400 401 403 404 406 408 409 413 415 429 431 500 501 503 504 507
< DELETE /api/v1/cluster/members/{node} (admin): 204 307 400 401 403 404 408 409 429 431 500 503 504 507
< GET /api/v1/cluster/members/{node} (reader): 200 400 401 403 404 406 408 429 431 500 503
< HEAD /api/v1/cluster/members/{node} (reader): 200 400 401 403 404 406 408 429 431 500 503
< PUT /api/v1/cluster/members/{node} (admin): 200 307 400 401 403 404 406 408 409 413 415 429 431 500 501 503 504 507
< POST /api/v1/cluster/members/{node}/replace (admin): 201 202 307 400 401 403 404 406 408 409 413 415 429 431 500 501 503 504 507
< GET /api/v1/config/{namespace} (reader): 200 304 307 400 401 403 404 406 408 409 410 412 413 422 429 431 500 503
< HEAD /api/v1/config/{namespace} (reader): 200 304 307 400 401 403 404 406 408 409 410 412 413 422 429 431 500 503
< DELETE /api/v1/config/{namespace}/{key} (admin): 204 307 400 401 403 404 408 409 412 422 429 431 500 503 504 507
< GET /api/v1/config/{namespace}/{key} (reader): 200 304 307 400 401 403 404 406 408 409 410 412 413 422 429 431 500 503
< HEAD /api/v1/config/{namespace}/{key} (reader): 200 304 307 400 401 403 404 406 408 409 410 412 413 422 429 431 500 503
< PUT /api/v1/config/{namespace}/{key} (admin): 200 201 307 400 401 403 406 408 409 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/config/{namespace}/{key}/erase (admin): 200 307 400 401 403 404 406 408 409 422 429 431 500 503 504 507
< GET /api/v1/config/{namespace}/{key}/history (reader): 200 307 400 401 403 404 406 408 409 410 429 431 500 503
< HEAD /api/v1/config/{namespace}/{key}/history (reader): 200 307 400 401 403 404 406 408 409 410 429 431 500 503
< POST /api/v1/config/{namespace}/{key}/rollback (admin): 200 201 204 307 400 401 403 404 406 408 409 410 412 413 415 422 429 431 500 501 503 504 507
< GET /api/v1/debug (admin): 200 400 401 403 406 408 429 431 500 503
< HEAD /api/v1/debug (admin): 200 400 401 403 406 408 429 431 500 503
< GET /api/v1/diff/{namespace} (reader): 200 307 400 401 403 406 408 409 410 422 429 431 500 503
< HEAD /api/v1/diff/{namespace} (reader): 200 307 400 401 403 406 408 409 410 422 429 431 500 503
< GET /api/v1/grants (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/grants (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< DELETE /api/v1/grants/{name} (admin): 204 307 400 401 403 404 408 409 412 429 431 500 503 504 507
< GET /api/v1/grants/{name} (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/grants/{name} (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503
< PUT /api/v1/grants/{name} (admin): 200 201 307 400 401 403 406 408 409 412 413 415 429 431 500 501 503 504 507
< GET /api/v1/groups (reader): 200 400 401 403 406 408 429 431 500 503
< HEAD /api/v1/groups (reader): 200 400 401 403 406 408 429 431 500 503
< POST /api/v1/groups (admin): 200 201 202 307 400 401 403 406 408 409 413 415 429 431 500 501 503 504 507
< DELETE /api/v1/groups/{group} (admin): 204 307 400 401 403 404 408 409 429 431 500 503 504 507
< GET /api/v1/groups/{group} (reader): 200 400 401 403 404 406 408 429 431 500 503
< HEAD /api/v1/groups/{group} (reader): 200 400 401 403 404 406 408 429 431 500 503
< POST /api/v1/groups/{group}/move (admin): 200 202 307 400 401 403 404 406 408 409 413 415 429 431 500 501 503 504 507
< GET /api/v1/hooks (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/hooks (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< DELETE /api/v1/hooks/{name} (admin): 204 307 400 401 403 404 408 409 412 429 431 500 503 504 507
< GET /api/v1/hooks/{name} (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/hooks/{name} (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503
< PUT /api/v1/hooks/{name} (admin): 200 201 307 400 401 403 406 408 409 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/hooks/{name}/rotate (admin): 200 307 400 401 403 404 406 408 409 413 415 429 431 500 501 503 504 507
< POST /api/v1/hooks/{name}/skip (admin): 200 307 400 401 403 404 406 408 409 412 413 415 429 431 500 501 503 504 507
< POST /api/v1/hooks/{name}/test (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503 504 507
< GET /api/v1/instances/{namespace} (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/instances/{namespace} (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< POST /api/v1/instances/{namespace} (reader): 200 204 307 400 401 403 404 406 408 409 413 415 422 429 431 500 501 503
< GET /api/v1/keyring (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/keyring (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< POST /api/v1/keyring/reset (admin): 200 307 400 401 403 406 408 409 429 431 500 503 504 507
< POST /api/v1/keyring/rotate (admin): 200 307 400 401 403 406 408 409 429 431 500 503 504 507
< GET /api/v1/keys (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/keys (admin): 200 307 400 401 403 406 408 409 429 431 500 503
< POST /api/v1/keys (admin): 201 307 400 401 403 406 408 409 413 415 429 431 500 501 503 504 507
< DELETE /api/v1/keys/{name} (admin): 204 307 400 401 403 404 408 409 429 431 500 503 504 507
< GET /api/v1/keys/{name} (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/keys/{name} (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503
< GET /api/v1/keys/{name}/leftovers (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/keys/{name}/leftovers (admin): 200 307 400 401 403 404 406 408 409 429 431 500 503
< POST /api/v1/keys/{name}/rotate (admin): 200 307 400 401 403 404 406 408 409 413 415 429 431 500 501 503 504 507
< GET /api/v1/me (reader): 200 400 401 403 406 408 429 431 500 503
< HEAD /api/v1/me (reader): 200 400 401 403 406 408 429 431 500 503
< POST /api/v1/names (reader): 200 400 401 403 406 408 413 415 429 431 500 501 503
< GET /api/v1/namespaces (reader): 200 304 307 400 401 403 406 408 409 410 412 429 431 500 503
< HEAD /api/v1/namespaces (reader): 200 304 307 400 401 403 406 408 409 410 412 429 431 500 503
< DELETE /api/v1/namespaces/{namespace} (admin): 204 307 400 401 403 404 408 409 412 422 429 431 500 503 504 507
< GET /api/v1/namespaces/{namespace} (reader): 200 304 307 400 401 403 404 406 408 409 412 429 431 500 503
< HEAD /api/v1/namespaces/{namespace} (reader): 200 304 307 400 401 403 404 406 408 409 412 429 431 500 503
< PUT /api/v1/namespaces/{namespace} (admin): 200 201 307 400 401 403 406 408 409 412 413 415 422 429 431 500 501 503 504 507
< POST /api/v1/plans (reader): 200 400 401 403 404 406 408 409 410 413 415 429 431 500 501 503
< GET /api/v1/policies (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/policies (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< DELETE /api/v1/policies/{namespace} (admin): 204 307 400 401 403 404 408 409 412 429 431 500 503 504 507
< GET /api/v1/policies/{namespace} (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/policies/{namespace} (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< PUT /api/v1/policies/{namespace} (admin): 200 201 307 400 401 403 406 408 409 412 413 415 422 429 431 500 501 503 504 507
< GET /api/v1/policies/{namespace}/check (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/policies/{namespace}/check (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< GET /api/v1/quotas (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/quotas (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< DELETE /api/v1/quotas/{namespace} (admin): 204 307 400 401 403 404 408 409 429 431 500 503 504 507
< GET /api/v1/quotas/{namespace} (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< HEAD /api/v1/quotas/{namespace} (reader): 200 307 400 401 403 404 406 408 409 429 431 500 503
< PUT /api/v1/quotas/{namespace} (admin): 200 307 400 401 403 406 408 409 413 415 422 429 431 500 501 503 504 507
< GET /api/v1/recent (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/recent (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< GET /api/v1/search (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< HEAD /api/v1/search (reader): 200 307 400 401 403 406 408 409 429 431 500 503
< GET /api/v1/sign-in (none): 200 400 408 431 500 503
< HEAD /api/v1/sign-in (none): 200 400 408 431 500 503
< POST /api/v1/txn (admin): 200 307 400 401 403 406 408 409 412 413 415 422 429 431 500 501 503 504 507
< GET /api/v1/watch (reader): 200 307 400 401 403 406 408 409 410 429 431 500 503
< HEAD /api/v1/watch (reader): 200 307 400 401 403 406 408 409 410 429 431 500 503
< POST /api/v1/watch/ticket (reader): 200 400 401 403 406 408 429 431 500 503
< GET /docs (none): 200 400 404 408 431 500 503
< HEAD /docs (none): 200 400 404 408 431 500 503
< GET /docs/ (none): 302 400 408 431 500 503
< HEAD /docs/ (none): 302 400 408 431 500 503
< GET /docs/files/{file} (none): 200 304 400 404 408 412 431 500 503
< HEAD /docs/files/{file} (none): 200 304 400 404 408 412 431 500 503
< GET /docs/{page} (none): 200 400 404 408 431 500 503
< HEAD /docs/{page} (none): 200 400 404 408 431 500 503
< GET /health (none): 200 400 408 431 500 503
< HEAD /health (none): 200 400 408 431 500 503
< GET /health/ready (none): 200 400 408 431 500 503
< HEAD /health/ready (none): 200 400 408 431 500 503
< GET /metrics (reader): 200 400 401 403 406 408 429 431 500 503
< HEAD /metrics (reader): 200 400 401 403 406 408 429 431 500 503
< GET /openapi.json (none): 200 400 408 431 500 503
< HEAD /openapi.json (none): 200 400 408 431 500 503
< GET /swagger (none): 200 400 408 431 500 503
< HEAD /swagger (none): 200 400 408 431 500 503
< GET /swagger/{asset} (none): 200 400 404 408 431 500 503
< HEAD /swagger/{asset} (none): 200 400 404 408 431 500 503
< GET /ui (none): 200 400 408 431 500 503
< HEAD /ui (none): 200 400 408 431 500 503
< GET /ui/ (none): 302 400 408 431 500 503
< HEAD /ui/ (none): 302 400 408 431 500 503
< GET /ui/{asset} (none): 200 304 400 404 408 412 431 500 503
< HEAD /ui/{asset} (none): 200 304 400 404 408 412 431 500 503

> leader nobody HEAD /openapi.json
< 200 OK
< content-type: application/json

> leader nobody GET /
< 302 Found
< location: ui

> leader nobody HEAD /
< 302 Found
< location: ui

> leader nobody GET /ui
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
<     <title>Confman</title>
<     <link rel="icon" href="ui/icon.svg" />
<     <link rel="stylesheet" href="ui/app.css" />
<     <script type="module" src="ui/app.js"></script>
<   </head>
<   <body>
<     <noscript>The console needs JavaScript.</noscript>
<     <div id="app"></div>
<   </body>
< </html>

> leader nobody HEAD /ui
< 200 OK
< content-security-policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'
< content-type: text/html; charset=utf-8
< x-content-type-options: nosniff

> leader nobody GET /ui/
< 302 Found
< location: ../ui

> leader nobody HEAD /ui/
< 302 Found
< location: ../ui

> leader nobody GET /ui/icon.svg
< 200 OK
< content-type: image/svg+xml
< etag: W/"<r1>;<id 1>"
< x-content-type-options: nosniff
<
< (bytes)

> leader nobody HEAD /ui/icon.svg
< 200 OK
< content-type: image/svg+xml
< etag: W/"<r1>;<id 1>"
< x-content-type-options: nosniff

> leader nobody GET /api/v1/sign-in
< 200 OK
< content-type: application/json
<
< {}

> leader nobody HEAD /api/v1/sign-in
< 200 OK
< content-type: application/json

> leader reader GET /api/v1/me
< 200 OK
< content-type: application/json
<
< {
<   "principal": "reader@test",
<   "key": "reader",
<   "grants": [
<     {
<       "role": "reader"
<     }
<   ],
<   "secrets": []
< }

> leader reader HEAD /api/v1/me
< 200 OK
< content-type: application/json

> leader nobody GET /swagger
< 200 OK
< content-security-policy: default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; font-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'
< content-type: text/html; charset=utf-8
< x-content-type-options: nosniff
<
< <!doctype html>
< <html lang="en">
< <head>
<   <meta charset="utf-8">
<   <meta name="viewport" content="width=device-width, initial-scale=1">
<   <title>Confman</title>
<   <link rel="icon" href="data:,">
<   <link rel="stylesheet" href="swagger/swagger-ui.css">
< </head>
< <body>
<   <noscript>This page needs JavaScript. What it shows is in <a href="openapi.json">openapi.json</a>.</noscript>
<   <div id="page"></div>
<   <script src="swagger/swagger-ui-bundle.js"></script>
<   <script src="swagger/start.js"></script>
< </body>
< </html>

> leader nobody HEAD /swagger
< 200 OK
< content-security-policy: default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; font-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'
< content-type: text/html; charset=utf-8
< x-content-type-options: nosniff

> leader nobody GET /swagger/start.js
< 200 OK
< content-type: text/javascript; charset=utf-8
< x-content-type-options: nosniff
<
< // HEAD is GET without a body: listed too, it would hide what there is.
< const withoutHead = {
<   statePlugins: {
<     spec: {
<       wrapActions: {
<         updateJsonSpec: (update) => (document) => {
<           for (const path of Object.values(document.paths ?? {})) delete path.head;
<           return update(document);
<         },
<       },
<     },
<   },
< };
<
< // Keys are kept in this page alone and are gone with it. No validator: nothing is sent elsewhere.
< window.ui = SwaggerUIBundle({
<   url: "openapi.json",
<   plugins: [withoutHead],
<   dom_id: "#page",
<   deepLinking: true,
<   displayRequestDuration: true,
<   persistAuthorization: false,
<   validatorUrl: null,
<   queryConfigEnabled: false,
<   requestSnippetsEnabled: true,
<   tryItOutEnabled: true,
< });

> leader nobody HEAD /swagger/start.js
< 200 OK
< content-type: text/javascript; charset=utf-8
< x-content-type-options: nosniff

> leader nobody GET /swagger/swagger-ui.css
> Accept-Encoding: gzip
< 200 OK
< content-encoding: gzip
< content-type: text/css; charset=utf-8
< x-content-type-options: nosniff
<
< (bytes)

> leader nobody GET /swagger/nothing.js
< 404 Not Found
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "the page loads nothing of this name: see /swagger",
<   "instance": "/swagger/nothing.js",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#not-found"
< }
