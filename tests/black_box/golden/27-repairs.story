# Repairs

> leader admin PUT /api/v1/config/repairs/url
> Content-Type: text/plain
>
> db://${host}

> leader admin GET /api/v1/config/repairs/url?resolve=true

> leader admin POST /api/v1/config/repairs/url/erase

> leader admin POST /api/v1/hooks/ci/skip
> Content-Type: application/json
>
> {}

> leader admin POST /api/v1/hooks/ci/rotate
> Content-Type: application/json
>
> {}

> leader admin POST /api/v1/keyring/reset
