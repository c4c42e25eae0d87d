"""A headless Chromium that reaches only this machine, driven through its debugging pipe."""

import json
import os
import select
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import IO, Any

TIMEOUT = 90  # seconds, for each answer and condition
FLAGS = [
    "--headless",
    "--remote-debugging-pipe",
    "--hide-scrollbars",
    "--ignore-certificate-errors",
    "--no-proxy-server",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-dev-shm-usage",
    "--disable-gpu",
    "--disable-quic",
    "--disable-sync",
    "--no-first-run",
]
KEY_CODES = {"Enter": 13, "Escape": 27, "ArrowRight": 39}


class Browser:
    """Each login dialog takes the next of `passwords`, and is cancelled if none is left."""

    def __init__(self, commands: IO[bytes], answers: IO[bytes]) -> None:
        self._commands, self._answers = commands, answers
        self._unread, self._last_id = b"", 0
        self._profile: dict[str, str] = {}
        self.reset()

    def reset(self) -> None:
        """Goes on in an empty tab that knows no login."""
        self._session: dict[str, str] = {}
        self.events: list[dict[str, Any]] = []
        self.passwords: list[str] = []
        if self._profile:
            self.call("Target.disposeBrowserContext", **self._profile)
        self._profile = self.call("Target.createBrowserContext")
        tab = self.call("Target.createTarget", url="about:blank", **self._profile)
        self._session = self.call("Target.attachToTarget", flatten=True, **tab)
        for domain in ("Log", "Network", "Runtime"):
            self.call(f"{domain}.enable")
        pages = [{"urlPattern": "https:*", "resourceType": "Document"}]
        self.call("Fetch.enable", handleAuthRequests=True, patterns=pages)

    def call(self, method: str, **params: Any) -> Any:
        message = self._ask(method, **params)
        assert "result" in message, message
        return message["result"]

    def _ask(self, method: str, **params: Any) -> Any:
        sent = self._send(method, **params)
        while (message := self._read()).get("id") != sent:
            if "method" in message:
                self.events.append(message)
                self._answer(message["method"], message["params"])
        return message

    def _send(self, method: str, **params: Any) -> int:
        self._last_id += 1
        command = {"id": self._last_id, "method": method, "params": params, **self._session}
        self._commands.write(json.dumps(command).encode() + b"\0")
        self._commands.flush()
        return self._last_id

    def _answer(self, event: str, params: dict[str, Any]) -> None:
        if event == "Fetch.requestPaused":
            self._send("Fetch.continueRequest", requestId=params["requestId"])
        elif event == "Fetch.authRequired":
            login = {"response": "CancelAuth"}
            if self.passwords:
                login = {"response": "ProvideCredentials", "username": "any"}
                login["password"] = self.passwords.pop(0)
            request = params["requestId"]
            self._send("Fetch.continueWithAuth", requestId=request, authChallengeResponse=login)

    def _read(self) -> Any:
        while b"\0" not in self._unread:
            assert select.select([self._answers], [], [], TIMEOUT)[0], "Chromium does not answer"
            data = os.read(self._answers.fileno(), 1 << 20)
            assert data, "Chromium has ended"
            self._unread += data
        message, _, self._unread = self._unread.partition(b"\0")
        return json.loads(message)

    def evaluate(self, script: str) -> Any:
        """Awaits a promise, and fails if the script throws."""
        done = self.call(
            "Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True
        )
        assert "exceptionDetails" not in done, done
        return done["result"].get("value")

    def wait_for(self, script: str) -> Any:
        """The script may throw meanwhile, and the page may change."""
        deadline = time.monotonic() + TIMEOUT
        while True:
            done = self._ask("Runtime.evaluate", expression=script, returnByValue=True)
            if value := done.get("result", {}).get("result", {}).get("value"):
                return value
            if time.monotonic() > deadline:
                shown = self.evaluate("document.body.innerText")
                raise AssertionError(f"this never held: {script}\n{shown}")
            time.sleep(0.05)

    def resize(self, width: int, scheme: str = "light") -> None:
        size = {"width": width, "height": 840, "deviceScaleFactor": 1, "mobile": False}
        self.call("Emulation.setDeviceMetricsOverride", **size)
        features = {"prefers-color-scheme": scheme, "prefers-reduced-motion": "reduce"}
        media = [{"name": name, "value": value} for name, value in features.items()]
        self.call("Emulation.setEmulatedMedia", features=media)

    def open(self, url: str) -> None:
        self.evaluate("window.isOld = true")
        self.call("Page.navigate", url=url)
        self.wait_for("!window.isOld && document.readyState === 'complete'")

    def click(self, selector: str) -> None:
        """Waits until the element can be seen, and clicks on its middle with the mouse."""
        place = self.wait_for(f"""{{
            const element = document.querySelector({json.dumps(selector)});
            element.scrollIntoView({{block: "center"}});
            const [box] = element.getClientRects();
            const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
            element.contains(document.elementFromPoint(x, y)) && {{x, y}};
        }}""")
        for event in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=event, button="left", clickCount=1, **place)

    def press(self, key: str) -> None:
        named = {"key": key, "windowsVirtualKeyCode": KEY_CODES[key]}
        self.call("Input.dispatchKeyEvent", type="keyDown", text="\r" * (key == "Enter"), **named)
        self.call("Input.dispatchKeyEvent", type="keyUp", **named)

    def enter(self, selector: str, text: str) -> None:
        """Replaces the text of a field, and presses Enter."""
        self.click(selector)
        self.evaluate("document.activeElement.select()")
        self.call("Input.insertText", text=text)
        self.press("Enter")


@contextmanager
def chromium(host: str = "~NOTFOUND") -> Iterator[Browser]:
    """The name console.test leads to `host`, and all other names nowhere."""
    rules = f"--host-resolver-rules=MAP console.test {host}, MAP * ~NOTFOUND, EXCLUDE 127.*"
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        flags = [*FLAGS, rules, f"--user-data-dir={profile}"]
        flags += ["--no-sandbox"] * (os.geteuid() == 0)
        # It reads commands from descriptor 3, and answers on 4.
        words = ["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh"]
        env = os.environ | {"TMPDIR": profile}  # It leaves files there when it is terminated.
        with subprocess.Popen(
            words + flags, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=env
        ) as child:
            assert child.stdin and child.stdout
            try:
                yield Browser(child.stdin, child.stdout)
            finally:
                child.terminate()
