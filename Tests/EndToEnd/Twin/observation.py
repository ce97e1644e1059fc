"""A user's view of a pod, as a flat dictionary without the values that differ between any two runs."""

import re

from Harness.client import APIError

STATUS_LISTS = ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
# Waiting reasons and Events of pods that do not start until a user acts.
BLOCKING_REASONS = {
    "CreateContainerConfigError",
    "CreateContainerError",
    "ErrImageNeverPull",
    "InvalidImageName",
}
BLOCKING_EVENTS = {"FailedMount", "FailedCreatePodSandBox"}
# Events that depend on timing: a slow API server, and a mount or probe for a pod that has just stopped.
RACY_EVENT = re.compile(
    r"failed to sync (configmap|secret) cache|not registered$"
    r"|probe errored .*(code = NotFound|CONTAINER_EXITED|stopped|deleted state)"
)
# An Event that only upstream leaves, for a new pod on a busy machine.
UPSTREAM_RACY_EVENT = re.compile(r'failed to fetch token: pod "[^"]*" not found$')
VOLATILE = [
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
    (r"[0-9a-f]{64}", "ID"),
    (r"1970-01-01T00:00:00Z", "EPOCH"),
    (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"),
    (r"\.\.\d{4}(_\d\d){5}\.\d+", "..TIME"),
    (r"10\.244\.\d+\.\d+", "POD_IP"),
    (r"kube-api-access-\w{5}", "kube-api-access"),
    (r" in \S+ \(\S+ including waiting\)", " in DURATION"),
    (r"used: \d+, capacity: \d+", "used: N, capacity: N"),
    # A failed pull alternates between two waiting states.
    (r"^ImagePullBackOff$", "ErrImagePull"),
    (r'^Back-off pulling image "[^"]*": ErrImagePull: ', ""),
]


def stable(text):
    for pattern, replacement in VOLATILE:
        text = re.sub(pattern, replacement, text)
    return text


def statuses(pod):
    return [status for name in STATUS_LISTS for status in pod.get("status", {}).get(name, [])]


def is_terminal(pod):
    return pod.get("status", {}).get("phase") in ("Succeeded", "Failed")


def has_sandbox(pod):
    conditions = pod["status"].get("conditions", [])
    return any(each["type"] == "PodReadyToStartContainers" and each["status"] == "True" for each in conditions)


def flatten(value, path, into):
    if isinstance(value, dict):
        for key, member in value.items():
            flatten(member, f"{path}.{key}", into)
    elif isinstance(value, list):
        for index, member in enumerate(value):
            key = member.get("type", member.get("name", index)) if isinstance(member, dict) else index
            flatten(member, f"{path}[{member['mountPath'] if path.endswith('volumeMounts') else key}]", into)
    elif value is not None:
        into[path] = str(value)


class Observer:
    """Observes one pod on one side."""

    def __init__(self, side, name):
        self.side, self.name = side, name
        self.final_logs = {}

    def log(self, status):
        """Returns the output of the running or last instance, or None if there is none."""
        key = status.get("containerID")
        if key in self.final_logs:
            return self.final_logs[key]
        if not key or "waiting" in status["state"]:
            return None
        try:
            text = self.side.request("GET", f"pods/{self.name}/log?container={status['name']}")
        except APIError as error:
            # The container may have just been replaced. A lasting error shows as a difference.
            return f"{error}\n"
        if "terminated" in status["state"]:
            self.final_logs[key] = text
        return text

    def is_settled(self, pod, events, logs):
        """Whether the pod has ended, is blocked, or has only containers that are idle or have ended for good."""
        # Upstream reports the containers' end, the final phase and the sandbox's end in separate updates.
        if is_terminal(pod):
            return not has_sandbox(pod)
        if statuses(pod) and all("terminated" in status["state"] for status in statuses(pod)):
            return False
        if any(event["reason"] in BLOCKING_EVENTS or event["message"] == "Error: ImagePullBackOff" for event in events):
            return True
        if any(status["state"].get("waiting", {}).get("reason") in BLOCKING_REASONS for status in statuses(pod)):
            return True
        spec = pod["spec"]
        policies = {
            container["name"]: container.get("restartPolicy", "") for container in spec.get("initContainers", [])
        }
        policies |= {each["name"]: each.get("restartPolicy", spec["restartPolicy"]) for each in spec["containers"]}
        policies |= {each["name"]: "Never" for each in spec.get("ephemeralContainers", [])}

        def is_at_rest(status):
            if "running" in status["state"]:
                log = logs[status["name"]] or ""
                # A kubelet serves the log of a new instance before it has reported the restart.
                attempt = re.match(r"attempt (\d+)", log)
                is_reported = not attempt or int(attempt[1]) <= status["restartCount"] + 1
                return is_reported and log.rstrip().endswith("idle")
            policy = policies[status["name"]] or spec["restartPolicy"].replace("Always", "OnFailure")
            code = status["state"].get("terminated", {}).get("exitCode")
            return code is not None and (policy == "Never" or policy == "OnFailure" and code == 0)

        for status in pod["status"].get("initContainerStatuses", []):
            if "running" in status["state"] and policies[status["name"]] != "Always":
                return is_at_rest(status)
        return len(statuses(pod)) == len(policies) and all(map(is_at_rest, statuses(pod)))

    def observe(self, has_logs):
        """Returns the pod, whether it has settled, and the observation."""
        pod = self.side.pods.get(self.name)
        if pod is None:
            return {}, False, {}
        events = [
            event
            for event in list(self.side.events[self.name].values())
            if event["source"].get("component") == "kubelet" and not RACY_EVENT.search(event["message"])
        ]
        if self.side.kind == "upstream":
            events = [event for event in events if not UPSTREAM_RACY_EVENT.search(event["message"])]
        logs = {status["name"]: self.log(status) if has_logs else None for status in statuses(pod)}
        view = {}
        flatten(pod["status"], "status", view)
        view["order of containers"] = " ".join(status["name"] for status in statuses(pod))
        for event in events:
            subject = event["involvedObject"].get("fieldPath", "pod")
            view[f"event {subject} {event['type']} {event['reason']}: {event['message']}"] = "present"
        for container, text in logs.items():
            section = "output"
            for line in (text or "").splitlines():
                if line.startswith("## "):
                    section = line[3:]
                    continue
                if line.startswith("options "):
                    line = " ".join(sorted(line.split()))
                # The lines of the sections `env` and `file` are sets; those of the others have an order.
                key = f"log {container} {section}"
                if section in ("env", "file"):
                    view[f"{key}: {line}"] = "present"
                else:
                    view[key] = view.get(key, "") + line + "\n"
        # Upstream's removal of containers races with its last status update.
        racy = [f"[{status['name']}].lastState." for status in statuses(pod) if "terminated" in status["state"]]
        if pod["status"].get("reason") == "Evicted":
            racy = ["ontainerStatuses[", "log "]
        if "deletionTimestamp" in pod["metadata"]:
            racy.append(" Warning Unhealthy: ")
            # 1.34 resets this condition when a sidecar stops before any container has run, and 1.36 does not.
            has_sidecar = any("restartPolicy" in each for each in pod["spec"].get("initContainers", []))
            if has_sidecar and not any(
                "containerID" in status for status in pod["status"].get("containerStatuses", [])
            ):
                racy.append("[Initialized]")
        view = {stable(key): stable(value) for key, value in view.items() if not any(part in key for part in racy)}
        return pod, self.is_settled(pod, events, logs), view
