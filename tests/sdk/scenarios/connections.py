"""Keys, certificates, and how a client finds its cluster."""

import json
import secrets

from ..cluster import PORT, READER, Cluster
from ..processes import ended, read_line
from ..trial import SECRET, Trial, scenario, size_of


@scenario()
async def a_start_fails_with_its_cause(t: Trial) -> None:
    # No retry may use up this timeout, and the cache must hide nothing.
    t.env["CONFMAN_TIMEOUT"] = "3600s"
    await (await t.start_current(cache="cache")).end()
    await t.fails("not-found", "mistyped", namespace="mistyped")
    await t.set("password", SECRET, secret=True)
    await t.fails("incomplete refused", "secret", cache="cache")
    t.use_key(SECRET)
    await t.fails("refused", "API key", cache="cache")


@scenario("sdk")
async def an_old_cluster_fails_the_start(t: Trial) -> None:
    for status, slug in [(404, "not-found"), (409, "upgrade-in-progress")]:
        body = json.dumps({"type": f"https://confman/errors/{slug}", "title": slug, "status": status, "detail": ""})
        t.fault(f"HTTP/1.1 {status} No\r\nContent-Type: application/problem+json\r\n\r\n{body}".encode())
        await t.fails("unsupported", "too old", "0.6.0")


@scenario()
async def an_old_node_gives_no_values(t: Trial) -> None:
    client = await t.start_current()
    t.fault("0.4.0")
    await t.fails("unsupported", "too old", "0.6.0")
    t.fault("0.5.0")
    await t.fails("unsupported", "too old", "0.6.0")
    await t.resize(2)
    state = await client.warns("unsupported")
    assert size_of(state["value"]) == 1 and not state["current"], state
    t.fault(None)
    await client.has(2)


@scenario()
async def it_reads_a_rotated_key_from_its_file(t: Trial) -> None:
    t.use_key((await t.cluster.command("key", "create", t.adapter.name, "--grant", "reader"))["secret"])
    await t.cluster.converge()
    client = await t.start_current()
    rotated = await t.cluster.command("key", "rotate", t.adapter.name)
    await t.cluster.converge()
    await t.resize(2)
    assert not (await client.warns("refused"))["current"]
    t.use_key(rotated["secret"])
    await client.has(2)


@scenario("sdk")
async def a_key_file_may_come_from_windows(t: Trial) -> None:
    (t.path / "key").write_text(f"{READER}\n", "utf-8-sig", newline="\r\n")
    await t.value()
    t.use_key(f"{SECRET}\nsecond line")
    await t.fails("invalid", "key")
    t.env["CONFMAN_KEY"] = f"{READER}\r"
    await t.value()


@scenario("sdk")
async def a_file_must_be_utf_8(t: Trial) -> None:
    t.env["CONFMAN_ADDRESS"] = t.proxies[0].url.replace("http", "https")
    for variable, encoding in [("CONFMAN_KEY_FILE", "utf-16"), ("CONFMAN_CA", "utf-16"), ("CONFMAN_FILE", "latin-1")]:
        (t.path / "foreign").write_text(f'{{"Zürich": "{SECRET}"}}', encoding)
        await t.fails("invalid", "foreign", "must be UTF-8", env={variable: "foreign"})


@scenario("sdk")
async def it_finds_a_dev_cluster_and_a_profile(t: Trial) -> None:
    port = 20000 + secrets.randbelow(9000)
    dev = await t.folder.spawn(t.cluster.binary, "dev", "--nodes", 1, "--tls", "--port", port, "--json")
    try:
        ready = json.loads(await read_line(dev))
        t.env = {"CONFMAN_TIMEOUT": "60s"}
        await t.confman("set", t.namespace, "from", "dev")
        assert await t.value() == {"from": "dev"}
        t.use_key(ready["readerKey"])
        options = ["--address", ready["nodes"][0]["url"], "--key-file", "key", "--ca", "confman-data/tls/authority.pem"]
        await t.confman("login", "eu.prod", *options)
        if "no-profiles" in t.adapter.traits:
            # A client that ignored the variable would use another cluster than the commands.
            await t.fails("invalid", "CONFMAN_PROFILE", env={"CONFMAN_PROFILE": "eu.prod"})
            return
        (t.path / "confman-data/dev.json").unlink()
        assert await t.value() == {"from": "dev"}
        # A variable beats the key of a login.
        await t.fails("refused", env={"CONFMAN_KEY": "unknown"})
        t.env["CONFMAN_PROFILE"] = "mistyped"
        await t.fails("invalid", "mistyped")
    finally:
        dev.terminate()
        await ended(dev)


