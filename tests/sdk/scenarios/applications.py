"""What is not a part of the contract: frameworks, the recipes of the docs, and the checks of each language."""

import asyncio
import re
import sys
from pathlib import Path

from ..cluster import ADMIN, PORT, http, own_host
from ..processes import ROOT, ended, read_line, until
from ..trial import SECRET, Trial, scenario


@scenario("frameworks")
async def each_worker_of_a_web_server_follows(t: Trial) -> None:
    t.namespace, host = "shop/prod", own_host()
    await t.own_cluster(3)
    command, workers, processes = [*t.adapter.program("shop"), host, str(PORT)], 1, 1
    if t.adapter.name == "python":
        options = f"--preload --workers 4 --timeout 0 --worker-class uvicorn_worker.UvicornWorker --bind {host}:{PORT}"
        t.env["PYTHONPATH"] = str(Path(t.adapter.command[-1]).parent)
        command, workers, processes = [sys.executable, "-m", "gunicorn", *options.split(), "shop:app"], 4, 5
    server = await t.folder.spawn(*command, env=t.env)

    async def all_serve(size: int) -> None:
        sizes = {}

        async def look() -> list[int]:
            responses = await asyncio.gather(*(http(host, "GET", "/") for _ in range(2 * workers)))
            sizes.update({body["pid"]: body["size"] for status, body in responses if status == 200})
            return list(sizes.values())

        await t.instance(status="current", processes=processes)
        await until(f"{size} from each worker", look, lambda seen: seen == [size] * workers)

    await all_serve(1)
    await t.cluster.kill(await t.cluster.leader())
    await t.resize(2)
    await all_serve(2)
    await t.change_is(await t.roll_out(0, "100%:1h"), "draft")
    await all_serve(2)
    server.terminate()
    assert await ended(server) == 0
    await t.instance(status="left")


@scenario("frameworks")
async def the_recipe_of_the_docs_runs(t: Trial) -> None:
    language, command = "python" if t.adapter.name == "python" else "ts", t.adapter.program("recipe")
    recipe = re.findall(f"```{language}\n(.*?)```", (ROOT / "src/docs/connect.md").read_text(), re.DOTALL)[0]
    wait = "input()" if language == "python" else "process.stdin.resume();"
    Path(command[-1]).write_text(recipe.replace("shop/prod", t.namespace) + wait)
    process = await t.folder.spawn(*command, env=t.env)
    assert await read_line(process) == "1"
    await t.resize(2)
    assert await read_line(process) == "new size: 2"


@scenario("frameworks")
async def the_checks_of_the_language_pass(t: Trial) -> None:
    t.use_key(ADMIN)
    await t.set("db.password", SECRET, secret=True)
    await t.set("db.tokens", f'[{{"token": "{SECRET}"}}]', "json", secret=True)
    env = {**t.env, "NAMESPACE": t.namespace, "SECRET": SECRET, "PROGRAM": str(t.cluster.binary)}
    await t.folder.run(*t.adapter.program("checks"), env=env)
