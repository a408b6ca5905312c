"""The programs and commands that the manual has for Go, Java and Spring Boot."""

import asyncio
import re
from dataclasses import replace
from pathlib import Path

from .. import projects
from ..adapters import JAVA, JAVAC
from ..cluster import PORT, http, own_host
from ..processes import ended, read_line, until
from ..service import STARTS, Service
from ..trial import Trial, scenario


def program(t: Trial, page: str, language: str, text: str) -> str:
    return projects.recipe(page, language, text).replace("shop/prod", t.namespace)


async def prints_sizes(t: Trial, *command: object) -> None:
    process = await t.folder.spawn(*command, env=t.env)
    assert await read_line(process) == "1"
    await t.resize(2)
    assert await read_line(process) == "new size: 2"
    process.terminate()
    await t.reported(leaving=True)


async def serves_sizes(t: Trial, host: str, *command: object) -> None:
    async with STARTS[t.adapter.name]:
        process = await t.folder.spawn(*command, env=t.env)
        await until("the server", lambda: http(host, "GET", "/"), lambda seen: seen == (200, 1))
    await t.set("pool.size", "20")
    await until("the new size", lambda: http(host, "GET", "/"), lambda seen: seen == (200, 20))
    await t.resize(0)
    await t.instance(status="rejected")
    assert await http(host, "GET", "/") == (200, 20)
    process.terminate()
    await ended(process)
    await t.reported(leaving=True)


async def build_go(t: Trial, files: dict[str, str]) -> Path:
    """Builds and tests a program in the module of the adapter."""
    folder = Path(t.adapter.command[0]).parents[1] / t.path.name
    folder.mkdir()
    for name, text in files.items():
        (folder / name).write_text(text)
    await asyncio.to_thread(projects.shell, "go build -o program; go test -vet=off", folder, projects.GO_ENV)
    return folder / "program"


@scenario("go")
async def the_service_and_the_test_of_the_go_guide_run(t: Trial) -> None:
    source = program(t, "sdk-go.md", "go", "package main")
    imports = 'package main\nimport ("net/http/httptest"; "testing"; "confman.invalid/confman")\n'
    test = imports + program(t, "sdk-go.md", "go", "func Test")
    host = own_host()
    await t.set("listen", f"{host}:{PORT}")
    await serves_sizes(t, host, await build_go(t, {"main.go": source, "main_test.go": test}))


@scenario("go")
async def the_go_recipe_of_connect_runs(t: Trial) -> None:
    await prints_sizes(t, await build_go(t, {"main.go": program(t, "connect.md", "go", "confman.Live")}))


async def compile_java(t: Trial, source: str, class_path: str) -> list[str]:
    """Returns the command, without the class."""
    [name] = re.findall(r"public class (\w+)", source)
    (t.path / f"{name}.java").write_text(source)
    await t.folder.run(*JAVAC, "-cp", class_path, "-d", "classes", f"{name}.java")
    return [*JAVA, "-cp", f"{class_path}:classes"]


@scenario("java")
async def the_program_of_the_java_guide_runs(t: Trial) -> None:
    class_path = t.adapter.command[-2]
    java = await compile_java(t, program(t, "sdk-java.md", "java", "void main"), class_path)
    await prints_sizes(t, *java, "Shop")


async def compile_spring(t: Trial) -> list[str]:
    libraries = Path(t.adapter.service[-1]).with_name("lib")
    return await compile_java(t, program(t, "sdk-spring.md", "java", "void main"), f"{libraries}/*")


@scenario("spring")
async def the_service_of_the_spring_guide_compiles(t: Trial) -> None:
    await compile_spring(t)


@scenario("spring", "slow")
async def the_service_of_the_spring_guide_runs(t: Trial) -> None:
    java = await compile_spring(t)
    (t.path / "application.properties").write_text(program(t, "sdk-spring.md", "properties", "import=confman:"))
    host = own_host()
    await serves_sizes(t, host, *java, "shop.Shop", f"--server.address={host}", f"--server.port={PORT}")


async def follows_a_change(t: Trial, command: list[str]) -> None:
    t.adapter = replace(t.adapter, service=command)
    service = await Service.start(t)
    await t.resize(3)
    await service.has(3)


@scenario("go")
async def the_go_service_is_built_from_a_git_url(t: Trial) -> None:
    url = await asyncio.to_thread(projects.git_repository, t.path / "repository", "go")
    programs = await asyncio.to_thread(projects.build_go, t.path / "project", url)
    await follows_a_change(t, [f"{programs}/shop"])


@scenario("spring", "slow")
async def the_spring_service_is_built_from_a_git_url(t: Trial) -> None:
    url = await asyncio.to_thread(projects.git_repository, t.path / "repository", "java")
    jar = await asyncio.to_thread(projects.build_spring, t.path / "project", url)
    await follows_a_change(t, [*JAVA, "-jar", str(jar)])
