"""Clients of two machines with two nodes each. They are given only the configured ports."""

import json
import os
import re
import shutil
import signal
import subprocess
from collections import Counter
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection

import pytest
import redis

import parley
from adapters import CppClient
from harness import REDIS, TIMEOUT, Cluster, eventually, new_key

both_clients = pytest.mark.parametrize("make", [parley.Client, CppClient])


class Machines(Cluster):
    def settle(self):
        def is_settled(machine):
            rows = json.loads(self.cli("-e", machine, "status", "-o", "json"))["nodes"]
            self.seats = {r["node"]: (r["address"], r.get("seat")) for r in rows}
            is_up = [r["status"] for r in rows] == ["UN"] * 4
            return is_up and self.page(machine, "/readyz")[0] == 200

        eventually(lambda: all(map(is_settled, self.nodes)))

    def page(self, machine, path):
        with closing(HTTPConnection(machine, 7402, timeout=TIMEOUT)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def replicas(self, key):
        rows = json.loads(self.cli("endpoints", key, "-o", "json"))["replicas"]
        return [self.seats[row["node"]] for row in rows]

    def reads(self, keyspace):
        """Returns how many each node has coordinated."""
        line = rf'keyspace_requests_total{{process="(\d)",keyspace="{keyspace}",op="read".* (\d+)'
        counts = Counter()
        for machine in self.nodes:
            for number, count in re.findall(line, self.page(machine, "/metrics")[1]):
                counts[machine, int(number)] += int(count)
        return +counts

    def kill_first_node(self, machine):
        log = self.folder / f"{machine}.log"
        pids = re.findall(r"process=1 pid=(\d+)", log.read_text())
        os.kill(int(pids[-1]), signal.SIGKILL)
        eventually(lambda: log.read_text().count("process=1 pid=") > len(pids))


@pytest.fixture(scope="module")
def machines(tmp_path_factory):
    flags = ["--nodes", "2", "--redis-port", "7403", "--redis-cluster"]
    with Machines(tmp_path_factory.mktemp("machines"), 2, flags) as cluster:
        yield cluster


@pytest.fixture
def pool(machines):
    """Two connections to one machine, and so one to each of its nodes."""
    with ExitStack() as stack:
        options = {"host": machines.nodes[0], "single_connection_client": True, **REDIS}
        yield [stack.enter_context(redis.Redis(**options)) for _ in range(2)]


@contextmanager
def only_configured_ports(machines, verdict):
    if os.geteuid() != 0 or not shutil.which("nft"):
        pytest.skip("needs root and nft")
    table = f"table ip parley_test_{os.getpid()}"
    rule = f"ip daddr {{ {', '.join(machines.nodes)} }} tcp dport {{ 7405, 7410 }} {verdict}"
    chain = f"chain cut {{ type filter hook input priority 0; {rule}; }}"
    subprocess.run(["nft", f"{table} {{ {chain}; }}"], check=True)
    try:
        yield
    finally:
        subprocess.run(["nft", f"delete {table}"], check=True)


@both_clients
def test_clients_go_to_the_replicas_of_a_key(machines, make):
    keyspace, reached = machines.keyspace(), set()

    def coordinators(key):
        before = machines.reads(keyspace)
        for _ in range(10):
            db.get(key)
        eventually(lambda: machines.reads(keyspace).total() >= before.total() + 10)
        return set(machines.reads(keyspace) - before)

    with make(machines.nodes[:1], timeout=TIMEOUT, keyspace=keyspace) as db:
        for key in map(str, range(100)):
            if not (replicas := set(machines.replicas(key))) <= reached:
                # Requests may go elsewhere until the client has the ring and its connections.
                assert any(coordinators(key) == replicas for _ in range(10))
                reached |= replicas
            if len(reached) == 4:
                break
    assert len(reached) == 4


@both_clients
@pytest.mark.parametrize("verdict", ["drop", "reject with tcp reset"])
def test_clients_use_all_machines_through_the_configured_ports(machines, make, verdict):
    keyspace = machines.keyspace()

    def work():
        for _ in range(10):
            db.put(key := new_key(), "value")
            assert len(db.get(key).values) == 1
        return {machine for machine, _ in machines.reads(keyspace)}

    with (
        only_configured_ports(machines, verdict),
        make(machines.nodes[:1], timeout=TIMEOUT, keyspace=keyspace) as db,
    ):
        assert any(work() == set(machines.nodes) for _ in range(50))
        machines.kill_first_node(machines.nodes[0])
        for _ in range(10):
            db.put(new_key(), "value", level="one")
    machines.settle()


def test_scripts_are_loaded_and_flushed_for_the_machine(pool):
    sha1 = pool[0].script_load("return 7")
    assert pool[1].evalsha(sha1, 0) == 7
    pool[0].script_flush()
    assert pool[1].script_exists(sha1) == [False]


def test_messages_reach_subscribers_on_other_nodes(pool):
    with pool[0].pubsub() as subscriber:
        subscriber.subscribe("news")
        assert subscriber.get_message(timeout=TIMEOUT)["type"] == "subscribe"
        for connection in pool:
            connection.publish("news", "hello")
            assert subscriber.get_message(timeout=TIMEOUT)["data"] == b"hello"


def test_redis_clients_see_each_machine_as_one_node(machines, pool):
    places = {(machine, 7403) for machine in machines.nodes}
    assert len({one.execute_command("CLUSTER", "MYID") for one in pool}) == 1
    sentinel = redis.Sentinel([(machines.nodes[1], 7403)], socket_timeout=TIMEOUT)
    listed = [sentinel.discover_master("parley"), *sentinel.discover_slaves("parley")]
    assert sorted(listed) == sorted(places)
    with redis.RedisCluster(machines.nodes[1], **REDIS) as db:
        assert {(node.host, node.port) for node in db.get_nodes()} == places
        assert db.set("greeting", "hello")
    machines.kill_first_node(listed[0][0])
    machines.settle()
    sentinel = redis.Sentinel([listed[1]], socket_timeout=TIMEOUT)
    assert sentinel.discover_master("parley") == listed[0]
    assert sentinel.master_for("parley").get("greeting") == b"hello"
