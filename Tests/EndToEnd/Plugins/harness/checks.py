"""Assertions that wait. Each prints one line when it passes."""

import sys
import threading
import time

DEADLINE_SECONDS = 180
_start = time.monotonic()


class Failure(Exception):
    pass


def report(text):
    sys.stdout.write(
        f"[{time.monotonic() - _start:.0f} s] {threading.current_thread().name}: {text}\n"
    )
    sys.stdout.flush()


def expect(description, expected, actual):
    """Checks once."""
    if actual != expected:
        raise Failure(f"{description}: expected {expected!r}, got {actual!r}")
    report(description)


def check(description, expected, observe):
    """Waits until `observe` returns `expected`. A missing field or file counts as another value."""
    deadline = time.monotonic() + DEADLINE_SECONDS
    while True:
        try:
            actual = observe()
        except (LookupError, OSError, Failure) as error:
            actual = error
        if actual == expected or time.monotonic() > deadline:
            return expect(description, expected, actual)
        time.sleep(0.3)


class Containing:
    """Equals any text that contains all the parts."""

    def __init__(self, *parts):
        self.parts = parts

    def __eq__(self, text):
        return isinstance(text, str) and all(part in text for part in self.parts)

    def __repr__(self):
        return f"text with {self.parts}"
