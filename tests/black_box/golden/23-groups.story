# Raft groups in a cluster that has only group 0. Splits and moves are in groups.rs.

> leader reader GET /api/v1/groups

> leader reader GET /api/v1/groups/0

> leader reader GET /api/v1/groups/1

# A dry run changes nothing.

> leader admin POST /api/v1/txn
> Content-Type: application/json
>
> {"ops":[{"set":{"namespace":"depot","key":"a","value":"1"}},{"set":{"namespace":"depot/west","key":"a","value":"1"}}]}

> leader admin POST /api/v1/groups
> Content-Type: application/json
>
> {"take":["depot/west"],"dryRun":true}

# Refused requests.

> leader reader POST /api/v1/groups
> Content-Type: application/json
>
> {"take":["depot"]}

> leader admin POST /api/v1/groups
> Content-Type: application/json
>
> {}

> leader admin POST /api/v1/groups
> Content-Type: application/json
>
> {"slots":"200-256"}

> leader admin POST /api/v1/groups/0/move
> Content-Type: application/json
>
> {"voters":[1,2]}

> leader admin POST /api/v1/groups/0/move
> Content-Type: application/json
>
> {"voters":[1,2,3]}

> leader admin DELETE /api/v1/groups/0

> leader reader GET /api/v1/config/depot/a
> X-Confman-Session: yesterday
