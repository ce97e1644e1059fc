"""writer.py ADDRESS CA TOKEN LOG: creates ConfigMaps one by one until it is terminated.

Appends the name and the time in milliseconds of each acknowledged write to LOG.
"""

import http.client
import itertools
import json
import ssl
import sys
import time

address, authority, token, log = sys.argv[1:]
context = ssl.create_default_context(cafile=authority)
connection = http.client.HTTPSConnection(address, 6443, context=context, timeout=10)
headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
with open(log, "a", buffering=1) as output:
    for number in itertools.count():
        name = f"write-{number}"
        body = json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}})
        try:
            connection.request("POST", "/api/v1/namespaces/default/configmaps", body, headers)
            response = connection.getresponse()
            response.read()
            if response.status == 201:
                print(name, int(time.monotonic() * 1000), file=output)
        except (OSError, http.client.HTTPException):
            connection.close()
        time.sleep(0.02)
