"""A write at `one` replaces the one before it, although its node does not have that yet."""

import json
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from subprocess import PIPE, STDOUT, Popen
from tempfile import NamedTemporaryFile
from urllib.request import ProxyHandler, Request, build_opener

import pytest

import parley
from adapters import CppClient
from harness import TIMEOUT, Cluster, eventually, new_key, values
from parley import Put

# The Redis port has a fixed timeout of 2 s, and waits for further replicas for a quarter of it.
REDIS_WAIT = 0.5


def by_http(node: str, method: str, path: str, body: str = "") -> None:
    url = f"http://{node}:7404/v1/default{path}?timeout={TIMEOUT}s"
    build_opener(ProxyHandler({})).open(Request(url, body.encode(), method=method)).close()


class Clients:
    """The clients of one node. They are started early, so that each write follows at once."""

    def __init__(self, node: str, stack: ExitStack) -> None:
        self.node = node
        self.python = stack.enter_context(parley.Client(node, timeout=TIMEOUT, learn_ring=False))
        self.cpp = stack.enter_context(CppClient([node], TIMEOUT, learn_ring=False))
        words = ["parley", "-e", node, "--timeout", f"{TIMEOUT}s", "shell"]
        self.shell = stack.enter_context(
            Popen(words, stdin=PIPE, stdout=PIPE, stderr=STDOUT, text=True)
        )
        self.python.get("absent")
        self.cpp.get("absent")
        self.cli("put started v --blind")

    def http(self, method: str, path: str, body: str = "") -> None:
        by_http(self.node, method, path, body)

    def redis(self, command: str) -> None:
        with socket.create_connection((self.node, 7403), TIMEOUT) as link:
            link.sendall(f"{command}\r\n".encode())
            with link.makefile("rb") as replies:
                assert replies.readline() in (b"+OK\r\n", b":0\r\n", b":1\r\n")

    def cli(self, line: str) -> None:
        """Returns once the shell has answered the line after this one."""
        assert self.shell.stdout
        print(line, "get absent", sep="\n", file=self.shell.stdin, flush=True)
        for said in self.shell.stdout:
            if " ended with " in said:
                assert said.endswith(" ended with 1\n"), said
                return
        raise AssertionError("the shell has ended")

    def cli_import(self, key: str) -> None:
        with NamedTemporaryFile("w", suffix=".jsonl") as rows:
            print(json.dumps({"key": key, "value": "second"}), file=rows, flush=True)
            self.cli(f"import {rows.name} --replace")


def list_of_put(key: str) -> str:
    return json.dumps({"requests": [{"key": key, "value": "second"}]})


# Those that are no delete write "second".
WRITES: dict[str, Callable[[Clients, str], object]] = {
    "http put": lambda by, key: by.http("PUT", f"/{key}", "second"),
    "http delete": lambda by, key: by.http("DELETE", f"/{key}"),
    "http list": lambda by, key: by.http("POST", "", list_of_put(key)),
    "redis set": lambda by, key: by.redis(f"SET {key} second"),
    "redis delete": lambda by, key: by.redis(f"DEL {key}"),
    "python put": lambda by, key: by.python.put(key, "second"),
    "python delete": lambda by, key: by.python.delete(key),
    "python update": lambda by, key: by.python.update(key, lambda _: "second"),
    "python many": lambda by, key: by.python.put_many([Put(key, "second")]),
    "c++ put": lambda by, key: by.cpp.put(key, "second", replace=True),
    "c++ delete": lambda by, key: by.cpp.delete(key),
    "c++ many": lambda by, key: by.cpp.put_many(
        items=[{"key": key, "value": "second"}], replace=True
    ),
    "cli put": lambda by, key: by.cli(f"put {key} second"),
    "cli delete": lambda by, key: by.cli(f"del {key}"),
    "cli import": Clients.cli_import,
}


@pytest.fixture(scope="module")
def lagging(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """The first node has slow links. On a busy machine, no replica is taken for silent."""
    flags = ["--redis-port", "7403", "--set", "replication.replica_timeout=20s"]
    with Cluster(tmp_path_factory.mktemp("lagging"), flags=flags) as cluster:
        cluster.cli("consistency", "set", "--read", "one", "--write", "one")
        for node in cluster.nodes:
            with parley.Client(node, timeout=TIMEOUT, learn_ring=False) as db:
                eventually(lambda: db.put(new_key(), "v").required == 1)
        cluster.cli("fault", "delay", cluster.nodes[0], ",".join(cluster.nodes[1:]), "200ms")
        yield cluster


@pytest.fixture(scope="module")
def clients(lagging: Cluster) -> Iterator[Clients]:
    with ExitStack() as stack:
        yield Clients(lagging.nodes[1], stack)


@pytest.mark.parametrize("write", WRITES)
def test_write_replaces_what_another_replica_has_acknowledged(
    lagging: Cluster, clients: Clients, write: str
) -> None:
    wanted = [] if "delete" in write else [b"second"]
    for _ in range(20):
        key = new_key()
        by_http(lagging.nodes[0], "PUT", f"/{key}", "first")
        begun = time.monotonic()
        WRITES[write](clients, key)
        may_have_given_up = "redis" in write and time.monotonic() - begun >= REDIS_WAIT
        found = values(clients.python.get(key, level="all"))
        if found == wanted or not may_have_given_up:
            break
    assert found == wanted
