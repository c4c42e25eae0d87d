"""Nodes of Cassandra, with the settings in the subfolder `cassandra`."""

import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from ctypes.util import find_library
from pathlib import Path
from string import Template

from command import HERE
from jvm import jdk_program, libraries
from server import TIMEOUT, Server, addresses, run_server

SETTINGS = HERE / "cassandra"
PEER_PORT, CLIENT_PORT = 7000, 9042
SYNC = {
    "cassandra-fsync": "commitlog_sync: batch",
    "cassandra-default": "commitlog_sync: periodic\ncommitlog_sync_period: 10s",
}


def cassandra_version() -> str:
    jar = next(libraries("cassandra").glob("cassandra-all-*.jar"))
    return jar.stem + ("" if find_library("jemalloc") else " without jemalloc")


def is_ready(node: Server) -> bool:
    with socket.create_connection((node.address, CLIENT_PORT), timeout=10):
        return True


def is_compiling(node: Server) -> bool:
    words = [str(jdk_program("jcmd")), str(node.process.pid), "Compiler.queue"]
    queue = subprocess.run(words, capture_output=True, timeout=TIMEOUT, check=False)
    return queue.returncode != 0 or b"::" in queue.stdout  # as in Class::method


def node_command(config: Path, memory: int) -> list[str | Path]:
    jars = libraries("cassandra")
    jemalloc = find_library("jemalloc")
    return [
        "env",
        f"LD_PRELOAD={jemalloc or ''}",
        jdk_program("java"),
        f"-Dcassandra.libjemalloc={jemalloc or '-'}",
        f"@{SETTINGS}/jvm.options",
        f"-Xms{memory // 2}",
        f"-Xmx{memory // 2}",
        f"-javaagent:{next(jars.glob('jamm-*.jar'))}",
        f"-Dcassandra.config={config.as_uri()}",
        f"-Dcassandra.storagedir={config.parent}",
        f"-Djava.io.tmpdir={config.parent}",
        f"-Dlogback.configurationFile={SETTINGS}/logback.xml",
        "-cp",
        f"{jars}/*",
        "org.apache.cassandra.service.CassandraDaemon",
    ]


@contextmanager
def cassandra_nodes(
    contender: str, folder: Path, count: int, memory: int
) -> Iterator[list[Server]]:
    hosts = addresses(folder, count, [PEER_PORT, CLIENT_PORT])
    template = Template((SETTINGS / "cassandra.yaml").read_text())
    with ExitStack() as stack:
        nodes = []
        for number, host in enumerate(hosts, 1):
            data = folder / f"n{number}"
            data.mkdir(parents=True, exist_ok=True)
            config = data / "cassandra.yaml"
            config.write_text(
                template.substitute(address=host, seed=hosts[0], sync=SYNC[contender])
            )
            words = node_command(config, memory)
            nodes.append(stack.enter_context(run_server(words, host, data, memory)))
            nodes[0].wait_until_ready(is_ready)  # the others give up without the seed
        for node in nodes:
            node.wait_until_ready(is_ready)
        yield nodes
        # A node flushes when it is asked to stop, so the next start replays no log.
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            node.process.wait(TIMEOUT)
