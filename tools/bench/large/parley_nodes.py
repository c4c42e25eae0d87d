"""Nodes of Parley in which the last writer wins, as in Cassandra."""

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

from server import Server, addresses, clean_environment, run_server

HTTP_PORT, REDIS_PORT = 7402, 7403


def storage_memory(memory: int) -> int:
    return memory // 8


def page(node: Server, path: str) -> str | None:
    with closing(HTTPConnection(node.address, HTTP_PORT, timeout=60)) as connection:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.read().decode() if answer.status == 200 else None


def metric(node: Server, name: str) -> float:
    for line in (page(node, "/metrics") or "").splitlines():
        if line.startswith(name + " "):
            return float(line.split()[-1])
    return 0


def is_ready(node: Server) -> bool:
    return page(node, "/readyz") is not None and not metric(
        node, "parley_ring_changing"
    )


def create_sorted_database(parleyd: Path, node: Server, database: int) -> None:
    """It uses the `parley` beside `parleyd`. The keyspace may exist already."""

    def parley(*words: str) -> str:
        cli = [str(parleyd.with_name("parley")), "-e", node.address, "--timeout=60s"]
        return subprocess.check_output(
            [*cli, *words], env=clean_environment(), text=True
        )

    name = f"db{database}"
    if name not in parley("keyspace", "list").split():
        parley("keyspace", "create", name, "--separator=/", "--conflicts=lww")


@contextmanager
def parley_nodes(
    parleyd: Path, folder: Path, count: int, memory: int, flags: Sequence[str]
) -> Iterator[list[Server]]:
    hosts = addresses(folder, count, range(7400, REDIS_PORT + 1))
    with ExitStack() as stack:
        nodes = []
        for number, host in enumerate(hosts, 1):
            data = folder / f"n{number}"
            words = [
                str(parleyd),
                f"--listen={host}",
                f"--seed={hosts[0]}",
                f"--data-dir={data}",
                f"--redis-port={REDIS_PORT}",
                "--conflict-rule=lww",
                f"--set=storage.memory_bytes={storage_memory(memory)}",
                *flags,
            ]
            nodes.append(stack.enter_context(run_server(words, host, data, memory)))
        for node in nodes:
            node.wait_until_ready(is_ready)
        yield nodes
