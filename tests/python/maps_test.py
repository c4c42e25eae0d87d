"""Maps and deletes of CRDTs after a cut, as Python, the command line, HTTP and Redis show them."""

import asyncio
import json
import subprocess
from contextlib import closing
from http.client import HTTPConnection

import pytest
import redis
from pytest import raises

import parley
from harness import REDIS, TIMEOUT, eventually, new_key

BINARY = {b"\xff\0": b"\n\xfe", b"": b""}


def cli(cluster, *words):
    words = ["parley", "-e", cluster.nodes[0], "--timeout", f"{TIMEOUT}s", *map(str, words)]
    return subprocess.run(words, capture_output=True, text=True, timeout=240)


def http(cluster, method, path, body=None, headers=None):
    with closing(HTTPConnection(cluster.nodes[0], 7404, timeout=TIMEOUT)) as link:
        link.request(method, f"/v1/{path}", body and json.dumps(body), headers or {})
        reply = link.getresponse()
        return reply.status, reply.headers, json.loads(reply.read())


@pytest.fixture(scope="module")
def merged(cluster):
    """Database 1 of the Redis port, after both sides of a cut have changed its keys."""
    cluster.cli("keyspace", "create", "db1", "--separator", "/")
    eventually(
        lambda: all("db1" in cluster.cli("-e", n, "keyspace", "list") for n in cluster.nodes)
    )
    cluster.cli("redis-compat", "on")
    options = {"keyspace": "db1", "learn_ring": False, "timeout": TIMEOUT}
    options |= {"read_level": "one", "write_level": "one"}
    left, right = (parley.Client(node, **options) for node in cluster.nodes[:2])
    with left, right, cluster.client(keyspace="db1", read_level="all", write_level="all") as db:
        db.set_fields("u/ann", {"name": "Ann", "city": "Oslo", "logins": 10, "old": "x"})
        db.set_fields("u/binary", BINARY)
        db.add("n/views", 100)
        seen = db.get("n/views")
        cluster.cli("fault", "partition", cluster.nodes[0], "/", ",".join(cluster.nodes[1:]))
        try:
            changes = {"remove": ["city", "old"], "set": {"name": "Anna", "pet": "cat"}}
            assert left.change_fields("u/ann", add={"logins": 1}, **changes) == {b"logins": 11}
            assert right.set_fields("u/ann", {"name": "Annie", "city": "Bergen", "age": 7}) == 1
            assert right.add_to_field("u/ann", "logins", 2) == 12
            left.set_fields("u/binary", {b"\xff\0": b"\xfd"})
            right.set_fields("u/binary", {b"\xff\0": "text"})
            left.delete("n/views", context=seen.context)
            assert right.add("n/views") == 101
        finally:
            cluster.cli("fault", "heal")
        cluster.settle()
        yield db


@pytest.fixture(scope="module")
def names(merged):
    """The concurrent values in the order in which they are shown, which the clocks choose."""
    found = [name.decode() for name in merged.fields("u/ann").siblings[b"name"]]
    assert sorted(found) == ["Anna", "Annie"]
    return found


@pytest.fixture(scope="module")
def shown(names):
    return {"age": "7", "city": "Bergen", "logins": "13", "name": names[0], "pet": "cat"}


def test_python_shows_siblings_in_every_kind_of_read(merged, names, shown):
    with merged.watch("u/ann", position="start") as watch:
        event = next(event for event in watch if event.kind == "put")
    rows = [merged.get("u/ann"), next(merged.range("u/")), next(merged.scan("u/ann")), event]
    for fields in [merged.fields("u/ann"), *(row.decoded for row in rows)]:
        assert {field.decode(): value.decode() for field, value in fields.items()} == shown
        assert fields.siblings == {b"name": [name.encode() for name in names]}
        assert "siblings" in repr(fields)
    assert sorted(merged.fields("u/binary").siblings[b"\xff\0"]) == [b"text", b"\xfd"]


def test_a_deleted_counter_keeps_only_the_addition_of_the_other_side(merged):
    assert merged.total("n/views") == 1


def test_the_command_line_shows_siblings(cluster, names, shown):
    def get(*words):
        return cli(cluster, "-k", "db1", "-c", "all", *words)

    plain, listed = (get("crdt-map", "get", "u/ann", *flag) for flag in ([], ["--siblings"]))
    assert plain.stdout == "".join(f"{field}\t{value}\n" for field, value in shown.items())
    assert (plain.returncode, listed.stderr) == (0, "")
    assert "concurrent values in 'name'" in plain.stderr
    assert f"name\t{names[0]}\nname\t{names[1]}\n" in listed.stdout
    assert get("apply", "u/ann", "FIELDS", "SIBLINGS").stdout == listed.stdout
    told = json.loads(get("crdt-map", "get", "u/ann", "-o", "json").stdout)
    assert (told["value"], told["siblings"]) == (shown, {"name": names})
    assert get("crdt-map", "get", "u/ann", "--at-least", told["context"]).stdout == plain.stdout
    assert json.loads(get("get", "u/ann").stdout) == shown | {"name": names}
    assert all(name in get("range", "u/").stdout for name in names)
    assert "crdt-map" in cluster.cli("inspect", "u/ann", "-k", "db1")


