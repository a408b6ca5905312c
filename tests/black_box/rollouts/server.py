"""An application with a health endpoint: server.py ADDRESS FILE DELAY [DOWNTIME].

DELAY seconds after FILE has got the value `new`, it dies. With DOWNTIME, it closes its port for that long instead.
"""

import contextlib
import math
import socket
import sys
import time
from pathlib import Path


def serve(address: str, file: Path, delay: float) -> None:
    host, port = address.split(":")
    end = math.inf
    with socket.create_server((host, int(port))) as listener:
        listener.settimeout(0.25)
        while time.monotonic() < end:
            with contextlib.suppress(OSError), listener.accept()[0] as connection:
                status = 200 if connection.recv(4096).startswith(b"GET /health ") else 404
                connection.sendall(b"HTTP/1.0 %d -\r\n\r\n" % status)
            if file.exists() and "new" in file.read_text():
                end = min(end, time.monotonic() + delay)


serve(sys.argv[1], Path(sys.argv[2]), float(sys.argv[3]))
if not sys.argv[4:]:
    sys.exit(1)
time.sleep(float(sys.argv[4]))
serve(sys.argv[1], Path(sys.argv[2]), math.inf)
