"""Incidents under Argo CD, Helm, Flux and an operator, from the alert to the undo that lasts.

test_owners.py [OnTaffrail | OnRecording] [-k argo | helm | flux | operator]

Runs in a new network namespace, because Argo CD serves its metrics on all addresses.
"""

import os
import pathlib
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Corpus"))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Recorder"))

from argo_scenario import ArgoScenario
from flux_scenarios import FluxScenarios
from helm_scenario import HelmScenario
from operator_scenario import OperatorScenario


class OnTaffrail(ArgoScenario, FluxScenarios, HelmScenario, OperatorScenario, unittest.TestCase):
    is_upstream = False


class OnRecording(OnTaffrail):
    is_upstream = True


if __name__ == "__main__":
    if "TAFFRAIL_TEST_OWN_NETWORK" not in os.environ:
        os.environ["TAFFRAIL_TEST_OWN_NETWORK"] = "1"
        script = 'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"'
        user = ["--map-root-user"] if os.geteuid() else []
        os.execvp("unshare", ["unshare", "--net", *user, "sh", "-c", script, "sh", *sys.orig_argv])
    unittest.main(verbosity=2)
