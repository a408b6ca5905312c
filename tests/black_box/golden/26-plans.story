# Plans, and the dry runs that check them.

> leader admin PUT /api/v1/config/plan-base/port
> Content-Type: application/json
>
> {"value":"80","type":"number"}
< 201 Created

> leader admin PUT /api/v1/namespaces/plan-prod?dryRun=true
> Content-Type: application/json
>
> {"parents":["plan-base"]}
< 201 Created

> leader admin PUT /api/v1/namespaces/plan-prod
> Content-Type: application/json
>
> {"parents":["plan-base"]}
< 201 Created

> leader reader POST /api/v1/plans
> Content-Type: application/json
>
> {"namespace":"plan-prod","file":{"name":"app.yaml","text":"port: http\nbad key: 1\n"}}
< 200 OK

> leader reader POST /api/v1/plans
> Content-Type: application/json
>
> {"namespace":"plan-base","edits":[{"key":"port"},{"key":"token","set":{"value":"changeme","secret":true}}]}
< 200 OK

> leader reader POST /api/v1/plans
> Content-Type: application/json
>
> {"namespace":"plan-prod","promote":{"from":"plan-typo"}}
< 404 Not Found

> leader reader POST /api/v1/plans
> Content-Type: application/json
>
> {"namespace":"plan-prod"}
< 400 Bad Request