@scenario("sdk")
async def it_says_what_to_do_with_the_profile_of_a_sign_in(t: Trial) -> None:
    (t.path / "confman").mkdir()
    (t.path / "confman/profiles.toml").write_text('[profiles.work]\naddresses = ["http://127.0.0.1:1"]\n')
    t.env = {"XDG_CONFIG_HOME": str(t.path), "CONFMAN_PROFILE": "work"}
    advice = "CONFMAN_KEY_FILE" if "no-profiles" in t.adapter.traits else "confman token"
    await t.fails("invalid", "CONFMAN_ADDRESS", advice)


@scenario("sdk")
async def it_verifies_and_shows_certificates(t: Trial) -> None:
    t.cluster = Cluster(t.cluster.binary, t.folder, 1)
    [host] = t.cluster.hosts
    await t.confman("tls", "new", "--authority", ".", "--host", host, "--client", "shop")
    await t.cluster.create(f"""
        http.tls = {{mode="optional", certificate="{host}.pem", key="{host}.key", clientAuthority="authority.pem"}}
        auth.clientCertificates = [{{subject="shop", principal="shop", role="reader"}}]""")
    await t.connect()
    t.env |= {"CONFMAN_KEY_FILE": "", "CONFMAN_CLIENT_CERT": "shop.pem", "CONFMAN_CLIENT_KEY": "shop.key"}
    t.env["CONFMAN_ADDRESS"] = f"https://{host}:{PORT}"
    await t.fails("unavailable", timeout="1s")
    t.env["CONFMAN_CA"] = "authority.pem"
    assert size_of(await t.value()) == 1
    # The certificate lacks the address of the proxy.
    t.env["CONFMAN_ADDRESS"] = t.proxies[0].url.replace("http", "https")
    await t.fails("unavailable", timeout="1s")


@scenario("sdk", "openssl")
async def it_trusts_an_issuing_authority_like_the_commands(t: Trial) -> None:
    t.cluster = Cluster(t.cluster.binary, t.folder, 1)
    [host] = t.cluster.hosts
    for name, options in {
        "root": "-addext basicConstraints=CA:TRUE",
        "issuing": "-CA root.pem -CAkey root.key -addext basicConstraints=CA:TRUE",
        "node": f"-CA issuing.pem -CAkey issuing.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:{host}",
    }.items():
        new = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name}"
        await t.folder.run(*f"{new} -keyout {name}.key -out {name}.pem {options}".split())
    await t.cluster.create('http.tls = {mode="optional", certificate="node.pem", key="node.key"}')
    await t.connect()
    (t.path / "trusted").mkdir()
    text = f"# Zürich\n{(t.path / 'issuing.pem').read_text()}the end"
    (t.path / "ca").write_text(text, "utf-8", newline="\r\n")
    # An application has no say in the files of the system.
    (t.path / "trusted/ca").write_text(text, "latin-1", newline="\r\n")
    t.env["CONFMAN_ADDRESS"] = f"https://{host}:{PORT}"
    for variable, path in {
        "CONFMAN_CA": "ca",
        "SSL_CERT_FILE": "trusted/ca",
        "SSL_CERT_DIR": "trusted",
    }.items():
        t.env[variable] = path
        await t.confman("get", t.namespace, "pool.size")
        assert await (await t.start()).end("return") == 0
        del t.env[variable]
