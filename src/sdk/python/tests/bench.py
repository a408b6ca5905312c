"""For `scripts/sdk bench`, which sets each size that this prints."""

import gc
import os
import queue
import sys
import timeit
from pathlib import Path

import confman


class Plain:
    def __init__(self) -> None:
        self.value = 1

    def get(self) -> int:
        return self.value


view = confman.live(sys.argv[1], cache="cache")
rounds = [[timeit.timeit("it.get()", globals={"it": it}) * 1000 for it in (view, Plain())] for _ in range(15)]
ours, plain = map(min, zip(*rounds, strict=True))
print(f"get takes {ours:.1f} ns, a plain method {plain:.1f} ns")

changes: queue.SimpleQueue[object] = queue.SimpleQueue()
view.on_change(changes.put)
for count in range(1, 10_501):
    print(count + 1)
    changes.get()
    if count % 5000 == 500:
        gc.collect()
        resident_kib = int(Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") // 1024
        print(f"after {count} updates: {sys.getallocatedblocks()} blocks, {resident_kib} KiB resident")
