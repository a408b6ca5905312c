"""The ways in which a JVM ends, and the private keys that the JDK cannot read by itself."""

import signal
from asyncio.subprocess import Process

from ..cluster import PORT, Cluster
from ..processes import ended, read_line, until
from ..trial import Trial, scenario, size_of

# The ways of java/Ends.java, each with its exit code, and the reports from the first one that names an end.
ENDS: dict[str, tuple[int, list[str]]] = {
    "handler-before": (7, ["crashed"]),
    "handler-after": (7, ["crashed"]),
    "throw-after-close": (1, ["leaving", "crashed"]),
    "devtools": (1, ["leaving"]),
    "exit": (1, []),
    "exit-after-close": (1, ["leaving", "neither"]),
    "exit-with-closing-hook": (1, []),
    "worker-fails": (0, ["leaving"]),
    "last-thread-fails": (0, ["crashed"]),
}


async def launch(t: Trial, way: str) -> Process:
    # A job in the background inherits an ignored SIGINT.
    command = ["env", "--default-signal=INT", *t.adapter.program("ends"), t.namespace, way]
    return await t.folder.spawn(*command, env={**t.env, "CONFMAN_INSTANCE": way})


async def reports_ends(t: Trial, way: str, wanted: list[str]) -> None:
    """Looks at the first process of the instance. A report that goes to several nodes counts once."""

    async def look() -> list[str]:
        reports = [it for it in await t.reports() if it["name"] == way]
        ends = ["neither"]
        for report in reports:
            end = next((name for name in ("leaving", "crashed") if report.get(name)), "neither")
            if report["process"] == reports[0]["process"] and end != ends[-1]:
                ends.append(end)
        return ends[1:]

    await t.reported(name=way)
    await until(f"{wanted} after {way}", look, lambda ends: ends == wanted)


@scenario("java")
async def no_failure_of_a_jvm_looks_like_a_clean_end(t: Trial) -> None:
    for way, (code, wanted) in ENDS.items():
        assert await ended(await launch(t, way)) == code, way
        await reports_ends(t, way, wanted)
    # Each failure without a handler is printed once, as usual.
    assert t.folder.stderr().count('" java.lang.IllegalStateException: planned failure') == 3


@scenario("java")
async def a_jvm_says_goodbye_if_a_signal_makes_main_fail(t: Trial) -> None:
    process = await launch(t, "signal-fails-main")
    await read_line(process)
    process.send_signal(signal.SIGINT)
    await ended(process)
    await reports_ends(t, "signal-fails-main", ["leaving"])
    assert 'Exception in thread "main"' in t.folder.stderr()


@scenario("java")
async def a_jvm_that_outlives_main_reports_the_crash_and_goes_on(t: Trial) -> None:
    process = await launch(t, "outlive-main")
    await read_line(process)
    await t.resize(2)
    assert await read_line(process) == "2"
    await until("a second process", t.reports, lambda seen: len({it["process"] for it in seen}) == 2)
    process.terminate()
    await t.reported(leaving=True)
    await reports_ends(t, "outlive-main", ["crashed"])


@scenario("java", "openssl")
async def a_jvm_reads_the_private_keys_of_openssl(t: Trial) -> None:
    t.cluster = Cluster(t.cluster.binary, t.folder, 1)
    [host] = t.cluster.hosts
    await t.confman("tls", "new", "--authority", ".", "--host", host)
    await t.cluster.create(f"""
        http.tls = {{mode="optional", certificate="{host}.pem", key="{host}.key", clientAuthority="authority.pem"}}
        auth.clientCertificates = [{{subject="shop", principal="shop", role="reader"}}]""")
    await t.connect()
    t.env |= {"CONFMAN_ADDRESS": f"https://{host}:{PORT}", "CONFMAN_CA": "authority.pem"}
    t.env |= {"CONFMAN_KEY_FILE": "", "CONFMAN_CLIENT_CERT": "both.pem"}
    sign = "req -x509 -key shop.key -subj /CN=shop -CA authority.pem -CAkey authority.key"
    for generate in ["genrsa -traditional", "ecparam -genkey -name secp384r1", "genpkey -algorithm ed25519"]:
        key = await t.folder.run("openssl", *generate.split())
        (t.path / "shop.key").write_text(key)
        certificate = await t.folder.run("openssl", *sign.split(), "-addext", "basicConstraints=CA:FALSE")
        (t.path / "both.pem").write_text(key + certificate, "utf-8-sig", newline="\r\n")
        assert size_of(await t.value(load=True)) == 1, generate
