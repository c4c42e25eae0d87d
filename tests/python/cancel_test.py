"""Each call is cancelled at each step, or meets silence, and has to leave nothing behind."""

import asyncio
import itertools
import os
import random
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from typing import Any

import pytest
from pytest import raises

import parley
from harness import TIMEOUT, Cluster, Proxy, driver_of, eventually, new_key, run_python, sockets
from parley import AsyncClient, Client, _lock, _thread

SEED = int(os.getenv("SEED", "1"))
ROWS = {"keyspace": "rows", "page_size": 1}
kept: list[object] = []  # The garbage collector must not do the cleaning.


async def hold_lock(db: AsyncClient, key: str) -> None:
    async with db.lock(key, ttl=3600, wait=0) as lock:
        await lock.renew()


async def follow(stream: Any) -> None:
    kept.append(stream)
    async with stream:
        await stream.poll(0.001)


async def listed(rows: Any) -> list[object]:
    return [row async for row in rows]


async def crowd(db: AsyncClient, key: str) -> None:
    calls = [db.update(key, lambda _: "v") for _ in range(3)] + [db.get(key)]
    for result in await asyncio.gather(*calls, return_exceptions=True):
        if isinstance(result, Exception):
            raise result


async def drop_absent(db: AsyncClient, key: str) -> None:
    try:
        await db.drop_keyspace(key)
    except parley.NotWritten as error:
        if error.code != "not_found":
            raise


CALLS: dict[str, Callable[[AsyncClient, str], Awaitable[object]]] = {
    "add": lambda db, key: db.add(key),
    "add_members": lambda db, key: db.add_members(key, "a"),
    "add_to_field": lambda db, key: db.add_to_field(key, "f"),
    "apply": lambda db, key: db.apply(key, ["INCR"]),
    "batch": lambda db, key: db.batch({key: "v"}),
    "change_fields": lambda db, key: db.change_fields(key, add={"f": 1}),
    "create_keyspace": lambda db, key: db.create_keyspace("rows", separator="/"),
    "delete": lambda db, key: db.delete(key),
    "delete_if": lambda db, key: db.delete_if(key, fence=1),
    "delete_range": lambda db, key: db.delete_range(key + "/", **ROWS),
    "drop_keyspace": drop_absent,
    "expire": lambda db, key: db.expire(key, 60),
    "fields": lambda db, key: db.fields(key),
    "get": lambda db, key: db.get(key),
    "get_many": lambda db, key: db.get_many(key + n for n in "123456"),
    "ids": lambda db, key: db.ids(1, key),
    "increment": lambda db, key: db.increment(key),
    "keyspaces": lambda db, key: db.keyspaces(),
    "lock": hold_lock,
    "members": lambda db, key: db.members(key),
    "publish": lambda db, key: db.publish(key, "v"),
    "put": lambda db, key: db.put(key, "v"),
    "put_if": lambda db, key: db.put_if(key, "v", absent=True),
    "put_many": lambda db, key: db.put_many({key + n: "v" for n in "123456"}),
    "query": lambda db, key: db.query(key, ["GET"]),
    "range": lambda db, key: listed(db.range("a/", **ROWS)),
    "range_page": lambda db, key: db.range_page("a/", **ROWS),
    "remove_fields": lambda db, key: db.remove_fields(key, "f"),
    "remove_members": lambda db, key: db.remove_members(key, "a"),
    "scan": lambda db, key: listed(db.scan("a/", **ROWS)),
    "scan_page": lambda db, key: db.scan_page(**ROWS),
    "session": lambda db, key: db.session().update(key, lambda _: "v"),
    "set_fields": lambda db, key: db.set_fields(key, {"f": "v"}),
    "subscribe": lambda db, key: follow(db.subscribe(key)),
    "total": lambda db, key: db.total(key),
    "update": crowd,
    "watch": lambda db, key: follow(db.watch(key)),
}


