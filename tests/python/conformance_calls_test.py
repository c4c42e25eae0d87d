"""Every library offers the same calls, with the same results, on a healthy cluster."""

import uuid
from collections.abc import Iterator
from functools import partial

import pytest
from pytest import raises

import parley
from adapters import Handle, Library
from harness import TIMEOUT, Cluster, eventually, new_key, values

ALL_BYTES = bytes(range(256))
ODD_KEYS = [ALL_BYTES, b".", b"..", b"a/../b//", b"/", b"%41 +?#&=", b"k:range", "Zoë".encode()]
LARGE = 2**53 + 1  # No double has this value.


@pytest.fixture
def client(cluster: Cluster, library: Library) -> Iterator[Handle]:
    with library.client(cluster.nodes) as one:
        yield one


@pytest.fixture(scope="module")
def sorted_keyspace(cluster: Cluster) -> str:
    return cluster.keyspace("--separator", "/")


def test_levels_and_receipts(client: Handle, db: parley.Client, key: str) -> None:
    assert client.get(key).values == []
    receipt = client.put(key, "one", context="", level="all")
    assert receipt.replicas == ["durable"] * 3
    read = client.get(key, level="one")
    assert (read.values, read.versions, read.is_degraded) == ([b"one"], [receipt.version], False)
    client.put(key, "two", context=receipt.context)
    assert db.get(key).value == b"two"
    client.delete(key)
    assert not db.get(key)


def test_refusals_are_named(client: Handle, db: parley.Client, key: str) -> None:
    put = partial(client.put, key, context="")
    with raises(parley.InvalidArgument):
        put("v", level="most")
    with raises(parley.InvalidArgument) as raised:
        put(bytes(5 << 20))
    assert raised.value.code == "too_large"
    with raises(parley.NotWritten) as raised:
        put("v", keyspace="absent")
    assert raised.value.code == "not_found"
    with raises(parley.NotWritten) as raised:
        client.get(key, keyspace="absent")
    assert raised.value.code == "not_found"
    assert not db.get(key)
    put("text")
    with raises(parley.InvalidArgument):
        client.increment(key, by=1)
    with raises(parley.InvalidArgument):
        client.add(key, by=1)


def test_request_that_no_node_would_read_is_not_unknown(client: Handle, key: str) -> None:
    """A node closes the connection on such a request, and its refusal may be lost."""
    with raises(parley.InvalidArgument):
        client.put(key, bytes(17 << 20), context="")
    with raises(parley.InvalidArgument):
        client.add(b"\xff" * (1 << 20), by=1)


def test_item_that_no_node_would_take_fails_alone(
    cluster: Cluster, db: parley.Client, http_library: Library, key: str
) -> None:
    large = b"\xff" * (12 << 20)  # In base64, it alone fills the largest request.
    items = [{"key": "large" + key, "value": large}, {"key": key, "value": "v"}]
    with http_library.client(cluster.nodes, timeout=3 * TIMEOUT) as client:
        with raises(parley.BulkError):
            client.put_many(items=items)
        with raises(parley.Error, match="the key is empty"):
            client.get_many(keys=[key, ""])
    assert db.get(key).value == b"v"


def test_empty_change_is_no_error(cluster: Cluster, http_library: Library, key: str) -> None:
    with http_library.client(cluster.nodes) as client:
        client.add_members(key, members=[])
        client.remove_members(key, members=[])
        client.change_fields(key, set={})
        assert client.get(key).values == []


def test_update_merges_siblings(client: Handle, db: parley.Client, key: str) -> None:
    client.update(key, "a")
    client.put(key, "b", context="")
    assert client.get(key).values == [b"a", b"b"]
    client.update(key, "c")
    assert values(db.get(key)) == [b"abc"]
    client.put(key, "d", context="")
    client.put(key, "e", replace=True)
    assert values(db.get(key)) == [b"e"]
    client.update(key)
    assert not db.get(key)


