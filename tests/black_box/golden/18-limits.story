# Heads that are too large or no HTTP, answered by the server itself, which closes the connection then.

> leader reader GET /api/v1/config/a/k
> X-Long: {{40000 times x}}
< 431 Request Header Fields Too Large
< connection: close
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/header-too-large",
<   "title": "Request headers too large",
<   "status": 431,
<   "detail": "a request's line and headers have at most 32768 bytes and 100 headers: send less",
<   "instance": "",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#header-too-large"
< }

> leader reader GET /api/v1/config/a/{{40000 times k}}
< 431 Request Header Fields Too Large
< connection: close
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/header-too-large",
<   "title": "Request headers too large",
<   "status": 431,
<   "detail": "a request's line and headers have at most 32768 bytes and 100 headers: send less",
<   "instance": "",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#header-too-large"
< }

> leader reader GET /api/v1/config/a/k
> Bad header: x
< 400 Bad Request
< connection: close
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "malformed HTTP/1.1 request: correct the request line and the headers",
<   "instance": "",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }

> leader reader GET /api/v1/config/a/k with a space
< 400 Bad Request
< connection: close
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "malformed HTTP/1.1 request: correct the request line and the headers",
<   "instance": "",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }

> leader reader GET /api/v1/config/a/ä
< 404 Not Found
< content-type: application/problem+json
< x-confman-version: <r1>
<
< {
<   "type": "https://confman/errors/not-found",
<   "title": "Not found",
<   "status": 404,
<   "detail": "the entry does not exist: create it with PUT, or list the keys of the namespace with GET",
<   "instance": "/api/v1/config/a/ä",
<   "requestId": "<request id>",
<   "cause": "the entry does not exist",
<   "docs": "/docs/errors#not-found"
< }

> leader reader GET /api/v1/config/a/k
> Host: another
< 400 Bad Request
< connection: close
< content-type: application/problem+json
<
< {
<   "type": "https://confman/errors/invalid-request",
<   "title": "Invalid request",
<   "status": 400,
<   "detail": "an HTTP/1.1 request must have exactly one Host header",
<   "instance": "/api/v1/config/a/k",
<   "requestId": "<request id>",
<   "docs": "/docs/errors#invalid-request"
< }