@pytest.fixture(scope="module", autouse=True)
def rows(cluster: Cluster) -> None:
    with cluster.client(keyspace="rows") as db:
        db.create_keyspace("rows", separator="/")
        db.put_many({"a/1": "1", "a/2": "2"})


class CountingLoop(asyncio.SelectorEventLoop):
    """A step is a callback, such as the one that wakes a task after an await."""

    victim: asyncio.Future[Any] | None = None

    def cancel_at(self, victim: asyncio.Future[Any], steps: set[int]) -> None:
        self.victim, self.steps, self.count = victim, steps, itertools.count()

    def call_soon(self, *args: Any, **kwargs: Any) -> asyncio.Handle:
        step = 2 * next(self.count) if self.victim else None
        if self.victim and step in self.steps:
            super().call_soon(self.victim.cancel)
        handle = super().call_soon(*args, **kwargs)
        if self.victim and step + 1 in self.steps:
            super().call_soon(self.victim.cancel)
        return handle


@pytest.fixture
def runner(monkeypatch: pytest.MonkeyPatch) -> Iterator[asyncio.Runner]:
    monkeypatch.setattr("parley._driver.MAX_WRITERS_OF_KEY", 2)
    monkeypatch.setattr("parley._driver.LARGE_WRITE", 1)
    monkeypatch.setattr("parley._driver.MAX_LARGE_BYTES", 1)
    monkeypatch.setattr("parley._queues.MAX_UNPACED", 1)
    with asyncio.Runner(loop_factory=CountingLoop) as one:
        yield one


async def is_cancelled(call: Awaitable[object], step: int, chance: random.Random) -> bool:
    """Some hosts cancel a second time, and anyio does so at every further await."""
    again = chance.choice([[], [step + chance.randrange(1, 12)], range(step, step + 999)])
    task = asyncio.ensure_future(call)
    asyncio.get_running_loop().cancel_at(task, {step, *again})
    await asyncio.wait([task])
    if not task.cancelled():
        task.result()
    assert task.cancelled() == bool(task.cancelling())
    return task.cancelled()


def leftovers(db: AsyncClient | Client) -> list[object]:
    driver = driver_of(db)
    left: list[object] = [*asyncio.all_tasks() - {asyncio.current_task()}, *driver.writers._keys]
    left += [one for one in (driver._calls, driver._large_bytes, driver.bulk_messages) if len(one)]
    for to in driver._connections.values():
        if to.is_ready:  # A stream lasts at the node as long as its question.
            left += to._session._unfinished - {
                c.question for c in (to._parley, to.key_value, to.admin)
            }
    return left


async def settle(db: AsyncClient | Client) -> None:
    deadline = time.monotonic() + TIMEOUT
    while left := leftovers(db):
        assert time.monotonic() < deadline, left
        await asyncio.sleep(0.002)


def holder(db: Client, key: str) -> object:
    """The lease of a millisecond, by which a client asks for its token, does not count."""
    name, until = db.query("lock:" + key, ["HMGET", "holder", "until"], level="serial").replies[0]
    return name if int(until or 0) > (time.time() + 600) * 1000 else None


def test_table_has_every_call() -> None:
    assert {name for name in dir(AsyncClient) if name[0] != "_"} == {*CALLS, "close"}


@pytest.mark.parametrize("name", CALLS)
def test_cancelled_call_leaves_nothing(
    cluster: Cluster, db: Client, runner: asyncio.Runner, name: str
) -> None:
    async def main() -> None:
        chance = random.Random(f"{SEED} {name}")
        async with AsyncClient(cluster.nodes, timeout=TIMEOUT) as client:
            await CALLS["create_keyspace"](client, "")  # It connects to all nodes.
            for step in itertools.count():
                goes_on = await is_cancelled(CALLS[name](client, key := new_key()), step, chance)
                await settle(client)
                assert name != "lock" or not holder(db, key), step
                if not goes_on:
                    assert step > 0
                    return

    runner.run(main())


