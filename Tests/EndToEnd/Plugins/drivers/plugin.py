"""The parts that all test drivers share: sockets, registration, the journal and faults."""

import argparse
import concurrent.futures
import os
import pathlib
import signal
import threading
import time

import grpc

from .faults import Action, Fault
from .journal import Journal
from .protocols import Protocol

KUBELET = pathlib.Path("/var/lib/kubelet")


class Violation(Exception):
    """The caller broke a rule of the protocol."""


def require(condition, rule):
    if not condition:
        raise Violation(rule)


def argument_parser():
    parser = argparse.ArgumentParser()
    parser.add_argument("shared", type=pathlib.Path)
    parser.add_argument("node")
    parser.add_argument("name")
    return parser


class Plugin:
    def __init__(self, arguments):
        self.shared, self.node, self.name = arguments.shared, arguments.node, arguments.name
        self.journal = Journal(self.shared)
        self._in_flight, self._lock = {}, threading.Lock()

    def handlers(self, protocol, methods, key=lambda request: ""):
        """Wraps each of `methods`, by name, with the journal and with faults."""

        def wrap(method, function):
            return lambda request, context: self._call(method, function, key(request), request, context)

        return [protocol.handler(name, wrap(name, function)) for name, function in methods.items()]

    def _call(self, method, function, key, request, context):
        fault = Fault(self.shared, self.node, self.name, method, key)
        exclusive = key and method != "NodeGetVolumeStats"
        overlaps = []
        if exclusive:
            with self._lock:
                for other in self._in_flight.setdefault(key, {}).values():
                    other.append(method)
                self._in_flight[key][context] = overlaps
        try:
            response = self._apply(fault, function, request, context)
            self.journal.append(phase="done", request=request, **fault.call)
            return response
        except Violation as error:
            self.journal.violation(key, f"{method} on {self.node}: {error}")
            context.abort(grpc.StatusCode.FAILED_PRECONDITION, str(error))
        except OSError as error:
            self.journal.append(phase=f"failed: {error}", **fault.call)
            context.abort(grpc.StatusCode.INTERNAL, str(error))
        finally:
            if exclusive:
                with self._lock:
                    del self._in_flight[key][context]
            # A caller that has lost its connection may call again at once.
            if overlaps and context.is_active():
                self.journal.violation(key, f"{overlaps} arrived during {method} on {self.node}")

    def _apply(self, fault, function, request, context):
        action = fault.action
        response = function(request) if action in (None, Action.WITHHOLD, Action.CRASH) else {}
        if action:
            self.journal.append(phase="fault", **fault.call)
        if action is Action.CRASH:
            os.kill(os.getpid(), signal.SIGKILL)
        if action is Action.FAIL:
            context.abort(grpc.StatusCode.INTERNAL, "the disk is on fire")
        if action in (Action.HANG, Action.WITHHOLD):
            while fault.action and context.is_active():
                time.sleep(0.05)
            if action is Action.WITHHOLD or not context.is_active():
                context.abort(grpc.StatusCode.UNAVAILABLE, "the response was lost")
            response = function(request)
        return response

    def serve(self, socket, handlers):
        socket.parent.mkdir(parents=True, exist_ok=True)
        socket.unlink(missing_ok=True)
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(64), handlers)
        server.add_insecure_port(f"unix://{socket}")
        server.start()
        return server

    def serve_and_register(self, kind, version, handlers):
        """Serves `handlers` forever, and announces them in the kubelet's plugin registry."""
        endpoint = KUBELET / "plugins" / self.name / "plugin.sock"
        registration = Protocol(
            self.shared,
            "registration.proto",
            "pluginregistration.Registration",
            {
                "GetInfo": ("InfoRequest", "PluginInfo"),
                "NotifyRegistrationStatus": ("RegistrationStatus", "RegistrationStatusResponse"),
            },
        )
        info = {
            "type": kind,
            "name": self.name,
            "endpoint": str(endpoint),
            "supported_versions": [version],
        }
        methods = {"GetInfo": lambda _: info, "NotifyRegistrationStatus": lambda _: {}}
        servers = [
            self.serve(endpoint, handlers),
            self.serve(
                KUBELET / "plugins_registry" / f"{self.name}-reg.sock",
                self.handlers(registration, methods),
            ),
        ]
        servers[0].wait_for_termination()
