"""A network namespace for the tests with Argo CD, which serves its metrics on all addresses."""

import os
import sys


def enter_own_network():
    """Runs this script again in a new network namespace, unless that has happened."""
    if "TAFFRAIL_TEST_OWN_NETWORK" not in os.environ:
        os.environ["TAFFRAIL_TEST_OWN_NETWORK"] = "1"
        script = 'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"'
        user = ["--map-root-user"] if os.geteuid() else []
        os.execvp("unshare", ["unshare", "--net", *user, "sh", "-c", script, "sh", *sys.orig_argv])
