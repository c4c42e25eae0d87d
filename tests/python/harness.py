"""Real nodes on loopback addresses of their own, and a proxy that loses or delays messages."""

import base64
import json
import os
import random
import re
import signal
import socket
import subprocess
import sys
import threading
import time
from contextlib import contextmanager, suppress
from itertools import takewhile
from pathlib import Path

import parley

ROOT = Path(__file__).resolve().parents[2]
TIMEOUT = 30  # of what has to succeed, however busy the machine is
REDIS = {"port": 7403, "socket_timeout": TIMEOUT}  # the options of redis-py for a node
FAILURES = ["kill", "freeze", "one-way cut", "planned stop"]


def eventually(condition):
    deadline, error = time.monotonic() + 90, None
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except (parley.Unavailable, ChildProcessError) as raised:
            error = raised
        time.sleep(0.1)
    raise AssertionError("the condition never held") from error


def run(*words, env=None, cwd=None, is_quiet=False):
    ran = subprocess.run(
        words, env=os.environ | (env or {}), cwd=cwd, capture_output=True, text=True, timeout=240
    )
    if ran.returncode != 0 or (is_quiet and ran.stderr):
        raise ChildProcessError(f"exit {ran.returncode}: {ran.stdout}{ran.stderr}")
    return ran.stdout


def run_python(program, env, python=sys.executable):
    return run(python, "-W", "ignore::DeprecationWarning", "-c", program, env=env, is_quiet=True)


def python_blocks(path):
    return re.findall(r"```python\n(.*?)```", (ROOT / path).read_text(), re.DOTALL)


def manual_tests():
    """Returns the examples of the fixture by file name, and the cart mended as the page says."""
    cart, centres = python_blocks("docs/use/testing.md")
    page = (ROOT / "docs/use/testing.md").read_text()
    right, wrong = re.search("Write `(.+)` for `(.+)`, and it passes", page).groups()
    return {
        "test_forgetful.py": cart,
        "test_right.py": cart.replace(wrong, right),
        "test_centres.py": centres,
    }


def check_page(path, env, python=sys.executable):
    """Runs a page's Python, in which each print() has its output as a comment."""
    program = "".join(python_blocks(path))
    for name in re.findall(r'keyspace="(\w+)"', program):
        command = re.search(rf"parley keyspace create {name}[^`\n]*", (ROOT / path).read_text())
        if command:  # Otherwise the program creates it.
            run(*command[0].split(), "--timeout", f"{TIMEOUT}s", env=env)
    shown = re.findall(r"print\(.*\)  # (.*)", program)
    assert shown
    program = program.replace("parley.Client(", f"parley.Client(timeout={TIMEOUT}, ")
    program = program.replace("AsyncClient()", f"AsyncClient(timeout={TIMEOUT})")
    assert run_python(program, env, python).splitlines() == shown


def new_key():
    return os.urandom(8).hex()


def values(read):
    return sorted(value.data for value in read.values)


def router_of(db):
    return driver_of(db).router


def driver_of(db):
    [driver] = getattr(db, "_async", db)._source._drivers.values()
    return driver


def sockets() -> set[str]:
    links = {str(one.resolve()) for one in Path("/proc/self/fd").iterdir()}
    return {link for link in links if "socket:" in link}


def free_addresses(count):
    for _ in range(64):
        prefix = f"127.{random.randint(1, 250)}.{random.randint(1, 250)}."
        with suppress(OSError), socket.create_server((prefix + "1", 7401)):
            return [f"{prefix}{n + 1}" for n in range(count)]
    raise AssertionError("no block of loopback addresses is free")


