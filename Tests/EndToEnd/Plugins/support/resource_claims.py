"""The API objects of a DRA driver. Each device goes to the claim and the pod of its name."""

from drivers.dra_driver import CDI

from .checks import check


class ResourceClaims:
    def __init__(self, workloads, driver):
        self.workloads, self.driver = workloads, driver
        self.cluster, self.api, self.host = workloads.cluster, workloads.api, workloads.host

    def install(self, devices):
        """Starts the driver and publishes its devices."""
        self.cluster.start_plugin(self.host, "dra_driver", self.driver)
        check("the DRA driver registers", {"plugin_registered": True}, self._registration)
        self.api.create("DeviceClass", self.driver, spec={})
        spec = {
            "driver": self.driver,
            "nodeName": self.host.name,
            "pool": {"name": self.host.name, "generation": 1, "resourceSliceCount": 1},
            "devices": [{"name": name, "attributes": {"name": {"string": name}}} for name in devices],
        }
        self.api.create("ResourceSlice", self.driver, spec=spec)

    def _registration(self):
        calls = self.cluster.journal.find(plugin=self.driver, method="NotifyRegistrationStatus")
        return calls[-1]["request"]

    def create_pod(self, name):
        attribute = f'device.attributes["{self.driver}"].name'
        expression = f'device.driver == "{self.driver}" && {attribute} == "{name}"'
        request = {
            "deviceClassName": self.driver,
            "selectors": [{"cel": {"expression": expression}}],
        }
        spec = {"devices": {"requests": [{"name": "gadget", "exactly": request}]}}
        self.api.create("ResourceClaim", name, spec=spec)
        self.workloads.create_pod(
            name,
            container={"resources": {"claims": [{"name": "gadget"}]}},
            resourceClaims=[{"name": "gadget", "resourceClaimName": name}],
        )

    def prepared(self):
        return {path.stem for path in self.host.path(CDI).glob("*.json")}
