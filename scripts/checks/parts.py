"""The parts of the tests, in their tiers. Cheap ones come first. `$TARGET` is the folder in which cargo builds."""

from checks.runner import Lane, Part, Verdict

SKIPPED = Verdict.SKIPPED
COMPUTE = Lane.COMPUTE

RELEASE = '"$TARGET/release/confman"'
WITH_RELEASE = f"export CONFMAN_BIN={RELEASE};"
QUICK_SIM = '"$TARGET/debug/examples/sim"'
# The optimised simulator has all planted bugs. They are off unless a run switches one on.
SIM = '"$PWD/target/planted/release/examples/sim"'
# At a low priority, a run can wait long for a processor.
PATIENT = "--limit-s 1800"
# At least 200 s of CPU. They are fixed, so that a commit has one verdict. Advance them with each piece of work.
PLAIN_SEEDS = "--from 117400 --seeds 100"

BUILDS = [
    Part("build", "the unoptimised program, simulator and tests", "scripts/rust-tests build", lane=COMPUTE),
    Part(
        "build-release",
        "the product alone, as cargo install builds it",
        "cargo build -q --release --locked",
        lane=COMPUTE,
    ),
    Part("build-planted", "the optimised simulator with its planted bugs", "scripts/sim-mutants --build", lane=COMPUTE),
]

# The same seeds and cases in every run: one commit, one verdict.
QUICK = [
    Part("tidy", "the rules of the source", "scripts/rust-tests tidy"),
    Part("bugs-apply", "each planted bug finds the text that it replaces", "scripts/sim-mutants --check"),
    Part("limits", "limits can be lowered in any crate", "scripts/rust-tests run limits", "build"),
    Part("unit", "the unit tests of all crates, and the pinned bytes", "scripts/rust-tests unit", "build"),
    Part("black-box", "each area on real nodes, and the data of the releases", "scripts/rust-tests quick", "build"),
    Part("seeds", "some simulated clusters", f"{QUICK_SIM} swarm --from 3 --seeds 3 {PATIENT}", "build", COMPUTE),
    Part("twin", "one seed in two processes", f"{QUICK_SIM} twin --seed 42 {PATIENT}", "build", COMPUTE),
]

REST = [
    Part("format", "rustfmt", "cargo fmt --all --check"),
    Part(
        "fuzz-lock",
        "the Cargo.lock of the fuzz targets",
        "cargo metadata -q --locked --format-version 1 --manifest-path tests/fuzz/Cargo.toml >/dev/null",
    ),
    Part("clippy", "all Rust code, without a warning", "scripts/rust-tests lints", "build"),
    Part("install", "cargo install --git finds one program", "scripts/can-install", exit_3=SKIPPED),
    Part("scripts", "the tests of the scripts", "python3 -B -m unittest discover tests/scripts"),
    Part("scripts-lint", "shellcheck, ruff, mypy, except for lint-exempt.txt", "scripts/lint", exit_3=SKIPPED),
    Part("licences", "licences, sources and versions of dependencies", "scripts/deny rules", exit_3=SKIPPED),
    Part("yanked", "no dependency is yanked", "scripts/deny yanked", exit_3=SKIPPED),
    # The database is on GitHub, which CI cannot reach.
    Part("advisories", "known vulnerabilities (RustSec)", "scripts/deny advisories", exit_3=Verdict.UNKNOWN),
    Part("console-lint", "prettier, eslint, tsc, and the bundle", "scripts/console lint", exit_3=SKIPPED),
    Part("sdk-lint", "the linters of all languages", "scripts/sdk lint", exit_3=SKIPPED),
    Part("clients-lint", "Error Prone, go vet, staticcheck, mypy", "scripts/clients lint", exit_3=SKIPPED),
    # The part `sdk` uses the same build.
    Part(
        "client-alone",
        "the feature client, without the others",
        "cargo build -q --locked --no-default-features --features client --target-dir target/client",
    ),
    Part("host", "the contract of the host's traits", "scripts/rust-tests run host_contract", "build"),
    Part("fuzz-seeds", "the fuzz targets on their seeds", "scripts/rust-tests run fuzz_seeds", "build"),
    Part("rust-docs", "the examples and links of rustdoc", "scripts/rust-tests docs", "build"),
    Part(
        "chaos",
        "a minute of network faults and kills",
        f"scripts/chaos --binary {RELEASE} --seed 8 --time 1m --kinds networks",
        "build-release",
        Lane.WAITING,
        SKIPPED,
    ),
    Part("packages", "Debian, containers, Kubernetes", f"scripts/dist --check --binary {RELEASE}", "build-release"),
    Part(
        "strace",
        "the sync comes before the response",
        "command -v strace && scripts/strace-sync --can-trace || { echo strace cannot trace here; exit 3; };"
        f"scripts/strace-sync --binary {RELEASE}",
        "build-release",
        exit_3=SKIPPED,
    ),
    Part(
        "openapi",
        "a live cluster against its document, with Schemathesis",
        "scripts/contract --installed || { echo Schemathesis is missing: scripts/contract --install; exit 3; };"
        f"scripts/contract --binary {RELEASE}",
        "build-release",
        exit_3=SKIPPED,
    ),
    Part(
        "openapi-client", "a generated client", f"scripts/generated-client {RELEASE}", "build-release", exit_3=SKIPPED
    ),
    Part("console", "tests in a browser", f"{WITH_RELEASE} scripts/console test", "build-release", exit_3=SKIPPED),
    Part("sdk-unit", "go test -race, JUnit", f"{WITH_RELEASE} scripts/sdk unit", "build-release", exit_3=SKIPPED),
    Part(
        "clients", "those of Spring and Consul", f"{WITH_RELEASE} scripts/clients test", "build-release", exit_3=SKIPPED
    ),
    Part("sdk", "the contract of five clients", f"{WITH_RELEASE} scripts/sdk test", "build-release", exit_3=SKIPPED),
    Part(
        "black-box-rest", "the other tests on real nodes", f"{WITH_RELEASE} scripts/rust-tests rest", "build build-release"
    ),
    Part(
        "simulator",
        "its commands and hosts, and a run's page in a browser",
        f"{WITH_RELEASE} CONFMAN_SIM={SIM} scripts/rust-tests run all",
        "build build-release build-planted",
    ),
    Part(
        "twins",
        "seeds in two processes, one with splits and moves",
        f"{SIM} twin --seed {10**15 + 42} {PATIENT}; {SIM} twin --seed 43 --seeds 4 {PATIENT}",
        "build-planted",
        COMPUTE,
    ),
    Part(
        "same-trace",
        "make sim repeats a run of the optimised simulator",
        f"{QUICK_SIM} run --seed 42 {PATIENT} --trace target/quick.trace;"
        f"{SIM} run --seed 42 {PATIENT} --trace target/optimised.trace; cmp target/quick.trace target/optimised.trace",
        "build build-planted",
        COMPUTE,
    ),
    Part(
        "bugs",
        "three planted bugs are caught",
        "LIMIT_S=1800 scripts/sim-mutants --no-build "
        "ack-before-sync groups-sealed-rows-take-writes silent-member-keeps-the-first-level",
        "build-planted",
        COMPUTE,
    ),
    Part(
        "regressions",
        "the schedules of past failures",
        "printf '%s\\n' sim-tests/regressions/*.json |"
        f'xargs -n 1 -P "$(getconf _NPROCESSORS_ONLN)" {SIM} run {PATIENT} --schedule',
        "build-planted",
        COMPUTE,
    ),
    Part(
        "corpus",
        "what seeds rarely draw",
        f"{SIM} search --corpus sim-tests/corpus.jsonl --runs 0 {PATIENT}",
        "build-planted",
        COMPUTE,
    ),
    Part("plain-seeds", "seeds with all kinds of faults", f"{SIM} swarm {PLAIN_SEEDS} {PATIENT}", "build-planted", COMPUTE),
    Part(
        "alone", "tests that need the machine", f"{WITH_RELEASE} scripts/rust-tests alone", "build build-release", Lane.ALONE
    ),
]

