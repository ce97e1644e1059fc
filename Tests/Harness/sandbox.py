"""The directory, environment and processes of a test."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Mapping, Sequence

from .process import Process
from .wait import LIMIT

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
BINARY = os.path.abspath(os.environ.get("TAFFRAIL_BINARY", REPOSITORY / ".build/release/taffrail"))


class Sandbox:
    """A temporary directory in `parent` that is the home and working directory of its commands.

    They have `binary` in PATH as `taffrail`, and neither the user's kubeconfig nor the user's proxies.
    """

    def __init__(self, binary: str = BINARY, parent: str | None = None) -> None:
        self.directory = tempfile.mkdtemp(dir=parent)
        self.processes: list[Process] = []
        inherited = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        self.environment = inherited | {
            "HOME": self.directory,
            "KUBECONFIG": f"{self.directory}/kubeconfig",
            "PATH": f"{self.directory}:{os.environ['PATH']}",
            "TAFFRAIL_HOME": f"{self.directory}/home",
        }
        os.symlink(os.path.abspath(binary), f"{self.directory}/taffrail")

    def close(self) -> None:
        """Kills the processes, and removes the directory."""
        for process in reversed(self.processes):
            process.stop()
        shutil.rmtree(self.directory, ignore_errors=True)

    def write(self, content: object) -> str:
        """Writes text, or any other value as JSON, to a new file. Returns its path."""
        descriptor, path = tempfile.mkstemp(dir=self.directory)
        with open(descriptor, "w") as file:
            file.write(content if isinstance(content, str) else json.dumps(content))
        return path

    def start(self, *command: str, variables: Mapping[str, str] | None = None, pass_fds: Sequence[int] = ()) -> Process:
        """Starts a program in the background, with additional environment variables."""
        log = f"{self.directory}/{len(self.processes)}-{os.path.basename(command[0])}"
        process = Process(
            command, log, cwd=self.directory, env=self.environment | dict(variables or {}), pass_fds=pass_fds
        )
        self.processes.append(process)
        return process

    def execute(
        self, *command: str, input: str = "", variables: Mapping[str, str] | None = None
    ) -> subprocess.CompletedProcess[str]:
        """Runs a program to its end, with any exit status."""
        return subprocess.run(
            command,
            input=input,
            cwd=self.directory,
            env=self.environment | dict(variables or {}),
            capture_output=True,
            text=True,
            timeout=LIMIT,
        )

    def output(self, *command: str, input: str = "") -> str:
        """Runs a program that must succeed, and returns its standard output."""
        result = self.execute(*command, input=input)
        assert result.returncode == 0, f"{command[0]} exited with {result.returncode}: {result.stderr}{result.stdout}"
        return result.stdout

    def run(self, script: str) -> subprocess.CompletedProcess[str]:
        """Runs a bash script to its end or its first failing command."""
        return self.execute("bash", "-ec", script)
