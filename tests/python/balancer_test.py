"""HAProxy with the configuration that docs/use/failover.md shows. Only addresses change."""

import http.client
import json
import re
import socket
import struct
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from harness import ROOT, TIMEOUT, Cluster, eventually, free_addresses, run

PAGE = (ROOT / "docs/use/failover.md").read_text()
CONFIG, TLS_LINE = re.findall(r"```haproxy\n(.*?)```", PAGE, re.DOTALL)


@contextmanager
def balancer(folder, nodes, config=CONFIG):
    """Yields a function that sends a request, and returns its status and body."""

    def ask(method, path, body=None, **headers):
        with closing(http.client.HTTPConnection(nodes[0], 8080, timeout=TIMEOUT)) as link:
            link.request(
                method, "/v1/default" + (path if path[0] in ":?" else f"/{path}"), body, headers
            )
            answer = link.getresponse()
            return answer.status, answer.read()

    def listens():
        assert process.poll() is None
        with suppress(OSError), socket.create_connection((nodes[0], 8080)):
            return True

    config = config.replace("127.0.0.1", nodes[0])
    config = re.sub(r"10\.0\.0\.(\d)", lambda found: nodes[int(found[1]) - 1], config)
    (folder / "haproxy.cfg").write_text(config)
    with subprocess.Popen(["haproxy", "-db", "-f", "haproxy.cfg"], cwd=folder) as process:
        try:
            eventually(listens)
            yield ask
        finally:
            process.kill()


@pytest.mark.parametrize("failure", ["kill", "freeze", "planned stop", "one-way cut"])
def test_requests_outlive_a_node_and_no_increment_counts_twice(cluster, db, key, tmp_path, failure):
    db.put(key, "v", level="all")
    answers = []
    with balancer(tmp_path, cluster.nodes) as ask, ThreadPoolExecutor(6) as pool:

        def is_all_written():
            """Three requests in a row meet all nodes that the proxy takes for up."""
            reads = pool.map(lambda _: ask("GET", key), range(3))
            answers.extend(pool.map(lambda _: ask("POST", f"n{key}?incr=1"), range(3)))
            assert list(reads) == [(200, b"v")] * 3
            return all(status == 200 for status, _ in answers[-3:])

        eventually(is_all_written)
        with cluster.failing(failure, cluster.nodes[1]):
            eventually(is_all_written)
            eventually(is_all_written)
        eventually(is_all_written)
    assert {status for status, _ in answers} <= {200, 502, 503, 504}
    numbers = [json.loads(body)["value"] for status, body in answers if status == 200]
    unknown = sum(status in (502, 504) for status, _ in answers)
    assert len(set(numbers)) == len(numbers) <= db.increment(f"n{key}", 0) <= len(numbers) + unknown


class FailingNode(BaseHTTPRequestHandler):
    """Fails the first attempt of a request in the way that its key names."""

    protocol_version = "HTTP/1.1"

    def do_GET(self):
        attempt, way = (self.command, self.path), self.path.split("/")[-1]
        self.server.attempts.append(attempt)
        if self.path.startswith("/readyz") or self.server.attempts.count(attempt) > 1:
            way = "200"
        elif way.endswith(":batch") or "total_timeout=" in way:
            time.sleep(4)  # A large one outlasts the timeout of other writes.
            way = "200"
        self.close_connection = True
        if way == "silence":
            with suppress(OSError):
                self.rfile.read(1)
        elif way == "reset":
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.connection.close()
        elif way != "close":
            # Without the header, the proxy would spend its retries on connections that are closed.
            head = f"HTTP/1.1 {way} X\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
            self.wfile.write(head.encode())

    do_PUT = do_POST = do_PATCH = do_DELETE = do_GET


def test_write_is_repeated_only_if_nothing_was_written(tmp_path):
    nodes, attempts = free_addresses(3), []
    statuses = {"close": 502, "reset": 502, "silence": 504, "500": 500, "504": 504, "503": 200}
    cases = [(m, way) for m in ("GET", "PUT", "POST", "PATCH", "DELETE") for way in statuses]
    with ExitStack() as stack, ThreadPoolExecutor(len(cases) + 2) as pool:
        for address in ((node, port) for node in nodes for port in (7402, 7404)):
            server = stack.enter_context(ThreadingHTTPServer(address, FailingNode))
            server.attempts = attempts
            server.socket.listen(64)
            threading.Thread(target=server.serve_forever, args=(0.02,)).start()
            stack.callback(server.shutdown)
        ask = stack.enter_context(balancer(tmp_path, nodes))
        slow = [pool.submit(ask, "POST", path) for path in (":batch", "?total_timeout=10s")]
        answers = list(pool.map(lambda case: ask(*case), cases))
        assert [one.result()[0] for one in slow] == [200, 200]
    for (method, way), (status, _) in zip(cases, answers, strict=True):
        assert status == (200 if method == "GET" else statuses[way]), (method, way)
        assert attempts.count((method, f"/v1/default/{way}")) == 1 + (status == 200), (method, way)


def test_idle_watch_stays_open_until_its_next_heartbeat(cluster, key, tmp_path):
    link = http.client.HTTPConnection(cluster.nodes[0], 8080, timeout=TIMEOUT)
    with balancer(tmp_path, cluster.nodes), closing(link):
        link.request("GET", f"/v1/default:watch?prefix={key}")
        events = (line for line in link.getresponse() if line.startswith(b"event:"))
        assert next(events) == next(events) == b"event: heartbeat\n"


def test_secured_cluster_is_reached_over_tls(tmp_path):
    (tmp_path / "secret").write_text(run("parley", "secret", "new"))
    with Cluster(tmp_path, secret=tmp_path / "secret") as cluster:
        (tmp_path / "ca.pem").write_text(cluster.cli("ca"))
        added = cluster.cli("user", "add", "app", "--write", "default")
        login = "Bearer " + re.search(r"plk_\w+", added)[0]
        config = CONFIG.replace("defaults\n", "defaults\n" + TLS_LINE)
        with balancer(tmp_path, cluster.nodes, config) as ask:
            assert ask("PUT", "k", "v", Authorization=login)[0] == 200
            with cluster.failing("kill", cluster.nodes[0]):
                assert {ask("GET", "k", Authorization=login) for _ in range(3)} == {(200, b"v")}
            assert ask("GET", "k")[0] == 401