def test_http_and_redis_show_siblings(cluster, names, shown):
    status, headers, body = http(cluster, "GET", "db1/u/ann?level=all")
    assert (status, headers["Parley-Type"]) == (200, "crdt-map")
    assert (body["values"][0]["value"], body["values"][0]["siblings"]) == (shown, {"name": names})
    with redis.Redis(cluster.nodes[0], db=1, protocol=3, decode_responses=True, **REDIS) as port:
        assert port.type("u/ann") == "crdt-map"
        assert list(port.scan_iter("u/a*", _type="crdt-map")) == ["u/ann"]
        assert port.execute_command("PARLEY.FIELDS", "u/ann") == shown
        assert port.execute_command("PARLEY.FIELDS", "u/ann", "SIBLINGS")["name"] == names
        [[_, _, fields]] = port.execute_command("PARLEY.RANGE", "u/a")[1]
        assert fields == shown | {"name": names}
        with raises(redis.ResponseError, match="WRONGTYPE"):
            port.hgetall("u/ann")


@pytest.mark.parametrize("way", ["jsonl", "csv", "batch", "backup"])
def test_files_keep_siblings_and_counters_go_on(cluster, merged, tmp_path, way):
    def rows(keyspace):
        return sorted(cluster.cli("export", "-", "-k", keyspace, "-c", "all").splitlines())

    file = tmp_path / f"saved.{way}"
    if way == "backup":
        copy = new_key()
        cluster.cli("backup", file, "-k", "db1")
        cluster.cli("restore", file, "-k", "db1", "--as", copy)
    else:
        copy = cluster.keyspace()
        cluster.cli("export", file, "-k", "db1", "--with-types")
        cluster.cli("batch" if way == "batch" else "import", file, "-k", copy)
    assert eventually(lambda: rows(copy)) == rows("db1")
    assert merged.change_fields("u/ann", set={"name": "A"}, add={"logins": 1}, keyspace=copy) == {
        b"logins": 14
    }
    assert merged.fields("u/ann", keyspace=copy).siblings == {}


def test_a_read_map_can_be_put_again(cluster, merged, key):
    stored = merged.get("u/binary").value
    merged.put(f"{key}a", stored, type="crdt_map", keyspace="default")
    merged.put_if(f"{key}b", stored, type="crdt_map", absent=True, keyspace="default")
    [told] = http(cluster, "GET", "db1/u/binary?level=all")[2]["values"]
    del told["version"]
    assert http(cluster, "PUT", f"default/{key}c?format=json", told)[0] == 200
    assert [merged.get(key + end, keyspace="default").value for end in "abc"] == [stored] * 3


def test_a_change_that_fails_in_part_writes_nothing(cluster, db, key):
    db.set_fields(key, {"name": "Ann"})
    with raises(parley.InvalidArgument, match="holds no integer"):
        db.change_fields(key, set={"city": "Oslo"}, add={"name": 1})
    commands = [["SETFIELD", "city", "Oslo"], ["ADDTOFIELD", "name", 1]]
    assert http(cluster, "POST", f"default/{key}", {"commands": commands})[0] == 400
    with redis.Redis(cluster.nodes[0], protocol=2, **REDIS) as port, raises(redis.ResponseError):
        step = port.pipeline()
        for name, *arguments in commands:
            step.execute_command(f"PARLEY.{name}", key, *arguments)
        step.execute()
    assert db.fields(key) == {b"name": b"Ann"}


def test_wrong_input_names_its_cause(cluster, db, key):
    db.put(key, "text")
    for call, cause in [
        (lambda: db.fields(key), "WRONGTYPE"),
        (lambda: db.set_fields(key, {"f": "v"}), "WRONGTYPE"),
        (lambda: db.change_fields(key), "no change"),
    ]:
        with raises(parley.InvalidArgument, match=cause):
            call()
    with raises(TypeError, match="not a single string"):
        db.change_fields(key, remove="city")
    with raises(TypeError, match="a dict of fields"):
        db.set_fields(key, ["name", "Ann"])
    for words, cause in [
        ("set KEY name Ann Lee", "'Lee' has no value"),
        ("add KEY logins 1.5", "whole number"),
        ("add KEY", "FIELD"),
        ("get KEY", "WRONGTYPE"),
    ]:
        refused = cli(cluster, "crdt-map", *words.replace("KEY", key).split())
        assert (refused.returncode, cause in refused.stderr) == (2, True), refused.stderr


def test_the_async_client_has_the_same_calls(cluster, key):
    async def main():
        async with parley.AsyncClient(cluster.nodes, timeout=TIMEOUT) as db:
            assert await db.fields(key) == {}
            assert await db.set_fields(key, BINARY) == 2
            assert await db.add_to_field(key, "n", -2) == -2
            assert await db.remove_fields(key, "n", "absent") == 1
            assert await db.fields(key) == BINARY

    asyncio.run(main())


@pytest.mark.parametrize("port", ["python", "cli", "http", "redis"])
def test_each_port_carries_the_long_context_of_many_counters(cluster, db, key, port):
    for first in range(0, 1000, 250):
        db.change_fields(key, add={str(n): 5 for n in range(first, first + 250)}, level="all")
    _, headers, body = http(cluster, "GET", f"default/{key}?level=all")
    assert headers["Parley-Omitted"] == "Parley-Context"
    text, seen = body["context"], db.get(key, level="all")
    db.add_to_field(key, "7", 1, level="all")
    if port == "python":
        db.delete(key, context=seen.context)
    elif port == "cli":
        cluster.cli("del", key, "--context", text)
    elif port == "http":
        assert http(cluster, "DELETE", f"default/{key}", {"context": text})[0] == 200
    else:
        with redis.Redis(cluster.nodes[0], protocol=2, **REDIS) as link:
            link.execute_command("PARLEY.DEL", key, "CONTEXT", text)
    assert db.fields(key, level="all") == {b"7": b"1"}
    cluster.cli("del", key)
    assert not db.get(key, level="all")
