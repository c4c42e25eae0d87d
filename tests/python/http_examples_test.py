"""The examples in Go, Java and Node.js move to another node, and apply each write once."""

import http.client
import signal
import subprocess
import threading
import time
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

import parley
from harness import ROOT, TIMEOUT, Cluster, eventually, run

Programs = dict[str, list[str]]
each_language = pytest.mark.parametrize("language", ["go", "java", "node"])


@pytest.fixture(scope="module")
def programs(tmp_path_factory: pytest.TempPathFactory) -> Programs:
    folder, examples = tmp_path_factory.mktemp("programs"), ROOT / "examples"
    env = {"GOPROXY": "off", "GOCACHE": str(folder / "cache")}
    run("go", "build", "-o", folder / "payment", examples / "payment.go", env=env)
    run("javac", "-d", folder, examples / "Note.java")
    return {
        "go": [str(folder / "payment")],
        "java": ["java", "-cp", str(folder), "Note"],
        "node": ["node", str(examples / "cart.mjs")],
    }


def url_of(hosts: list[str], key: str) -> str:
    return f"http://{','.join(hosts)}/v1/default/{key}"


@contextmanager
def proxy(
    node: str,
    status: int | None,
    writes: list[object],
    forwards: bool,
    ages: list[str | None] | None = None,
) -> Iterator[str]:
    """Passes reads on. A write is noted in `writes` and `ages`, and gets `status` or no answer."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if self.command == "GET" or forwards:
                with closing(http.client.HTTPConnection(node, 7404, timeout=TIMEOUT)) as link:
                    link.request(self.command, self.path, body, dict(self.headers))
                    answer = link.getresponse()
                    text = answer.read()
            if self.command == "GET":
                self.reply(answer.status, answer.getheaders(), text)
                return
            writes.append((self.headers["Parley-Op-Id"], self.headers["Parley-First-Sent"], body))
            if ages is not None:
                ages.append(self.headers["Parley-Retry-Age"])
            if status:
                self.reply(status, [("Content-Length", "0")], b"")

        def reply(self, code: int, headers: list[tuple[str, str]], body: bytes) -> None:
            self.send_response_only(code)
            for header in [*headers, ("Connection", "close")]:
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(body)

        do_PUT = do_POST = do_GET

    with ThreadingHTTPServer((node, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        try:
            yield f"{node}:{server.server_port}"
        finally:
            server.shutdown()


@each_language
@pytest.mark.parametrize("counts", [False, True])
def test_write_whose_answer_is_lost_applies_once(
    cluster: Cluster, db: parley.Client, key: str, programs: Programs, language: str, counts: bool
) -> None:
    first, second, third = cluster.nodes
    writes: list[object] = []
    with proxy(first, None, writes, True) as lost, proxy(second, 504, writes, True) as unsure:
        url = url_of([lost, unsure, f"{third}:7404"], key)
        if counts:
            assert run(*programs[language], "--count", "3", url) == "3\n"
        else:
            run(*programs[language], url, "tea", *[str(uuid.uuid4())] * (language == "go"))
    assert writes[0] == writes[1]
    [value] = db.get(key, level="all").values
    assert value.data.strip(b'["]\n') == (b"3" if counts else b"tea")


@each_language
def test_attempts_after_an_open_one_tell_their_age(
    cluster: Cluster, key: str, programs: Programs, language: str
) -> None:
    ages: list[str | None] = []
    with ExitStack() as stack:
        proxies = [proxy(cluster.nodes[0], one, [], False, ages) for one in (503, 504, 503, 200)]
        url = url_of([stack.enter_context(one) for one in proxies], key)
        start = time.monotonic()
        run(*programs[language], url, "tea", *[str(uuid.uuid4())] * (language == "go"))
        elapsed_ms = (time.monotonic() - start) * 1000
    refused, unsure, third, fourth = ages
    assert refused is unsure is None
    assert 300 < int(third or 0) < int(fourth or 0) < elapsed_ms


@pytest.mark.parametrize(
    ("statuses", "outcome"),
    [
        ([408, 503, 400], "not written"),
        ([504, 503, 400], "outcome unknown"),
        ([None, 403], "outcome unknown"),
        ([504], "outcome unknown"),  # A key that has forgotten the result says so for good.
    ],
)
def test_failure_speaks_of_all_attempts(
    cluster: Cluster, programs: Programs, statuses: list[int | None], outcome: str
) -> None:
    def check(program: list[str]) -> None:
        writes: list[object] = []
        with ExitStack() as stack:
            proxies = [proxy(cluster.nodes[0], status, writes, False) for status in statuses]
            url = url_of([stack.enter_context(one) for one in proxies], "k")
            with pytest.raises(ChildProcessError, match=f"{outcome}: "):
                run(*program, "--count", "2", url)
        assert len(writes) >= len(statuses)
        assert len(set(writes)) == 1

    with ThreadPoolExecutor() as pool:
        list(pool.map(check, programs.values()))


@each_language
def test_count_is_exact_while_nodes_are_killed_and_frozen(
    cluster: Cluster, db: parley.Client, key: str, programs: Programs, language: str
) -> None:
    def total(node: str) -> int:
        assert not program.poll()
        with closing(http.client.HTTPConnection(node, 7404, timeout=TIMEOUT)) as link:
            link.request("GET", f"/v1/default/{key}?level=one")
            answer = link.getresponse()
            return int(answer.read()) if answer.status == 200 else 0

    def counts_on(failing: str) -> None:
        node = cluster.nodes[cluster.nodes.index(failing) - 1]
        goal = eventually(lambda: total(node)) + 100
        assert goal < 5000
        eventually(lambda: total(node) >= goal)

    url = url_of([f"{node}:7404" for node in cluster.nodes], key)
    words = [*programs[language], "--count", "5000", url]
    with subprocess.Popen(words, stdout=subprocess.PIPE) as program:
        try:
            # The failures follow the program from node to node, and so meet the leader too.
            for failure, node in zip(["kill", "freeze"] * 3, cluster.nodes * 2, strict=True):
                counts_on(node)
                with cluster.failing(failure, node):
                    counts_on(node)
                    program.send_signal(signal.SIGSTOP)  # or it ends before the node is back
                program.send_signal(signal.SIGCONT)
            assert program.communicate(timeout=240)[0] == b"5000\n"
        finally:
            program.kill()
    assert db.increment(key, 0, level="all") == 5000
