"""A client of the kubelet's pod resources API."""

import grpc

from drivers.plugin import KUBELET
from drivers.protocols import Protocol
from Harness.wait import LIMIT

MESSAGES = {
    "List": ("ListPodResourcesRequest", "ListPodResourcesResponse"),
    "GetAllocatableResources": ("AllocatableResourcesRequest", "AllocatableResourcesResponse"),
}


class PodResources:
    def __init__(self, cluster, host):
        self._protocol = Protocol(cluster.shared, "podresources.proto", "v1.PodResourcesLister", MESSAGES)
        self._host = host

    def _call(self, method):
        try:
            return self._protocol.call(
                self._host.path(KUBELET / "pod-resources/kubelet.sock"), method, {}, timeout=LIMIT
            )
        except grpc.RpcError as error:
            raise OSError(error.details()) from error

    def containers(self):
        """Returns the first container of each pod, by the pod's name."""
        return {pod["name"]: pod["containers"][0] for pod in self._call("List").get("pod_resources", [])}

    def allocated(self):
        """Returns the device IDs of each pod that has any."""
        return {pod: _ids(container) for pod, container in self.containers().items() if _ids(container)}

    def allocatable(self):
        return _ids(self._call("GetAllocatableResources"))


def _ids(message):
    return sorted(name for devices in message.get("devices", []) for name in devices["device_ids"])
