"""The examples in Go, Java and Node.js do what docs/use/examples.md says of them."""

import http.client
import signal
import subprocess
import uuid
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

import parley
from adapters import BUILT
from harness import TIMEOUT, Cluster, eventually, run, secured_cluster, values

PAYMENT = str(uuid.uuid4())
# The arguments of each run after the URL, what it prints, and what the key holds then.
RUNS = {
    "go": [(["10 EUR", PAYMENT], "stored\n", b"10 EUR")] * 3,
    "java": [(["one"], "one\n", b"one\n"), (["two"], "one\ntwo\n", b"one\ntwo\n")],
    "typescript": [
        (["pears"], "pears\n", b'["pears"]'),
        (["figs"], "figs pears\n", b'["figs","pears"]'),
    ],
}


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with secured_cluster(tmp_path_factory.mktemp("secured"), 1) as one:
        yield one


def example(language: str) -> Path:
    return BUILT / language / "example"


def url_of(hosts: list[str], key: str, scheme: str = "http") -> str:
    return f"{scheme}://{','.join(hosts)}/v1/default/{key}"


def test_example_writes_through_any_node(
    cluster: Cluster, db: parley.Client, key: str, language: str
) -> None:
    for node, (words, shown, held) in zip(cluster.nodes, RUNS[language], strict=False):
        assert run(example(language), url_of([f"{node}:7404"], key), *words) == shown
        assert values(db.get(key, level="all")) == [held]
    if language == "typescript":
        db.put(key, '["apples"]', context=b"")  # by somebody who has not read the cart
        url = url_of([f"{cluster.nodes[2]}:7404"], key)
        assert run(example(language), url, "tea") == "apples figs pears tea\n"
        assert values(db.get(key)) == [b'["apples","figs","pears","tea"]']


def test_example_logs_in(secured: Cluster, key: str, language: str) -> None:
    words, _, held = RUNS[language][0]
    url = url_of([f"{secured.nodes[0]}:7404"], key, "https")
    env = {"PARLEY_PASSWORD": "plk_" + "0" * 48, "PARLEY_CA_FILE": str(secured.ca)}
    with pytest.raises(ChildProcessError, match="not written: "):
        run(example(language), url, *words, env=env)
    run(example(language), url, *words, env=env | {"PARLEY_PASSWORD": secured.password})
    assert secured.cli("get", "-o", "raw", key).encode() == held


def test_count_is_exact_while_nodes_are_killed_and_frozen(
    cluster: Cluster, db: parley.Client, key: str, language: str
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
    words = [example(language), "--count", "5000", url]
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
