"""A node is stopped for longer than the timeouts of the writes that wait in its sockets."""

import json
import re
import socket
import ssl
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest

import parley
from harness import TIMEOUT, Cluster, run

HTTP, REDIS = 7404, 7403
STANDSTILL = 2.5  # seconds; the default timeout is 2
LARGE = "x" * 500_000  # more than the node's kernel takes while the node is stopped
HTTP_WRITES = [
    ("PUT /v1/default/k", "old"),
    ("PUT /v1/default/k", LARGE),
    ("DELETE /v1/default/k", ""),
    ("PATCH /v1/default/k?ttl=1ms", ""),
    ("POST /v1/default/k", json.dumps({"commands": [["SET", "old"]]})),
    ("POST /v1/default:batch", json.dumps({"key": "k", "value": "old"})),
    ("POST /v1/default", json.dumps({"requests": [{"key": "k", "value": "old"}]})),
]
REDIS_WRITES = [
    "SET k old",
    f"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n${len(LARGE)}\r\n{LARGE}",
    "MSET k old other old",
    "DEL k",
    "PEXPIRE k 1",
    "APPEND k old",
    "MULTI\r\nDEL k\r\nSET other old\r\nEXEC",
    "FLUSHDB",
]


class Node(Cluster):
    password: str | None = None
    ca: str | None = None

    def request(self, line: str, body: str = "") -> bytes:
        login = f"Authorization: Bearer {self.password}\r\n" if self.password else ""
        head = f"{line} HTTP/1.1\r\nHost: {self.nodes[0]}\r\n{login}Content-Length: {len(body)}"
        return f"{head}\r\n\r\n{body}".encode()

    def connect(self, port: int) -> socket.socket:
        link = socket.create_connection((self.nodes[0], port), TIMEOUT)
        if not self.password:
            return link
        context = ssl.create_default_context(cafile=self.ca)
        link = context.wrap_socket(link, server_hostname=self.nodes[0])
        if port == REDIS:
            link.sendall(f"AUTH {self.password}\r\n".encode())
            expect(link, b"+OK")
        return link


def expect(link: socket.socket, text: bytes) -> bytes:
    received = b""
    while text not in received:
        more = link.recv(65536)
        assert more, received
        received += more
    return received


@pytest.fixture(scope="module", params=["plain", "tls"])
def node(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("nodes")
    secret = folder / "secret" if request.param == "tls" else None
    if secret:
        secret.write_text(run("parley", "secret", "new"))
    with Node(folder, 1, ["--redis-port", str(REDIS), "--redis-compat"], secret) as one:
        if secret:
            [one.password, *_] = re.findall(
                r"plk_\w+", one.cli("user", "add", "app", "--write", "default")
            )
            one.ca = str(folder / "ca.pem")
            (folder / "ca.pem").write_text(one.cli("ca"))
        yield one


def test_http_and_redis_refuse_overdue_writes(node: Node) -> None:
    node.cli("put", "k", "kept")
    writes = [(HTTP, node.request(*write)) for write in HTTP_WRITES]
    writes += [(REDIS, f"{write}\r\n".encode()) for write in REDIS_WRITES]
    with ExitStack() as stack:
        pool = stack.enter_context(ThreadPoolExecutor(2 * len(writes)))
        links = [(stack.enter_context(node.connect(port)), text) for port, text in writes]
        patient = stack.enter_context(node.connect(HTTP))
        with node.failing("freeze", *node.nodes):
            if not node.password:  # A handshake needs the node.
                links += [(stack.enter_context(node.connect(port)), text) for port, text in writes]
            sends = [pool.submit(link.sendall, text) for link, text in links]
            patient.sendall(node.request(f"PUT /v1/default/patient?timeout={TIMEOUT}s", "v"))
            time.sleep(STANDSTILL + 1)
        for (link, _), send in zip(links, sends, strict=True):
            send.result()
            expect(link, b"stood still")
        expect(patient, b"HTTP/1.1 200")
        refused, _ = links[0]
        refused.sendall(node.request("PUT /v1/default/later", "v"))
        expect(refused, b"HTTP/1.1 200")
    assert node.cli("get", "k").strip() == "kept"


def test_later_bytes_do_not_hide_the_age_of_a_write(node: Node) -> None:
    node.cli("put", "k", "kept")
    put, get = node.request("PUT /v1/default/k", "old"), node.request("GET /v1/default/k")
    large = node.request("PUT /v1/default/k", LARGE[:50_000])
    old_set = f"SET k {LARGE[:1000]}\r\n".encode()
    # The last two are more than the node's kernel takes, so most of them wait at their sender.
    writes = [(HTTP, node.request(*write), 1) for write in HTTP_WRITES]
    writes += [(REDIS, f"{write}\r\n".encode(), 1) for write in REDIS_WRITES]
    writes += [(REDIS, b"EVAL \"return redis.call('DEL', KEYS[1])\" 1 k\r\n", 1)]
    writes += [(HTTP, put, 50), (HTTP, large, 20), (REDIS, old_set, 1000)]
    reads = {HTTP: get, REDIS: b"GET k\r\n"}

    def send(link: socket.socket, port: int, text: bytes) -> None:
        link.sendall(text)
        time.sleep(STANDSTILL)
        link.sendall(reads[port])

    with ExitStack() as stack:
        pool = stack.enter_context(ThreadPoolExecutor(2 * len(writes)))
        links = [(stack.enter_context(node.connect(write[0])), *write) for write in writes]
        with node.failing("freeze", *node.nodes):
            if not node.password:  # A handshake needs the node.
                links += [(stack.enter_context(node.connect(one[0])), *one) for one in writes]
            sends = [pool.submit(send, link, port, text * n) for link, port, text, n in links]
            time.sleep(STANDSTILL + 0.5)
        for (link, port, _, count), sent in zip(links, sends, strict=True):
            sent.result()
            assert expect(link, b"kept").count(b"stood still") == count
            if port == HTTP:
                link.sendall(node.request("PUT /v1/default/later", LARGE))
            else:
                link.sendall(b"SET later v\r\n")
            expect(link, b"HTTP/1.1 200" if port == HTTP else b"+OK")
    assert node.cli("get", "k").strip() == "kept"


def test_a_write_that_has_waited_for_a_stopped_supervisor_is_refused(tmp_path: Path) -> None:
    with Node(tmp_path, 1, ["--redis-port", str(REDIS), "--nodes", "2"]) as machine:
        machine.cli("put", "k", "kept")
        with ExitStack() as stack:
            with machine.failing("freeze", *machine.nodes):
                link = stack.enter_context(machine.connect(REDIS))
                link.sendall(b"SET k old\r\n")
                time.sleep(STANDSTILL)
                link.sendall(b"GET k\r\n")
                young = stack.enter_context(machine.connect(REDIS))
                young.sendall(b"SET other new\r\n")
            assert b"stood still" in expect(link, b"kept")
            expect(young, b"+OK")


def test_calls_that_the_library_has_given_up_are_not_written(node: Node, key: str) -> None:
    with node.client(password=node.password, ca_file=node.ca) as db, ThreadPoolExecutor(4) as pool:
        db.batch({key: "1"})
        with node.failing("freeze", *node.nodes):
            calls = [
                pool.submit(db.increment, key, timeout=1),
                pool.submit(db.batch, {key: "old"}, timeout=1),
                pool.submit(db.expire, key, 0.001, timeout=1),
                pool.submit(db.put, key, "old", context=b"", timeout=1),
            ]
            for call in calls:
                with pytest.raises(parley.OutcomeUnknown):
                    call.result()
            time.sleep(STANDSTILL)
        assert db.increment(key) == 2
