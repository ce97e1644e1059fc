"""An HTTP client for the Kubernetes API and other JSON APIs."""

import contextlib
import dataclasses
import functools
import http.client
import json
import socket
import ssl
import urllib.parse
from collections.abc import Iterator, Mapping
from typing import Any

from .wait import LIMIT

# The errors of a request to a server that is starting or stopping.
CONNECTION_ERRORS = (OSError, http.client.HTTPException)
Headers = Mapping[str, str] | None


class APIError(Exception):
    """A response with an error status."""


@dataclasses.dataclass
class Response:
    status: int
    text: str
    headers: http.client.HTTPMessage = dataclasses.field(repr=False)

    def json(self) -> Any:
        return json.loads(self.text)


class _UnixConnection(http.client.HTTPConnection):
    def __init__(self, path: str) -> None:
        super().__init__("localhost")
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self._path)
        self.sock.settimeout(LIMIT)


@dataclasses.dataclass
class Client:
    """Sends each request once, on its own connection and without a proxy. Threads may share a client.

    `url` has the scheme http, https or unix. `ca` and `credential`, a certificate and its key, are paths that
    are read at the first request.
    """

    url: str
    ca: str | None = None
    credential: tuple[str, str] | None = None
    headers: Mapping[str, str] = dataclasses.field(default_factory=dict)

    @contextlib.contextmanager
    def stream(
        self, method: str, path: str, body: object = None, headers: Headers = None
    ) -> Iterator[http.client.HTTPResponse]:
        """Yields the unread response. A patch is a merge patch unless `headers` has a Content-Type."""
        media_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        fields = {"Content-Type": media_type, "User-Agent": "python", **self.headers, **(headers or {})}
        with contextlib.closing(self.connection()) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), fields)
            with connection.getresponse() as response:
                yield response

    def request(self, method: str, path: str, body: object = None, headers: Headers = None) -> Response:
        """Returns the response, with any status."""
        with self.stream(method, path, body, headers) as response:
            return Response(response.status, response.read().decode(errors="backslashreplace"), response.headers)

    def call(self, method: str, path: str, body: object = None, headers: Headers = None) -> Any:
        """Returns the object of a successful response, or raises APIError."""
        response = self.request(method, path, body, headers)
        if response.status >= 300:
            raise APIError(f"{method} {path}: {response.status} {response.text}")
        return response.json()

    def connection(self) -> http.client.HTTPConnection:
        """Returns a new connection, for a caller that sends many requests and then closes it."""
        address = urllib.parse.urlsplit(self.url)
        if address.scheme == "unix":
            return _UnixConnection(address.path)
        if address.scheme == "https":
            return http.client.HTTPSConnection(address.netloc, timeout=LIMIT, context=self._context)
        return http.client.HTTPConnection(address.netloc, timeout=LIMIT)

    @functools.cached_property
    def _context(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.ca)
        if self.credential:
            context.load_cert_chain(*self.credential)
        return context
