"""What can be wrong with a machine, and what a node on it must still do."""

from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum
from random import Random
from typing import NamedTuple

FOREVER_MS = 10**9
SLOW_SYNC_MS = 600
DAY_S = 86_400


class Knobs(NamedTuple):
    """What shim.c does to a node."""

    clock_s: int = 0
    log_sync_ms: int = 0
    store_sync_ms: int = 0
    accept_ms: int = 0
    lookup_ms: int = 0
    fails_lookups: bool = False
    fails_threads: bool = False


class Damage(Enum):
    HANGS = "hangs"
    MISSING = "is missing"
    GARBAGE = "contains garbage"
    WRONG = "contains another key"


@dataclass(frozen=True)
class Ailment:
    words: str
    # `confman status` must name the node with one of these kinds. Empty if the fault need not be noticed.
    alarms: tuple[str, ...] = ()
    knobs: Knobs = field(default_factory=Knobs)
    file: tuple[str, Damage] | None = None
    stalls_log_reader: bool = False
    # The free space of the disk.
    free_bytes: int | None = None
    descriptors_max: int | None = None
    memory_bytes_max: int | None = None
    # Whether the node must stay current, and go on serving its own clients.
    keeps_up: bool = True
    # Whether the node restarts when the fault has begun, and whether it is stopped before the fault ends.
    restarts: bool = False
    stops: bool = False

    @property
    def may_end_node(self) -> bool:
        """A node that cannot open a file of its log or its store stops itself."""
        return self.descriptors_max is not None


def log_reader(random: Random) -> Ailment:
    """nobody reads the log output of a node"""
    return Ailment("has a stalled log reader", ("log-dropped",), stalls_log_reader=True, stops=random.random() < 0.5)


def clock(random: Random) -> Ailment:
    """a node has a wrong clock, and is asked to lead"""
    days = random.choice([120, 120, 1, -120])
    # In the past, no certificate is valid.
    alarms = ("clocks-differ",) if days > 0 else ("clocks-differ", "port-dead", "unreachable")
    words = f"has a clock that is off by {days:+} days"
    return Ailment(words, alarms, Knobs(clock_s=days * DAY_S), keeps_up=days > 0, restarts=random.random() < 0.6)


def slow_log(random: Random) -> Ailment:
    """each sync of the log of a node takes 600 ms"""
    return Ailment("has a slow log", ("disk-slow",), Knobs(log_sync_ms=SLOW_SYNC_MS))


def hung_log(random: Random) -> Ailment:
    """the syncs of the log of a node hang"""
    return Ailment("has a log that hangs", ("disk-stuck",), Knobs(log_sync_ms=FOREVER_MS), keeps_up=False)


def slow_store(random: Random) -> Ailment:
    """each sync of the store of a node takes 600 ms"""
    return Ailment("has a slow store", knobs=Knobs(store_sync_ms=SLOW_SYNC_MS))


def hung_store(random: Random) -> Ailment:
    """the syncs of the store of a node hang"""
    return Ailment("has a store that hangs", ("store-stuck",), Knobs(store_sync_ms=FOREVER_MS), keeps_up=False)


def full_disk(random: Random) -> Ailment:
    """the disk of a node is full, or nearly full"""
    free_mib = random.choice([0, 20, 50])
    return Ailment(f"has {free_mib} MiB of free disk", ("disk-full",), free_bytes=free_mib << 20, keeps_up=False)


def tight_disk(random: Random) -> Ailment:
    """the disk of a node stays just above its reserve, and a value is erased"""
    free_mib = random.choice([66, 70])
    words = f"has {free_mib} MiB of free disk during an erasure"
    return Ailment(words, ("disk-tight",), free_bytes=free_mib << 20, keeps_up=False, stops=random.random() < 0.5)


def memory(random: Random) -> Ailment:
    """a node gets the largest requests, and is killed if it needs more than 768 MiB"""
    return Ailment("gets large requests under a cap of memory", memory_bytes_max=768 << 20)


def descriptors(random: Random) -> Ailment:
    """a node can open no file and no connection"""
    alarms = ("descriptors-exhausted", "unreachable")
    return Ailment("has no file descriptors", alarms, descriptors_max=3, keeps_up=False)


def threads(random: Random) -> Ailment:
    """a node can start no thread"""
    return Ailment("can start no thread", knobs=Knobs(fails_threads=True))


def dead_port(random: Random) -> Ailment:
    """the HTTP port of a node accepts nothing"""
    return Ailment("accepts no clients", ("port-dead",), Knobs(accept_ms=FOREVER_MS), keeps_up=False)


def slow_resolver(random: Random) -> Ailment:
    """a node restarts, and each look-up of a name takes 5 s"""
    return Ailment("has a slow resolver", knobs=Knobs(lookup_ms=5000), restarts=True)


def resolver(random: Random) -> Ailment:
    """a node restarts, and its resolver hangs or fails"""
    how, knobs = random.choice([("hangs", Knobs(lookup_ms=FOREVER_MS)), ("fails", Knobs(fails_lookups=True))])
    words = f"has a resolver that {how}"
    return Ailment(words, ("resolver-failing",), knobs, keeps_up=False, restarts=True, stops=random.random() < 0.5)


def key_file(random: Random) -> Ailment:
    """a file with master keys, API keys or the key for TLS hangs, is missing or is garbage at a SIGHUP"""
    name = random.choice(["master.key", "node.toml", "tls.key"])
    damage = random.choice([Damage.HANGS, Damage.HANGS, Damage.MISSING, Damage.GARBAGE])
    return Ailment(f"has a {name} that {damage.value}", ("key-file",), file=(name, damage), stops=random.random() < 0.5)


def master_key(random: Random) -> Ailment:
    """a node gets a wrong master key, or restarts without one, and is asked to lead"""
    damage = random.choice([Damage.WRONG, Damage.WRONG, Damage.MISSING, Damage.HANGS])
    words = f"has a master.key that {damage.value}"
    return Ailment(words, ("master-key-missing",), file=("master.key", damage), restarts=damage != Damage.WRONG)


OF_DISKS = (slow_log, hung_log, slow_store, hung_store, full_disk, tight_disk)
OTHERS = (log_reader, clock, memory, descriptors, threads, dead_port, slow_resolver, resolver, key_file, master_key)
AILMENTS: dict[str, Callable[[Random], Ailment]] = {kind.__name__.replace("_", "-"): kind for kind in OF_DISKS + OTHERS}
