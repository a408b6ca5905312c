"""The system calls that Python lacks."""

import ctypes
import fcntl
import os
import struct

MS_REMOUNT = 32
PR_SET_PDEATHSIG = 1
TUNSETIFF = 0x400454CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000

LIBC = ctypes.CDLL(None, use_errno=True)


def call(name: str, *arguments: int | bytes | None) -> None:
    if getattr(LIBC, name)(*arguments) != 0:
        code = ctypes.get_errno()
        raise OSError(code, os.strerror(code), name)


def end_with_parent(signal: int) -> None:
    call("prctl", PR_SET_PDEATHSIG, signal)


def open_tun(name: str) -> int:
    """Creates a device in the current namespace. Each read or write of the descriptor is one IP packet."""
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN | IFF_NO_PI).ljust(40, b"\0"))
    return device
