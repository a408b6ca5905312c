# Everything that people and CI run. `make help` lists it.
.DEFAULT_GOAL := help
SHELL := /bin/bash
.PHONY: help check fix test test-all night contract deny dist fuzz chaos dev bench profile
.PHONY: sim sim-twin sim-swarm sim-shrink sim-explain sim-mutants sim-score sim-coverage sim-search sim-night

SEED ?= 1
SEEDS ?= 200
# The build of the simulator. `dev` is that of `make test`, `sim` is optimised, and `swarm` is the slowest to build.
PROFILE = sim
sim sim-twin sim-explain: PROFILE = dev
fuzz: TIME ?= 60
chaos: TIME ?= 5m
sim-search: TIME ?= 10m
sim-night: TIME ?= 8h
# A run comes from a seed, or from a schedule file: make sim SCHEDULE=sim-tests/regressions/NAME.json
NAME = $(if $(SCHEDULE),$(basename $(notdir $(SCHEDULE))),seed-$(SEED))
ORIGIN = $(if $(SCHEDULE),--schedule $(SCHEDULE),--seed $(SEED)$(if $(SCENE), --scene $(SCENE)))
# The goal reaches the program through the environment, so that neither make nor the shell expands a part of it.
override GOAL := $(value GOAL)
export GOAL
SOUGHT = $(if $(GOAL),--goal="$$GOAL")
SEARCHED = $(if $(SCHEDULE),--schedule $(SCHEDULE),--corpus sim-tests/corpus.jsonl)
CHANGED = $(if $(SINCE),--since '$(SINCE)')
SIM_BUILD_dev = $(DEV_BUILD) --example sim
SIM_BUILD_sim = scripts/cargo sim
SIM_BUILD_swarm = scripts/cargo swarm
SIM_BUILD = $(or $(SIM_BUILD_$(PROFILE)),$(error PROFILE must be dev, sim or swarm))
SIM_dev = "$(TARGET)/debug/examples/sim"
SIM_sim = target/sim/release/examples/sim
SIM_swarm = target/swarm/swarm/examples/sim
SIM = $(SIM_$(PROFILE))

# With any test among its targets, cargo selects the features of all tests. So `make test` reuses all of this build.
# The variables are those of scripts/checks/builds.py.
DEV_BUILD = CARGO_INCREMENTAL=$${CARGO_INCREMENTAL:-0} $(if $(RUSTFLAGS),RUSTFLAGS="$$RUSTFLAGS --cfg madsim" )cargo build --locked --workspace --test tidy

# Where cargo builds, which the environment or a configuration of cargo's may have elsewhere.
TARGET = $(shell cargo metadata --no-deps --format-version 1 | sed 's/.*"target_directory":"\([^"]*\)".*/\1/')

help: ## List what there is
	@echo "make <target>:"
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

check: ## Before a commit: format, tidy, clippy, and the unit tests of the crates that cargo compiles again
	@scripts/test check

fix: ## Rewrite files: format, and what clippy can mend by itself
	cargo fmt --all
	cargo clippy --locked --fix --allow-dirty --allow-staged --workspace --all-targets

test: ## Unit tests, each area on real nodes, and some seeds. One part: scripts/test --list
	@CONFMAN_NO_SKIPS=1 scripts/test quick

test-all: ## All that CI runs. It lists what it skips for a missing tool; .ci/run installs them
	@scripts/test quick rest

night: ## Fresh seeds, all planted bugs, long chaos, fuzzing, other platforms: make night [TIME=1h] [FUZZ=300]
	@scripts/test night

deny: ## Licences, sources, yanked versions and known vulnerabilities of all that is built in (needs cargo-deny)
	@scripts/deny

dist: ## The release in target/dist: program, static program, Debian package, containers, Kubernetes, SDKs, SBOMs, checksums
	@scripts/dist $(ARGS)

contract: ## A live cluster against its own OpenAPI document, with Schemathesis (scripts/contract --install gets it)
	cargo build --release --locked
	@scripts/contract --binary "$(TARGET)/release/confman" $(ARGS)

fuzz: ## Fuzz frames, log records, snapshots, requests and imports, each for: make fuzz [TIME=60] [TARGETS="frames ..."]
	@scripts/fuzz $(TIME) $(TARGETS)

chaos: ## Real nodes with bad networks and sick machines, by default with a fresh seed: make chaos [SEED=42] [TIME=1h]
	cargo build --release --locked
	@scripts/chaos --binary "$(TARGET)/release/confman" --time $(TIME) $(if $(filter file,$(origin SEED)),,--seed $(SEED)) $(ARGS)

dev: ## Three real nodes on this machine, with keys and a curl to copy; the program is not optimised
	$(DEV_BUILD) --bin confman
	@"$(TARGET)/debug/confman" dev $(ARGS)

bench: ## Confman beside etcd, and under a fleet of clients: make bench [ARGS="--rounds 5 --only GET"] [ETCD=/path/to/etcd]
ifneq ($(findstring counts,$(ARGS)),)
	cargo build --release --locked
	@scripts/bench --binary "$(TARGET)/release/confman" --rounds 3 $(ARGS)
else
	flags=$$(scripts/pgo) && RUSTFLAGS=$$flags cargo build --profile full --locked
	@scripts/bench --binary "$(TARGET)/full/confman" $(ARGS)
endif

profile: ## Where a leader under load spends its time, as a flame graph: make profile [ARGS="--writes 100"]
	CARGO_TARGET_DIR=target/profile RUSTFLAGS="-C force-frame-pointers=yes" cargo build --profile full --locked
	@scripts/profile --binary target/profile/full/confman $(ARGS)

sim: ## One simulated run: make sim SEED=42, SCHEDULE=FILE or SCENE=NAME; more with GOAL='text' and ARGS="--logs --all-laws --trace FILE"
	@$(SIM_BUILD)
	@$(SIM) run $(ORIGIN) $(SOUGHT) $(ARGS)

sim-twin: ## One seed in two processes, traces compared byte for byte: make sim-twin SEED=42
	@$(SIM_BUILD)
	@$(SIM) twin $(ORIGIN) $(ARGS)

sim-swarm: ## Many seeds, a process each, on all cores: make sim-swarm SEEDS=200 [ARGS="--fresh --time-budget 10m"]
	@$(SIM_BUILD)
	@$(SIM) swarm --seeds $(SEEDS) $(ARGS)

sim-search: ## Keep and vary the schedules that reach something new: make sim-search [TIME=10m or RUNS=500] [SEED=42] [SCHEDULE=FILE] [GOAL='text']
	@$(SIM_BUILD)
	@$(SIM) search $(SEARCHED) $(SOUGHT) --seed $(SEED) $(if $(RUNS),--runs $(RUNS),--time-budget $(TIME)) $(ARGS)

sim-shrink: ## The smallest schedule that still breaks the same law, or reaches a goal: make sim-shrink SEED=42, or SCHEDULE=FILE [GOAL='text']
	@$(SIM_BUILD)
	@$(SIM) shrink $(ORIGIN) $(SOUGHT) $(ARGS)

sim-explain: ## A run as a page to be read in a browser: make sim-explain SEED=42, or SCHEDULE=FILE
	@$(SIM_BUILD)
	@$(SIM) explain $(ORIGIN) --out target/$(NAME).html $(ARGS)

sim-mutants: ## Planted bugs: the simulator must catch every one: make sim-mutants [MUTANTS="name ..."]
	@scripts/sim-mutants $(MUTANTS)

sim-score: ## Which mechanical mutants the corpus and seeds catch: make sim-score [SINCE=COMMIT] [ARGS="--mutants 50 --sample 2"]
	@scripts/sim-score $(CHANGED) $(ARGS)

sim-coverage: ## The lines of the product that no seed runs (needs llvm-tools): make sim-coverage [ARGS="--seeds 100"]
	@scripts/sim-coverage $(ARGS)

sim-night: ## A search with a fresh seed, failures shrunk and kept: make sim-night [TIME=8h]
	@$(SIM_BUILD)
	@SIM=$(SIM) scripts/sim-night $(TIME)
