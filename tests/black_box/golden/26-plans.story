# Plans, and the dry runs that check them.

> leader admin PUT /api/v1/config/plan-base/port
> Content-Type: application/json
>
> {"value":"80","type":"number"}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "namespace": "plan-base",
<   "key": "port",
<   "value": "80",
<   "type": "number",
<   "version": 1,
<   "revision": "<r1>",
<   "createdAt": "<time>",
<   "updatedAt": "<time>",
<   "updatedBy": "admin@test"
< }

> leader admin PUT /api/v1/namespaces/plan-prod?dryRun=true
> Content-Type: application/json
>
> {"parents":["plan-base"]}
< 201 Created
< content-type: application/json
< etag: "<r1>"
< x-confman-version: <r1>
<
< {
<   "path": "plan-prod",
<   "description": "",
<   "owner": "admin@test",
<   "createdAt": "<time>",
<   "revision": "<r1>",
<   "parents": [
<     "plan-base"
<   ]
< }

> leader admin PUT /api/v1/namespaces/plan-prod
> Content-Type: application/json
>
> {"parents":["plan-base"]}
< 201 Created
< content-type: application/json
< etag: "<r2>"
< x-confman-version: <r2>
<
< {
<   "path": "plan-prod",
<   "description": "",
<   "owner": "admin@test",
<   "createdAt": "<time>",
<   "revision": "<r2>",
<   "parents": [
<     "plan-base"
<   ]
< }

> leader reader POST /api/v1/plans
> Content-Type: application/json
>
> {"namespace":"plan-prod","file":{"name":"app.yaml","text":"port: http\nbad//key: 1\n"}}
< 200 OK
< cache-control: no-store
< content-type: application/json
<
< {
<   "steps": [
<     {
<       "namespace": "plan-prod",
<       "key": "port",
<       "change": "changed",
<       "deletes": false,
<       "before": {
<         "namespace": "plan-prod",
<         "key": "port",
<         "value": "80",
<         "type": "number",
<         "version": 1,
<         "revision": "<r1>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test",
<         "from": "plan-base"
<       },
<       "after": {
<         "value": "http",
<         "type": "string"
<       },
<       "line": 1
<     }
<   ],
<   "warnings": [
<     {
<       "kind": "type-change",
<       "message": "the type changes from number to string",
<       "namespace": "plan-prod",
<       "key": "port",
<       "line": 1
<     }
<   ],
<   "problems": [
<     {
<       "kind": "file",
<       "message": "\"bad//key\": a key has no empty, '.' or '..' segment, and no '/' at its end",
<       "namespace": "plan-prod",
<       "line": 2
<     }
<   ],
<   "skipped": [],
<   "unchanged": 0,
<   "format": "yaml",
<   "transactions": [
<     {
<       "compare": [
<         {
<           "namespace": "plan-prod",
<           "key": "port",
<           "revision": null
<         }
<       ],
<       "ops": [
<         {
<           "set": {
<             "namespace": "plan-prod",
<             "key": "port",
<             "value": "http",
<             "type": "string"
<           }
<         }
<       ]
<     }
<   ]
< }

> leader reader POST /api/v1/plans
> Content-Type: application/json
>
> {"namespace":"plan-base","edits":[{"key":"port"},{"key":"token","set":{"value":"changeme","secret":true}}]}
< 200 OK
< cache-control: no-store
< content-type: application/json
<
< {
<   "steps": [
<     {
<       "namespace": "plan-base",
<       "key": "token",
<       "change": "added",
<       "deletes": false,
<       "after": {
<         "type": "string",
<         "secret": true
<       },
<       "reaches": [
<         "plan-prod"
<       ]
<     },
<     {
<       "namespace": "plan-base",
<       "key": "port",
<       "change": "removed",
<       "deletes": true,
<       "before": {
<         "namespace": "plan-base",
<         "key": "port",
<         "value": "80",
<         "type": "number",
<         "version": 1,
<         "revision": "<r1>",
<         "createdAt": "<time>",
<         "updatedAt": "<time>",
<         "updatedBy": "admin@test"
<       },
<       "reaches": [
<         "plan-prod"
<       ]
<     }
<   ],
<   "warnings": [
<     {
<       "kind": "unset-secret",
<       "message": "the new secret gets what looks like a placeholder",
<       "namespace": "plan-base",
<       "key": "token"
<     }
<   ],
<   "problems": [],
<   "skipped": [],
<   "unchanged": 0,
<   "transactions": [
<     {
<       "compare": [
<         {
<           "namespace": "plan-base",
<           "key": "token",
<           "revision": null
<         },
<         {
<           "namespace": "plan-base",
<           "key": "port",
<           "revision": "<r1>"
<         }
<       ],
<       "ops": [
<         {
<           "set": {
<             "namespace": "plan-base",
<             "key": "token",
<             "value": "changeme",
<             "type": "string",
<             "secret": true
<           }
<         },
<         {
<           "delete": {
<             "namespace": "plan-base",
<             "key": "port"
<           }
<         }
<       ]
<     }
<   ]
< }

> leader reader POST /api/v1/plans
> Content-Type: application/json
>
> {"namespace":"plan-prod","promote":{"from":"plan-typo"}}
< 404 Not Found
< cache-control: no-store
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "the namespace plan-typo does not exist",
<   "instance": "/api/v1/plans",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#not-found"
< }

> leader reader POST /api/v1/plans
> Content-Type: application/json
>
> {"namespace":"plan-prod"}
< 400 Bad Request
< cache-control: no-store
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "send one of file, edits, promote, rollback, revert, parents and check, like {\"namespace\":\"a\",\"edits\":[{\"key\":\"k\",\"set\":{\"value\":\"...\"}},{\"key\":\"old\"}]}",
<   "instance": "/api/v1/plans",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }
