"""A network namespace for each host. Its only way out is a tun device, which the relay reads.

This process moves to a namespace without any device. No namespace has a name, so they all end with their processes.
"""

import multiprocessing
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import linux
from .link import Links
from .relay import relay


def address(host: int) -> str:
    return f"192.0.2.{host}"


def enter_user_namespace() -> None:
    maps = {"setgroups": "deny", "uid_map": f"0 {os.geteuid()} 1", "gid_map": f"0 {os.getegid()} 1"}
    os.unshare(os.CLONE_NEWUSER)
    for name, text in maps.items():
        Path("/proc/self", name).write_text(text)


def enter_new_namespace() -> int:
    os.unshare(os.CLONE_NEWNET)
    return os.open("/proc/self/ns/net", os.O_RDONLY)


class Network:
    """Create it before the first thread. Raises OSError without the rights."""

    def __init__(self, hosts: list[int], seed: int) -> None:
        if os.geteuid() != 0:
            enter_user_namespace()
        self.namespaces, devices = {}, {}
        for host in hosts:
            self.namespaces[host] = enter_new_namespace()
            devices[host] = linux.open_tun("wire")
            commands = f"address add {address(host)}/24 dev wire\nlink set wire up qlen 4096\nlink set lo up\n"
            subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
        self.home = enter_new_namespace()
        self.control, other_end = multiprocessing.Pipe()
        self.relay = multiprocessing.get_context("fork").Process(target=relay, args=(devices, other_end, seed))
        self.relay.start()
        other_end.close()

    @contextmanager
    def on(self, host: int) -> Iterator[None]:
        """Sockets and processes that the block creates belong to the host. The block must not await."""
        os.setns(self.namespaces[host], os.CLONE_NEWNET)
        try:
            yield
        finally:
            os.setns(self.home, os.CLONE_NEWNET)

    def set_links(self, links: Links) -> None:
        self.control.send(links)
        self.control.recv()

    def received_bytes(self, host: int) -> int:
        self.control.send(None)
        return int(self.control.recv()[host])

    def close(self) -> None:
        self.relay.kill()
        self.relay.join()
