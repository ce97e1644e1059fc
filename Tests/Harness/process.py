"""A background process whose output a test can wait for."""

import pathlib
import re
import signal
import subprocess
from collections.abc import Callable, Sequence
from typing import Any

from .wait import LIMIT, until


class Process(subprocess.Popen[bytes]):
    """Writes its output to LOG.out and LOG.err. Ends with its `with` block, or with the thread that started it."""

    def __init__(self, command: Sequence[str], log: str, **options: Any) -> None:
        self.name = " ".join(command[:2])
        self._out, self._err = pathlib.Path(log + ".out"), pathlib.Path(log + ".err")
        with self._out.open("w") as out, self._err.open("w") as err:
            super().__init__(
                ["setpriv", "--pdeathsig", "KILL", *command],
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=err,
                **options,
            )

    def __exit__(self, *error: object) -> None:
        self.stop()

    def stop(self, number: int = signal.SIGKILL) -> int:
        """Sends the signal, and returns the exit status."""
        self.send_signal(number)
        return self.wait(LIMIT)

    def standard_output(self) -> str:
        return self._out.read_text(errors="replace")

    def standard_error(self) -> str:
        return self._err.read_text(errors="replace")

    def output(self) -> str:
        return self.standard_output() + self.standard_error()

    def assert_running(self) -> None:
        assert self.poll() is None, f"{self.name} exited with {self.returncode}:\n{self.output()[-4000:]}"

    def printed(self, pattern: str, times: int = 1) -> str:
        """Waits until the two streams have this many matches, and returns the last of them."""
        return self._match(f"`{pattern}`", self.output, pattern, times - 1)

    def line(self, index: int = 0) -> str:
        """Waits for a line of standard output, and returns it without its line feed."""
        return self._match(f"line {index + 1}", self.standard_output, r"(?m)^.*(?=\n)", index)

    def _match(self, description: str, read: Callable[[], str], pattern: str, index: int) -> str:
        def observe() -> tuple[list[str], str]:
            # The status comes first, because the process may print and exit between the two reads.
            has_ended = self.poll() is not None
            matches = [match[0] for match in re.finditer(pattern, read())][index:]
            end = self.output()[-3000:]
            assert matches or not has_ended, f"{self.name} exited with {self.returncode} before {description}:\n{end}"
            return matches, end

        matches, _ = until(f"{self.name} to print {description}", observe, lambda found: found[0])
        return matches[0]
