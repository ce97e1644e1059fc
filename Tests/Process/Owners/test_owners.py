"""Incidents under Argo CD, Helm, Flux and an operator, from the alert to the undo that lasts.

test_owners.py [OnTaffrail | OnRecording] [-k argo | helm | flux | operator]
"""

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
from own_network import enter_own_network


class OnTaffrail(ArgoScenario, FluxScenarios, HelmScenario, OperatorScenario, unittest.TestCase):
    is_upstream = False


class OnRecording(OnTaffrail):
    is_upstream = True


if __name__ == "__main__":
    enter_own_network()
    unittest.main(verbosity=2)
