"""Keyspaces with a separator, and the page on modelling data."""

import asyncio
import itertools
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime, timedelta, timezone

import pytest
from pytest import raises

import parley
from harness import (
    TIMEOUT,
    Proxy,
    check_page,
    eventually,
    new_key,
    python_blocks,
    router_of,
    values,
)
from parley import sortable
from parley._core.verdict import refusal
from parley._requests import Request

MODELLING = "docs/use/modelling.md"


@pytest.fixture(scope="module")
def keyspace(cluster):
    return cluster.keyspace("--separator", "/")


@pytest.fixture
def chat(cluster, keyspace):
    with cluster.client(keyspace=keyspace) as client:
        yield client


@pytest.fixture
def prefix(key):
    return key.encode() + b"/"


@pytest.fixture
def keys(chat, prefix):
    keys = [prefix + bytes([n]) for n in range(0, 256, 15)]
    chat.put_many({key: key for key in keys}, level="all")
    return keys


def keys_of(rows):
    return [row.key for row in rows]


def test_sortable_keeps_the_order_and_has_the_forms_of_cpp():
    texts = [sortable(n) for n in (-(2**63), -10, -1, 0, 9, 10, 2**64 - 1)]
    assert texts == sorted(set(texts))
    assert texts[2:5:2] == ["-18446744073709551615", "00000000000000000009"]
    time = datetime(2031, 1, 5, 0, 30, 0, 999, timezone(timedelta(hours=1)))
    assert sortable(time) == "2031-01-04T23:30:00.000Z"
    assert sortable(datetime(999, 1, 1, tzinfo=UTC)) < sortable(time)
    for wrong, error in ((2**64, ValueError), (1.5, TypeError), ("7", TypeError)):
        with raises(error):
            sortable(wrong)


def test_range_keeps_order_bounds_and_limit_across_pages(chat, prefix, keys):
    assert chat.delete_range(prefix, start=keys[4], stop=keys[11], page_size=3) == 7
    del keys[4:11]
    for step, limit, size in itertools.product((1, -1), (None, 0, 5, 99), (2, 1000)):
        rows = chat.range(
            prefix, start=keys[1], stop=keys[-1], reverse=step < 0, limit=limit, page_size=size
        )
        assert [row.value for row in rows] == keys[1:-1][::step][:limit]
    assert chat.range_page(prefix, wants="count", level="all") == parley.RangePage(
        [], len(keys), None, "all", 7
    )


def test_range_goes_on_after_an_empty_page(chat, prefix, keys, monkeypatch):
    real, pages = chat.range_page, [parley.RangePage([], 0, keys[2], "quorum", 3)]
    monkeypatch.setattr(chat, "range_page", lambda *a, **k: pages.pop() if pages else real(*a, **k))
    assert keys_of(chat.range(prefix, limit=2)) == keys[3:5]


def test_context_of_a_row_replaces_only_what_was_listed(chat, prefix, keys):
    chat.put(keys[0], "sibling", context=b"")
    [row] = chat.range(prefix, limit=1)
    assert len(row.values) == 2
    chat.put(row.key, "later", context=b"")
    chat.put(row.key, "merged", context=row.context)
    assert values(chat.get(row.key)) == [b"later", b"merged"]
    [row] = chat.range(prefix, limit=1, wants="keys")
    chat.delete(row.key, context=row.context)
    assert not chat.get(row.key)


def test_scan_goes_on_inside_a_partition(chat, prefix, keys):
    assert keys_of(chat.scan(prefix, page_size=4)) == keys
    assert keys_of(chat.scan(pattern=prefix[:-1] + b"*", page_size=4)) == keys
    assert len(chat.scan_page(prefix, page_size=4).rows) == 4


def test_async_client_has_the_same_calls(cluster, keyspace, prefix, keys):
    async def main():
        async with parley.AsyncClient(cluster.nodes, keyspace=keyspace, timeout=TIMEOUT) as chat:
            rows = chat.range(prefix, reverse=True, limit=5, page_size=2)
            assert [row.key async for row in rows] == keys[::-1][:5]
            assert [row.key async for row in chat.scan(prefix, page_size=7)] == keys
            assert await chat.delete_range(prefix, page_size=7) == len(keys)
            assert not (await chat.range_page(prefix)).rows

    asyncio.run(main())


def test_wrong_ranges_are_named_and_delete_nothing(chat, prefix, keys):
    for call in (chat.range_page, chat.delete_range):
        for words, why in (
            ({"prefix": prefix[:-1]}, "separator"),
            ({"keyspace": "default"}, "separator"),
            ({"stop": ""}, "stop is empty"),
            ({"stop": "zz"}, "written=no"),
            ({"page_size": 0}, "page_size"),
        ):
            with raises(parley.InvalidArgument, match=why):
                call(**{"prefix": prefix} | words)
    with raises(parley.InvalidArgument, match="has ended"):
        chat.range_page(prefix, cursor=None)
    assert keys_of(chat.range(prefix)) == keys


def test_rows_are_routed_to_the_replicas_of_their_partition(cluster, chat, keyspace):
    chat.get("a/1")
    router = router_of(chat)
    eventually(lambda: router.replicas(keyspace, 0))
    for key in ("a", "a/1", "a/2/3", "/", "b/1", "c/1"):
        owners = re.findall(r"\b127(?:\.\d+){3}", cluster.cli("endpoints", "-k", keyspace, key))
        assert [node.host for node in router.replicas(keyspace, key.encode())] == owners


