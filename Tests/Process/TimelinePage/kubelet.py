"""A node on which images tagged `broken` cannot be pulled. Hollow nodes start every pod."""

import threading
import time

from Harness.client import CONNECTION_ERRORS, APIError

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"


def now(fraction=""):
    return time.strftime(f"%Y-%m-%dT%H:%M:%S{fraction}Z", time.gmtime())


def pod_status(pod):
    [container] = pod["spec"]["containers"]
    ready = not container["image"].endswith("broken")
    state = (
        {"running": {"startedAt": now()}}
        if ready
        else {"waiting": {"reason": "ImagePullBackOff", "message": f"Back-off pulling image {container['image']}"}}
    )
    return {
        "phase": "Running" if ready else "Pending",
        "podIPs": [{"ip": "192.0.2.1"}],
        "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now()}],
        "containerStatuses": [
            {
                "name": container["name"],
                "image": container["image"],
                "imageID": "",
                "ready": ready,
                "restartCount": 0,
                "state": state,
            }
        ],
    }


class Kubelet(threading.Thread):
    """Reports the statuses of the pods that name the node in `spec.nodeName`."""

    def __init__(self, cluster, node):
        super().__init__(daemon=True)
        self.cluster, self.node, self.stopped = cluster, node, threading.Event()
        self.send(
            "POST",
            "/api/v1/nodes",
            {
                "metadata": {"name": node},
                "spec": {"unschedulable": True},
                "status": {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": now()}]},
            },
        )
        self.send("POST", LEASES, {"metadata": {"name": node}})
        self.start()

    def stop(self):
        self.stopped.set()
        self.join()

    def send(self, method, path, body=None):
        self.cluster.api.request(method, path, body, headers={"User-Agent": "kubelet/test"})

    def run(self):
        renewed = ""
        while not self.stopped.wait(0.1):
            try:
                # The last digit of the seconds is ignored: one renewal in ten seconds.
                if renewed != (renewed := now()[:-2]):
                    self.send("PATCH", f"{LEASES}/{self.node}", {"spec": {"renewTime": now(".000000")}})
                self.synchronize()
            except (APIError, *CONNECTION_ERRORS):
                renewed = ""  # An election; the next round repeats the work.

    def synchronize(self):
        pods = self.cluster.api.call("GET", f"/api/v1/pods?fieldSelector=spec.nodeName%3D{self.node}")
        for pod in pods["items"]:
            path = "/api/v1/namespaces/{namespace}/pods/{name}".format(**pod["metadata"])
            if "deletionTimestamp" in pod["metadata"]:
                self.send("DELETE", path + "?gracePeriodSeconds=0")
            elif "containerStatuses" not in pod["status"]:
                self.send("PATCH", path + "/status", {"status": pod_status(pod)})
