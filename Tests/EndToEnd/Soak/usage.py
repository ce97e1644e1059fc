"""Samples of the resources that a cluster's processes hold."""

import contextlib
import os
import pathlib
import re
import subprocess


def processes(binary):
    """Returns the start time and ID, by name, of each process of `binary` that names the working directory."""
    found = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):
            if not (process / "exe").samefile(binary):
                continue
            command = (process / "cmdline").read_text().replace("\0", " ")
            if os.getcwd() not in command:
                continue
            subcommand = next((word for word in command.split()[1:] if word.isalpha()), "")
            name = " ".join([subcommand, *re.findall(r"--id \d+|--hollow", command)])
            identity = int((process / "stat").read_text().rpartition(")")[2].split()[19]), int(process.name)
            # Until its exec, a child looks like its parent.
            found[name] = min(identity, found.get(name, identity))
    return found


def of_process(pid):
    """Yields units and their values."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    yield "memory (MB)", sum(map(int, re.findall(r"(?:RssAnon|VmSwap):\s+(\d+)", status))) / 1024
    yield "descriptors", len(os.listdir(f"/proc/{pid}/fd"))


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def megabytes(directory):
    # du fails if a file is compacted away meanwhile, but still prints the total.
    return int(subprocess.run(["du", "-smx", directory], capture_output=True).stdout.split()[0])


def metrics(client, path="/metrics"):
    """Returns the value of each series, without the buckets of histograms."""
    response = client.request("GET", path)
    assert response.status == 200, response
    lines = (line.rpartition(" ") for line in response.text.splitlines() if not line.startswith("#"))
    return {series: float(value) for series, _, value in lines if "_bucket{" not in series}
