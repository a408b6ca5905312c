"""The adapter for the contract: see src/docs/sdk-contract.md."""

import json
import sys
import time
import traceback
from typing import Any

import confman


def parse(values: dict[str, Any]) -> dict[str, Any]:
    if values.get("pool", {}).get("size", 1) < 1:
        raise ValueError(f"refused by parse: {values}")
    return values


def fail(value: object) -> None:
    raise RuntimeError(value)


def skip(seconds: float) -> None:
    now = time.monotonic
    time.monotonic = lambda: now() + seconds


def shown(error: confman.ConfmanError) -> dict[str, str]:
    return {"kind": error.kind, "message": "".join(traceback.format_exception(error)) + repr(error.__context__)}


def serve(options: dict[str, Any]) -> None:
    changes: list[object] = []
    errors: list[object] = []
    throws, options["cache_secrets"] = options.pop("throws", False), options.pop("cacheSecrets", False)
    options["restart_keys"] = options.pop("restartKeys", [])
    if options.pop("load", False):
        print(json.dumps({"value": confman.load(parse=parse, **options)}))
        return
    view = confman.live(parse=parse, on_error=lambda error: errors.append(shown(error)), **options)
    if throws:
        view.on_change(fail)
    view.on_change(changes.append)
    while True:
        state = {"current": view.status().current, "needsRestart": view.needs_restart(), "value": view.get()}
        print(json.dumps({**state, "changes": changes, "errors": errors}))
        match json.loads(input()):
            case {"do": "reject", "reason": reason}:
                view.reject(reason)
            case {"do": "record", "ok": ok, "failed": failed}:
                for outcome in [True] * ok + [False] * failed:
                    view.record(outcome)
            case {"do": "skip", "seconds": seconds}:
                skip(seconds)
            case {"do": "crash"}:
                fail("crash")
            case {"do": "close"}:
                view.close()
                return
            case {"do": "return"}:
                return


try:
    serve(json.loads(sys.argv[1]))
except confman.ConfmanError as failure:
    print(json.dumps({"error": shown(failure)}))
