"""Tests the certificate's scripts in Docs/examples/traefik.yaml, and the priorities in keepalived.conf.

The scripts run with a few of the programs that the images have, and with scripted versions of lego and curl.
`site` runs them with the real programs.
"""

import base64
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.wait import LIMIT, until

EXAMPLES = pathlib.Path(__file__).resolve().parents[3] / "Docs/examples"
MANIFEST = (EXAMPLES / "traefik.yaml").read_text()
# The commands of the containers `lego` and `store`.
SCRIPTS = [textwrap.dedent(text) for text in re.findall(r"- \|\n((?: {14}.*\n)+)", MANIFEST)]
PROGRAMS = ["cat", "cmp", "grep", "gzip", "mkdir", "rm", "tar", "touch", "tr"]
# $LAB/orders has a line for each certificate, and $LAB/requests for each request to the API.
STAND_INS = {
    "sleep": f"exec {shutil.which('sleep')} 0.01",
    # Its options differ between implementations.
    "base64": f"[ $# = 0 ] && exec {shutil.which('base64')}",
    "lego": """
        file=state/certificates/${DOMAINS%% *}
        [ ! -e $file.crt ] || [ -n "$RENEW_DAYS" ] || exit 0
        [ "$FAULT" != order ] || exit 1
        echo order >>$LAB/orders
        mkdir -p state/certificates
        for end in crt issuer.crt key; do printf '%0200d\\n%s\\n' 0 $end | cat - $LAB/orders >$file.$end; done
        [ "$FAULT" != exit ]""",
    "curl": """
        for url; do :; done
        echo "$url" >>$LAB/requests
        case $FAULT:$url in
          denied:*) exit 22 ;;
          *dryRun=All) exit 0 ;;
          outage:*) [ -e $LAB/recovered ] || exit 7 ;;
        esac
        cat patch >$LAB/secret.json""",
}


def stop(container):
    if container.poll() is None:
        os.killpg(container.pid, signal.SIGKILL)
        container.wait()


class CertificateTests(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.lab = pathlib.Path(directory.name)
        for name in "bin", "secret":
            (self.lab / name).mkdir()
        for name in "orders", "requests", "token":
            (self.lab / name).touch()
        for name in PROGRAMS:
            (self.lab / "bin" / name).symlink_to(shutil.which(name))
        for name, script in STAND_INS.items():
            (self.lab / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
            (self.lab / "bin" / name).chmod(0o755)

    def start(self, **settings):
        """Starts the containers of a new pod, which has an empty working directory and the current Secret."""
        for name, data in self.secret().items():
            (self.lab / "secret" / name).write_bytes(data)
        work = tempfile.mkdtemp(dir=self.lab)
        environment = {"PATH": f"{self.lab}/bin", "LAB": str(self.lab), "SERVER": "https://ca.example.test"}
        environment |= {"EMAIL": "you@example.test", "DOMAINS": "www.example.test"} | settings
        pod = []
        for script in SCRIPTS:
            script = re.sub(r"/var/run/secrets/\S+", "$LAB", script).replace(" /secret/", " $LAB/secret/")
            pod.append(subprocess.Popen(["/bin/sh", "-ec", script], cwd=work, env=environment, start_new_session=True))
            self.addCleanup(stop, pod[-1])
        return pod

    def finish(self, pod, statuses=(0, 0)):
        self.assertEqual(tuple(container.wait(LIMIT) for container in pod), statuses)

    def secret(self):
        file = self.lab / "secret.json"
        data = json.loads(file.read_text())["data"] if file.exists() else {}
        return {name: base64.b64decode(text, validate=True) for name, text in data.items()}

    def count(self, name):
        return len((self.lab / name).read_text().splitlines())

    def expect_orders(self, count):
        """Checks the number of orders, and that the Secret has the certificate and the key of the last."""
        self.assertEqual(self.count("orders"), count)
        for end in "crt", "key":
            self.assertEqual(self.secret()[f"tls.{end}"].decode(), f"{0:0200}\n{end}\n" + "order\n" * count)

    def test_a_certificate_is_stored_and_kept_until_its_renewal(self):
        self.finish(self.start())
        self.finish(self.start())
        self.expect_orders(1)
        self.finish(self.start(RENEW_DAYS="9999"))
        self.expect_orders(2)

    def test_another_ca_or_name_causes_an_order(self):
        self.finish(self.start())
        self.finish(self.start(SERVER="https://other.example.test"))
        self.expect_orders(2)
        self.finish(self.start(SERVER="https://other.example.test", DOMAINS="shop.example.test www.example.test"))
        self.expect_orders(3)

    def test_a_failed_order_keeps_the_secret(self):
        self.finish(self.start())
        before = self.secret()
        self.finish(self.start(FAULT="order", DOMAINS="shop.example.test"), (1, 0))
        self.assertEqual(self.secret(), before)

    def test_nothing_is_ordered_while_the_secret_cannot_be_written(self):
        self.start(FAULT="denied")
        until("repeated requests", lambda: self.count("requests") > 20)
        self.assertEqual(self.count("orders"), 0)

    def test_an_outage_of_the_api_after_the_order_loses_no_certificate(self):
        pod = self.start(FAULT="outage")
        until("repeated requests", lambda: self.count("requests") > 20)
        (self.lab / "recovered").touch()
        self.finish(pod)
        self.expect_orders(1)

    def test_a_failure_of_lego_after_the_order_loses_no_certificate(self):
        self.finish(self.start(FAULT="exit"), (1, 0))
        self.finish(self.start())
        self.expect_orders(1)

    def test_a_job_has_one_attempt(self):
        self.assertEqual(re.findall(r"(?:backoffLimit|restartPolicy): (\w+)", MANIFEST), ["0", "Never"])


class FloatingAddressTests(unittest.TestCase):
    def test_forwarding_outranks_a_quorum_which_outranks_the_order_of_hosts(self):
        text = (EXAMPLES / "keepalived.conf").read_text()
        priorities = [int(number) for number in re.findall(r"^ +@\w+ +priority (\d+)", text, re.MULTILINE)]
        weights = dict(re.findall(r"vrrp_script (\w+) .*?weight (-\d+)", text, re.DOTALL))
        self.assertEqual(len(priorities), 3)
        ranking = [
            priority + forwarding + quorum
            for forwarding, quorum, priority in itertools.product(
                (0, int(weights["forwarding"])), (0, int(weights["quorum"])), priorities
            )
        ]
        self.assertEqual(ranking, sorted(set(ranking), reverse=True))
        # keepalived clamps the sum to this range, and ignores the weights of priority 255.
        self.assertTrue(all(1 <= priority <= 254 for priority in ranking))


if __name__ == "__main__":
    unittest.main()
