"""`CONFMAN_FILE`, with the files that the commands write."""

import json

from ..cluster import ADMIN
from ..trial import SECRET, Trial, scenario


@scenario("sdk")
async def a_file_gives_the_values_of_the_cluster(t: Trial) -> None:
    t.use_key(ADMIN)
    await t.set("text", 'ä "}{"\n\u2028')
    await t.set("digits", "10")
    await t.set("db.password", SECRET, secret=True)
    await t.set("db.more", '{"a.b": [9007199254740993, 0.1, null], "": {}, "__proto__": true}', "json")
    await t.set("other", "namespace", suffix="-other")
    wanted = await t.value()
    lines = await t.confman("export", t.namespace, f"{t.namespace}-other", "--reveal")
    flat = await t.confman("render", "--namespace", t.namespace, "--format", "json", "--out", "-")
    nested = await t.confman("export", t.namespace, "--reveal", "--format", "json", "--nested")
    pretty = "\n".join(json.dumps(json.loads(line), indent=2) for line in lines.strip().split("\n"))
    t.env = {"CONFMAN_FILE": "saved"}
    for text, encoding in [(lines, "utf-8-sig"), (pretty, "utf-8"), (flat, "utf-8-sig"), (nested, "utf-8")]:
        (t.path / "saved").write_text(text, encoding, newline="\r\n")
        assert await t.value(cache="cache") == wanted
    assert await t.value(load=True, prefix="pool.") == {"pool": {"size": 1}}
    assert not (t.path / "cache").exists()
    (t.path / "saved").write_text(lines.replace('"value":"1"', '"value":"0"'))
    await t.fails("misfit")
    await t.fails("not-found", t.namespace, namespace="mistyped")


@scenario("sdk")
async def a_wrong_file_fails_the_start(t: Trial) -> None:
    t.env["CONFMAN_FILE"] = "saved"
    await t.fails("invalid", "saved")
    for text in ["", f"PASSWORD={SECRET}", f'{{"password": "{SECRET}", ']:
        (t.path / "saved").write_text(text)
        await t.fails("invalid", "--format json")
