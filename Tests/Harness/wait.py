"""The wait and the time limit of all Python tests."""

import time
from collections.abc import Callable
from typing import TypeVar

Value = TypeVar("Value")

# Seconds for one wait, request or command. The limit only ends a failing test.
LIMIT = 300


class Timeout(AssertionError):
    """A wait that reached the limit."""


def until(
    description: str,
    observe: Callable[[], Value],
    accept: Callable[[Value], object] = bool,
    *,
    tolerate: tuple[type[Exception], ...] = (),
    pause: float = 0.02,
) -> Value:
    """Returns the first result of `observe` that `accept` approves, or raises Timeout with the last.

    An error in `tolerate` counts as a rejected result. Attempts are at least `pause` seconds apart, and
    back off because their CPU time delays the awaited event.
    """
    start = time.monotonic()
    while True:
        last: object
        try:
            last = value = observe()
        except tolerate as error:
            last = error
        else:
            if accept(value):
                return value
        waited = time.monotonic() - start
        if waited >= LIMIT:
            raise Timeout(f"timed out after {LIMIT} s waiting for {description}; last observation: {last!r:.4000}")
        time.sleep(max(pause, min(waited / 4, 0.5)))