class Cluster:
    def __init__(self, folder, count=3, flags=(), secret=None):
        self.folder, self.nodes, self.processes = folder, free_addresses(count), {}
        self.login = ["--secret-file", secret] if secret else []
        self.flags = [*flags, *self.login, "--allow-faults", "--seed", self.nodes[0]]
        self.env = {"PARLEY_ENDPOINTS": ",".join(self.nodes), "XDG_CONFIG_HOME": str(folder)}

    def __enter__(self):
        try:
            for node in self.nodes:
                self.start(node)
            self.settle()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()
            process.wait()

    def start(self, node):
        rack = f"r{self.nodes.index(node) % 2}"
        words = ["parleyd", "--listen", node, "--rack", rack, "--data-dir", self.folder / node]
        with open(self.folder / f"{node}.log", "a") as log:
            self.processes[node] = subprocess.Popen(words + self.flags, stdout=log, stderr=log)

    def cli(self, *words):
        return run("parley", *self.login, "--timeout", f"{TIMEOUT}s", *words, env=self.env)

    def settle(self):
        def is_settled(node):
            up = self.cli("-e", node, "status").count("\nUN ")
            return up == len(self.nodes) and self.cli("-e", node, "incr", "settled", "-c", "all")

        eventually(lambda: all(map(is_settled, self.nodes)))

    def wait_for_down(self, node, count):
        eventually(lambda: self.cli("-e", node, "status").count("\nDN ") == count)

    def keyspace(self, *flags):
        name = new_key()
        eventually(lambda: self.cli("keyspace", "create", name, *flags))
        eventually(lambda: all(name in self.cli("-e", n, "keyspace", "list") for n in self.nodes))
        return name

    def client(self, **options):
        return parley.Client(self.nodes, **{"timeout": TIMEOUT} | options)

    def add_user(self, name, right):
        return re.search(r"plk_\w+", self.cli("user", "add", name, right, "default"))[0]

    def add_west(self, west):
        """Makes the present nodes the centre east, and starts these as the centre west."""
        eventually(lambda: self.cli("dc", "add", "west", "--first", "east", "-o", "json"))
        self.nodes += west
        self.flags += ["--dc", "west"]
        for node in west:
            self.start(node)
        self.settle()

    @contextmanager
    def faulty(self, *fault):
        self.cli("fault", *fault)
        try:
            yield
        finally:
            self.cli("fault", "heal")
            self.settle()

    @contextmanager
    def failing(self, failure, *nodes):
        for node in nodes:
            process = self.processes[node]
            if failure == "one-way cut":
                self.cli("fault", "oneway", node, ",".join(set(self.nodes) - {node}))
            elif failure == "freeze":
                process.send_signal(signal.SIGSTOP)
                os.waitpid(process.pid, os.WUNTRACED)
            else:
                process.send_signal(
                    {"kill": signal.SIGKILL, "planned stop": signal.SIGTERM}[failure]
                )
        try:
            yield
        finally:
            for node in nodes:
                if failure == "one-way cut":
                    self.cli("fault", "heal")
                elif failure == "freeze":
                    self.processes[node].send_signal(signal.SIGCONT)
                else:
                    self.processes[node].wait(90)
                    self.start(node)
            self.settle()


def certify(folder, name):
    key, certificate = folder / f"{name}.key", folder / f"{name}.pem"
    words = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test"
    run(
        *words.split(), "-addext", f"subjectAltName=DNS:{name}", "-keyout", key, "-out", certificate
    )
    return ["--tls-cert", certificate, "--tls-key", key]


@contextmanager
def secured_cluster(folder, count=3):
    """Its nodes have a secret, and also their owner's certificate for db.test."""
    (folder / "secret").write_text(run("parley", "secret", "new"))
    with Cluster(folder, count, certify(folder, "db.test"), folder / "secret") as one:
        one.ca, one.password = folder / "ca.pem", one.add_user("app", "--write")
        one.ca.write_text(one.cli("ca"))
        yield one


