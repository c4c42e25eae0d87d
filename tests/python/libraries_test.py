"""The libraries for Go, TypeScript and Java work where they are installed, and in a web server."""

import json
import os
import re
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path

import parley
from adapters import BUILT, script_of
from harness import ROOT, TIMEOUT, Cluster, eventually, free_addresses, run

# The name of each page's blocks of code, and the file that its example is given as.
EXAMPLES = {"go": ("go", "main.go"), "typescript": ("ts", "main.ts"), "java": ("java", "Main.java")}
HOST_PORT, CALLERS = 7480, 8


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
