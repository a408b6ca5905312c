"""Draws clusters and their faults from a seed. A majority of the voters always stays well connected."""

from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random

from .ailments import AILMENTS, Ailment, slow_log
from .link import Link, Links, mesh

HOSTS = [1, 2, 3, 4, 5, 6]


@dataclass(frozen=True)
class Shape:
    voters: list[int]
    learners: list[int]
    groups: int
    has_tls: bool

    @staticmethod
    def draw(random: Random) -> Shape:
        voters = random.choice([3, 5])
        learners = [voters + 1] if random.random() < 0.35 else []
        groups = random.choice([1, 2, 2, 3] if voters == 3 else [1, 2, 2, 1])
        return Shape(HOSTS[:voters], learners, groups, random.random() < 0.6)

    @property
    def nodes(self) -> list[int]:
        return self.voters + self.learners

    def replicas(self, group: int) -> list[int]:
        return self.nodes if group == 0 else self.voters

    def __str__(self) -> str:
        tls = "on" if self.has_tls else "off"
        return f"voters {self.voters}, learners {self.learners}, groups {self.groups}, TLS {tls}"


@dataclass
class Plan:
    """The faults of one round."""

    majority: list[int]
    links: Links
    kind: str = ""
    words: list[str] = field(default_factory=list)
    killed: set[int] = field(default_factory=set)
    frozen: set[int] = field(default_factory=set)
    crashed: set[int] = field(default_factory=set)
    restarted: set[int] = field(default_factory=set)
    # A node, and the bytes that it misses before the round.
    backlog: tuple[int, int] | None = None
    sick: dict[int, Ailment] = field(default_factory=dict)

    def ended(self) -> set[int]:
        """The nodes whose processes may not survive the round."""
        sick = {node for node, ailment in self.sick.items() if ailment.stops or ailment.may_end_node}
        return self.killed | self.crashed | self.restarted | sick | ({self.backlog[0]} if self.backlog else set())

    def around(self, node: int, others: list[int] | None = None) -> list[Link]:
        """Both directions between a node and some others, by default all."""
        return [
            link
            for pair, link in self.links.items()
            if node in pair and (others is None or any(other in pair for other in others if other != node))
        ]

    def reachable(self, shape: Shape) -> list[int]:
        """The running nodes that have a reliable link to each possible leader."""
        running = [node for node in shape.nodes if node not in self.killed | self.frozen]
        leaders = [node for node in shape.voters if node in running and self.has_quorum(node, shape, running)]
        able = [node for node in running if node not in self.sick or self.sick[node].keeps_up]
        return [node for node in able if all(link.is_reliable() for link in self.around(node, leaders))]

    def has_quorum(self, node: int, shape: Shape, running: list[int]) -> bool:
        voters = [other for other in shape.voters if other in running]
        return sum(all(link.loss < 1 for link in self.around(node, [other])) for other in voters) >= len(self.majority)


def cut(links: list[Link]) -> None:
    for link in links:
        link.loss = 1


def partition(plan: Plan, node: int, random: Random) -> str:
    """a node is cut off from the majority"""
    cut(plan.around(node, plan.majority))
    return "is cut off"


def one_way(plan: Plan, node: int, random: Random) -> str:
    """a node cannot send, or cannot receive"""
    end = random.randrange(2)
    cut([link for pair, link in plan.links.items() if pair[end] == node])
    return ["cannot send", "cannot receive"][end]


def partial(plan: Plan, node: int, random: Random) -> str:
    """a node reaches only one other"""
    other = random.choice(plan.majority)
    cut([link for pair, link in plan.links.items() if node in pair and other not in pair])
    return f"reaches only {other}"


def slow(plan: Plan, node: int, random: Random) -> str:
    """steady round trips of up to 200 ms"""
    round_trip_ms, is_everywhere = random.choice([40, 80, 150, 200, 200]), random.random() < 0.7
    for link in plan.links.values() if is_everywhere else plan.around(node):
        link.delay_s = max(link.delay_s, round_trip_ms / 2000)
    return f"{'and all others have' if is_everywhere else 'has'} round trips of {round_trip_ms} ms"


def thin(plan: Plan, node: int, random: Random) -> str:
    """the links of a node carry 1 to 5 Mbit/s"""
    megabits = random.choice([1, 2, 5])
    for link in plan.around(node):
        link.bytes_per_s = min(link.bytes_per_s, megabits * 1e6 / 8)
    return f"has {megabits} Mbit/s"


