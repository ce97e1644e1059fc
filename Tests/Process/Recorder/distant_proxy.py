"""nginx with its default timeouts and only HTTP/1.1, at a distance from its clients."""

import asyncio
import pathlib
import threading
import time

from Harness.ports import allocate_port
from Harness.wait import until

ROUND_TRIP_SECONDS = 0.15


def start_distant_proxy(cluster):
    """Returns a kubeconfig that reaches upstream's API server through the proxy."""
    data, port, far_port = cluster.upstream.data, allocate_port(), allocate_port()
    kinds = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
    configuration = cluster.write(f"""
        user root; daemon off; master_process off; pid {data}/nginx.pid; error_log stderr crit;
        worker_rlimit_nofile 4096; events {{ worker_connections 4096; }}
        http {{
          access_log off; gzip on; gzip_types application/json;
          {" ".join(f"{kind}_temp_path {data}/{kind};" for kind in kinds)}
          server {{
            listen 127.0.0.1:{port} ssl;
            ssl_certificate {data}/apiserver.crt; ssl_certificate_key {data}/apiserver.key;
            location / {{ proxy_pass {cluster.upstream.api.url}; proxy_http_version 1.1; proxy_buffering off; }}
          }}
        }}""")
    cluster.start("nginx", "-e", "stderr", "-c", configuration)
    threading.Thread(target=asyncio.run, args=[_relay(far_port, port)], daemon=True).start()
    direct = pathlib.Path(cluster.upstream.kubeconfig).read_text()
    path = cluster.write(direct.replace(cluster.upstream.api.url, f"https://127.0.0.1:{far_port}"))
    until("nginx", lambda: cluster.run(f"kubectl --kubeconfig {path} get --raw /version").returncode == 0)
    return path


async def _relay(port, target):
    async def serve(reader, writer):
        try:
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", target)
        except OSError:
            writer.close()
            return
        await asyncio.gather(_copy_late(reader, far_writer), _copy_late(far_reader, writer))

    await (await asyncio.start_server(serve, "127.0.0.1", port, backlog=1024)).serve_forever()


async def _copy_late(reader, writer):
    chunks = asyncio.Queue(1024)

    async def deliver():
        while True:
            due, chunk = await chunks.get()
            await asyncio.sleep(due - time.monotonic())
            if not chunk:
                return writer.close()
            writer.write(chunk)

    delivery, chunk = asyncio.create_task(deliver()), None
    while chunk != b"":
        try:
            chunk = await reader.read(1 << 16)
        except OSError:
            chunk = b""
        await chunks.put((time.monotonic() + ROUND_TRIP_SECONDS / 2, chunk))
    await delivery