def test_plain_put_replaces_one_value_but_no_siblings(
    cluster: Cluster, db: parley.Client, http_library: Library, key: str
) -> None:
    with http_library.client(cluster.nodes) as client:
        client.put(key, "old")
        for call in [client.start("put", key, "same") for _ in range(12)]:
            call.outcome()
        assert values(db.get(key, level="all")) == [b"same"]
        client.put(key, "other", context="")
        with raises(parley.Conflict):
            client.put(key, "no")
    assert values(db.get(key)) == [b"other", b"same"]


def test_concurrent_updates_stay_below_the_maximum_of_siblings(client: Handle, key: str) -> None:
    for call in [client.start("put", key, n, replace=True) for n in range(100)]:
        call.result()
    assert len(client.get(key, level="all").values) <= 16


def test_keys_and_values_are_any_bytes(cluster: Cluster, library: Library) -> None:
    name = cluster.keyspace()
    stored = dict(zip(ODD_KEYS, [ALL_BYTES, b"", b"\xff" * (1 << 20), *ODD_KEYS[3:]], strict=True))
    with (
        library.client(cluster.nodes, keyspace=name) as client,
        cluster.client(keyspace=name) as db,
    ):
        watch = client.watch(prefix=ALL_BYTES[:200])
        for key, value in stored.items():
            client.put(key, value, context="")
            assert (db.get(key).value, client.get(key).values) == (value, [value])
        event = watch.next()
        assert (event.key, event.values) == (ALL_BYTES, [ALL_BYTES])
        watch.close()
        expected = {key: [value] for key, value in stored.items()}
        assert [one.values for one in client.get_many(keys=ODD_KEYS).reads] == [*expected.values()]
        assert {row.key: row.values for row in client.scan(prefix="").rows} == expected
        for call, options in (client.put_many, {"replace": True}), (client.batch, {}):
            db.put_many(dict.fromkeys(ODD_KEYS, "old"))
            call(items=[{"key": key, "value": key} for key in ODD_KEYS], **options)
            assert [read.value for read in db.get_many(ODD_KEYS)] == ODD_KEYS


def test_integers_have_64_bits(client: Handle, db: parley.Client, key: str) -> None:
    assert client.increment(key, by=LARGE).number == LARGE
    assert client.increment(key, by=2**63 - 1 - LARGE).number == 2**63 - 1
    with raises(parley.InvalidArgument):
        client.increment(key, by=1)
    assert client.add("crdt" + key, by=-LARGE).number == -LARGE
    assert client.total("crdt" + key).number == -LARGE
    commands = [["INCRBY", LARGE], ["GET"]]
    assert client.apply("n" + key, commands=commands).replies == [LARGE, str(LARGE).encode()]
    first = client.ids(key, count=100).number
    assert first > 2**53 and db.ids(1, key).start >= first + 100
    client.put_if("fenced" + key, "new", fence=LARGE)
    with raises(parley.ConditionFailed):
        client.put_if("fenced" + key, "old", fence=LARGE - 1)


def test_conditions(client: Handle, db: parley.Client, key: str) -> None:
    first = client.put_if(key, "Ann", absent=True)
    with raises(parley.ConditionFailed) as taken:
        client.put_if(key, "Bob", absent=True)
    assert taken.value.values == [b"Ann"]
    second = client.put_if(key, "Cem", version=first.version)
    with raises(parley.ConditionFailed):
        client.delete_if(key, version=first.version)
    client.delete_if(key, version=second.version)
    assert not db.get(key)


def test_callers_op_id_applies_once(client: Handle, key: str) -> None:
    once = uuid.uuid4()
    assert [client.increment(key, by=5, op_id=once).number for _ in range(2)] == [5, 5]


def test_expiry(client: Handle, db: parley.Client, key: str) -> None:
    client.put(key, "v", context="", expiry=600)
    assert 500 < db.get(key).values[0].ttl <= 601
    client.expire(key, expiry=6000)
    assert 5000 < db.get(key).values[0].ttl <= 6001


