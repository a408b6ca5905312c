# Repairs

> leader admin PUT /api/v1/config/repairs/url
> Content-Type: text/plain
>
> db://${host}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "namespace": "repairs",
<   "key": "url",
<   "value": "db://${host}",
<   "type": "string",
<   "version": 1,
<   "revision": "<r1>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin GET /api/v1/config/repairs/url?resolve=true
< 422 Unprocessable Entity
< cache-control: no-store
< content-type: application/problem+json
< x-confman-version: <r1>
<
< {
<   "type": "https://confman/errors/invalid-value",
<   "title": "Invalid value",
<   "status": 422,
<   "detail": "cannot resolve url: \"url\" refers to \"host\", which does not exist",
<   "instance": "/api/v1/config/repairs/url",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-value",
<   "keys": [
<     "url"
<   ]
< }

> leader admin POST /api/v1/config/repairs/url/erase
< 200 OK
< content-type: application/json
< x-confman-version: <r2>
<
< {
<   "namespace": "repairs",
<   "key": "url",
<   "revision": "<r2>",
<   "warnings": [
<     "the current value is plain, and stays. If it must go too, make the entry a secret or delete it, and erase again",
<     "old backups still have the values, and so may clients and the receivers of hooks",
<     "if it was a password, you must change the password"
<   ]
< }

> leader admin POST /api/v1/hooks/ci/skip
> Content-Type: application/json
>
> {}
< 404 Not Found
< cache-control: no-store
< content-type: application/problem+json
< x-confman-version: <r3>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "no such hook that you may read",
<   "instance": "/api/v1/hooks/ci/skip",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#not-found"
< }

> leader admin POST /api/v1/hooks/ci/rotate
> Content-Type: application/json
>
> {}
< 404 Not Found
< cache-control: no-store
< content-type: application/problem+json
< x-confman-version: <r4>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "no such hook that you may read",
<   "instance": "/api/v1/hooks/ci/rotate",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#not-found"
< }

> leader admin POST /api/v1/keyring/reset
< 409 Conflict
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/secret-conflict",
<   "title": "Secret conflict",
<   "status": 409,
<   "detail": "nothing was changed: the master key 27e857d2ea6de712 is not lost. Copy the file of node 1 to the others",
<   "instance": "/api/v1/keyring/reset",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#secret-conflict"
< }
