"""Clients that go to other processes, as the arguments of multiprocessing do."""

import asyncio
import multiprocessing
import pickle
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import pytest

import parley
from harness import TIMEOUT, Cluster, certify, run


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with Cluster(tmp_path_factory.mktemp("nodes"), 1) as one:
        yield one


def copy_of[T](thing: T) -> T:
    copy: T = pickle.loads(pickle.dumps(thing))
    return copy


def increment(db: parley.AsyncClient, key: str) -> int:
    return asyncio.run(db.increment(key))


def test_used_clients_work_in_a_spawned_process(cluster: Cluster, key: str) -> None:
    keyspace = cluster.keyspace()
    other = parley.AsyncClient(cluster.nodes, keyspace=keyspace, timeout=TIMEOUT)
    spawn = multiprocessing.get_context("spawn")
    with cluster.client(keyspace=keyspace) as db, ProcessPoolExecutor(1, spawn) as pool:
        assert [db.increment(key), increment(other, key)] == [1, 2]
        assert pool.submit(db.increment, key).result() == 3
        assert pool.submit(increment, other, key).result() == 4
        assert pool.submit(db.get, key).result().value == b"4"
        assert db.increment(key) == 5


def test_copy_is_closed_apart_from_its_original(db: parley.Client, key: str) -> None:
    db.increment(key)
    with copy_of(db) as copy:
        assert copy.increment(key) == 2
    for closed in (copy, copy_of(copy)):
        with pytest.raises(parley.NotWritten, match="closed"):
            closed.increment(key)
    assert db.increment(key) == 3


def test_held_lock_and_open_watch_are_not_copied(db: parley.Client, key: str) -> None:
    with db.lock(key) as lock, db.watch(key) as watch:
        for thing in (lock, watch):
            with pytest.raises(TypeError, match="pass the client"):
                pickle.dumps(thing)


def test_copy_logs_in_without_the_files_and_variables(
    tmp_path: Path, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "secret").write_text(run("parley", "secret", "new"))
    flags = certify(tmp_path, "db.test")
    with Cluster(tmp_path, 1, flags, tmp_path / "secret") as cluster:
        password = cluster.add_user("app", "--write")
        (ca := tmp_path / "ca.pem").write_text(cluster.cli("ca"))
        with monkeypatch.context() as patch:
            patch.setenv("PARLEY_ENDPOINTS", cluster.nodes[0])
            patch.setenv("PARLEY_PASSWORD", password)
            patch.setenv("PARLEY_CA_FILE", str(ca))
            derived = parley.Client(timeout=TIMEOUT)
        ca.unlink()
        own = cluster.client(password=password, ca_file=flags[1], server_name="db.test")
        for db in (derived, own):
            with db:
                count = db.increment(key)
                with copy_of(copy_of(db)) as copy:
                    assert copy.increment(key) == count + 1
        with (
            copy_of(cluster.client(password=password, server_name="db.test")) as distrusting,
            pytest.raises(parley.Error, match="not trusted"),
        ):
            distrusting.get(key, timeout=2)
