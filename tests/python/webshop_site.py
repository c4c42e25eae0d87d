"""examples/webshop as real processes: nginx, and an instance for each side of a cut."""

import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from html import unescape
from http.client import HTTPConnection, HTTPMessage
from urllib.parse import urlencode

from harness import ROOT, TIMEOUT, eventually, free_addresses, new_key

SHOP = ROOT / "examples/webshop"
NGINX_CONF = (SHOP / "nginx.conf").read_text()
LOGIN_SECONDS = 15

# The ports of nginx.conf. Each test gets others in their place.
BALANCED, LONE, MAJORITY = 8080, 8081, 8082
INSTANCE_PORTS = {LONE: 8001, MAJORITY: 8002}


@dataclass
class Answer:
    status: int
    headers: HTTPMessage
    text: str

    def shown(self, css_class):
        return [unescape(one) for one in re.findall(f'class="{css_class}">([^<]*)<', self.text)]

    @property
    def likes(self):
        return dict(zip(self.shown("product"), map(int, self.shown("likes")), strict=True))

    @property
    def cookie(self):
        return "; ".join(one.partition(";")[0] for one in self.headers.get_all("Set-Cookie", []))


@contextmanager
def running(words, log, **options):
    with log.open("w") as out:
        process = subprocess.Popen(
            words, stdin=subprocess.DEVNULL, stdout=out, stderr=out, process_group=0, **options
        )
    try:
        yield process
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)  # with its children, such as nginx's workers
        process.wait()
        print(log.name, log.read_text(), sep="\n")


class Nginx(ExitStack):
    """`listeners` has the sockets to which it forwards."""

    def __init__(self, folder, config=NGINX_CONF):
        super().__init__()
        self.folder, self.config, [self.host] = folder, config, free_addresses(1)

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def start(self):
        sockets = {
            port: self.enter_context(socket.create_server((self.host, 0)))
            for port in (BALANCED, *INSTANCE_PORTS, *INSTANCE_PORTS.values())
        }
        self.ports = {port: one.getsockname()[1] for port, one in sockets.items()}
        self.listeners = {side: sockets.pop(port) for side, port in INSTANCE_PORTS.items()}
        for one in sockets.values():
            one.close()
        config = re.sub(r"\b80\d\d\b", lambda port: str(self.ports[int(port[0])]), self.config)
        (self.folder / "nginx.conf").write_text(config.replace("127.0.0.1", self.host))
        log = self.folder / "nginx.log"
        nginx = self.enter_context(running(["nginx", "-p", self.folder, "-c", "nginx.conf"], log))

        def listens():
            assert nginx.poll() is None, log.read_text()
            return (self.folder / "nginx.pid").exists()

        eventually(listens)

    def ask(self, port, path="/", form=None, cookie="", **headers):
        """Sends a POST if there is a form, and follows no redirect."""
        if cookie:
            headers["Cookie"] = cookie
        body = urlencode(form) if isinstance(form, dict) else form
        link = HTTPConnection(self.host, self.ports[port], 2 * TIMEOUT)
        with closing(link):
            link.request("GET" if form is None else "POST", path, body, headers)
            answer = link.getresponse()
            return Answer(answer.status, answer.headers, answer.read().decode())


class Site(Nginx):
    """The instance behind LONE uses the first node, and that behind MAJORITY the others."""

    def __init__(self, folder, nodes, app=SHOP / "app.py"):
        super().__init__(folder)
        self.nodes, self.app, self.instances = {LONE: nodes[:1], MAJORITY: nodes[1:]}, app, {}

    def start(self):
        super().start()
        self.start_instances(LONE, MAJORITY)

    def start_instances(self, *sides):
        """Each takes the socket over from the instance before it, which serves until then."""
        for side, (stack, process, log) in [(side, self._spawn(side)) for side in sides]:
            eventually(lambda p=process, log=log: p.poll() or "running on" in log.read_text())
            if process.poll():
                stack.close()
                raise ChildProcessError(log.read_text())
            if side in self.instances:
                old_stack, old = self.instances[side]
                with old_stack:
                    old.terminate()
                    old.wait(TIMEOUT)
            self.instances[side] = stack, process

    def _spawn(self, side):
        fd, log = self.listeners[side].fileno(), self.folder / f"{side}-{new_key()}.log"
        words = [sys.executable, "-m", "uvicorn", f"--fd={fd}", "--no-access-log"]
        words += [f"--app-dir={self.app.parent}", f"{self.app.stem}:app"]
        env = os.environ | {
            "PARLEY_ENDPOINTS": ",".join(self.nodes[side]),
            "PYTHONPATH": f"{os.environ['PYTHONPATH']}:{SHOP}",
            "SHOP_LOGIN_SECONDS": str(LOGIN_SECONDS),
        }
        stack = self.enter_context(ExitStack())
        return stack, stack.enter_context(running(words, log, env=env, pass_fds=[fd])), log
