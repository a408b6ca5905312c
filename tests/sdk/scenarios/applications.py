"""What is not a part of the contract: frameworks, the recipes of the docs, and the checks of each language."""

import asyncio
import re
import sys
from pathlib import Path

from .. import projects
from ..adapters import SDK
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


def recipe_with(text: str) -> str:
    return projects.recipe("sdk.md", r"\w+", text)


async def counts_requests(t: Trial, host: str, name: str, *lines: str) -> None:
    """Runs a server that responds with the status in the path, and has an error if that is not a number."""
    command = t.adapter.program(name)
    Path(command[-1]).write_text("\n".join(lines))
    server = await t.folder.spawn(*command, env=t.env)
    await until("the server", lambda: http(host, "GET", "/200"), lambda seen: seen[0] == 200)
    for path in ("/200", "/404", "/503", "/error"):
        await http(host, "GET", path)
    await t.reported(outcomes={"ok": 3, "failed": 2})
    server.terminate()
    await t.instance(status="left")


@scenario("python", "frameworks")
async def the_recipes_for_asgi_count_and_say_goodbye(t: Trial) -> None:
    host = own_host()
    await counts_requests(
        t,
        host,
        "asgi",
        "import confman, contextlib, uvicorn; from fastapi import FastAPI, Response",
        f"config = confman.live({t.namespace!r})",
        recipe_with("def lifespan"),
        recipe_with("def asgi"),
        "app.add_middleware(counted)",
        "app.get('/{status}')(lambda status: Response(status_code=int(status)))",
        f"uvicorn.run(app, host={host!r}, port={PORT})",
    )


@scenario("python")
async def the_recipes_for_wsgi_count_and_say_goodbye(t: Trial) -> None:
    host = own_host()
    await counts_requests(
        t,
        host,
        "wsgi",
        "import confman, signal, socket, sys; from wsgiref.simple_server import make_server",
        f"config = confman.live({t.namespace!r})",
        recipe_with("signal.SIGTERM"),
        recipe_with("def wsgi"),
        "def app(environ, start): start('%d Status' % int(environ['PATH_INFO'][1:]), []); return []",
        "socket.getfqdn = str  # The server would ask DNS for its name.",
        f"make_server({host!r}, {PORT}, counted(app)).serve_forever()",
    )


@scenario("node")
async def the_recipes_for_express_count_and_say_goodbye(t: Trial) -> None:
    host = own_host()
    await counts_requests(
        t,
        host,
        "counted",
        "import { live } from 'confman'; import express from 'express';",
        f"const config = await live({t.namespace!r}), app = express();",
        recipe_with("process.on"),
        recipe_with("app.use"),
        "app.get('/:status', (request, response) => response.status(Number(request.params.status)).end());",
        f"app.listen({PORT}, {host!r});",
    )


@scenario("node")
async def bundles_of_both_formats_run(t: Trial) -> None:
    source = Path(t.adapter.program("bundled")[-1])
    source.write_text(
        f"import {{ live }} from 'confman'; live({t.namespace!r}).then(it => console.log(it.get().pool));"
    )
    for kind, file in {"esm": "bundle.mjs", "cjs": "bundle.cjs"}.items():
        options = f"--bundle --minify --platform=node --format={kind} --outfile={file}"
        await t.folder.run(SDK / "node/node_modules/.bin/esbuild", source, *options.split())
        assert await t.folder.run("node", file, env={**t.env, "CONFMAN_INSTANCE": kind}) == "{ size: 1 }\n"
        await t.reported(name=kind, leaving=True)