class Proxy:
    """Forwards to a node, and fails on each connection from the request with `mark` on.

    The failure is "break" in place of the answer, "silence" of all answers, or a "delay" of the
    request until `go` is set. `answered` is set when the node has answered after that request.
    `sent` has all that clients have sent, and `clients` their open connections.
    """

    port = 7400

    def __init__(self, node, failure=None, mark=""):
        self.node, self.failure, self.mark = node, failure, mark.encode()
        self.marked, self.go, self.answered = (threading.Event() for _ in range(3))
        self.sockets, self.sent, self.clients = (
            [socket.create_server((node, 0), backlog=256)],
            [],
            set(),
        )
        self.endpoint = f"{node}:{self.sockets[0].getsockname()[1]}"

    def __enter__(self):
        threading.Thread(target=self.accept, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.go.set()
        for one in self.sockets:
            with suppress(OSError), one:
                one.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def spellings(mark):
        return [mark]

    @classmethod
    def has(cls, data, mark):
        return any(one in data for one in cls.spellings(mark))

    def count(self, mark):
        return sum(self.has(data, mark.encode()) for data in self.sent[:])

    def accept(self):
        with suppress(OSError):
            while True:
                ends = self.sockets[0].accept()[0], socket.create_connection((self.node, self.port))
                self.sockets += ends
                self.clients.add(ends[0])
                hit = threading.Event()
                for pump in (self.requests, self.answers):
                    threading.Thread(target=pump, args=(*ends, hit), daemon=True).start()

    def receive(self, client):
        return iter(lambda: client.recv(65536), b"")

    def requests(self, client, node, hit):
        with suppress(OSError):
            for data in self.receive(client):
                self.sent.append(data)
                if self.failure and self.has(data, self.mark):
                    self.marked.set()
                    if self.failure == "delay":
                        self.go.wait()
                    hit.set()
                    node.sendall(data)
                    self.answered.wait(TIMEOUT)  # A Finish behind it would cancel it.
                else:
                    node.sendall(data)
        self.clients.discard(client)

    def answers(self, client, node, hit):
        with suppress(OSError):
            while data := node.recv(65536):
                if not hit.is_set() or self.failure == "delay":
                    client.sendall(data)
                if hit.is_set():
                    self.answered.set()
                    if self.failure == "break":
                        break
            client.shutdown(socket.SHUT_RDWR)


class HttpProxy(Proxy):
    """The same for the HTTP port. `edit` may change each request, or return the answer to it."""

    port = 7404

    def __init__(self, node, failure=None, mark="", edit=lambda request: request):
        super().__init__(node, failure, mark)
        self.edit = edit

    @staticmethod
    def answer(status, fields, has_time=False):
        body = json.dumps(fields)
        lines = [f"HTTP/1.1 {status} Test", "Content-Type: application/json"]
        lines += [f"Parley-Time: {time.time_ns() // 10**6}"] if has_time else []
        return "\r\n".join([*lines, f"Content-Length: {len(body)}", "", body]).encode()

    @classmethod
    def refusal(cls, status, code, message="the test refuses it", has_time=True):
        error = {"code": code, "message": message}
        return cls.answer(status, {"outcome": "not_written", "error": error}, has_time)

    @classmethod
    def refusing(cls, mark, status, code):
        """Returns an `edit` that refuses the requests with this mark."""
        return lambda data: cls.refusal(status, code) if cls.has(data, mark.encode()) else data

    @staticmethod
    def spellings(mark):
        escaped = "".join(f"%{byte:02x}" for byte in mark).encode()
        coded = base64.b64encode(mark), base64.urlsafe_b64encode(mark)
        return [mark, escaped, escaped.upper(), *(one.rstrip(b"=") for one in coded)]

    def receive(self, client):
        with client.makefile("rb") as stream:
            while head := b"".join(takewhile(bytes.strip, stream)):
                length = re.search(rb"(?im)^content-length: *(\d+)", head)
                request = head + b"\r\n" + stream.read(int(length[1]) if length else 0)
                edited = self.edit(request)
                if edited.startswith(b"HTTP/"):
                    self.sent.append(request)
                    client.sendall(edited)
                else:
                    yield edited
