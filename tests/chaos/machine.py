"""What one node takes from its machine: a disk, key files, a reader of its log output, and the C library."""

import fcntl
import os
import re
import resource
import shutil
import signal
import struct
import subprocess
from contextlib import suppress
from pathlib import Path

from . import linux
from .ailments import Ailment, Damage, Knobs

DISK_BYTES = 4 << 30
PAGE_BYTES = 4096
ENDS_WITH_US = ["setpriv", "--pdeathsig", "KILL"]


def master_key(digit: str) -> str:
    return f"cfm_master_{digit * 64}\n"


def prepare(folder: Path) -> Path:
    """Makes all mounts of this process private, and builds the shim. Call it before the first thread."""
    os.unshare(os.CLONE_NEWNS)
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    shim, source = folder / "shim.so", Path(__file__).with_name("shim.c")
    subprocess.run(["cc", "-Wall", "-O", "-shared", "-fPIC", "-o", shim, source], check=True)
    return shim


def memory_bytes(pid: int) -> int:
    """The resident memory of a process, without mapped files. 0 if it has ended."""
    with suppress(OSError):
        if found := re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{pid}/status").read_text()):
            return int(found[1]) << 10
    return 0


class Machine:
    """Only a machine with the shim can get an ailment. Its disk is a tmpfs."""

    def __init__(self, folder: Path, node: int, files: dict[str, str], shim: Path | None) -> None:
        self.home, self.disk, self.log = folder / f"node-{node}", folder / f"data/{node}", folder / f"node-{node}.log"
        self.files, self.shim = files, shim
        self.ailment: Ailment | None = None
        self.home.mkdir()
        self.disk.mkdir()
        for name, text in files.items():
            self.replace(name, text)
        (self.home / "knobs").touch()
        self.turn(Knobs())
        self.environment = {"LD_PRELOAD": str(shim), "CHAOS_KNOBS": str(self.home / "knobs")} if shim else {}
        if shim:
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "none", self.disk], check=True)
        pipe, self.output = os.pipe()
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 4 * PAGE_BYTES)
        with self.log.open("ab") as log:
            self.log_reader = subprocess.Popen([*ENDS_WITH_US, "cat"], stdin=pipe, stdout=log)
        os.close(pipe)

    def run(self, binary: Path) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            [*ENDS_WITH_US, binary, "serve", "--config", self.home / "node.toml"],
            executable=shutil.which("setpriv"),
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=self.output,
            stderr=self.output,
        )

    def fill_disk(self) -> None:
        """Takes all but the free space of the ailment, also what the node has freed since."""
        if not self.ailment or self.ailment.free_bytes is None:
            return
        # The kernel refuses a size below the use, which may just have grown.
        while not self.resize(shutil.disk_usage(self.disk).used + self.ailment.free_bytes):
            pass

    def afflict(self, ailment: Ailment, process: subprocess.Popen[bytes]) -> None:
        self.ailment = ailment
        self.turn(ailment.knobs)
        self.fill_disk()
        if ailment.descriptors_max is not None:
            limit_descriptors(process.pid, ailment.descriptors_max)
        if ailment.stalls_log_reader:
            self.log_reader.send_signal(signal.SIGSTOP)
            self.replace("node.toml", "log = 'debug'\n" + self.files["node.toml"])
        if ailment.file:
            self.damage(*ailment.file)
        if ailment.file or ailment.stalls_log_reader:
            process.send_signal(signal.SIGHUP)

    def cure(self, process: subprocess.Popen[bytes] | None) -> None:
        ailment, self.ailment = self.ailment, None
        if not ailment:
            return
        self.turn(Knobs())
        self.resize(DISK_BYTES)
        self.log_reader.send_signal(signal.SIGCONT)
        for name, text in self.files.items():
            self.replace(name, text)
        if process and process.poll() is None:
            if ailment.descriptors_max is not None:
                limit_descriptors(process.pid, None)
            if ailment.file or ailment.stalls_log_reader:
                process.send_signal(signal.SIGHUP)

    def turn(self, knobs: Knobs) -> None:
        # The node has mapped the file, so it must not be truncated.
        with (self.home / "knobs").open("r+b") as file:
            file.write(struct.pack(f"{len(knobs)}q", *knobs))

    def resize(self, size: int) -> bool:
        try:
            linux.call("mount", None, bytes(self.disk), None, linux.MS_REMOUNT, f"size={size}".encode())
        except OSError:
            if shutil.disk_usage(self.disk).used <= size:
                raise
            return False
        return True

    def replace(self, name: str, text: str) -> None:
        new = self.home / "new"
        new.write_text(text)
        new.replace(self.home / name)

    def damage(self, name: str, damage: Damage) -> None:
        (self.home / name).unlink()
        if damage == Damage.HANGS:
            # A read that has begun hangs for ever, also after the repair.
            os.mkfifo(self.home / name)
        elif damage != Damage.MISSING:
            self.replace(name, master_key("2") if damage == Damage.WRONG else "garbage\0")

    def close(self) -> None:
        """The node must have ended."""
        os.close(self.output)
        self.log_reader.send_signal(signal.SIGCONT)
        self.log_reader.wait()
        if self.shim:
            subprocess.run(["umount", "--lazy", self.disk], check=True)


def limit_descriptors(pid: int, count: int | None) -> None:
    hard = resource.prlimit(pid, resource.RLIMIT_NOFILE)[1]
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (count or hard, hard))