def backlog(plan: Plan, node: int, random: Random) -> str:
    """a node with thin links lacks megabytes"""
    words = thin(plan, node, random)
    if plan.backlog:
        return words
    plan.backlog = (node, int(plan.links[plan.majority[0], node].bytes_per_s * random.uniform(8, 12)))
    return f"{words} and lacks {plan.backlog[1] / 1e6:.1f} MB"


def loss(plan: Plan, node: int, random: Random) -> str:
    """the links of a node lose packets"""
    share = random.choice([0.02, 0.1, 0.3, 0.6])
    for link in plan.around(node):
        link.loss = max(link.loss, share)
    return f"loses {share:.0%} of packets"


def large(plan: Plan, node: int, random: Random) -> str:
    """the links of a node drop large packets"""
    size = random.choice([576, 1280, 1400])
    for link in plan.around(node):
        link.packet_bytes_max = size
    return f"drops packets above {size} bytes"


def flap(plan: Plan, node: int, random: Random) -> str:
    """the links of a node go down and up"""
    down_s, up_s = random.choice([0.3, 1, 3, 7]), random.choice([0.3, 1, 3])
    for link in plan.around(node):
        link.down_s, link.up_s = down_s, up_s
    return f"flaps ({down_s} s down, {up_s} s up)"


def kill(plan: Plan, node: int, random: Random) -> str:
    """a node gets SIGKILL, and stays down"""
    plan.killed.add(node)
    return "is killed"


def crash(plan: Plan, node: int, random: Random) -> str:
    """a node and the majority get SIGKILL together, and start again"""
    plan.crashed.update([node, *plan.majority])
    return "crashes with the majority"


def freeze(plan: Plan, node: int, random: Random) -> str:
    """a node gets SIGSTOP"""
    plan.frozen.add(node)
    return "is frozen"


def restart(plan: Plan, node: int, random: Random) -> str:
    """a node gets SIGTERM, and starts again"""
    plan.restarted.add(node)
    return "restarts"


def cut_restart(plan: Plan, node: int, random: Random) -> str:
    """a node restarts while it is cut off"""
    return f"{partition(plan, node, random)} and {restart(plan, node, random)}"


OF_LINKS = (partition, one_way, partial, slow, thin, backlog, loss, large, flap)
OF_PROCESSES = (kill, crash, freeze, restart, cut_restart)
FAULTS: dict[str, Callable[[Plan, int, Random], str]] = {
    kind.__name__.replace("_", "-"): kind for kind in OF_LINKS + OF_PROCESSES
}
SLOW_MAJORITY = "slow-majority"
KINDS = {name: kind.__doc__ for name, kind in [*FAULTS.items(), *AILMENTS.items()]}
KINDS[SLOW_MAJORITY] = "each sync of the logs of a majority takes 600 ms"
FAMILIES = {"networks": list(FAULTS), "machines": [*AILMENTS, SLOW_MAJORITY]}


def draw(random: Random, shape: Shape, kinds: list[str], leaders: list[int]) -> Plan:
    """Gives each node outside of a majority a fault. `leaders`, by group, changes only which nodes these are."""
    voters, leader = random.sample(shape.voters, len(shape.voters)), random.choice(leaders)
    if random.random() < 0.7:
        voters.sort(key=lambda node: node != leader)
    minority = len(voters) // 2
    first = random.choice(kinds)
    plan = Plan(voters[minority:], mesh(shape.nodes), first)
    if first not in FAULTS:
        for node in plan.majority if first == SLOW_MAJORITY else voters[:minority] + shape.learners:
            ailment = plan.sick[node] = draw_ailment(random, shape, first)
            plan.restarted.update([node] if ailment.restarts else [])
            more = " and restarts" * ailment.restarts + " and stops" * ailment.stops
            plan.words.append(f"{'leader' if node in leaders else 'node'} {node} {ailment.words}{more}")
        return plan
    kinds = [kind for kind in kinds if kind in FAULTS]
    faults = [(node, random.choice([first, random.choice(kinds)])) for node in voters[:minority] + shape.learners]
    if "slow" in kinds and all(kind != "slow" for _, kind in faults) and random.random() < 0.25:
        faults.append((plan.majority[0], "slow"))
    for node, kind in faults:
        plan.words.append(f"{'leader' if node in leaders else 'node'} {node} {FAULTS[kind](plan, node, random)}")
    return plan


def draw_ailment(random: Random, shape: Shape, kind: str) -> Ailment:
    while True:
        ailment = slow_log(random) if kind == SLOW_MAJORITY else AILMENTS[kind](random)
        if shape.has_tls or not ailment.file or ailment.file[0] != "tls.key":
            return ailment
