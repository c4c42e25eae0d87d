"""A write at `one` replaces the one before it, although its node does not have that yet."""

import json
import socket
from collections.abc import Callable, Iterator
from tempfile import NamedTemporaryFile
from urllib.request import ProxyHandler, Request, build_opener

import pytest

import parley
from cpp_client import CppClient
from harness import TIMEOUT, Cluster, eventually, new_key, run, values
from parley import Put


def by_http(node: str, method: str, path: str, body: str = "") -> None:
    url = f"http://{node}:7404/v1/default{path}?timeout={TIMEOUT}s"
    build_opener(ProxyHandler({})).open(Request(url, body.encode(), method=method)).close()


def by_redis(node: str, command: str) -> None:
    with socket.create_connection((node, 7403), TIMEOUT) as link, link.makefile("rb") as replies:
        link.sendall(f"{command}\r\n".encode())
        assert replies.readline() in (b"+OK\r\n", b":1\r\n")


def by_python(node: str, call: Callable[[parley.Client], object]) -> None:
    with parley.Client(node, timeout=TIMEOUT, learn_ring=False) as db:
        call(db)


def by_cpp(node: str, **call: object) -> None:
    with CppClient([node], TIMEOUT, learn_ring=False) as db:
        db.exchange(**call)


def by_cli(node: str, *words: str) -> None:
    run("parley", "-e", node, "--timeout", f"{TIMEOUT}s", *words)


def by_import(node: str, key: str) -> None:
    with NamedTemporaryFile("w", suffix=".jsonl") as rows:
        print(json.dumps({"key": key, "value": "second"}), file=rows, flush=True)
        by_cli(node, "import", rows.name, "--replace")


def list_of_put(key: str) -> str:
    return json.dumps({"requests": [{"key": key, "value": "second"}]})


# Each takes the node and the key. Those that are no delete write "second".
WRITES: dict[str, Callable[[str, str], None]] = {
    "http put": lambda node, key: by_http(node, "PUT", f"/{key}", "second"),
    "http delete": lambda node, key: by_http(node, "DELETE", f"/{key}"),
    "http list": lambda node, key: by_http(node, "POST", "", list_of_put(key)),
    "redis set": lambda node, key: by_redis(node, f"SET {key} second"),
    "redis delete": lambda node, key: by_redis(node, f"DEL {key}"),
    "python put": lambda node, key: by_python(node, lambda db: db.put(key, "second")),
    "python delete": lambda node, key: by_python(node, lambda db: db.delete(key)),
    "python update": lambda node, key: by_python(
        node, lambda db: db.update(key, lambda _: "second")
    ),
    "python many": lambda node, key: by_python(node, lambda db: db.put_many([Put(key, "second")])),
    "c++ put": lambda node, key: by_cpp(node, call="put", key=key, value="second", replace=True),
    "c++ delete": lambda node, key: by_cpp(node, call="delete", key=key),
    "c++ many": lambda node, key: by_cpp(
        node, call="put_many", items=[{"key": key, "value": "second"}], replace=True
    ),
    "cli put": lambda node, key: by_cli(node, "put", key, "second"),
    "cli delete": lambda node, key: by_cli(node, "del", key),
    "cli import": by_import,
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


@pytest.mark.parametrize("write", WRITES)
def test_write_replaces_what_another_replica_has_acknowledged(
    lagging: Cluster, write: str, key: str
) -> None:
    by_http(lagging.nodes[0], "PUT", f"/{key}", "first")
    WRITES[write](lagging.nodes[1], key)
    with lagging.client() as db:
        assert values(db.get(key, level="all")) == ([] if "delete" in write else [b"second"])
