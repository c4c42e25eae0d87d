"""A caller repeats a put or delete under its own op-id, in each way that there is."""

import asyncio
import http.client
import json
import math
import pickle
import re
import socket
import time
from collections.abc import Callable
from contextlib import closing
from typing import Any
from urllib.request import urlopen
from uuid import UUID, uuid4

import pytest

import parley
from adapters import CppClient
from harness import TIMEOUT, Cluster, Proxy, eventually, new_key, values
from parley import Delete, Put

# The node, the keyspace, the key, the op-id, and the seconds since the first attempt.
Repeat = Callable[[str, str, str, UUID, float], object]


def ask(node: str, method: str, path: str, body: str, headers: dict[str, str]) -> Any:
    with closing(http.client.HTTPConnection(node, 7404, timeout=TIMEOUT)) as link:
        link.request(method, f"/v1/{path}?timeout={TIMEOUT}s", body, headers)
        answer = link.getresponse()
        text = answer.read()
        assert answer.status == 200, text
        return json.loads(text)


def by_http(node: str, keyspace: str, key: str, op: UUID, age: float) -> None:
    marks = {"Parley-Op-Id": str(op), "Parley-Retry-Age": str(int(age * 1000))}
    ask(node, "PUT", f"{keyspace}/{key}", "first", {"Parley-Context": "none"} | marks)


def by_http_list(node: str, keyspace: str, key: str, op: UUID, age: float) -> None:
    put = {"key": key, "value": "first", "blind": True, "op_id": str(op), "retry_age": age * 1000}
    [answer] = ask(node, "POST", keyspace, json.dumps({"requests": [put]}), {})["answers"]
    assert answer["status"] == 200, answer


def by_redis(node: str, _: str, key: str, op: UUID, age: float) -> None:
    command = f"PARLEY.SET {key} first BLIND OPID {op} RETRY_AGE {age:.3f}s TIMEOUT {TIMEOUT}s\r\n"
    with socket.create_connection((node, 7403), TIMEOUT) as link, link.makefile("rb") as replies:
        link.sendall(command.encode())
        assert replies.readline().startswith(b"$")


def options(keyspace: str) -> dict[str, Any]:
    return {"keyspace": keyspace, "timeout": TIMEOUT, "learn_ring": False}


def by_python(node: str, keyspace: str, key: str, op: UUID, age: float) -> None:
    with parley.Client(node, **options(keyspace)) as db:
        db.put(key, "first", context=b"", op_id=op, retry_age=age)


def by_asyncio(node: str, keyspace: str, key: str, op: UUID, age: float) -> None:
    async def repeat() -> None:
        async with parley.AsyncClient(node, **options(keyspace)) as db:
            await db.put(key, "first", context=b"", op_id=op, retry_age=age)

    asyncio.run(repeat())


def by_put_many(node: str, keyspace: str, key: str, op: UUID, age: float) -> None:
    repeated = Put(key, "first", context=b"", op_id=op, retry_age=age)
    with parley.Client(node, **options(keyspace)) as db:
        db.put_many([Put(new_key(), "new", context=b""), repeated])


def by_cpp(node: str, keyspace: str, key: str, op: UUID, age: float) -> None:
    with CppClient([node], **options(keyspace)) as db:
        db.put(key, "first", op_id=op, retry_age=age)


def by_cpp_put_batch(node: str, keyspace: str, key: str, op: UUID, age: float) -> None:
    items = [{"key": one, "value": "first", "op_id": op} for one in (key, new_key())]
    with CppClient([node], **options(keyspace)) as db:
        db.put_many(items=items, retry_age=age)


IN_ANY_KEYSPACE: list[Repeat] = [
    by_http,
    by_http_list,
    by_python,
    by_asyncio,
    by_put_many,
    by_cpp,
    by_cpp_put_batch,
]


def test_put_that_is_repeated_beyond_a_cut_stays_deleted(cluster: Cluster) -> None:
    def unmarked(node: str, keyspace: str, key: str, op: UUID, _: float) -> None:
        with parley.Client(node, **options(keyspace)) as db:
            db.put(key, "first", context=b"", op_id=op)

    alone, second, third = cluster.nodes
    ways = [*IN_ANY_KEYSPACE, by_redis, unmarked]
    with (
        parley.Client(alone, **options("default")) as cut_off,
        parley.Client(second, **options("default")) as db,
    ):
        cluster.cli("fault", "partition", alone, "/", f"{second},{third}")
        try:
            for repeat in ways:
                key, op, start = repeat.__name__, uuid4(), time.monotonic()
                cut_off.put(key, "first", context=b"", op_id=op, level="one")
                repeat(second, "default", key, op, time.monotonic() - start)
                db.delete(key)
        finally:
            cluster.cli("fault", "heal")
        reads = eventually(lambda: db.get_many([one.__name__ for one in ways], level="all"))
    cluster.settle()
    assert [one for one, read in zip(ways, reads, strict=True) if read.values] == [unmarked]


