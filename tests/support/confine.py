#!/usr/bin/env python3
"""Runs a command under the system call filter of a systemd unit, as systemd.exec(5) describes it.

    confine.py UNIT COMMAND...
    confine.py --check           says by its exit code whether this system has what that needs
"""

import ctypes
import ctypes.util
import functools
import os
import re
import shutil
import subprocess
import sys

ALLOW, KILL_PROCESS = 0x7FFF0000, 0x80000000


@functools.cache
def sets():
    listed = subprocess.run(["systemd-analyze", "syscall-filter"], capture_output=True, text=True, check=True).stdout
    blocks = [re.sub(r"#.*", "", block).split() for block in listed.split("\n\n")]
    return {words[0]: words[1:] for words in blocks if words}


def expand(names):
    return {call for name in names for call in (expand(sets()[name]) if name.startswith("@") else [name])}


def confine(unit):
    allowed = expand(["@default"])
    for line in re.findall(r"^SystemCallFilter=(.*)$", unit, re.MULTILINE):
        calls = expand(line.lstrip("~").split())
        allowed = allowed - calls if line.startswith("~") else allowed | calls
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(ctypes.c_uint32(KILL_PROCESS)))
    for call in allowed:
        # Calls of other processors are unknown.
        seccomp.seccomp_rule_add(rules, ctypes.c_uint32(ALLOW), seccomp.seccomp_syscall_resolve_name(call.encode()), 0)
    if seccomp.seccomp_load(rules) != 0:
        sys.exit("cannot load the filter")


def main():
    is_possible = shutil.which("systemd-analyze") and ctypes.util.find_library("seccomp")
    if sys.argv[1] == "--check":
        sys.exit(0 if is_possible else 1)
    if is_possible:
        with open(sys.argv[1], encoding="utf-8") as unit:
            confine(unit.read())
    os.execvp(sys.argv[2], sys.argv[2:])


main()
