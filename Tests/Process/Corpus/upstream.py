"""Upstream's control plane for tests in Swift.

upstream.py DIRECTORY [FEATURE_GATE...]

Writes DIRECTORY/kubeconfig, prints `ready`, and runs until it is killed. Its processes end with it.
"""

import os
import pathlib
import signal
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.sandbox import Sandbox
from Harness.upstream import Upstream

directory = os.path.abspath(sys.argv[1])
os.makedirs(directory, mode=0o700, exist_ok=True)
Upstream(Sandbox(parent=directory), directory, sys.argv[2:])
print("ready", flush=True)
signal.pause()
