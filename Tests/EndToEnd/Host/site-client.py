"""Requests a URL on new TLS connections until SIGTERM, then prints the longest gap between successes.

Usage: site-client.py URL ADDRESS SOURCE BODY CA [CERTIFICATE KEY]

Connects from SOURCE to ADDRESS, and prints "ready" after the first success. Exits with 1 if a certificate was
invalid or a response with status 200 did not contain BODY. The last line lists the certificates' serial numbers.
"""

import collections
import http.client
import signal
import socket
import ssl
import sys
import time
import urllib.parse

INTERVAL = 0.1
TIMEOUT = 1


def request(url, address, source, context):
    """Returns the certificate's serial number, the status and the body."""
    with (
        socket.create_connection((address, url.port or 443), TIMEOUT, (source, 0)) as plain,
        context.wrap_socket(plain, server_hostname=url.hostname) as stream,
    ):
        serial = stream.getpeercert()["serialNumber"]
        connection = http.client.HTTPConnection(url.netloc)
        connection.sock = stream
        connection.request("GET", url.path)
        response = connection.getresponse()
        return serial, response.status, response.read().decode()


def main(url, address, source, expected, ca, *credentials):
    context = ssl.create_default_context(cafile=ca)
    if credentials:
        context.load_cert_chain(*credentials)
    signals, serials, outcomes = [], set(), collections.Counter()
    signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
    last, gap = None, 0
    while not signals:
        try:
            serial, status, body = request(urllib.parse.urlsplit(url), address, source, context)
            serials.add(serial)
            outcome = f"HTTP {status}" if status != 200 else "ok" if expected in body else "wrong body"
        except (OSError, http.client.HTTPException) as error:
            outcome = type(error).__name__
        outcomes[outcome] += 1
        if last is not None:
            gap = max(gap, time.monotonic() - last)
        if outcome == "ok":
            if last is None:
                print("ready", flush=True)
            last = time.monotonic()
        time.sleep(INTERVAL)
    print(f"{gap:.1f} s ({', '.join(f'{count} {name}' for name, count in outcomes.most_common())})")
    print(*sorted(serials))
    return 1 if outcomes["wrong body"] or outcomes["SSLCertVerificationError"] else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
