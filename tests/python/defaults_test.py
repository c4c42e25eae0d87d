"""What each port says when it answers from one node's view, and when a CRDT is given a TTL."""

import json
import pickle
from http.client import HTTPConnection

import pytest
import redis
from pytest import raises

import parley
from harness import REDIS, TIMEOUT, eventually, run

SETTINGS = {"separator": "/", "read_level": "one", "write_level": "one"}


def http(node, method, path, body=None):
    link = HTTPConnection(node, 7404, timeout=2 * TIMEOUT)
    try:
        link.request(method, "/v1/" + path, body and json.dumps(body))
        answer = link.getresponse()
        return answer.status, answer.read().decode(), answer.headers["Parley-Degraded"]
    finally:
        link.close()


def connect(node, **options):
    return parley.Client(node, learn_ring=False, timeout=TIMEOUT, **options)


def test_only_default_levels_fall_back_and_each_port_says_so(cluster):
    lone, *others = cluster.nodes
    cluster.cli("redis-compat", "on")
    with connect(lone, keyspace="db1") as db, redis.Redis(lone, db=1, protocol=2, **REDIS) as resp:
        made = db.create_keyspace("db1", **SETTINGS)
        rows = ["python/1", "python/2", "cli/1", "http/1", "redis/1", "whole/1"]
        db.put_many(dict.fromkeys(rows, "v"), level="all")
        assert not db.delete_range("whole/").is_degraded
        status, page, degraded = http(lone, "GET", f"db1?values&timeout={TIMEOUT}s")
        assert (status, json.loads(page)["level"], degraded) == (200, "quorum", None)

        with cluster.failing("kill", *others):
            assert db.create_keyspace("db1", separator="/") == made
            with raises(parley.NotWritten) as refusal:
                db.create_keyspace("db1", separator="/", ttl=5)
            refusal.match("exists.*its TTL is never, not 5s")
            with raises(parley.Unavailable):
                db.create_keyspace("new", timeout=2)

            status, page, degraded = http(lone, "GET", f"db1?values&timeout={TIMEOUT}s")
            assert (status, degraded) == (200, "true")
            assert {"level": "one", "degraded": True}.items() <= json.loads(page).items()
            for path in ("?values&level=quorum", "?values&format=jsonl", "?values&format=csv"):
                assert http(lone, "GET", "db1" + path)[0] == 503
            count = ["PARLEY.COUNT", 0, "TIMEOUT", f"{TIMEOUT}s"]
            assert resp.execute_command(*count) == [b"0", 5, b"degraded"]
            for words in (["PARLEY.EXPORT", 0], ["PARLEY.COUNT", 0, "LEVEL", "quorum"]):
                with raises(redis.ResponseError, match="UNAVAILABLE"):
                    resp.execute_command(*words)

            with raises(parley.Unavailable):
                db.delete_range("python/", level="quorum", timeout=2)
            deleted = pickle.loads(pickle.dumps(db.delete_range("python/", page_size=1)))
            assert deleted == 2 and deleted.is_degraded
            said = cluster.cli("-e", lone, "range", "-k", "db1", "cli/", "--delete", "-o", "json")
            assert json.loads(said) == {
                "deleted": 1,
                "level": "one",
                "next": None,
                "degraded": True,
            }
            _, said, degraded = http(lone, "DELETE", f"db1:range?prefix=http/&timeout={TIMEOUT}s")
            assert (json.loads(said)["degraded"], degraded) == (True, "true")
            delete = ["PARLEY.DELRANGE", "redis/", "TIMEOUT", f"{TIMEOUT}s"]
            assert resp.execute_command(*delete) == [b"0", 1, b"degraded"]
            assert list(db.scan()) == []


def test_keyspace_is_confirmed_in_a_cut_and_created_anew_after_a_drop(cluster, key):
    lone, *others = cluster.nodes
    with connect(lone) as db, connect(others[0]) as operator:
        made = db.create_keyspace(key, **SETTINGS)
        cluster.cli("-e", lone, "fault", "partition", lone, "/", ",".join(others))
        try:
            assert db.create_keyspace(key, **SETTINGS) == made
            eventually(lambda: operator.drop_keyspace(key, timeout=5) == [])
        finally:
            cluster.cli("fault", "heal")
            cluster.settle()
        assert db.create_keyspace(key, **SETTINGS).id != made.id


@pytest.mark.parametrize(
    ("words", "advice"),
    [
        ("counter add KEY 1 --ttl 1h", "takes no --ttl: parley expire KEY"),
        ("crdt-set add KEY a --expires-at 2099-01-01T00:00:00Z", "parley expire KEY"),
        ("apply KEY PEXPIRE 5000", "parley expire KEY"),
    ],
)
def test_ttl_of_a_crdt_is_refused_with_the_verb_that_sets_it(cluster, db, key, words, advice):
    db.add(key)
    line = words.replace("KEY", key).split()
    with raises(ChildProcessError, match=advice):
        run("parley", *line, env=cluster.env)
    cluster.cli("expire", key, "1h")
    assert cluster.cli("ttl", key) != "never\n"


def test_ttl_of_a_crdt_is_refused_with_the_request_that_sets_it(cluster, db, key):
    node, add, expire = cluster.nodes[0], ["ADD", 1], ["PEXPIRE", 5000]
    db.add(key, level="all")
    for option in ("ttl", "expiry"):
        with raises(TypeError, match=r"expire\(key"):
            db.add(key, **{option: 5})
    for commands in ([add, expire], [expire]):
        with raises(parley.InvalidArgument, match=r"expire\(\)"):
            db.apply(key, *commands)
    assert db.expire(key, 3600).found

    for query, commands in (("?ttl=1h", [add]), ("", [add, expire]), ("", [expire])):
        status, said, _ = http(node, "POST", f"default/{key}{query}", {"commands": commands})
        assert status == 400 and "PATCH with ?ttl=" in said
    assert http(node, "PATCH", f"default/{key}?ttl=1h&timeout={TIMEOUT}s")[0] == 200

    with redis.Redis(node, protocol=2, **REDIS) as resp:
        both = resp.pipeline().execute_command("PARLEY.ADD", key, 1).expire(key, 5)
        with raises(redis.ResponseError, match="EXPIRE outside MULTI"):
            both.execute()
        with raises(redis.ResponseError, match="without a condition"):
            resp.expire(key, 5, gt=True)
        for words in (["GETEX", key, "EX", 5], ["PARLEY.ADD", key, 1, "TTL", "1h"]):
            with raises(redis.ResponseError, match="EXPIRE outside MULTI"):
                resp.execute_command(*words)
        assert resp.expire(key, 7200)
    assert db.total(key) == 1
