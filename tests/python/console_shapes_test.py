"""The console of a cluster with data centres, and of machines with several nodes."""

import json
import os
import re
import signal

import pytest_parley

from console_page import Nodes, disc
from harness import eventually


def test_centre_that_is_cut_off(page):
    with pytest_parley.Cluster(dcs="east=2,west=2") as cluster:
        page.visit(cluster.endpoints[0].split(":")[0])
        page.counts(".node.up", 4)
        cluster.cli("repair", "--wait", "--timeout", "60s")
        cluster.cut("east", "west")
        page.shows("#centres", "westunreachable0 of 2over ")
        page.counts("#centres tr", 2)
        page.shows("#keyspaces", "east=2, west=2 · home east")
        page.shows("#t-sync-note", "as 2 of 4 nodes say")
        page.counts(".wire.cut", 4)
        assert page.texts("#table b") == ["east/n1", "east/n2", "west/n3", "west/n4"]
        page.check_looks("centres")


class Machines(Nodes):
    def rows(self):
        return json.loads(self.cli("status", "-o", "json"))["nodes"]

    def settle(self):
        eventually(lambda: [row["status"] for row in self.rows()] == ["UN"] * 5)

    def faults_by_node(self):
        listed = json.loads(self.cli("fault", "list", "-o", "json"))["nodes"]
        return [len(node["faults"]) for node in listed]

    def pid_of_second_node(self, place):
        log = (self.folder / f"{self.nodes[place]}.log").read_text()
        return int(re.findall(r"process=2 pid=(\d+)", log)[-1])


def test_machine_is_drawn_once_and_cut_at_all_its_nodes(page, tmp_path):
    flags = [["--name", "a", "--nodes", "2"], ["--name", "b", "--nodes", "2"], ["--name", "c"]]
    with Machines(tmp_path, 3, flags) as machines:
        page.visit(machines.nodes[0])
        page.counts(".node.up", 3)
        page.counts("#table tr", 3)
        page.click("#all-seats")
        assert page.texts("#table b") == ["a", "a.1", "a.2", "b", "b.1", "b.2", "c"]
        page.click("#all-seats")

        page.click(disc(0))
        page.click(disc(1))
        page.order("Cut the link", "cut: ")
        page.counts(".wire.cut", 1)
        assert machines.faults_by_node() == [1, 1, 0, 0, 0]
        # A node forgets its faults when it restarts, and another cut completes the first.
        os.kill(machines.pid_of_second_node(0), signal.SIGKILL)
        page.shows("#faults", "from b (node 1)")
        page.counts(".wire.bad", 1)
        page.order("Cut the link", "cut: ")
        assert machines.faults_by_node() == [1, 1, 0, 0, 0]
        page.order("Heal the link", "2 faults healed")
        assert machines.faults_by_node() == [0] * 5
        machines.settle()

        second, key = machines.rows()[3]["node"], "key"
        while second not in machines.cli("endpoints", key, "-o", "json"):
            key += "y"
        frozen = machines.pid_of_second_node(1)
        os.kill(frozen, signal.SIGSTOP)
        try:
            page.shows("#t-nodes-note", "b.2 down")
            page.counts(".node.partial", 1)
            assert page.texts("#table b") == ["a", "b", "b.1", "b.2", "c"]
            machines.cli("put", key, "value", "--blind")
            page.enter("#key", key)
            page.shows("#detail-body", f"b.2 {machines.nodes[1]}no answer")
            page.shows("#t-hints-note", "1 for b")
            assert page.texts("#t-hints") == ["1"]
            page.check_looks("machines")
        finally:
            os.kill(frozen, signal.SIGCONT)
