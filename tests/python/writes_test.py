"""Crowds of writes, their order and their requests, default levels, and keyspaces."""

import asyncio
import random
from concurrent.futures import ThreadPoolExecutor
from dataclasses import FrozenInstanceError, asdict
from datetime import datetime, timedelta
from typing import Any
from uuid import UUID, uuid4

import pytest
import redis
from pytest import raises

import parley
from harness import REDIS, TIMEOUT, Cluster, Proxy, driver_of, eventually, new_key, values
from parley import AsyncClient, Client, Delete, Put
from parley._arguments import plain_op
from parley._rpc import Session


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The methods of the requests. None is sent twice because the machine is busy."""
    methods, real = [], Session.ask

    def ask(session: Session, target: Any, method: str, params: Any) -> Any:
        if method not in ("keyValue", "admin", "topology"):
            methods.append(method)
        return real(session, target, method, params)

    monkeypatch.setattr(Session, "ask", ask)
    monkeypatch.setattr("parley._core.plan.PATIENCE_SHARE", 1)
    return methods


@pytest.mark.parametrize("rule", ["siblings", "lww"])
def test_plain_writes_take_two_requests(
    cluster: Cluster, sent: list[str], rule: str, key: str
) -> None:
    with cluster.client(keyspace=rule, learn_ring=False) as db:
        db.create_keyspace(rule, conflicts=rule)
        db.put(key, "old")
        sent.clear()
        db.put(key, "a")
        assert sent == ["get", "put"]
        db.update(key, lambda seen: b"".join(seen) + b"b")
        assert values(db.get(key)) == [b"ab"]
        db.put_many([Delete(key), Put(key + "2", "c")])
        assert list(map(values, db.get_many([key, key + "2"]))) == [[], [b"c"]]


def test_read_before_a_write_has_the_keyspaces_level_for_writes(
    cluster: Cluster, db: Client
) -> None:
    db.create_keyspace("lone", rf=1, write_level="any")
    db.create_keyspace("loose", read_level="all", write_level="one")
    victim, lone = cluster.nodes[2], {"keyspace": "lone"}
    key = next(k for k in iter(new_key, 0) if db.put(k, "v", **lone).replicas[0].address == victim)
    with cluster.failing("kill", victim):
        assert db.update(key, lambda _: "v", keyspace="loose").level == "one"
        with raises(parley.Unavailable, match="the read before"):
            db.delete(key, **lone)
        assert db.put(key, "w", **lone).level == "any"


@pytest.mark.parametrize("rule", ["siblings", "lww"])
def test_put_many_leaves_what_its_items_would_in_order(cluster: Cluster, rule: str) -> None:
    chance, items = random.Random(1), []
    expected = {new_key(): [b"old"] for _ in range(100)}
    with cluster.client(keyspace=rule) as db:
        db.create_keyspace(rule, conflicts=rule)
        db.put_many(dict.fromkeys(expected, "old"))
        for n in range(400):
            key, value = chance.choice([*expected]), b"%03d" % n
            beside = expected[key] if rule == "siblings" else []
            item, expected[key] = chance.choice(
                [
                    (Delete(key), []),
                    (Put(key, value), [value]),
                    (Put(key, value, expiry=parley.NEVER), [value]),
                    (Put(key, value, context=b""), sorted([*beside, value])),
                ]
            )
            items.append(item)
        assert len(db.put_many(items)) == len(items)
        assert list(map(values, db.get_many(expected))) == [*expected.values()]


def test_put_many_has_no_conflict_with_siblings_that_an_earlier_item_replaces(
    db: Client, key: str
) -> None:
    for first in (lambda: Delete(key), lambda: Put(key, "c", context=db.get(key).context)):
        db.put_many((Put(key, value, context=b"") for value in "ab"), level="all")
        with raises(parley.BulkError, match=r"2 of 2.*conflict, written=no"):
            db.put_many([Put(key, "c"), Put(key, "d")])
        earlier, last = db.put_many([first(), Put(key, "d")])
        assert earlier == last and values(db.get(key)) == [b"d"]


def test_crowd_of_updates_stays_below_the_cap_of_siblings(
    cluster: Cluster, db: Client, key: str
) -> None:
    def join(client: Any, n: int) -> Any:
        return client.update(key, lambda lists: b" ".join({b"%d" % n, *b" ".join(lists).split()}))

    async def main() -> None:
        async with AsyncClient(cluster.nodes, timeout=TIMEOUT) as client:
            await asyncio.gather(*(client.put(key, "", replace=True) for _ in range(100)))
            await asyncio.gather(*(join(client, n) for n in range(100)))

    asyncio.run(main())
    with ThreadPoolExecutor(100) as pool:
        list(pool.map(join, [db] * 100, range(100, 200)))
    assert set(map(int, b" ".join(values(db.get(key))).split())) == set(range(200))


def test_waiting_updates_go_on_only_when_none_has_succeeded_for_their_timeout(
    cluster: Cluster, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Timer:
        def __init__(self, _: object, at: float, callback: Any) -> None:
            timers[self] = at, callback

        def cancel(self) -> None:
            del timers[self]

    async def waiting_at(time: float) -> int:
        now[0] = time
        for at, callback in list(timers.values()):
            if at == time:
                callback()
        await asyncio.sleep(0)
        return driver_of(db).writers.waiting

    async def main() -> None:
        updates = [db._update(key, {}) for _ in range(12)]
        reads = [asyncio.create_task(update.read()) for update in updates]
        assert await waiting_at(0) == await waiting_at(10) == 4
        await updates[0].write(updates[0].merge(await reads[0], b"".join, None))
        assert [await waiting_at(100), await waiting_at(110)] == [3, 0]
        await asyncio.gather(*reads)

    db, timers, now = AsyncClient(cluster.nodes, timeout=100), {}, [0]
    monkeypatch.setattr("parley._queues.Timer", Timer)
    for module in ("_queues", "_replacing"):
        monkeypatch.setattr(f"parley.{module}.monotonic", lambda: now[0])
    asyncio.run(main())


def test_update_that_others_crowd_out_says_what_to_do(db: Client, key: str) -> None:
    crowd = [Put(key, str(n), context=b"") for n in range(64)]
    with raises(parley.Conflict, match=r"call update\(\) again.*written=no"):
        db.update(key, lambda _: db.put_many(crowd, level="all") and "v")


def test_crowd_of_puts_writes_before_all_have_read(
    cluster: Cluster, sent: list[str], key: str
) -> None:
    async def main() -> list[object]:
        async with AsyncClient(cluster.nodes[0], timeout=120, max_in_flight=1500) as db:
            puts = (db.put(f"{key}{n}", "v") for n in range(1501))
            return await asyncio.gather(*puts, return_exceptions=True)

    assert list(map(type, asyncio.run(main()))) == [parley.Receipt] * 1500 + [parley.Overloaded]
    assert sent[: sent.index("put")].count("get") < 1500


@pytest.mark.parametrize("name", ["put", "put_if", "batch"])
def test_crowd_of_large_writes_queues_by_its_bytes(
    cluster: Cluster, sent: list[str], key: str, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def write(n: int, **options: Any) -> Any:
        if name == "batch":
            return db.batch({f"{key}{n}": value}, **options)
        options |= {"absent": True} if name == "put_if" else {"context": b""}
        return getattr(db, name)(f"{key}{n}", value, **options)

    async def main() -> None:
        async with db:
            calls = [asyncio.create_task(write(n)) for n in range(11)]
            await asyncio.to_thread(eventually, lambda: len(sent) >= 9)
            with raises(parley.Overloaded, match=r"waited behind.*written=no"):
                await write(11, timeout=0.05)
            assert len(sent) == 9
            calls.append(asyncio.create_task(db.put(key, "small", context=b"")))
            await asyncio.to_thread(eventually, lambda: len(sent) == 10)
            with raises(parley.Overloaded, match="max_in_flight"):
                await write(12)
            proxy.go.set()
            await asyncio.gather(*calls)

    value = bytes(100_000)
    monkeypatch.setattr("parley._driver.MAX_LARGE_BYTES", 850_000)
    with Proxy(cluster.nodes[0], "delay", key) as proxy:
        proxy.answered.set()  # No answer can come before the rest of a large request.
        db = AsyncClient(proxy.endpoint, timeout=120, learn_ring=False, max_in_flight=12)
        asyncio.run(main())


def test_calls_that_hang_hold_up_others_only_at_the_limit(
    cluster: Cluster, sent: list[str], key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        async with AsyncClient(proxy.endpoint, timeout=3600, learn_ring=False) as db:
            calls = asyncio.gather(*(db.add(key) for _ in range(101)), return_exceptions=True)
            await asyncio.to_thread(eventually, lambda: len(sent) == 100)
            with raises(parley.Overloaded, match=r"waited behind.*written=no"):
                await db.add(key, timeout=0.05)
        assert [error.outcome for error in await calls] == ["unknown"] * 100 + ["not_written"]

    monkeypatch.setattr("parley._queues.MAX_RUNNING", 100)
    with Proxy(cluster.nodes[0], "silence", key) as proxy:
        asyncio.run(main())


@pytest.mark.parametrize("level", ["any", "all", 1])
def test_default_levels_hold_unless_a_call_names_one(
    cluster: Cluster, key: str, level: Any
) -> None:
    with cluster.client(read_level=3, write_level=level) as db, db.lock(key), db.watch(key):
        receipts = [db.put(key, "v"), db.update(key, b"".join), *db.put_many([Delete(key)])]
        assert [one.level for one in receipts] == [level] * 3
        reads = [db.get(key), db.get(key, level=None), *db.get_many([key])]
        assert [one.level for one in reads] == [3] * 3
        assert db.get(key, level="one").level == db.delete(key, level="one").level == "one"
        db.batch({key: "1"})
        assert (db.increment(key), db.publish(key, "v")) == (2, 0)
    with raises(FrozenInstanceError):
        reads[0].level = 1
    for name in ("read_level", "write_level"):
        with raises(parley.InvalidArgument):
            cluster.client(**{name: "most"})


def test_delete_range_takes_no_default_level_at_which_it_could_miss_rows(
    cluster: Cluster, key: str
) -> None:
    with cluster.client(keyspace=key, write_level="one") as db:
        db.create_keyspace(key, separator="/")
        with cluster.failing("kill", *cluster.nodes[1:]):
            db.put("a/1", "v")
            with raises(parley.Unavailable):
                db.delete_range("a/")
            assert db.delete_range("a/", level="one") == 1


def test_keyspace_is_created_by_many_at_once_listed_and_dropped(
    cluster: Cluster, db: Client, key: str
) -> None:
    settings = {"rf": 2, "conflicts": "lww", "separator": "/", "ttl": 60, "feed": 1 << 20}
    settings |= {"read_level": "one", "write_level": "all", "homes": ()}

    def start(node: str) -> parley.Keyspace:
        with Client(node, keyspace=key, timeout=TIMEOUT) as client:
            made = client.create_keyspace(key, **settings)
            client.put(f"a/{node}", "v")
            return made

    with ThreadPoolExecutor(6) as pool:
        [made] = set(pool.map(start, cluster.nodes * 2))
    assert asdict(made) == settings | {"name": key, "id": made.id} and made in db.keyspaces()
    assert db.create_keyspace(key, **settings | {"ttl": timedelta(minutes=1)}) == made
    with raises(parley.NotWritten, match="exists"):
        db.create_keyspace(key)
    assert db.drop_keyspace(key) == [] and made not in db.keyspaces()
    with raises(parley.NotWritten, match="not_found"):
        db.drop_keyspace(key)


def test_change_of_a_keyspace_waits_for_a_node_that_hears_of_it_late(
    cluster: Cluster, key: str, sent: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("parley._keyspaces.MAX_SILENCE", TIMEOUT)
    monkeypatch.setattr("parley._core.plan.DIAL_PATIENCE", TIMEOUT)
    *others, late = cluster.nodes
    with cluster.client(timeout=120, learn_ring=False) as client, ThreadPoolExecutor() as pool:
        cluster.cli("fault", "partition", late, "/", ",".join(others))
        try:
            call = pool.submit(client.create_keyspace, key)
            eventually(lambda: call.done() or sent.count("keyspace") > 10)
            assert not call.done()
        finally:
            cluster.cli("fault", "heal")
        call.result()
        assert key in cluster.cli("-e", late, "keyspace", "list")
    cluster.settle()


def test_only_creation_is_repeated_when_its_answer_is_lost(
    cluster: Cluster, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("parley._core.plan.DIAL_PATIENCE", TIMEOUT)
    with Proxy(cluster.nodes[0], "break", key) as proxy:
        nodes, options = (
            [proxy.endpoint, cluster.nodes[1]],
            {"timeout": TIMEOUT, "learn_ring": False},
        )
        with Client(nodes, **options) as db:
            assert db.create_keyspace(key).name == key
        with Client(nodes, **options) as db, raises(parley.OutcomeUnknown, match="keyspaces"):
            db.drop_keyspace(key)


def test_wrong_settings_create_no_keyspace(db: Client, key: str) -> None:
    wrong = {
        "rf": [0, 8, "3", {"east": 3}],
        "homes": ["east", ["east"]],
        "conflicts": ["last"],
        "separator": ["//", 5],
        "ttl": [-1, datetime.now()],
        "feed": [-1, 5],
        "read_level": ["most", 4],
        "seperator": ["/"],
    }
    for name, settings in wrong.items():
        for setting in settings:
            with raises((parley.NotWritten, TypeError)):
                db.create_keyspace(key, **{name: setting})
    for name in ("", "No good"):
        with raises(parley.InvalidArgument):
            db.create_keyspace(name)
    assert key not in [one.name for one in db.keyspaces()]


@pytest.mark.parametrize("way", ["put", "put_many", "redis", "update"])
def test_equal_plain_puts_leave_one_value_and_updates_two(
    cluster: Cluster, db: Client, key: str, way: str
) -> None:
    with redis.Redis(cluster.nodes[0], protocol=2, **REDIS) as port:
        {
            "put": lambda: db.put(key, "on"),
            "put_many": lambda: db.put_many([Put(key, "on")]),
            "redis": lambda: port.set(key, "on"),
            "update": lambda: db.update(key, lambda _: "on"),
        }[way]()
    # The second click has read the key before the first one wrote it.
    db.put(key, "on", context=b"", op_id=UUID(bytes=plain_op(b"on", uuid4().bytes)))
    assert values(db.get(key)) == [b"on"] * (2 if way == "update" else 1)


def test_writer_that_passes_on_its_receipts_replaces_its_own_values(db: Client, key: str) -> None:
    db.put(key, "foreign", level="all")
    context = b""
    for number in range(70):
        context = db.put(key, str(number), context=context, level="all").context
    assert sorted(values(db.get(key))) == [b"69", b"foreign"]


def test_repeat_with_an_op_id_does_not_undo_a_delete(db: Client, key: str) -> None:
    op_id = uuid4()
    db.put(key, "first", context=b"", op_id=op_id, level="all")
    db.delete(key)
    db.put(key, "first", context=b"", op_id=op_id)
    assert values(db.get(key)) == []
