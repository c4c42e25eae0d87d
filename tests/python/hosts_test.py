"""The client inside web servers, as these are installed by default."""

import re
import sqlite3
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import httpx2
import pytest

from harness import Cluster, eventually, new_key, run
from web_server import HOSTS, gunicorn, serving, uvicorn

DJANGO = HOSTS / "django_site.py"
THREADS = [
    f"-k {kind}{when}" for kind in ("sync", "gthread --threads 4") for when in ("", " --preload")
]
GEVENT = ["-k gevent", "-k gevent --preload", "-k gevent --preload -c patch_first.py"]


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, str]]:
    """The variables with which a client logs in to a secured node."""
    folder = tmp_path_factory.mktemp("secured")
    (folder / "secret").write_text(run("parley", "secret", "new"))
    with Cluster(folder, 1, secret=folder / "secret") as node:
        password = re.search(r"plk_\w+", node.cli("user", "add", "app", "--write", "default"))[0]
        (folder / "ca.pem").write_text(node.cli("ca"))
        yield node.env | {"PARLEY_PASSWORD": password, "PARLEY_CA_FILE": str(folder / "ca.pem")}


@pytest.fixture
def sql(tmp_path: Path) -> Iterator[sqlite3.Connection]:
    with closing(sqlite3.connect(tmp_path / "site.db")) as connection:
        connection.executescript("pragma journal_mode = wal; create table notes (key)")
        yield connection


def write_note(http: httpx2.Client) -> tuple[str, int]:
    key = new_key()
    answer = http.put(f"/notes/{key}").raise_for_status().json()
    assert answer["value"] == key
    return key, answer["worker"]


def write_through_a_kill(cluster: Cluster, http: httpx2.Client, workers: int) -> list[str]:
    """Each request has to succeed, and each worker to serve before and after the kill."""
    acknowledged, stop, victim = [], threading.Event(), cluster.nodes[0]

    def write() -> None:
        try:
            while not stop.is_set():
                acknowledged.append(write_note(http))
        finally:
            stop.set()

    def await_each_worker() -> None:
        start = len(acknowledged)

        def has_each_served() -> bool:
            served = Counter(worker for _, worker in acknowledged[start:])
            return sum(count >= 15 for count in served.values()) >= workers

        eventually(lambda: stop.is_set() or has_each_served())

    with ThreadPoolExecutor(4) as pool:
        writers = [pool.submit(write) for _ in range(4)]
        try:
            await_each_worker()
            with cluster.failing("kill", victim):
                cluster.processes[victim].wait()
                await_each_worker()
                stop.set()
                for writer in writers:
                    writer.result()
        finally:
            stop.set()
    assert len({worker for _, worker in acknowledged}) == workers
    keys = sorted(key for key, _ in acknowledged)
    with cluster.client() as db:
        assert [read.value for read in db.get_many(keys)] == [key.encode() for key in keys]
    return keys


def test_fastapi_on_uvloop_serves_through_a_kill(cluster: Cluster, tmp_path: Path) -> None:
    with serving(uvicorn(HOSTS / "fastapi_site.py"), tmp_path, cluster.env) as http:
        assert http.get("/loop").json() == "uvloop"
        write_through_a_kill(cluster, http, workers=1)


def test_fastapi_on_uvloop_speaks_tls(secured: dict[str, str], tmp_path: Path) -> None:
    with serving(uvicorn(HOSTS / "fastapi_site.py"), tmp_path, secured) as http:
        write_note(http)


@pytest.mark.parametrize("flags", THREADS + GEVENT)
def test_django_serves_through_a_kill(
    cluster: Cluster, tmp_path: Path, sql: sqlite3.Connection, flags: str
) -> None:
    env = cluster.env | {"CALL_AT_IMPORT": "yes"}
    with serving(gunicorn(DJANGO, f"--workers 2 {flags}"), tmp_path, env) as http:
        keys = write_through_a_kill(cluster, http, workers=2)
    assert sorted(key for (key,) in sql.execute("select key from notes")) == keys


@pytest.mark.parametrize("flags", GEVENT, scope="class")
class TestOneGeventWorkerWithTls:
    @pytest.fixture(scope="class")
    @staticmethod
    def http(
        secured: dict[str, str], tmp_path_factory: pytest.TempPathFactory, flags: str
    ) -> Iterator[httpx2.Client]:
        with serving(gunicorn(DJANGO, flags), tmp_path_factory.mktemp("site"), secured) as http:
            yield http

    def test_waiting_call_blocks_no_other_greenlet(self, http: httpx2.Client, key: str) -> None:
        def publish() -> int:
            return (
                http.post(f"/messages/{key}", content="hi").raise_for_status().json()["receivers"]
            )

        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(http.get, f"/messages/{key}")
            eventually(lambda: waiting.done() or publish())
            assert waiting.result().json() == {"heard": "hi"}

    def test_calls_go_on_after_subprocesses_at_once(self, http: httpx2.Client, key: str) -> None:
        assert http.post(f"/subprocesses/{key}").raise_for_status().json() == {"count": 6}