NIGHT = [
    Part("platforms", "the client for Windows, the program for macOS", "scripts/platforms", exit_3=SKIPPED),
    Part(
        "properties",
        "property tests with fresh cases",
        'export PROPTEST_RNG_SEED=$RANDOM; echo "PROPTEST_RNG_SEED=$PROPTEST_RNG_SEED"; PROPTEST_CASES=512 scripts/rust-tests unit',
        "build",
    ),
    Part("memory", "the largest requests, files and templates", f"scripts/memory {RELEASE}", "build-release"),
    Part(
        "kubernetes",
        "the chart on a real API server",
        f"scripts/kubernetes --binary {RELEASE}",
        "build-release",
        exit_3=SKIPPED,
    ),
    Part(
        "sdk-all", "also the slow scenarios", f"{WITH_RELEASE} scripts/sdk test --all", "build-release", exit_3=SKIPPED
    ),
    Part(
        "sdk-released",
        "the Python and Go SDKs of the last release",
        f"{WITH_RELEASE} scripts/sdk released",
        "build-release",
        exit_3=SKIPPED,
    ),
    Part(
        "spring-boot-4",
        "the starter and Spring's clients",
        f"{WITH_RELEASE} export SPRING_BOOT=4.2.1; scripts/sdk unit; scripts/sdk test --client spring; scripts/clients test",
        "build-release",
        exit_3=SKIPPED,
    ),
    Part("fresh-seeds", "200 new seeds", f"{SIM} swarm --fresh --seeds 200 {PATIENT}", "build-planted", COMPUTE),
    Part(
        "all-bugs", "all planted bugs are caught", "TIME=5m scripts/sim-mutants --no-build", "build-planted", Lane.ALONE
    ),
    Part("fuzz", "each target, for FUZZ seconds", 'scripts/fuzz "${FUZZ:-300}"', lane=Lane.ALONE),
    Part(
        "search",
        "a search with a fresh seed, for TIME",
        f'SIM={SIM} scripts/sim-night "${{TIME:-1h}}"',
        "build-planted",
        Lane.ALONE,
    ),
    Part(
        "long-chaos",
        "all faults and sick machines, for TIME",
        f'scripts/chaos --binary {RELEASE} --time "${{TIME:-1h}}"',
        "build-release",
        Lane.ALONE,
        SKIPPED,
    ),
    Part(
        "soak",
        "one cluster under each fault in turn, for TIME",
        f'scripts/chaos --binary {RELEASE} --soak --time "${{TIME:-1h}}"',
        "build-release",
        Lane.ALONE,
        SKIPPED,
    ),
]

CHECK = [
    *(part for part in QUICK + REST if part.name in ("tidy", "bugs-apply", "format", "fuzz-lock")),
    Part(
        "changed", "clippy, and the unit tests of the crates that have changed", "scripts/rust-tests changed", lane=COMPUTE
    ),
]

TIERS = {"check": CHECK, "quick": QUICK, "rest": REST, "night": NIGHT}
