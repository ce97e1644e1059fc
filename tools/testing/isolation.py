"""Runs one command in its own network namespace, for as long as it makes progress."""

import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
import threading
import time

CLONE_NEWNET = 0x40000000
# The time between SIGTERM and SIGKILL, in which scripts remove their hosts and clusters.
CLEANUP_SECONDS = 120


def is_available() -> bool:
    """Tries the steps of `enter_network`, which even root may be denied, and shows their error."""
    script = "ip link set lo up && ip address add 198.18.0.1/32 dev lo"
    return subprocess.run(["unshare", "--net", "sh", "-c", script]).returncode == 0


def enter_network() -> str:
    """Moves this thread and its future children to a new namespace with only loopback, and returns its ID."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(f"cannot create a network namespace: {os.strerror(ctypes.get_errno())}")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    # The API accepts no address of 127.0.0.0/8 for a pod, and tests serve as pods.
    subprocess.run(["ip", "address", "add", "198.18.0.1/32", "dev", "lo"], check=True)
    # With only that address, getaddrinfo would reject ::1. This fails on a kernel without IPv6.
    subprocess.run(["ip", "address", "add", "2001:2::1/128", "dev", "lo"], stderr=subprocess.DEVNULL)
    return os.readlink("/proc/thread-self/ns/net")


def members(session: int, network: str | None) -> list[int]:
    """Returns the live processes of the session or the namespace."""
    found = []
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        # A process that has ended has no namespace.
        with contextlib.suppress(OSError):
            if os.readlink(f"/proc/{pid}/ns/net") == network or os.getsid(pid) == session:
                found.append(pid)
    return found


def end_members(session: int, network: str | None) -> None:
    for numbers in (signal.SIGTERM, signal.SIGCONT), (signal.SIGKILL,):
        for pid in members(session, network):
            with contextlib.suppress(ProcessLookupError):
                for number in numbers:
                    os.kill(pid, number)
        deadline = time.monotonic() + CLEANUP_SECONDS
        while members(session, network) and time.monotonic() < deadline:
            time.sleep(0.2)


def run(command: list[str], log: pathlib.Path, isolates: bool, idle_seconds: float, stop: threading.Event) -> str:
    """Returns the reason of a failure, or "". Ends all processes that the command leaves. Not for the main thread."""
    network = enter_network() if isolates else None
    command = ["setpriv", "--pdeathsig", "TERM", *command]
    with log.open("wb") as output:
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
        )
    try:
        size, progress = 0, time.monotonic()
        while process.poll() is None:
            if stop.wait(0.2):
                return "interrupted"
            if log.stat().st_size > size:
                size, progress = log.stat().st_size, time.monotonic()
            elif time.monotonic() - progress > idle_seconds:
                return f"no output for {idle_seconds:g} s"
        status = process.returncode
        return f"signal {-status}" if status < 0 else f"exit status {status}" if status else ""
    finally:
        end_members(process.pid, network)
        process.wait()
