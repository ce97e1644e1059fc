"""The work of the soak. Each step leaves the cluster with the objects that it had before."""

import subprocess

from Harness.wait import until

JOBS_PER_ROUND = 20
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
POD = {"restartPolicy": "Never", "containers": [{"name": "job", "image": "job:1"}]}


def definition(group):
    schema = {"openAPIV3Schema": {"type": "object"}}
    return {
        "metadata": {"name": f"widgets.{group}"},
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"plural": "widgets", "kind": "Widget"},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
        },
    }


def run_round(api, number):
    """Runs Jobs in a new namespace, beside a new CRD and watches that are dropped."""
    name, group = f"round-{number}", f"g{number}.example.com"
    namespace, jobs = f"/api/v1/namespaces/{name}", f"/apis/batch/v1/namespaces/{name}/jobs"
    widgets = f"/apis/{group}/v1/namespaces/{name}/widgets"

    def await_status(path, status):
        until(f"{status} for {path}", lambda: api.request("GET", path).status == status, pause=0.3)

    def await_all(path, is_done):
        def observe():
            return list(filter(is_done, api.call("GET", path)["items"]))

        return until(path, observe, lambda items: len(items) == JOBS_PER_ROUND, pause=0.5)

    api.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    api.call("POST", DEFINITIONS, definition(group))
    await_status(widgets, 200)
    with api.stream("GET", widgets + "?watch=true"), api.stream("GET", jobs + "?watch=true"):
        api.call("POST", widgets, {"apiVersion": f"{group}/v1", "kind": "Widget", "metadata": {"name": name}})
        for index in range(JOBS_PER_ROUND):
            api.call("POST", jobs, {"metadata": {"name": f"{name}-{index}"}, "spec": {"template": {"spec": POD}}})
    await_all(jobs, lambda job: "completionTime" in job["status"])
    for path in (namespace, f"{DEFINITIONS}/widgets.{group}"):
        api.call("DELETE", path)
        await_status(path, 404)


def interrupt_streams(pod):
    """Kills each client once its stream has started."""
    for arguments in (["logs", "--follow"], ["exec", "-i", "--", "cat"], ["attach"], ["port-forward", ":8080"]):
        command = ["timeout", "60", "kubectl", arguments[0], pod, *arguments[1:]]
        with subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0
        ) as client:
            client.stdin.write(b"hello\n")
            line = client.stdout.readline()
            client.terminate()
        assert line, f"kubectl {arguments[0]} printed nothing"
