"""The client inside the test suite of an application."""

import asyncio
from collections.abc import AsyncIterator
from datetime import timedelta

import pytest
import pytest_asyncio
from fastapi.testclient import TestClient
from freezegun import freeze_time

import parley
from harness import TIMEOUT, Cluster, Proxy, new_key, run_python

DATES = ["2020-01-01", "2090-01-01"]


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def shared(cluster: Cluster) -> AsyncIterator[parley.AsyncClient]:
    """Its event loop stays open while each test runs on another one."""
    async with parley.AsyncClient(cluster.nodes, timeout=TIMEOUT) as db:
        await db.put("seed", "sown")
        yield db
        await db.delete("seed")


@pytest.mark.asyncio
@pytest.mark.parametrize("turn", range(2))
async def test_long_lived_fixture_serves_the_loop_of_each_test(
    shared: parley.AsyncClient, key: str, turn: int
) -> None:
    assert (await shared.get("seed")).value == b"sown"
    async with shared.lock("turn", wait=TIMEOUT), shared.subscribe(key) as messages:
        await shared.publish(key, str(turn))
        assert [int(message.payload) for message in await messages.poll(TIMEOUT)] == [turn]


@pytest.mark.asyncio
async def test_long_lived_fixture_serves_through_a_kill(
    shared: parley.AsyncClient, cluster: Cluster
) -> None:
    keys = [new_key().encode() for _ in range(60)]
    puts = [asyncio.create_task(shared.put(key, key)) for key in keys[:30]]
    await asyncio.wait(puts, return_when=asyncio.FIRST_COMPLETED)
    with cluster.failing("kill", cluster.nodes[0]):
        await asyncio.gather(*puts, *(shared.put(key, key) for key in keys[30:]))
    assert [read.value for read in await shared.get_many(keys)] == keys


def test_global_clients_serve_each_lifespan_of_a_test_client(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PARLEY_ENDPOINTS", cluster.env["PARLEY_ENDPOINTS"])
    from hosts.fastapi_site import app

    for key in new_key(), new_key():  # Without a lifespan, each request has its own loop.
        assert TestClient(app).put(f"/notes/{key}").json()["value"] == key
    for key in new_key(), new_key():
        with TestClient(app) as http:
            assert http.put(f"/notes/{key}").json()["value"] == key


@pytest.mark.parametrize("date", DATES)
def test_frozen_time_disturbs_no_call(cluster: Cluster, key: str, date: str) -> None:
    with cluster.client() as before:
        before.put(key, "before")
        with freeze_time(date) as clock, cluster.client() as within:
            for db in before, within:
                with db.lock(key, ttl=600, wait=TIMEOUT):
                    db.batch({key: "batch"})
                    clock.tick(timedelta(days=1))
                    db.put(key, "frozen", expiry=3600)
                assert 0 < db.get(key).values[0].ttl <= 3601
        before.update(key, lambda values: b"".join(values) + b" no more")
        assert before.get(key).value == b"frozen no more"


@pytest.mark.asyncio
@pytest.mark.parametrize("real_asyncio", [False, True])
@pytest.mark.parametrize("date", DATES)
async def test_frozen_time_disturbs_no_coroutine(
    cluster: Cluster, key: str, date: str, real_asyncio: bool
) -> None:
    with freeze_time(date, real_asyncio=real_asyncio):
        async with parley.AsyncClient(cluster.nodes, timeout=TIMEOUT) as db:
            await db.put(key, "1")
            assert await db.increment(key) == 2


def test_call_ends_at_its_timeout_while_time_is_frozen(cluster: Cluster, key: str) -> None:
    with Proxy(cluster.nodes[0], "silence") as proxy:
        program = f"""
import freezegun, parley, pytest, signal
signal.alarm({2 * TIMEOUT})
with freezegun.freeze_time("2020-01-01"), pytest.raises(parley.Unavailable):
    parley.Client("{proxy.endpoint}", timeout=0.2).get("{key}")
"""
        run_python(program, {})