@pytest.mark.parametrize("name", ["put", "lock", "watch"])
def test_client_that_is_cancelled_between_dial_and_close_leaves_nothing(
    cluster: Cluster, runner: asyncio.Runner, name: str
) -> None:
    async def use(client: AsyncClient, key: str) -> None:
        async with client:
            await CALLS[name](client, key)

    chance = random.Random(f"{SEED} {name}")
    with Client(cluster.nodes[0], timeout=TIMEOUT, learn_ring=False) as db:
        db.get("connect")
        before = sockets()
        for step in itertools.count():
            kept.append(client := AsyncClient(cluster.nodes[0], timeout=TIMEOUT))
            with asyncio.Runner(loop_factory=CountingLoop) as own:
                loop = own.get_loop()
                goes_on = own.run(is_cancelled(use(client, key := new_key()), step, chance))
            assert not asyncio.all_tasks(loop) and sockets() <= before, step
            assert name != "lock" or not holder(db, key), step
            if not goes_on:
                return


@pytest.mark.parametrize("failure", ["delay", "silence", "break"])
def test_cancelled_lock_is_freed_though_its_request_is_late_or_unanswered(
    cluster: Cluster, db: Client, key: str, failure: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        async with AsyncClient(nodes, timeout=TIMEOUT, learn_ring=False) as client:
            await client.get("connect")
            task = asyncio.create_task(hold_lock(client, key))
            while not proxy.marked.is_set():
                await asyncio.sleep(0)
            task.cancel()
            await asyncio.wait([task])
            proxy.go.set()
        assert asyncio.all_tasks() == {asyncio.current_task()}

    monkeypatch.setattr(_lock, "MAX_CANCEL_DELAY", 0)
    monkeypatch.setattr("parley._core.plan.PATIENCE_SHARE", 0)
    monkeypatch.setattr("parley._core.plan.DIAL_PATIENCE", TIMEOUT)
    with Proxy(cluster.nodes[0], failure, "3600000") as proxy:
        nodes = [proxy.endpoint, cluster.nodes[1]]
        asyncio.run(main())
        assert proxy.answered.wait(TIMEOUT)
    assert db.get("lock:" + key) and not holder(db, key)


@pytest.mark.parametrize("cancelled", ["before the close", "after the close", "with the loop"])
def test_holder_frees_its_lock_though_the_client_closes(
    cluster: Cluster, db: Client, key: str, cancelled: str
) -> None:
    async def work(client: AsyncClient, entered: asyncio.Event) -> None:
        async with client.lock(key, ttl=3600):
            entered.set()
            await asyncio.Future()

    async def lifespan() -> None:
        async with AsyncClient(cluster.nodes, timeout=TIMEOUT) as client:
            kept.append(task := asyncio.create_task(work(client, entered := asyncio.Event())))
            await entered.wait()
            if cancelled == "before the close":
                task.cancel()
        assert bool(holder(db, key)) == (cancelled != "before the close")
        if cancelled == "after the close":
            task.cancel()
            await asyncio.wait([task])

    db.create_keyspace("rows", separator="/")  # It connects to all nodes.
    before = sockets()
    asyncio.run(lifespan())
    assert not holder(db, key) and sockets() <= before


@pytest.mark.parametrize("is_awaited", [False, True])
def test_lock_that_is_being_taken_when_the_client_closes_is_freed(
    cluster: Cluster, db: Client, key: str, is_awaited: bool
) -> None:
    async def main() -> None:
        async with AsyncClient(proxy.endpoint, timeout=TIMEOUT, learn_ring=False) as client:
            task = asyncio.create_task(client.lock(key, ttl=3600).acquire())
            await asyncio.to_thread(eventually, lambda: holder(db, key))
        if is_awaited:
            with raises(parley.OutcomeUnknown):
                await task
        else:
            task.cancel()

    with Proxy(cluster.nodes[0], "silence", "3600000") as proxy:
        asyncio.run(main())
    assert not holder(db, key)


def test_closed_client_releases_locks_and_takes_none(
    cluster: Cluster, db: Client, key: str
) -> None:
    with cluster.client() as client:
        (lock := client.lock(key, ttl=3600)).acquire()
    lock.release()
    with raises(parley.NotWritten, match="closed"):
        lock.acquire()
    assert not holder(db, key)


def test_release_frees_a_lock_whose_taking_ended_as_unknown(
    cluster: Cluster, db: Client, key: str
) -> None:
    with (
        Proxy(cluster.nodes[0], "break", "3600000") as proxy,
        Client(proxy.endpoint, timeout=TIMEOUT, learn_ring=False) as lossy,
    ):
        lock = lossy.lock(key, ttl=3600, wait=0)
        with raises(parley.OutcomeUnknown):
            lock.acquire()
        assert holder(db, key)
        lock.release()
        assert not holder(db, key)
        with raises(parley.ConditionFailed):
            lock.release()


@pytest.mark.parametrize("interrupt", [KeyboardInterrupt, TimeoutError])
@pytest.mark.parametrize("is_late", [False, True])
def test_interrupted_blocking_calls_leave_nothing(
    db: Client, monkeypatch: pytest.MonkeyPatch, interrupt: type[BaseException], is_late: bool
) -> None:
    def new_signal() -> tuple[Callable[[], object], Callable[[], object]]:
        wait, wake = real()

        def interrupted() -> None:
            if is_late:
                wait()
            raise interrupt

        return interrupted if next(waits) == step else wait, wake

    real = _thread.new_signal
    for step in itertools.count():
        waits, key = itertools.count(), new_key()
        kept.append(watch := db.watch(key))
        with monkeypatch.context() as patch, suppress(interrupt):
            patch.setattr(_thread, "new_signal", new_signal)
            with db.lock(key, ttl=3600), watch:
                db.update(key, lambda _: "v")
                next(watch)
            break
        db.get(key)
        _thread.run(settle(db))
        assert not holder(db, key), step
    assert step == 7


def test_program_that_ends_by_ctrl_c_frees_the_lock_that_it_was_taking(
    cluster: Cluster, db: Client, key: str
) -> None:
    program = f"""
import os, parley, signal
from parley import _commands, _lock, _timers
_lock.MAX_CANCEL_DELAY, real = 0, _commands.apply
async def apply(*arguments):
    _commands.apply, applied = real, await real(*arguments)
    os.kill(os.getpid(), signal.SIGINT)
    while not is_ending:
        await _timers.sleep(0.01)
    return applied
_commands.apply, is_ending = apply, False
signal.signal(signal.SIGINT, signal.default_int_handler)
try:
    parley.Client(timeout={TIMEOUT}).lock("{key}", ttl=3600).acquire()
except KeyboardInterrupt:
    is_ending = True
"""
    run_python(program, cluster.env)
    assert db.get("lock:" + key) and not holder(db, key)


@pytest.mark.parametrize("is_connected", [False, True])
def test_every_call_ends_by_its_timeout_while_all_nodes_are_frozen(
    cluster: Cluster, runner: asyncio.Runner, is_connected: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fail(name: str) -> None:
        with raises(parley.Error):
            await CALLS[name](client, new_key())

    async def main() -> None:
        await asyncio.wait_for(asyncio.gather(*map(fail, CALLS)), TIMEOUT)
        await client.close()
        assert asyncio.all_tasks() == {asyncio.current_task()}

    monkeypatch.setattr("parley._connection.ANSWER_TIMEOUT", 3600)
    client = AsyncClient(cluster.nodes, timeout=0.3)
    if is_connected:
        runner.run(client.create_keyspace("rows", separator="/", timeout=TIMEOUT))
    with cluster.failing("freeze", *cluster.nodes):
        runner.run(main())
