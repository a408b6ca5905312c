"""The process that carries packets between the hosts. It needs neither netem nor a firewall."""

import heapq
import itertools
import os
import select
import signal
import time
from multiprocessing.connection import Connection
from random import Random

from . import linux
from .link import MTU_BYTES, Links

# The offset of the last byte of the destination in an IPv4 header, which is the number of a host.
RECEIVER = 19


def relay(devices: dict[int, int], control: Connection, seed: int) -> None:
    """A message on `control` is new links, or None. The response is the bytes that each host has received so far."""
    linux.end_with_parent(signal.SIGKILL)
    random, order = Random(seed), itertools.count()
    senders = {device: host for host, device in devices.items()}
    sources = [*senders, control.fileno()]
    received = dict.fromkeys(devices, 0)
    links: Links = {}
    in_flight: list[tuple[float, int, int, bytes]] = []
    while True:
        timeout = max(in_flight[0][0] - time.monotonic(), 0) if in_flight else None
        readable, _, _ = select.select(sources, [], [], timeout)
        now = time.monotonic()
        for source in readable:
            if source not in senders:
                links = control.recv() or links
                control.send(received)
                continue
            packet = os.read(source, MTU_BYTES)
            link = links.get((senders[source], packet[RECEIVER])) if packet[0] >> 4 == 4 else None
            if link and (arrival := link.send(len(packet), now, random)) is not None:
                heapq.heappush(in_flight, (arrival, next(order), packet[RECEIVER], packet))
        while in_flight and in_flight[0][0] <= now:
            _, _, host, packet = heapq.heappop(in_flight)
            received[host] += os.write(devices[host], packet)
