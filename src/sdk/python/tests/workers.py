"""A WSGI application whose workers fail in the way of `$FAILURE` if the pool has the size 2.

As a program, it is a parent like that of Celery: its workers live for 4 s, and leave without a goodbye.
"""

import json
import os
import signal
import time
from wsgiref.types import StartResponse, WSGIEnvironment

import confman

config = confman.live(os.environ["NAMESPACE"])


def fails_by(way: str) -> bool:
    return os.environ.get("FAILURE") == way and config.get()["pool"]["size"] == 2


def post_worker_init(_worker: object) -> None:
    """A hook of gunicorn, before the worker counts as booted."""
    if fails_by("boot"):
        raise RuntimeError("no pool")


def crash() -> None:
    raise RuntimeError("no pool")


def pre_request(worker: object, _request: object) -> None:
    """A hook of gunicorn. It catches the errors of requests, so this one breaks the loop of the worker."""
    if fails_by("crash"):
        vars(worker)["notify"] = crash
    if fails_by("boot"):
        vars(worker)["alive"] = False


def app(_environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    if fails_by("hang"):
        time.sleep(3600)
    if fails_by("kill"):
        os.kill(os.getpid(), signal.SIGKILL)
    start_response("200 OK", [])
    return [json.dumps({"pid": os.getpid(), **config.get()}).encode()]


if __name__ == "__main__":
    while os.fork():
        os.wait()
    time.sleep(4)
    os._exit(0)
