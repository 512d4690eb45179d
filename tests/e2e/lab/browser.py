"""Headless Chromium on a host of the lab, driven through its own protocol over a pipe."""

import base64
import json
import os
import pathlib
import select
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Any

from net import Net
from waiting import wait_for

SECONDS = 90  # For an answer of the browser, or for a page to show something.

# Chromium must not look for its maker's servers.
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--disable-dev-shm-usage", "--disable-crash-reporter", "--hide-scrollbars",
         "--remote-debugging-pipe"]

# It reads commands from descriptor 3, and answers on descriptor 4.
WITH_PIPES = ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh"]


class Browser:
    """One tab. Use it as a context manager. $CHROMIUM may name the program."""

    def __init__(self, network: Net, host: str = "client") -> None:
        program = os.environ.get("CHROMIUM") or shutil.which("chromium")
        assert program, 'there is no chromium: run "make deps"'
        self.requests: list[str] = []  # The address of each request of the page.
        self.complaints: list[str] = []  # Exceptions, and what the content policy has refused.
        self._home = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        self._unread = b""
        self._last_id = 0
        self._session: dict[str, str] = {}
        as_root = ["--no-sandbox"] if os.geteuid() == 0 else []
        self._process = network.popen(
            host, [*WITH_PIPES, program, *FLAGS, *as_root, f"--user-data-dir={self._home.name}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0,
            env={**os.environ, "HOME": self._home.name, "TMPDIR": self._home.name})

    def __enter__(self) -> "Browser":
        tab = self.call("Target.createTarget", url="about:blank")
        self._session = self.call("Target.attachToTarget", flatten=True, **tab)
        for domain in ("Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        # A user clicks away the warning that the browser does not know the cluster's authority.
        self.call("Security.setIgnoreCertificateErrors", ignore=True)
        self.look_like(1280, 800)
        return self

    def __exit__(self, *_: object) -> None:
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        self._process.stdin.close()
        self._process.stdout.close()
        self._home.cleanup()

    def _read(self) -> dict[str, Any]:
        while b"\0" not in self._unread:
            assert select.select([self._process.stdout], [], [], SECONDS)[0], "Chromium is silent"
            more = self._process.stdout.read(1 << 20)
            assert more, "Chromium has ended"
            self._unread += more
        message, self._unread = self._unread.split(b"\0", 1)
        return json.loads(message)

    def _note(self, method: str, event: dict[str, Any]) -> None:
        if method == "Network.requestWillBeSent":
            self.requests.append(event["request"]["url"])
        elif method == "Runtime.exceptionThrown":
            self.complaints.append(json.dumps(event["exceptionDetails"]))
        elif method == "Log.entryAdded" and event["entry"]["source"] == "security":
            self.complaints.append(event["entry"]["text"])

    def call(self, method: str, **params: Any) -> dict[str, Any]:
        """A command of the DevTools protocol, and its result."""
        self._last_id += 1
        command = {"id": self._last_id, "method": method, "params": params, **self._session}
        self._process.stdin.write(json.dumps(command).encode() + b"\0")
        while (message := self._read()).get("id") != self._last_id:
            self._note(message.get("method", ""), message.get("params", {}))
        assert "error" not in message, message
        return message["result"]

    def look_like(self, width: int, height: int, scheme: str = "light", scale: float = 1) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height,
                  deviceScaleFactor=scale, mobile=False)
        self.call("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": scheme}])

    def open(self, url: str) -> None:
        result = self.call("Page.navigate", url=url)
        assert "errorText" not in result, result

    def evaluate(self, expression: str) -> Any:
        result = self.call("Runtime.evaluate", expression=expression, returnByValue=True,
                           awaitPromise=True)
        assert "exceptionDetails" not in result, result
        return result["result"].get("value")

    def text(self, selector: str) -> str:
        """What a person can read in the elements, a line for each."""
        return self.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})]"
                             ".map((each) => each.innerText ?? each.textContent).join('\\n')")

    def count(self, selector: str) -> int:
        return self.evaluate(f"document.querySelectorAll({json.dumps(selector)}).length")

    def click(self, selector: str) -> None:
        self.evaluate(f"document.querySelector({json.dumps(selector)}).click()")

    def submit(self, selector: str) -> None:
        self._leave_by(selector, "requestSubmit")

    def follow(self, selector: str) -> None:
        self._leave_by(selector, "click")

    def _leave_by(self, selector: str, method: str) -> None:
        """Waits for the next page, because Chromium fails a call that meets the change of pages."""
        self.call("Page.enable")
        self.evaluate(f"document.querySelector({json.dumps(selector)}).{method}()")
        end = time.monotonic() + SECONDS
        while (message := self._read()).get("method") != "Page.frameNavigated":
            assert time.monotonic() < end, f"{selector} has opened no page"
            self._note(message.get("method", ""), message.get("params", {}))

    def see(self, selector: str, text: str) -> None:
        """Waits until the elements show this text."""
        def is_shown() -> bool:
            found = text in self.text(selector)
            assert found or not self.complaints
            return found

        wait_for(is_shown, f"{text!r} in {selector}", SECONDS, state=lambda: self.text("body"),
                 poll_seconds=0.2)

    def screenshot(self, path: pathlib.Path) -> None:
        """Of the whole page, once it has been drawn for the size of the window."""
        width, height = self.evaluate(
            "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() =>"
            " done([innerWidth, document.body.scrollHeight]))))")
        clip = {"x": 0, "y": 0, "width": width, "height": height, "scale": 1}
        picture = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip=clip)
        path.write_bytes(base64.b64decode(picture["data"]))
