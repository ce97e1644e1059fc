"""A device plugin with six widgets. The shared file `unhealthy-ID` makes one unhealthy."""

import time

import grpc

from .plugin import KUBELET, Plugin, argument_parser, require
from .protocols import Protocol

WIDGETS = [f"w{index}" for index in range(6)]
MESSAGES = {
    "Register": ("RegisterRequest", "Empty"),
    "GetDevicePluginOptions": ("Empty", "DevicePluginOptions"),
    "ListAndWatch": ("Empty", "ListAndWatchResponse"),
    "GetPreferredAllocation": ("PreferredAllocationRequest", "PreferredAllocationResponse"),
}
OPTIONS = {"pre_start_required": True, "get_preferred_allocation_available": True}


class DevicePlugin(Plugin):
    def is_healthy(self, widget):
        return not (self.shared / f"unhealthy-{widget}").exists()

    def list_and_watch(self, _, context):
        sent = None
        while context.is_active():
            devices = [
                {"ID": widget, "health": "Healthy" if self.is_healthy(widget) else "Unhealthy"} for widget in WIDGETS
            ]
            if devices != sent:
                sent = devices
                yield {"devices": devices}
            time.sleep(0.2)

    def prefer(self, request):
        """Prefers the highest numbers."""
        responses = [
            {"deviceIDs": sorted(container["available_deviceIDs"])[-container["allocation_size"] :]}
            for container in request["container_requests"]
        ]
        return {"container_responses": responses}

    def allocate(self, request):
        responses = []
        for container in request["container_requests"]:
            widgets = sorted(container["devices_ids"])
            require(set(widgets) <= set(filter(self.is_healthy, WIDGETS)), f"unusable: {widgets}")
            responses.append(
                {
                    "envs": {"WIDGETS": ",".join(widgets)},
                    "mounts": [
                        {
                            "container_path": "/driver",
                            "host_path": "/etc/hostname",
                            "read_only": True,
                        }
                    ],
                    "devices": [
                        {
                            "container_path": f"/dev/{widget}",
                            "host_path": "/dev/zero",
                            "permissions": "rw",
                        }
                        for widget in widgets
                    ],
                }
            )
        return {"container_responses": responses}

    def run(self):
        service = Protocol(self.shared, "deviceplugin.proto", "v1beta1.DevicePlugin", MESSAGES)
        kubelet = Protocol(self.shared, "deviceplugin.proto", "v1beta1.Registration", MESSAGES)
        methods = {
            "GetDevicePluginOptions": lambda _: OPTIONS,
            "GetPreferredAllocation": self.prefer,
            "Allocate": self.allocate,
            "PreStartContainer": lambda _: {},
        }
        handlers = self.handlers(service, methods)
        handlers.append(service.handler("ListAndWatch", self.list_and_watch, streams=True))
        socket = KUBELET / "device-plugins" / f"{self.name.partition('/')[2]}.sock"
        request = {
            "version": "v1beta1",
            "endpoint": socket.name,
            "resource_name": self.name,
            "options": OPTIONS,
        }
        # A kubelet announces its restart by deleting the sockets of all device plugins.
        while True:
            server, registered = self.serve(socket, handlers), False
            while socket.exists():
                try:
                    if not registered:
                        kubelet.call(socket.with_name("kubelet.sock"), "Register", request)
                        self.journal.append(phase="done", node=self.node, plugin=self.name, method="Register")
                        registered = True
                except grpc.RpcError as error:
                    print(f"{self.name}: {error.details()}", flush=True)
                time.sleep(0.2)
            server.stop(0).wait()


if __name__ == "__main__":
    DevicePlugin(argument_parser().parse_args()).run()
