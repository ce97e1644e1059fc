"""The work of the soak. Each round deletes the objects that it creates."""

import contextlib
import json
import subprocess

from Harness.client import CONNECTION_ERRORS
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


def send(connection, method, path, body=None, accepted=(200, 201)):
    """Repeats a request until its status is accepted, so that an election or a 429 does not end the soak."""
    attempts = 0

    def attempt():
        nonlocal attempts
        attempts += 1
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, response.read()
        except CONNECTION_ERRORS:
            connection.close()
            raise

    def is_done(response):
        was_applied = attempts > 1 and (method, response[0]) in (("POST", 409), ("DELETE", 404))
        return response[0] in accepted or was_applied

    until(f"{method} {path}", attempt, is_done, tolerate=CONNECTION_ERRORS, pause=0.1)


def watch(api, path, marker, count):
    """Drops a watch as soon as it has shown `marker` in `count` objects."""

    def attempt():
        names = set()
        with api.stream("GET", path + "?watch=true") as events:
            for line in events:
                if marker in line:
                    names.add(json.loads(line)["object"]["metadata"]["name"])
                if len(names) == count:
                    break
        return len(names)

    until(f"{marker} in {path}", attempt, lambda seen: seen == count, tolerate=CONNECTION_ERRORS, pause=0.1)


def roots(number):
    """Returns the paths of a round's namespace and CRD."""
    return f"/api/v1/namespaces/round-{number}", f"{DEFINITIONS}/widgets.g{number}.example.com"


def run_round(api, number):
    """Runs Jobs in a new namespace, beside a new CRD and watches that are dropped, and starts their deletion."""
    name, group = f"round-{number}", f"g{number}.example.com"
    jobs, widgets = f"/apis/batch/v1/namespaces/{name}/jobs", f"/apis/{group}/v1/namespaces/{name}/widgets"
    with contextlib.closing(api.connection()) as connection:
        send(connection, "POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        send(connection, "POST", DEFINITIONS, definition(group))
        send(connection, "POST", widgets, {"apiVersion": f"{group}/v1", "kind": "Widget", "metadata": {"name": name}})
        for index in range(JOBS_PER_ROUND):
            job = {"metadata": {"name": f"{name}-{index}"}, "spec": {"template": {"spec": POD}}}
            send(connection, "POST", jobs, job)
        watch(api, widgets, b'"ADDED"', 1)
        watch(api, jobs, b'"completionTime"', JOBS_PER_ROUND)
        for path in roots(number):
            send(connection, "DELETE", path)


def await_deleted(api, numbers):
    """Waits until the namespaces and CRDs of these rounds are gone."""
    with contextlib.closing(api.connection()) as connection:
        for number in numbers:
            for path in roots(number):
                send(connection, "GET", path, accepted=(404,))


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
