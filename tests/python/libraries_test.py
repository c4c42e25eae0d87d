"""The libraries for Go, TypeScript and Java work where they are installed, and in a web server."""

import json
import os
import re
import socket
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path

import pytest

import parley
from adapters import BUILT, HTTP_LIBRARIES, Library, script_of
from conftest import chosen
from harness import ROOT, TIMEOUT, Cluster, HttpProxy, eventually, free_addresses, new_key, run

# The name of each page's blocks of code, and the file that its example is given as.
EXAMPLES = {"go": ("go", "main.go"), "typescript": ("ts", "main.ts"), "java": ("java", "Main.java")}
HOST_PORT, CALLERS = 7480, 8
# It has the default retries, so it repeats a put at the second node if the first gives no answer.
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; client_body_temp_path a; proxy_temp_path b;
  fastcgi_temp_path c; uwsgi_temp_path d; scgi_temp_path e;
  upstream nodes { server %s max_fails=0; server %s:7404 backup; }
  server { listen %s:%d; location / { proxy_pass http://nodes; proxy_set_header Host $http_host; } }
}
"""


def test_example_of_the_page_runs_where_the_library_is_installed(
    language: str, tmp_path: Path
) -> None:
    fence, name = EXAMPLES[language]
    page = (ROOT / f"docs/use/{language}.md").read_text()
    program, shown = re.search(rf"```{fence}\n(.*?)```.*?```text\n(.*?)```", page, re.S).groups()
    (project := tmp_path / "project").mkdir()
    (project / name).write_text(program)
    run(script_of(language), "install", project)
    assert [one for one in project.rglob("*") if one.resolve().is_relative_to(ROOT)] == []
    programs = sorted(project.glob("run*"))
    expected = ["run-cjs", "run-esm"] if language == "typescript" else ["run"]
    assert [one.name for one in programs] == expected
    for one in programs:
        (folder := tmp_path / one.name).mkdir()
        with Cluster(folder) as cluster:
            assert run(one, env=cluster.env, cwd=project) == shown


def ask(address: str, method: str, path: str) -> bytes:
    with closing(HTTPConnection(address, HOST_PORT, timeout=TIMEOUT)) as link:
        link.request(method, path)
        answer = link.getresponse()
        text = answer.read()
    assert answer.status in (200, 204), text
    return text


@contextmanager
def host(language: str, endpoint: str) -> Iterator[str]:
    """Starts the web server, which has to end by itself when it is told to."""

    def serves() -> bool | None:
        assert process.poll() is None
        with suppress(ConnectionRefusedError):
            return json.loads(ask(address, "GET", "/carts/absent")) == []
        return None

    [address], env = free_addresses(1), os.environ | {"PARLEY_ENDPOINTS": endpoint}
    with subprocess.Popen([BUILT / language / "host", address, str(HOST_PORT)], env=env) as process:
        try:
            eventually(serves)
            yield address
            process.terminate()
            assert process.wait(TIMEOUT) in (0, 143)
        finally:
            process.kill()


def test_host_serves_every_request_through_the_kill_of_its_only_endpoint(
    cluster: Cluster, db: parley.Client, language: str, key: str
) -> None:
    visits: list[int] = []
    items: list[str] = []
    stop = threading.Event()

    def shop(address: str, caller: int) -> None:
        while not stop.is_set():
            visits.append(int(ask(address, "POST", f"/visits/{key}")))
            item = f"{caller}-{len(visits)}"
            ask(address, "POST", f"/carts/cart{key}/{item}")
            items.append(item)

    def goes_on() -> None:
        goal = len(visits) + 10 * CALLERS
        eventually(lambda: len(visits) >= goal or any(one.done() for one in callers))

    with host(language, cluster.nodes[0]) as address:
        with ThreadPoolExecutor(CALLERS) as pool:
            callers = [pool.submit(shop, address, n) for n in range(CALLERS)]
            try:
                goes_on()
                with cluster.failing("kill", cluster.nodes[0]):
                    goes_on()
            finally:
                stop.set()
        for caller in callers:
            caller.result()
        assert json.loads(ask(address, "GET", f"/carts/cart{key}")) == sorted(items)
    assert sorted(visits) == list(range(1, len(visits) + 1))
    assert db.increment(key, 0) == len(visits)


@contextmanager
def nginx(folder: Path, first: str, second: str) -> Iterator[str]:
    def listens() -> bool:
        assert process.poll() is None
        with socket.socket() as link:
            return link.connect_ex((address, HOST_PORT)) == 0

    [address], config = free_addresses(1), folder / "nginx.conf"
    config.write_text(NGINX % (first, second, address, HOST_PORT))
    with subprocess.Popen(["nginx", "-e", "stderr", "-p", folder, "-c", config]) as process:
        try:
            eventually(listens)
            yield f"{address}:{HOST_PORT}"
        finally:
            process.kill()


def test_put_that_nginx_repeats_beyond_a_cut_stays_deleted(
    cluster: Cluster, pytestconfig: pytest.Config, tmp_path: Path
) -> None:
    (alone, second, third), value = cluster.nodes, new_key()
    keys = {language: new_key() for language in chosen(pytestconfig, HTTP_LIBRARIES)}
    with (
        parley.Client(second, learn_ring=False, timeout=TIMEOUT) as db,
        HttpProxy(alone, "break", value) as cut_off,
        nginx(tmp_path, cut_off.endpoint, second) as endpoint,
    ):
        with cluster.faulty("partition", alone, "/", f"{second},{third}"):
            cluster.wait_for_down(alone, 2)
            cluster.wait_for_down(second, 1)
            for language, key in keys.items():
                cut_off.answered.clear()
                with Library(language) as library, library.through(endpoint) as client:
                    client.put(key, value, context="", level="one")
                assert cut_off.answered.is_set() and db.get(key).value == value.encode()
                db.delete(key)
        reads = eventually(lambda: db.get_many(keys.values(), level="all"))
    assert [language for language, read in zip(keys, reads, strict=True) if read.values] == []
