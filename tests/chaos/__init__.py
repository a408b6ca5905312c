"""Real nodes in network namespaces, under seeded faults. All times are seconds of `time.monotonic`.

`faults` draws what goes wrong, and `rounds` applies it to a `cluster` and its `network`. The clients of `workload` record
a `history`, which the pure functions of `safety` and `liveness` check. A `machine` can also get `ailments`. Then
an `examination` holds the cluster to the laws of `health`.
"""
