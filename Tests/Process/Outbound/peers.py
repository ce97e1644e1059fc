"""TLS servers and forward proxies on loopback that record what their clients do."""

import contextlib
import queue
import select
import socket
import ssl
import threading

from Harness.wait import LIMIT


def server_context(shape):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    # The client decides about weak keys and signatures.
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.load_cert_chain(shape.chain, shape.key)
    if shape.tls12:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    return context


def read_head(link):
    """Returns the lines before the empty one, and reads no further."""
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        if not (byte := link.recv(1)):
            raise ConnectionError("the client sent no request")
        head += byte
    return head.decode("latin-1").split("\r\n")[:-2]


class Listener:
    """Calls `serve` in a thread for each connection."""

    def __init__(self):
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.port = self.socket.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.guard, args=[self.socket.accept()[0]], daemon=True).start()

    def guard(self, link):
        with link, contextlib.suppress(OSError):
            link.settimeout(LIMIT)
            self.serve(link)

    def close(self):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()


class Server(Listener):
    """Serves one shape. `respond` takes the request's head and body, and returns the raw response."""

    def __init__(self, shape, respond=lambda head, body: b"HTTP/1.1 403 Forbidden\r\n\r\n"):
        self.context, self.respond = server_context(shape), respond
        self.verdicts, self.heads = queue.Queue(), []
        super().__init__()

    def serve(self, link):
        try:
            link = self.context.wrap_socket(link, server_side=True)
        except ssl.SSLError as error:
            # A client that only hangs up has timed out, and tries again.
            if "ALERT" in str(error):
                self.verdicts.put(False)
            return
        with link:
            head = read_head(link)
            self.heads.append(head)
            self.verdicts.put(True)
            length = sum(int(line.split(":")[1]) for line in head if line.lower().startswith("content-length:"))
            link.sendall(self.respond(head, link.makefile("rb").read(length)))

    def verdict(self):
        """Whether the first client trusted the certificate and sent a request."""
        try:
            return self.verdicts.get(timeout=LIMIT)
        except queue.Empty:
            return "no connection"


class Proxy(Listener):
    """An HTTP proxy that connects only to loopback. With a shape, it speaks TLS itself."""

    def __init__(self, shape=None):
        self.context, self.heads = shape and server_context(shape), []
        super().__init__()

    def serve(self, link):
        if self.context:
            link = self.context.wrap_socket(link, server_side=True)
        with link:
            head = read_head(link)
            self.heads.append(head)
            with socket.create_connection(("127.0.0.1", int(head[0].split()[1].rpartition(":")[2]))) as server:
                link.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
                while ready := select.select([link, server], [], [], LIMIT)[0]:
                    if not (data := ready[0].recv(1 << 16)):
                        return
                    (server if ready[0] is link else link).sendall(data)
