"""The client on uvloop, on several loops, under gevent and with faked clocks, all over TLS."""

import asyncio
import shutil
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import capnp
import pytest
import uvloop
from pytest import raises

import parley
from harness import ROOT, TIMEOUT, Cluster, run, run_python, sockets
from parley import AsyncClient

both_loops = pytest.mark.parametrize("host", [asyncio, uvloop])


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    folder = tmp_path_factory.mktemp("nodes")
    (folder / "secret").write_text(run("parley", "secret", "new"))
    with Cluster(folder, 1, secret=folder / "secret") as one:
        (ca := folder / "ca.pem").write_text(one.cli("ca"))
        password = one.add_user("app", "--write")
        one.options = {"password": password, "ca_file": ca, "timeout": TIMEOUT}
        one.user_env = one.env | {"PARLEY_PASSWORD": password, "PARLEY_CA_FILE": str(ca)}
        yield one


@pytest.fixture
def db(cluster: Cluster) -> AsyncClient:
    return AsyncClient(cluster.nodes, **cluster.options)


async def work(db: AsyncClient, key: str) -> int:
    async with db.lock(key), db.watch(key) as watch:
        await db.update(key, lambda old: b"".join(old) + bytes(100_000))
        await anext(watch)
        return len((await db.get(key)).value) // 100_000


@both_loops
def test_each_loop_closes_its_connections_when_it_ends(
    db: AsyncClient, key: str, host: Any
) -> None:
    before = sockets()
    assert [host.run(work(db, key)) for _ in range(2)] == [1, 2]
    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(host.run, [work(db, key) for _ in range(4)])) == [3, 4, 5, 6]
    assert sockets() <= before


@both_loops
def test_failed_and_abandoned_handshakes_leave_no_socket(cluster: Cluster, host: Any) -> None:
    async def main() -> None:
        before = sockets()
        async with AsyncClient(cluster.nodes, **cluster.options | {"ca_file": None}) as db:
            with raises(parley.Unavailable, match="not trusted"):
                await db.get("k")
        for steps in range(20):
            async with AsyncClient("{}:{}".format(*silent.getsockname()), **cluster.options) as db:
                call = asyncio.create_task(db.get("k"))
                for _ in range(steps):
                    await asyncio.sleep(0)
            with raises(parley.NotWritten, match="closed"):
                await call
            assert sockets() <= before, steps

    with socket.create_server((cluster.nodes[0], 0)) as silent:
        host.run(main())


def test_name_is_reached_though_its_first_addresses_hang_or_refuse(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = cluster.nodes[0]
    with socket.create_server((node, 0), backlog=0) as full, socket.socket() as closed:
        closed.bind((node, 0))
        places = [full.getsockname(), closed.getsockname(), (node, 7400)]
        found = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", place) for place in places]
        with (
            socket.create_connection(places[0]),
            parley.Client("db.test", learn_ring=False, **cluster.options) as db,
        ):
            monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: found)
            assert not db.get("absent")


def test_lock_and_watch_of_one_loop_go_on_in_another(db: AsyncClient, key: str) -> None:
    lock, watch = db.lock(key, ttl=3600), db.watch(key)
    with asyncio.Runner() as fixture:
        fixture.run(lock.acquire())
        fixture.run(watch.open())
        asyncio.run(lock.release())
        assert asyncio.run(work(db, key)) == 1
        assert asyncio.run(watch.poll(TIMEOUT))[0].key == key.encode()


def test_closed_client_opens_again_in_a_block_or_after_its_loop(
    cluster: Cluster, db: AsyncClient, key: str
) -> None:
    async def lifespan() -> None:
        await db.increment(key)
        blocking.increment(key)
        await db.close()
        blocking.close()
        with raises(parley.NotWritten, match="closed"):
            blocking.get(key)
        async with db:
            async with db:
                pass
            await db.increment(key)
        with raises(parley.NotWritten, match="closed"):
            await db.get(key)

    blocking = cluster.client(**cluster.options)
    for _ in range(2):
        asyncio.run(lifespan())
    with blocking:
        assert blocking.get(key).value == b"6"
    with raises(parley.NotWritten, match="closed"):
        blocking.get(key)


def test_waits_and_timeouts_end_on_a_loop_whose_clock_is_frozen(cluster: Cluster, key: str) -> None:
    program = f"""
import asyncio, freezegun, parley, signal, socket
async def main():
    async with parley.AsyncClient(timeout={TIMEOUT}) as db, db.lock("{key}", ttl=3600):
        lost = parley.AsyncClient("%s:%d" % silent.getsockname(), timeout=0.1)
        calls = lost.get("k"), db.lock("{key}").acquire(0.1)
        print(*(error.code for error in await asyncio.gather(*calls, return_exceptions=True)))
signal.alarm({2 * TIMEOUT})
with freezegun.freeze_time("2020-01-01"), socket.create_server(("127.0.0.1", 0)) as silent:
    asyncio.run(main())
"""
    assert run_python(program, cluster.user_env) == "unreachable condition_failed\n"


@pytest.mark.parametrize(
    "when", ["first", "without threads", "after import", "after a call", "after fork"]
)
def test_calls_block_no_other_greenlet(cluster: Cluster, when: str) -> None:
    run_python((ROOT / "tests/python/greenlets.py").read_text(), cluster.user_env | {"PATCH": when})


def test_client_needs_no_schema_of_pycapnp(cluster: Cluster, tmp_path: Path) -> None:
    ignore = shutil.ignore_patterns("*.capnp", "*.cpp")
    shutil.copytree(Path(capnp.__file__).parent, tmp_path / "capnp", ignore=ignore)
    env = cluster.user_env | {"PYTHONPATH": f"{tmp_path}:{ROOT}/api/python"}
    run_python(f"import parley; parley.Client(timeout={TIMEOUT}).get('k')", env)


def test_keyspace_calls_name_the_right_that_they_need(cluster: Cluster) -> None:
    with cluster.client(**cluster.options) as db:
        with raises(parley.AccessDenied, match="admin"):
            db.create_keyspace("new")
        with raises(parley.AccessDenied, match="observe"):
            db.keyspaces()
