"""A batch outside the home deletes what its caller has just put at local_quorum."""

import json
import socket
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection

import pytest

import parley
from adapters import CppClient
from harness import TIMEOUT, Cluster, eventually, values


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    flags = ["--redis-port", "7403", "--redis-compat"]
    one = Cluster(tmp_path_factory.mktemp("nodes"), 2, flags)
    west = one.nodes.pop()
    with one:
        eventually(lambda: one.cli("dc", "add", "west", "--first", "east", "-o", "json"))
        one.nodes.append(west)
        one.flags += ["--dc", "west"]
        one.start(west)
        one.settle()
        one.cli("keyspace", "create", "carts", "--conflicts", "siblings")
        for name in "default", "carts":
            levels = "--read", "local_quorum", "--write", "local_quorum"
            one.cli("keyspace", "alter", name, "--rf", "east=1,west=1", *levels)
        one.cli("fault", "slow-disk", "east", "200ms")  # The home lacks each put for so long.
        yield one


@pytest.mark.parametrize("port", ["python", "c++", "cli", "http"])
def test_batch_replaces_a_local_put(cluster: Cluster, key: str, port: str) -> None:
    west, line = cluster.nodes[1], json.dumps({"key": key, "value": "new"})
    with (
        parley.Client(west, keyspace="carts", timeout=TIMEOUT) as db,
        CppClient([west], TIMEOUT, keyspace="carts") as cpp,
        closing(HTTPConnection(west, 7404, timeout=TIMEOUT)) as http,
    ):
        db.put(key, "old")
        if port == "cli":
            (cluster.folder / "batch").write_text(line)
            cluster.cli("-e", west, "batch", "-k", "carts", cluster.folder / "batch")
        elif port == "http":
            http.request("POST", f"/v1/carts:batch?timeout={TIMEOUT}s", line)
            assert http.getresponse().status == 200
        elif port == "c++":
            cpp.batch(items=[{"key": key, "value": "new"}])
        else:
            db.batch({key: "new"})
        assert values(db.get(key, level="all")) == [b"new"]


def test_redis_transaction_reads_and_deletes_a_local_put(cluster: Cluster) -> None:
    cluster.cli("fault", "heal")
    cluster.cli("fault", "slow-disk", "east", "50ms")  # EXEC has the default timeout.
    commands = "SET cart milk,MULTI,GET cart,DEL cart,SET order milk,EXEC,QUIT,"
    with socket.create_connection((cluster.nodes[1], 7403), TIMEOUT) as link:
        link.sendall(commands.replace(",", "\r\n").encode())
        with link.makefile("rb") as replies:
            assert b"*3\r\n$4\r\nmilk\r\n:1\r\n+OK\r\n" in replies.read()
    with cluster.client() as db:
        assert values(db.get("cart", level="all")) == []