def test_commands(client: Handle, db: parley.Client, key: str) -> None:
    commands = [["HSET", "name", b"\xff"], ["HGET", "name"], ["HGET", "age"], ["HGETALL"], ["GET"]]
    *replies, failed = client.apply(key, commands=commands).replies
    assert replies == [1, b"\xff", None, [[b"name", b"\xff"]]]
    assert failed.message.startswith("WRONGTYPE")
    assert client.query(key, commands=[["HLEN"]]).replies == [1]
    with raises(parley.InvalidArgument):
        client.query(key, commands=[["HDEL", "name"]])
    assert db.get(key).decoded == {b"name": b"\xff"}


@pytest.mark.parametrize("in_session", [False, True])
def test_counters_sets_and_maps(client: Handle, key: str, in_session: bool) -> None:
    on = client.session() if in_session else client
    assert (on.total(key).number, on.members(key).members, on.fields(key).fields) == (0, [], {})
    on.add("count" + key, by=3)
    on.add("count" + key, by=-1)
    assert on.total("count" + key).number == 2
    on.add_members("set" + key, members=["a", "b", b"\xff"])
    on.remove_members("set" + key, members=["a"])
    assert on.members("set" + key).members == [b"b", b"\xff"]
    on.change_fields("map" + key, set={"name": "Ann", b"\xff": b"\0", "old": "x"}, add={"n": LARGE})
    on.change_fields("map" + key, remove=["old"], add={"n": 2})
    expected = {b"name": b"Ann", b"\xff": b"\0", b"n": str(LARGE + 2).encode()}
    assert on.fields("map" + key).fields == expected


def test_session_is_carried_by_its_token(client: Handle, db: parley.Client, key: str) -> None:
    session = client.session()
    session.put(key, "a", replace=True, level="one")
    later = client.session(token=session.token().token)
    later.update(key, "b", level="one")
    assert [one.values for one in later.get_many(keys=[key], level="one").reads] == [[b"ab"]]
    token = later.token()
    assert not token.has_bad_token and db.session(token.token).token_holds(key)
    assert db.session(token.token).token() == token.token != ""
    later.delete(key, level="one")
    assert later.get(key, level="one").values == []
    bad = client.session(token="not a token")
    assert (bad.get("other" + key).values, bad.token().has_bad_token) == ([], True)


def test_batch_writes_all_or_nothing(
    client: Handle, db: parley.Client, sorted_keyspace: str, key: str
) -> None:
    db.put(key, "draft")
    order = {"key": key + "/", "value": "paid", "keyspace": sorted_keyspace}
    with raises(parley.NotWritten):
        client.batch(items=[{"key": key}, order | {"keyspace": "absent"}])
    assert db.get(key).value == b"draft"
    client.batch(items=[{"key": key}, order])
    assert not db.get(key) and db.get(key + "/", keyspace=sorted_keyspace).value == b"paid"


def test_many_keys_exceed_one_request(client: Handle, key: str) -> None:
    keys = [f"{key}{n}" for n in range(1010)]
    client.put_many(items=[{"key": one, "value": one, "context": ""} for one in keys])
    client.put_many(items=[{"key": keys[0]}])
    reads = client.get_many(keys=keys).reads
    assert [one.values for one in reads] == [[], *([one.encode()] for one in keys[1:])]
    rows = client.scan(prefix=key, page_size=300).rows
    assert sorted(row.key.decode() for row in rows) == sorted(keys[1:])


def test_many_large_values_exceed_one_message(client: Handle, key: str) -> None:
    keys, value = [f"{key}{n}" for n in range(10)], b"\xff" * (1 << 20)
    client.put_many(items=[{"key": one, "value": value, "context": ""} for one in keys])
    assert all(one.values == [value] for one in client.get_many(keys=keys).reads)


