"""What happens to a packet on its way from one host to another."""

from dataclasses import dataclass
from random import Random

MTU_BYTES = 1500
# A thin link drops packets that would wait longer than this.
QUEUE_S = 0.1


@dataclass
class Link:
    """One direction between two hosts. The default is a perfect link."""

    delay_s: float = 0
    bytes_per_s: float = float("inf")
    loss: float = 0
    packet_bytes_max: int = MTU_BYTES
    down_s: float = 0
    up_s: float = 1
    busy_until: float = 0

    def is_reliable(self) -> bool:
        return not self.loss and not self.down_s and self.packet_bytes_max == MTU_BYTES

    def send(self, size: int, now: float, random: Random) -> float | None:
        """Returns when the packet arrives, or None if it is dropped."""
        is_down = now % (self.down_s + self.up_s) < self.down_s
        if is_down or size > self.packet_bytes_max or self.busy_until > now + QUEUE_S or random.random() < self.loss:
            return None
        self.busy_until = max(self.busy_until, now) + size / self.bytes_per_s
        return self.busy_until + self.delay_s


# By sender and receiver.
Links = dict[tuple[int, int], Link]


def mesh(hosts: list[int], round_trip_ms: int = 0) -> Links:
    return {(a, b): Link(delay_s=round_trip_ms / 2000) for a in hosts for b in hosts if a != b}
