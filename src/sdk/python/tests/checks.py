"""What only Python has. `scripts/sdk test language` provides the cluster and the variables."""

import asyncio
import copy
import ctypes
import itertools
import json
import multiprocessing
import os
import pickle
import pprint
import subprocess
import threading
import time
import unittest
from collections.abc import Callable
from decimal import Decimal
from typing import Any, assert_type

from pydantic import BaseModel, Field
from pydantic_settings import BaseSettings

import confman
from confman.pydantic import ConfmanSource

NAMESPACE, SECRET = os.environ["NAMESPACE"], os.environ["SECRET"]
sizes = itertools.count(2)


def command(*words: str) -> Any:
    return json.loads(subprocess.check_output([os.environ["PROGRAM"], *words, "--output", "json"]))


def resize() -> int:
    command("set", NAMESPACE, "pool.size", str(size := next(sizes)))
    return size


def wait(look: Callable[[], object], wanted: object) -> None:
    deadline = time.monotonic() + 100
    while (seen := look()) != wanted:
        assert time.monotonic() < deadline, f"wanted {wanted}, and last saw {seen}"
        time.sleep(0.1)


def instance(name: str) -> Any:
    return next(it for it in command("instances", NAMESPACE)["items"] if it["name"] == name)


class Checks(unittest.TestCase):
    def test_a_snapshot_is_immutable_and_hides_secrets(self) -> None:
        with confman.live(NAMESPACE) as view:
            value = assert_type(view.get(), confman.Snapshot)
            self.assertIs(value, view.get())
            self.assertRaises(TypeError, value["db"]["tokens"][0].update, token="other")
            self.assertIn(SECRET, json.dumps(value))
            view.reject(f"cannot sign in with {SECRET}")
            copies = [copy.deepcopy(value), pickle.loads(pickle.dumps(value))]
            self.assertEqual(copies, [value, value])
            self.assertNotIn(SECRET, pprint.pformat([view, vars(view), view.status(), copies, value["db"]["tokens"]]))

    def test_numbers_keep_their_digits(self) -> None:
        command("set", f"{NAMESPACE}/numbers", "all", "[0.1, 1e3, 0.12345678901234567890]", "--type", "json")
        self.assertEqual(confman.load(f"{NAMESPACE}/numbers")["all"], (0.1, 1000.0, Decimal("0.1234567890123456789")))

    def test_an_error_of_pydantic_names_the_key(self) -> None:
        class Settings(BaseModel):
            db: dict[str, int]

        with self.assertRaises(confman.ConfmanError) as caught:
            assert_type(confman.load(NAMESPACE, parse=Settings.model_validate), Settings)
        self.assertEqual(pickle.loads(pickle.dumps(caught.exception)).key, "db.password")

    def test_the_source_fills_the_fields_that_exist(self) -> None:
        class Settings(BaseSettings):
            connections: dict[str, int] = Field(default={}, validation_alias="POOL")

            @classmethod
            def settings_customise_sources(cls, *_given: Any, **sources: Any) -> tuple[Any, ...]:
                return sources["env_settings"], ConfmanSource(cls, NAMESPACE)

        self.assertEqual({"size": resize()}, Settings().connections)

    def test_callbacks_run_in_the_event_loop(self) -> None:
        async def main() -> None:
            changes: asyncio.Queue[confman.Snapshot] = asyncio.Queue()
            async with await confman.live_async(NAMESPACE) as view:
                view.on_change(changes.put)
                view.on_change(changes.put_nowait)
                await asyncio.to_thread(resize)
                self.assertEqual([await changes.get(), await changes.get()], [await confman.load_async(NAMESPACE)] * 2)

        asyncio.run(main(), debug=True)

    def test_a_blocked_callback_delays_no_update_and_close_ends_all_threads(self) -> None:
        release = threading.Event()
        with confman.live(NAMESPACE) as view:
            view.on_change(lambda _: release.wait())
            for _ in range(2):
                wait(lambda: view.get()["pool"]["size"], resize())
            release.set()
        wait(threading.active_count, 1)

    def test_a_child_gets_callbacks_and_says_goodbye(self) -> None:
        context = multiprocessing.get_context("fork")
        changed: list[int] = []
        with confman.live(NAMESPACE, instance="forks") as view:
            view.on_change(lambda _: changed.append(os.getpid()))
            child = context.Process(target=lambda: wait(lambda: changed, [os.getpid()]))
            child.start()
            wait(lambda: instance("forks")["processes"], 2)
            resize()
            child.join()
            self.assertEqual(child.exitcode, 0)
            wait(lambda: view.get()["pool"]["size"], resize())
        wait(lambda: instance("forks")["status"], "left")

    def test_get_notices_a_fork_without_hooks(self) -> None:
        # Python itself can hang after such a fork if a thread was waiting to run. So the view is closed before.
        with confman.live(NAMESPACE) as view:
            parent = vars(view)["_process"]
        wait(threading.active_count, 1)
        if (child := ctypes.PyDLL(None).fork()) == 0:
            view.get()
            os._exit(vars(view)["_process"] == parent)
        self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_a_fixed_view_runs_parse_and_the_callbacks(self) -> None:
        class Settings(BaseModel):
            pool: dict[str, int]

        async def note(settings: Settings) -> None:
            seen.append(settings.pool)

        seen: list[object] = []
        view = confman.fixed({"pool": {"size": 1}, "pool.idle": 0}, parse=Settings.model_validate)
        self.assertIsInstance(assert_type(view, confman.Fixed[Settings]), confman.Live)
        view.on_change(note)
        view.set("pool.size", 2)
        view.set("pool.size", 2)
        self.assertRaisesRegex(confman.ConfmanError, "pool.idle does not fit", view.set, "pool.idle", "many")
        self.assertEqual(view.get().pool, {"size": 2, "idle": 0})
        view.on_change(lambda _: 1 / 0)
        self.assertRaises(ZeroDivisionError, view.set, {"pool.size": 3})
        self.assertEqual(seen, [{"size": 2, "idle": 0}, {"size": 3}])
        view.record(False)
        view.reject("too large")
        self.assertEqual((view.outcomes, view.status().current), ({"ok": 0, "failed": 1}, False))

    def test_a_hidden_error_keeps_its_type_and_frames(self) -> None:
        def connect(value: confman.Snapshot) -> None:
            raise KeyError(value["db"]["password"])

        with self.assertLogs("confman") as logs, confman.live(NAMESPACE) as view:
            view.on_change(connect)
            resize()
            wait(lambda: len(logs.output), 1)
        self.assertRegex(logs.output[0], r'(?s)KeyError.*checks.py", line \d+, in connect')
        self.assertNotIn(SECRET, logs.output[0])


unittest.main()