def test_repeat_does_not_win_over_a_write_since_its_first_attempt(cluster: Cluster) -> None:
    keyspace = cluster.keyspace("--conflicts", "lww")
    with cluster.client(keyspace=keyspace) as db:
        for repeat in IN_ANY_KEYSPACE:
            key = repeat.__name__
            db.put(key, "later", level="all")
            repeat(cluster.nodes[1], keyspace, key, uuid4(), 600)
            assert values(db.get(key, level="all")) == [b"later"], key


def test_error_tells_the_age_of_the_first_call(cluster: Cluster, key: str) -> None:
    with (
        Proxy(cluster.nodes[0], "break", "7777777") as proxy,
        parley.Client(proxy.endpoint, **options("default")) as db,
    ):
        start = time.monotonic()
        with pytest.raises(parley.OutcomeUnknown) as first:
            db.put(key, "7777777")
        ages = [first.value.retry_age, pickle.loads(pickle.dumps(first.value)).retry_age]
        assert 0 < ages[0] < ages[1] < first.value.retry_age < time.monotonic() - start
        with pytest.raises(parley.OutcomeUnknown) as second:
            db.put(key, "7777777", context=b"", op_id=uuid4(), retry_age=600)
        assert 600 < second.value.retry_age < 600 + time.monotonic() - start


def test_op_id_of_an_error_marks_its_repeat(cluster: Cluster, key: str) -> None:
    keyspace = cluster.keyspace("--conflicts", "lww")
    with (
        Proxy(cluster.nodes[0], "delay", "7777777") as proxy,
        parley.Client(proxy.endpoint, **options(keyspace)) as held_up,
        cluster.client(keyspace=keyspace) as db,
    ):
        held_up.get(key)
        with pytest.raises(parley.OutcomeUnknown) as first:
            held_up.put(key, "7777777", timeout=0.5)
        db.put(key, "later", level="all")
        db.put(key, "7777777", context=b"", op_id=UUID(str(first.value.op_id)))
        assert values(db.get(key, level="all")) == [b"later"]


def test_lww_writes_ask_for_no_clocks_unless_the_op_id_is_the_callers(cluster: Cluster) -> None:
    node, keyspace, count = cluster.nodes[0], cluster.keyspace("--conflicts", "lww"), 40

    def put_many(client: Any, key: str) -> None:
        if client is db:
            db.put_many([Put(key, "v", context=b"")])
        else:
            client.put_many(items=[{"key": key, "value": "v", "context": ""}])

    def questions(write: Callable[[str], object]) -> float:
        def asked() -> float:
            with urlopen(f"http://{node}:7402/metrics", timeout=TIMEOUT) as page:
                rows = re.findall(r'rpc_calls_total\{.*verb="clock".*\} (.+)', page.read().decode())
            return sum(map(float, rows))

        before = asked()
        for _ in range(count):
            write(new_key())
        return asked() - before

    with (
        parley.Client(node, **options(keyspace)) as db,
        CppClient([node], **options(keyspace)) as cpp,
    ):
        # A node asks now and then, when its samples of the other clocks have grown old.
        for client in db, cpp:
            assert questions(lambda key, one=client: one.put(key, "v")) < count / 2
            assert questions(lambda key, one=client: put_many(one, key)) < count / 2
            own = questions(lambda key, one=client: one.put(key, "v", context=b"", op_id=uuid4()))
            assert own >= count / 2


def test_wrong_retry_age_writes_nothing(cluster: Cluster, db: parley.Client, key: str) -> None:
    with CppClient(cluster.nodes, TIMEOUT) as cpp:
        for client in db, cpp:
            with pytest.raises(parley.NotWritten, match="retry_age needs the op"):
                client.put(key, "v", context=b"", retry_age=1)
            for age in -1, time.time():
                with pytest.raises(parley.NotWritten, match="since the first call"):
                    client.delete(key, context=b"", op_id=uuid4(), retry_age=age)
        with pytest.raises(parley.NotWritten, match="retry_age needs the op"):
            cpp.put_many(items=[{"key": key}], retry_age=1)
    with pytest.raises(parley.InvalidArgument, match="since the first call"):
        db.put(key, "v", context=b"", op_id=uuid4(), retry_age=math.nan)
    with pytest.raises(parley.InvalidArgument, match="takes no retry_age"):
        db.batch([Put(key, "v"), Delete("other", retry_age=1)])
    assert not db.get(key, level="all").values
