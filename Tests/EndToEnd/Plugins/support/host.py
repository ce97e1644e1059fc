"""A simulated host of Tests/EndToEnd/Host/hosts, seen from outside."""

import contextlib
import pathlib
import subprocess

from .checks import Failure

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "Host" / "hosts"
HOME = "/var/lib/taffrail"


def hosts(verb, directory, *arguments):
    """Runs the script and returns its output."""
    command = [SCRIPT, verb, directory, *arguments]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if result.returncode != 0:
        raise Failure(f"{verb} {arguments}: {result.stdout}{result.stderr}")
    return result.stdout.strip()


class Host:
    def __init__(self, directory, name):
        self.directory, self.name = directory, name

    def control(self, verb, *arguments):
        return hosts(verb, self.directory, self.name, *arguments)

    def run(self, *command):
        return self.control("exec", *command)

    @property
    def process(self):
        """The /proc directory of the host's init process."""
        return pathlib.Path("/proc", (self.directory / self.name / "pid").read_text().strip())

    def path(self, path):
        """Returns a path through which this process reaches a file of the host."""
        return self.process / "root" / str(path).lstrip("/")

    def mount_points(self):
        return [line.split()[4] for line in (self.process / "mountinfo").read_text().splitlines()]

    def pid(self, process):
        return self.path(f"{HOME}/run/{process}.pid").read_text().split()[0]

    @contextlib.contextmanager
    def kubelet_killed(self):
        """Kills the kubelet with SIGKILL. Its supervisor is paused until the block ends."""
        supervisor, kubelet = self.pid("supervisor"), self.pid(f"kubelet-{self.name}")
        script = """kill -STOP $0 && kill -KILL $1 &&
            while grep -qs '^State:.[^Z]' /proc/$1/task/*/status; do sleep 0.05; done"""
        try:
            self.run("sh", "-c", script, supervisor, kubelet)
            yield
        finally:
            self.run("kill", "-CONT", supervisor)
