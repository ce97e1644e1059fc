"""The wait for a starting server."""

from .client import CONNECTION_ERRORS, Client, Response
from .process import Process
from .wait import until


def await_served(api: Client, path: str, *processes: Process) -> None:
    """Waits until a GET of the path succeeds. Fails at once if one of the processes exits."""

    def observe() -> Response:
        for process in processes:
            process.assert_running()
        return api.request("GET", path)

    until(api.url + path, observe, lambda response: response.status == 200, tolerate=CONNECTION_ERRORS)