def test_ranges(client: Handle, db: parley.Client, sorted_keyspace: str, key: str) -> None:
    def listed(**options: object) -> list[bytes]:
        rows = client.range(prefix=f"{key}/", page_size=3, keyspace=sorted_keyspace, **options).rows
        assert all(row.values == [row.key] for row in rows)
        return [row.key for row in rows]

    keys = [f"{key}/".encode() + bytes([n]) for n in range(0, 256, 26)]
    db.put_many({one: one for one in keys}, keyspace=sorted_keyspace)
    assert listed() == keys
    assert listed(start=keys[2], stop=keys[8]) == keys[2:8]
    assert listed(reverse=True, limit=5) == keys[:4:-1]
    assert client.delete_range(prefix=f"{key}/", stop=keys[7], keyspace=sorted_keyspace).number == 7
    assert listed() == keys[7:]


def test_lock_is_waited_for_and_fences(client: Handle, db: parley.Client, key: str) -> None:
    with db.lock(key) as first:
        with raises(parley.ConditionFailed):
            client.lock(key=key, ttl=60, wait=0)
        waiting = client.start("lock", key, ttl=60, wait=TIMEOUT, **{"as": key})
    lock, token = Handle(client.library, key), waiting.result().number
    assert token > first.token and lock.is_held().is_held
    client.put_if("report" + key, "new", fence=token)
    with raises(parley.ConditionFailed):
        db.put_if("report" + key, "old", fence=first.token)
    lock.release()
    assert not lock.is_held().is_held
    with db.lock(key, wait=0):
        pass


def test_watch_reports_changes_and_resumes(client: Handle, db: parley.Client, key: str) -> None:
    def until(watch: Handle, kind: str, name: str) -> str:
        """Events come at least once."""
        while ((event := watch.next()).kind, event.key) != (kind, name.encode()):
            assert event.key.startswith(key.encode()) or event.kind in ("reset", "synced")
        assert event.values == ([b"v"] if kind == "put" else [])
        return event.position

    with client.watch(prefix=key) as watch:
        db.put("other" + key, "v")
        db.put(key + "a", "v")
        position = until(watch, "put", key + "a")
    db.put(key + "b", "v")
    with client.watch(prefix=key, position=position) as watch:
        until(watch, "put", key + "b")
        db.delete(key + "a")
        until(watch, "delete", key + "a")
    with client.watch(prefix=key, position="start") as watch:
        assert watch.next().kind == "reset"
        until(watch, "put", key + "b")
        until(watch, "synced", "")


def test_keyspaces(client: Handle, db: parley.Client) -> None:
    name, settings = new_key(), {"rf": 2, "conflicts": "lww", "separator": "/"}
    for _ in range(2):
        client.create_keyspace(name=name, **settings)
    with raises(parley.NotWritten) as raised:
        client.create_keyspace(name=name, rf=1)
    assert raised.value.code == "exists"
    assert name in client.keyspaces().names
    [made] = eventually(lambda: [one for one in db.keyspaces() if one.name == name])
    assert (made.rf, made.conflicts, made.separator) == (2, "lww", "/")
    client.drop_keyspace(name=name)
    eventually(lambda: name not in client.keyspaces().names)


def test_hook_reports_each_call_with_its_attempts(
    cluster: Cluster, http_library: Library, key: str
) -> None:
    with (
        http_library.proxy(cluster.nodes[0], "break", key) as proxy,
        http_library.through(proxy.endpoint, cluster.nodes[1]) as client,
    ):
        client.put_if(key, "v", absent=True)
        with raises(parley.ConditionFailed):
            client.put_if(key, "v", absent=True)
        client.update(key, "w")
        calls = client.observed().calls
    assert [(one.call, one.keyspace, one.key, one.outcome) for one in calls] == [
        (call, "default", key.encode(), outcome)
        for call, outcome in [("put_if", "ok"), ("put_if", "not_written"), ("update", "ok")]
    ]
    assert calls[0].nodes == [proxy.endpoint, f"{cluster.nodes[1]}:7404"]
