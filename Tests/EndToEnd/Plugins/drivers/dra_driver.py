"""The node side of a DRA driver. A claim is prepared while its CDI file exists."""

import json
import pathlib

from .plugin import Plugin, argument_parser
from .protocols import Protocol

CDI = pathlib.Path("/run/cdi")


class DRADriver(Plugin):
    def prepare(self, request):
        """Claim NAME has the device NAME. Only the claim `cdi` has a CDI ID, which sets GADGET."""
        CDI.mkdir(exist_ok=True)
        claims, kind = {}, f"{self.name}/gadget"
        for claim in request["claims"]:
            name = claim["name"]
            device = {"name": name, "containerEdits": {"env": [f"GADGET={name}"]}}
            draft = CDI / f"{name}.draft"
            draft.write_text(json.dumps({"cdiVersion": "0.3.0", "kind": kind, "devices": [device]}))
            draft.rename(CDI / f"{name}.json")
            prepared = {
                "pool_name": self.node,
                "device_name": name,
                "cdi_device_ids": [f"{kind}={name}"] * (name == "cdi"),
            }
            claims[claim["uid"]] = {"devices": [{"request_names": ["gadget"], **prepared}]}
        return {"claims": claims}

    def unprepare(self, request):
        for claim in request["claims"]:
            (CDI / f"{claim['name']}.json").unlink(missing_ok=True)
        return {"claims": {claim["uid"]: {} for claim in request["claims"]}}

    def run(self):
        handlers = self.handlers(
            Protocol(self.shared, "dra.proto", "k8s.io.kubelet.pkg.apis.dra.v1.DRAPlugin"),
            {"NodePrepareResources": self.prepare, "NodeUnprepareResources": self.unprepare},
            key=lambda request: request["claims"][0]["name"],
        )
        self.serve_and_register("DRAPlugin", "v1.DRAPlugin", handlers)


if __name__ == "__main__":
    DRADriver(argument_parser().parse_args()).run()