def test_delete_range_is_unknown_if_a_later_page_is_refused(chat, prefix, keys, monkeypatch):
    real, pages = Request.call, itertools.count()

    async def call(*arguments):
        return refusal("unavailable", "no") if next(pages) == 2 else await real(*arguments)

    monkeypatch.setattr(Request, "call", call)
    with raises(parley.OutcomeUnknown) as failed:
        chat.delete_range(prefix, page_size=3)
    assert failed.value.deleted == 6
    assert chat.delete_range(prefix) == len(keys) - 6


def test_lost_answer_repeats_a_read_but_no_delete(cluster, keyspace, prefix, keys):
    with Proxy(cluster.nodes[0], "break", prefix.decode()) as proxy:
        nodes = [proxy.endpoint, cluster.nodes[1]]
        options = {"keyspace": keyspace, "timeout": TIMEOUT, "learn_ring": False}
        with parley.Client(nodes, **options) as chat:
            assert keys_of(chat.range(prefix)) == keys
        with parley.Client(nodes, **options) as chat, raises(parley.OutcomeUnknown):
            chat.delete_range(prefix)


def test_page_on_modelling_prints_what_it_shows(cluster):
    check_page(MODELLING, cluster.env)


class Crash(Exception):
    pass


def crash():
    raise Crash


class EmailProgram:
    """The page's recipe, with an event before one of its calls."""

    def __init__(self, db, step=None, event=None):
        self.db, self.step, self.event, self.steps = db, step, event, itertools.count()
        [block] = [one for one in python_blocks(MODELLING) if "def set_email" in one]
        names = {"parley": parley, "db": self}
        exec(block.replace("db = parley.Client()", ""), names)
        self.set_email, self.user_of = names["set_email"], names["user_of"]

    def __getattr__(self, name):
        if next(self.steps) == self.step:
            self.event()
        return getattr(self.db, name)


def holders(db, users, address):
    return [user for user in users if db.get(f"email-of:{user}").value == address.encode()]


@pytest.mark.parametrize("has_older_address", [False, True])
@pytest.mark.parametrize(("pause", "end"), list(itertools.product(range(1, 4), range(3, 7))))
def test_email_is_unique_if_a_rival_runs_or_crashes_between_steps(
    db, pause, end, has_older_address
):
    ann, bob, address, winners = new_key(), new_key(), new_key(), []
    if has_older_address:
        assert EmailProgram(db).set_email(ann, new_key())

    def rival():
        with suppress(Crash):
            if EmailProgram(db, end, crash).set_email(bob, address):
                winners.append(bob)

    if EmailProgram(db, pause, rival).set_email(ann, address):
        winners.append(ann)
    assert winners == holders(db, [ann, bob], address) == [EmailProgram(db).user_of(address)]


@pytest.mark.parametrize("pause", range(1, 6))
def test_email_is_unique_if_a_crashed_program_returns_during_a_takeover(db, pause):
    ann, bob, address = new_key(), new_key(), new_key()
    with raises(Crash):
        EmailProgram(db, 3, crash).set_email(ann, address)
    assert EmailProgram(db).user_of(address) is None
    taker = EmailProgram(db, pause, lambda: EmailProgram(db).set_email(ann, address))
    assert not taker.set_email(bob, address)
    assert holders(db, [ann, bob], address) == [ann]


def test_email_has_one_winner_among_threads(db):
    users, address = [new_key() for _ in range(4)], new_key()
    with ThreadPoolExecutor(len(users)) as pool:
        won = list(pool.map(lambda user: EmailProgram(db).set_email(user, address), users))
    assert holders(db, users, address) == list(itertools.compress(users, won)) and sum(won) == 1


def test_range_goes_on_when_a_node_is_killed(cluster, chat, prefix, keys):
    rows = chat.range(prefix, page_size=2)
    assert next(rows).key == keys[0]
    with cluster.failing("kill", cluster.nodes[1]):
        assert keys_of(rows) == keys[1:]
        with raises(parley.Unavailable):
            chat.delete_range(prefix, level="all", timeout=2)
        assert chat.delete_range(prefix) == len(keys)


def test_rows_decode_each_type_as_reads_do(chat: parley.Client, prefix: bytes) -> None:
    chat.add(prefix + b"counter", -3)
    chat.add_members(prefix + b"crdt", "p", b"\xff")
    chat.add_members(prefix + b"emptied", "p")
    chat.remove_members(prefix + b"emptied", "p")
    chat.apply(prefix + b"hash", ["HSET", "name", "Ann", "", "", "long", bytes(70_000)])
    chat.apply(prefix + b"set", ["SADD", "x", ""])
    chat.put(prefix + b"string", b"\x01\0\0\0x")
    rows = {row.key.removeprefix(prefix): row for row in chat.range(prefix)}
    assert {name: row.decoded for name, row in rows.items()} == {
        b"counter": -3,
        b"crdt": {b"p", b"\xff"},
        b"emptied": set(),
        b"hash": {b"name": b"Ann", b"": b"", b"long": bytes(70_000)},
        b"set": {b"x", b""},
        b"string": b"\x01\0\0\0x",
    }
    for row in rows.values():
        read, [scanned] = chat.get(row.key), chat.scan(row.key)
        assert read.decoded == scanned.decoded == row.values[0].decoded
        assert read.value == row.value
    assert rows[b"set"].value == b"\0\0\0\0\x01\0\0\0x"  # as put(type="set") takes it
    assert chat.get(prefix + b"absent").decoded is None
    chat.put(prefix + b"string", "sibling", context=b"")
    with raises(parley.Conflict):
        assert chat.get(prefix + b"string").decoded


@pytest.mark.parametrize(
    ("kind", "data"), [("set", b"\x02\0\0\0x"), ("set", b"\0"), ("hash", b"\x01\0\0\0x")]
)
def test_malformed_value_is_not_decoded(kind: str, data: bytes) -> None:
    with raises(ValueError):
        assert parley.Value(data, "", kind, None, None).decoded
