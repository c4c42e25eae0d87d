"""Stock Redis clients that write while the master fails, for each node in turn.

Each program in redis_clients/ takes NODES, and perhaps PASSWORD and CA, from its environment. For
each library and mode it sets NAME:N to N, five times a second, and prints "NAME N OK" or the error.
"""

import os
import re
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager, suppress

import redis

from harness import ROOT, TIMEOUT, Cluster, eventually, run

SOURCES, BUILT = ROOT / "tests/python/redis_clients", ROOT / "build/redis_clients"


def was_dropped_by_lettuce(name, _, error):
    """These two may give up a command while they replace a connection, without any reply."""
    reasons = "CommandTimeoutException|CancellationException|Connection closed"
    return name in ("lettuce-cluster", "lettuce-masterreplica") and re.search(reasons, error)


def both_modes(*libraries):
    return tuple(f"{name}-{mode}" for name in libraries for mode in ("cluster", "sentinel"))


QUICK_PROGRAMS = {
    both_modes("ioredis"): ["node", SOURCES / "ioredis.js"],
    both_modes("redis-py"): [sys.executable, SOURCES / "redis_py.py"],
}


class RedisNodes(Cluster):
    """Three nodes, each with another Redis port."""

    def __init__(self, folder, is_secured):
        (folder / "secret").write_text(run("parley", "secret", "new"))
        flags = ["--redis-cluster", "--redis-compat", "--conflict-rule", "lww"]
        super().__init__(folder, flags=flags, secret=is_secured and folder / "secret")
        self.common_flags, self.options = self.flags, {"socket_timeout": TIMEOUT}
        self.ports = {node: 7410 + n for n, node in enumerate(self.nodes)}
        self.env["NODES"] = ",".join(f"{node}:{port}" for node, port in self.ports.items())

    def start(self, node):
        self.flags = [*self.common_flags, "--redis-port", str(self.ports[node])]
        super().start(node)

    def add_user(self):
        password = re.search(r"plk_\w+", self.cli("user", "add", "app", "--write", "default"))[0]
        ca = self.folder / "ca.pem"
        ca.write_text(self.cli("ca"))
        self.env |= {"PASSWORD": password, "CA": str(ca)}
        self.options |= {"password": password, "ssl": True, "ssl_ca_certs": ca}

    def redis(self, node, **options):
        return redis.Redis(node, self.ports[node], decode_responses=True, **self.options, **options)

    def master(self):
        """Waits until all nodes name each other, and the same master in both modes."""

        def masters_at(node):
            with suppress(redis.RedisError), self.redis(node) as client:
                [[_, _, master, *replicas]] = client.execute_command("CLUSTER", "SLOTS")
                if len(replicas) == 2:
                    return {master[0], client.sentinel_masters()["parley"]["ip"]}
            return {None}

        def agreed():
            named = set().union(*map(masters_at, self.nodes))
            return len(named) == 1 and named.pop()

        return eventually(agreed)


@contextmanager
def redis_nodes(folder, is_secured):
    with RedisNodes(folder, is_secured) as cluster:
        if is_secured:
            cluster.add_user()
        cluster.master()
        yield cluster


class Writers:
    def __init__(self, cluster, programs, stack):
        self.log, self.errors_of_stops = cluster.folder / "writes", []
        self.names = [name for names in programs for name in names]
        env = {k: v for k, v in os.environ.items() if k != "PASSWORD"} | cluster.env
        with open(self.log, "a") as log:
            for words in programs.values():
                stack.callback(
                    stack.enter_context(subprocess.Popen(words, env=env, stdout=log)).kill
                )

    def rows(self):
        return [line.split(" ", 2) for line in self.log.read_text().split("\n")[:-1]]

    def await_writes(self):
        """Returns the seconds until each had written again. One write may have been under way."""
        start, begun, took = len(self.rows()), time.monotonic(), {}

        def have_written():
            written = [name for name, _, outcome in self.rows()[start:] if outcome == "OK"]
            for name in self.names:
                if written.count(name) >= 3:
                    took.setdefault(name, round(time.monotonic() - begun, 1))
            return len(took) == len(self.names)

        with suppress(AssertionError):
            eventually(have_written)
        stuck = set(self.names) - set(took)
        assert not stuck, (stuck, [row for row in self.rows() if row[0] in stuck][-5:])
        return took


def fail_master(cluster, writers, failure):
    master, start = cluster.master(), len(writers.rows())
    with cluster.failing(failure, master):
        if failure != "freeze":
            cluster.processes[master].wait(TIMEOUT)
        took = writers.await_writes()
    cluster.master()
    writers.await_writes()
    errors = [row for row in writers.rows()[start:] if row[2] != "OK"]
    print(failure, master, took, errors, flush=True)
    if failure == "planned stop":
        writers.errors_of_stops += [row for row in errors if not was_dropped_by_lettuce(*row)]
    return master


def check_failover(cluster, programs):
    with ExitStack() as stack:
        writers = Writers(cluster, programs, stack)
        writers.await_writes()
        for failure in ("planned stop", "kill", "freeze"):
            failed = []
            for _ in cluster.nodes:
                failed.append(fail_master(cluster, writers, failure))
                if failure == "freeze":  # It is the master again until it restarts.
                    fail_master(cluster, writers, "kill")
            assert sorted(failed) == cluster.nodes
    written = {f"{name}:{n}": n for name, n, outcome in writers.rows() if outcome == "OK"}
    with cluster.redis(cluster.nodes[0]) as client:
        assert dict(zip(written, client.mget(list(written)), strict=True)) == written
    assert not writers.errors_of_stops, writers.errors_of_stops
