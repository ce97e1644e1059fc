"""Assertions that wait. Each prints one line when it passes."""

import sys
import threading
import time

from Harness.wait import Timeout, until

_start = time.monotonic()


class Failure(Exception):
    pass


def report(text):
    sys.stdout.write(f"[{time.monotonic() - _start:.0f} s] {threading.current_thread().name}: {text}\n")
    sys.stdout.flush()


def expect(description, expected, actual):
    """Checks once."""
    if actual != expected:
        raise Failure(f"{description}: expected {expected!r}, got {actual!r}")
    report(description)


def check(description, expected, observe):
    """Waits until `observe` returns `expected`. A missing field or file counts as another value."""
    try:
        until(
            repr(expected),
            observe,
            lambda actual: actual == expected,
            tolerate=(LookupError, OSError, Failure),
            pause=0.3,
        )
    except Timeout as error:
        raise Failure(f"{description}: {error}") from None
    report(description)


class Containing:
    """Equals any text that contains all the parts."""

    def __init__(self, *parts):
        self.parts = parts

    def __eq__(self, text):
        return isinstance(text, str) and all(part in text for part in self.parts)

    def __repr__(self):
        return f"text with {self.parts}"
