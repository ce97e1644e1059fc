"""Headless Chromium, driven over the DevTools pipe with the standard library only."""

import base64
import fcntl
import json
import os
import select
import signal
import subprocess

from Harness.wait import LIMIT, Timeout, until

FLAGS = [
    "--headless",
    "--remote-debugging-pipe",
    "--no-sandbox",
    "--disable-gpu",
    "--no-first-run",
    "--disable-extensions",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--disable-breakpad",
    "--no-proxy-server",
    "--password-store=basic",
    # Every other name and address fails to resolve.
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]
KEY_CODES = {
    "Tab": 9,
    "Enter": 13,
    "Escape": 27,
    "PageUp": 33,
    "PageDown": 34,
    "End": 35,
    "Home": 36,
    "ArrowLeft": 37,
    "ArrowUp": 38,
    "ArrowRight": 39,
    "ArrowDown": 40,
}
# Shorthands for the expressions of the tests.
PRELUDE = """
  const one = (selector) => document.querySelector(selector);
  const texts = (selector) => [...document.querySelectorAll(selector)].map((n) => n.textContent);
  const text = (selector) => texts(selector).join("\\n");
"""


class Browser:
    """One tab. `errors` collects exceptions and policy violations, `requests` every URL."""

    def __init__(self, directory):
        commands, self.commands = os.pipe()
        self.replies, replies = os.pipe()

        def connect_pipes():
            for number, pipe in enumerate([fcntl.fcntl(p, fcntl.F_DUPFD, 10) for p in (commands, replies)], start=3):
                os.dup2(pipe, number)

        with open(f"{directory}/chromium.log", "w") as log:
            self.process = subprocess.Popen(
                ["chromium", *FLAGS, f"--user-data-dir={directory}/chromium", "about:blank"],
                env={"PATH": os.environ["PATH"], "HOME": directory, "TZ": "UTC"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                close_fds=False,
                preexec_fn=connect_pipes,
                start_new_session=True,
            )
        os.close(commands)
        os.close(replies)
        self.buffer, self.sequence, self.session = b"", 0, None
        self.errors, self.requests = [], []
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(domain + ".enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.resize(1440, 900)

    def close(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def call(self, method, **parameters):
        self.sequence += 1
        message = {"id": self.sequence, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.commands, json.dumps(message).encode() + b"\0")
        while (reply := self._receive()).get("id") != self.sequence:
            self._record(reply.get("method"), reply.get("params"))
        assert "error" not in reply, f"{method}: {reply['error']}"
        return reply["result"]

    def _receive(self):
        while b"\0" not in self.buffer:
            assert select.select([self.replies], [], [], LIMIT)[0], "Chromium hangs"
            chunk = os.read(self.replies, 1 << 20)
            assert chunk, "Chromium exited"
            self.buffer += chunk
        message, self.buffer = self.buffer.split(b"\0", 1)
        return json.loads(message)

    def _record(self, event, details):
        if event == "Network.requestWillBeSent":
            self.requests.append(details["request"]["url"])
        elif event in ("Runtime.exceptionThrown", "Page.javascriptDialogOpening"):
            self.errors.append(details)
        elif event == "Log.entryAdded" and details["entry"]["source"] == "security":
            self.errors.append(details["entry"]["text"])

    def evaluate(self, expression):
        reply = self.call(
            "Runtime.evaluate", expression=f"{{{PRELUDE} ({expression})}}", returnByValue=True, awaitPromise=True
        )
        assert "exceptionDetails" not in reply, f"{expression}: {reply['exceptionDetails']}"
        return reply["result"].get("value")

    def until(self, expression, expected=True):
        """Waits until the expression has the expected value."""
        try:
            until(
                f"{expression} to be {expected!r}", lambda: self.evaluate(expression), lambda value: value == expected
            )
        except Timeout as error:
            page = self.evaluate("location.hash + '\\n' + document.body.innerText")
            raise Timeout(f"{error}; errors: {self.errors}; the page:\n{page}") from None

    def shows(self, selector, *parts):
        """Waits until the text of the matching elements contains all parts."""
        self.until(f"{json.dumps(parts)}.filter((p) => !text({json.dumps(selector)}).includes(p))", [])

    def open(self, url):
        """Loads a new document, even if only the fragment differs."""
        for address in ("about:blank", url):
            self.call("Page.navigate", url=address)
        self.until("Boolean(one('#theme')?.textContent)")

    def press(self, *keys):
        for key in keys:
            event = {"key": key, "windowsVirtualKeyCode": KEY_CODES.get(key, 0)}
            typed = "\r" if key == "Enter" else "" if key in KEY_CODES else key
            self.call("Input.dispatchKeyEvent", type="keyDown", text=typed, **event)
            self.call("Input.dispatchKeyEvent", type="keyUp", **event)

    def drag(self, selector, *fractions):
        """Presses the mouse at the first fraction of the width, and releases it at the last."""
        box = self.evaluate(f"one({json.dumps(selector)}).getBoundingClientRect().toJSON()")
        moves = [("mouseMoved", fraction) for fraction in fractions[1:]]
        for kind, fraction in [("mousePressed", fractions[0]), *moves, ("mouseReleased", fractions[-1])]:
            self.call(
                "Input.dispatchMouseEvent",
                type=kind,
                button="left",
                clickCount=1,
                buttons=int(kind != "mouseReleased"),
                x=box["x"] + fraction * box["width"],
                y=box["y"] + box["height"] / 2,
            )

    def click(self, selector):
        self.until(f"Boolean(one({json.dumps(selector)})?.offsetParent)")
        self.evaluate(f"one({json.dumps(selector)}).scrollIntoView({{block: 'nearest'}})")
        self.drag(selector, 0.5)

    def resize(self, width, height):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def prefer(self, scheme):
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def screenshot(self, path):
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
