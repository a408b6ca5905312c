"""Tests the static program in a folder without other programs or libraries.

A node runs there, and clients find it by its DNS name. The test has a network of its own, with a DNS server on port 53.
That needs user namespaces, but not root.
"""

import fcntl
import os
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import threading

import check

HOST = "node-1.confman.test"
CONFIGURATION = f"""\
cluster = "static"
node = 1
dataDir = "/data"
http.listen = "{HOST}:7400"
peer.secret = "the secret of a test"

[[members]]
id = 1
peer = "{HOST}:7500"
url = "http://{HOST}:7400"

"""
# A static program cannot load these services. It finds the names only if it ignores these lines: see static.c.
SERVICES = "hosts: myhostname\npasswd: systemd\ngroup: systemd\n"

DEVICES = ["random", "urandom"]
# Runs `/confman` with the other arguments in the folder that is the first one. The mounts end with the process.
MOUNTS = " && ".join(f'mount --bind /dev/{device} "$0/dev/{device}"' for device in DEVICES)
IN_FOLDER = f'{MOUNTS} && exec chroot "$0" /confman "$@"'

# From the headers of Linux.
SIOCSIFFLAGS = 0x8914
IFF_UP = 1


def test(program):
    headers = check.run("readelf", "--wide", "--program-headers", "--dynamic", program)
    check.expect("INTERP" not in headers and "(NEEDED)" not in headers, f"{program} is not static:\n{headers}")
    check.run(program, "--version")
    isolated = ["unshare", "--user", "--map-root-user", "--net"]
    if not check.succeeds([*isolated, "--root=/", "true"]):
        return check.skip("the static program, with DNS names: user namespaces are not allowed here")
    check.run(*isolated, sys.executable, "-B", __file__, program)


def main(program):
    start_network()
    with tempfile.TemporaryDirectory(prefix="confman-static-") as root:
        os.mkdir(f"{root}/etc")
        os.mkdir(f"{root}/dev")
        for device in DEVICES:
            check.write(f"{root}/dev/{device}", "")
        check.write(f"{root}/etc/resolv.conf", "nameserver 127.0.0.1\n")
        check.write(f"{root}/etc/nsswitch.conf", SERVICES)
        check.write(f"{root}/etc/passwd", "app:x:0:0::/:/confman\n")
        check.write(f"{root}/etc/group", "apps:x:0:\n")
        shutil.copy(program, f"{root}/confman")
        confman = ["unshare", "--mount", "sh", "-c", IN_FOLDER, root]
        created = check.run(*confman, "key", "new", "--name", "test", "--role", "admin")
        key = next(line for line in created.splitlines() if line.startswith("cm_"))
        check.write(f"{root}/node.toml", CONFIGURATION + created[created.index("[[auth") :])
        node = subprocess.Popen([*confman, "serve", "--config", "/node.toml"])
        try:
            options = ["--address", f"http://{HOST}:7400", "--key", key, "--timeout", f"{check.DEADLINE_S}s"]
            check.run(*confman, "set", "demo", "greeting", "hello", *options)
            check.run(*confman, "status", *options)
            file = ["--namespace", "demo", "--format", "env", "--out", "/demo.env"]
            check.run(*confman, "render", *file, "--owner", "app:apps", *options)
        finally:
            node.kill()
            node.wait()


def start_network():
    """Starts the loopback interface, and a DNS server on it."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH14x", b"lo", IFF_UP))
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    threading.Thread(target=answer, args=[server], daemon=True).start()


def answer(server):
    """Answers DNS queries: `HOST` has the IPv4 address 127.0.0.1, and nothing else exists. See RFC 1035, section 4."""
    name = b"".join(bytes([len(label)]) + label.encode() for label in [*HOST.split("."), ""])
    known = name + struct.pack(">HH", 1, 1)
    address = struct.pack(">HHHIH4s", 0xC00C, 1, 1, 60, 4, socket.inet_aton("127.0.0.1"))
    while True:
        query, client = server.recvfrom(512)
        question = query[12 : query.index(b"\0", 12) + 5]
        answers = [address] if question == known else []
        header = query[:2] + struct.pack(">HHHHH", 0x8180, 1, len(answers), 0, 0)
        server.sendto(header + question + b"".join(answers), client)


if __name__ == "__main__":
    main(sys.argv[1])
