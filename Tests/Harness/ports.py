"""TCP ports on loopback, for programs that cannot choose their own."""

import os
import pathlib
import socket
from collections.abc import Iterator


def _candidates() -> Iterator[int]:
    first_ephemeral = int(pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
    ports = list(range(first_ephemeral // 2, first_ephemeral))
    # Scripts that share a network namespace begin far apart.
    offset = os.getpid() * 101 % len(ports)
    return iter(ports[offset:] + ports[:offset])


_unused = _candidates()


def allocate_port() -> int:
    """Returns a free port, never the same twice. It is below the ephemeral range, so no connection takes it."""
    for port in _unused:
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port
    raise OSError("no port is free below the ephemeral range; raise the start of net.ipv4.ip_local_port_range")


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
