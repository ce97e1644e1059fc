"""Samples of the resources that a cluster's processes hold, and the rule for their growth."""

import contextlib
import os
import pathlib
import re
import statistics
import subprocess

# A series is flat if it grows by no more than this share, or than the noise of its unit.
TOLERANCE = 0.05
NOISE = {"memory (MB)": 2, "descriptors": 4, "metric series": 10, "disk (MB)": 16}


def of_processes(binary):
    """Yields the name, unit and value for each process of `binary` that names the working directory."""
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):
            command = (process / "cmdline").read_text().replace("\0", " ")
            if os.getcwd() not in command or not (process / "exe").samefile(binary):
                continue
            subcommand = next(word for word in command.split()[1:] if word.isalpha())
            name = " ".join([subcommand, *re.findall(r"--id \d+|--hollow", command)])
            yield name, "memory (MB)", int(re.search(r"RssAnon:\s+(\d+)", (process / "status").read_text())[1]) / 1024
            yield name, "descriptors", len(os.listdir(process / "fd"))


def megabytes(directory):
    # du fails if a file is compacted away meanwhile, but still prints the total.
    return int(subprocess.run(["du", "-smx", directory], capture_output=True).stdout.split()[0])


def series(client, path="/metrics"):
    response = client.request("GET", path)
    assert response.status == 200, response
    return sum(not line.startswith("#") for line in response.text.splitlines())


def trend(values, unit):
    """Returns the medians of the two halves of the last third, and whether they are flat."""
    half = len(values) // 6
    before, after = statistics.median(values[-2 * half : -half]), statistics.median(values[-half:])
    return before, after, after - before <= max(before * TOLERANCE, NOISE[unit])
