"""The console while nodes die, wait and leave."""

import json
import re
import stat
from itertools import count

import pytest
import pytest_parley

from console_page import BREAKABLE, Nodes, disc, find
from harness import TIMEOUT, eventually


def findings_of(nodes):
    """Returns all ids, and the first summary. Other summaries tell a time, which goes on."""
    with pytest.raises(ChildProcessError) as alarm:
        nodes.cli("doctor", "-o", "json")
    text = str(alarm.value)
    report, _ = json.JSONDecoder().raw_decode(text, text.index("{"))
    first, *others = report["findings"]
    return [first["id"], first["summary"], *(one["id"] for one in others)]


def test_dead_nodes_with_their_hints_keys_and_findings(page, tmp_path):
    with Nodes(tmp_path, 4) as nodes:
        key = next(key for key in map(str, count()) if 0 not in nodes.replicas(key))
        page.visit(nodes.nodes[0])
        page.counts(".node.up", 4)
        page.wait_for(f"/^\\d.*B$/.test({find('#table tr')}.children[4].textContent)")
        nodes.kill(3)
        page.shows(f"{disc(3)}.down")
        page.counts(".node.up", 3)
        nodes.cli("put", key, "v", "--blind")
        page.shows("#work", "quorum")
        page.shows("#t-hints-note", "1 for n4")
        assert page.texts("#t-hints") == ["1"]
        page.enter("#key", key)
        page.shows("#detail-body", "no answer")
        ranks = [page.texts(f"{disc(place)} .order") for place in nodes.replicas(key)]
        assert ranks == [["1"], ["2"], ["3"]]
        nodes.start(nodes.nodes[3])
        page.shows("#t-hints-note", "nothing to hand over")
        assert page.texts("#t-hints") == ["0"]
        page.counts(".node.up", 4)

        nodes.kill(1, 2, 3)
        page.shows(".verdict", "No replica could tell")
        page.shows("#hints-empty", "None on the nodes that answer.")
        page.counts(".node.down", 3)
        page.shows("#findings", "majority_down")
        shown = "#findings b, #findings li:first-child p:first-of-type"
        eventually(lambda: page.texts(shown) == findings_of(nodes))
        page.check_looks("findings")

        page.edit_answers("""const markup = '<u>x</u>';
            cluster.nodes[0].name = markup;
            cluster.findings[0].summary = markup;
            cluster.findings[0].cure = [markup, markup, ''].join('`')""")
        page.shows("#findings li", "<u>x</u>" * 3)
        assert page.texts("u") == []


def test_node_keeps_its_name_when_another_has_left(page):
    with pytest_parley.Cluster(5) as cluster:
        addresses = [endpoint.split(":")[0] for endpoint in cluster.endpoints]

        def parley(*words):
            return cluster.cli("--timeout", f"{TIMEOUT}s", *words)

        page.visit(addresses[0])
        # No change ends while a node is down, since two replicas have no majority without it.
        parley("keyspace", "create", "pairs", "--rf", "2")
        cluster.kill(3)
        page.shows("#t-nodes-note", "n3 down")
        parley("decommission", addresses[1], "--yes", "--no-wait")
        page.shows("#change", "% copied")
        assert re.match(r"n2 leaves the cluster: \d+% copied", page.texts("#change")[0])
        cluster.restart(3)
        page.counts(".node", 4)
        page.counts("#change li", 0)
        parley("fault", "slow-disk", "n4", "1ms")
        page.shows("#faults b", "n4")
        with pytest.raises(pytest_parley.ClusterError, match="row 4 of the status is n5"):
            parley("fault", "partition", "1", "/", "4")
        cluster.kill(4)
        page.shows("#t-nodes-note", "n4 down")
        assert page.texts(".node .name") == page.texts("#table b") == ["n1", "n3", "n4", "n5"]


def test_nodes_with_their_own_token_without_faults_not_ready_and_dead(page, tmp_path):
    nodes = Nodes(tmp_path, 3, [["--allow-faults"]], flags=[])
    first, second, third = nodes.nodes
    nodes.nodes.pop()
    with nodes:
        token_file = tmp_path / first / "console-token"
        assert stat.S_IMODE(token_file.stat().st_mode) == 0o600
        page.visit(second)
        page.click(disc(0))
        page.click(disc(1))
        page.shows("#detail-body", "n2 runs without --allow-faults")
        assert page.texts("#detail-body button") == []
        order = "fetch('/api/v1/fault', {method: 'POST', body: '{}'}).then(reply => reply.json())"
        assert page.evaluate(order) == {"error": "this node was not started with --allow-faults"}

        page.visit(first, token=None)
        page.click(disc(0))
        page.click(disc(1))
        page.enter("#token", token_file.read_text())
        page.order("Cut the link", "cut: ")
        page.counts(".wire.cut", 1)
        nodes.kill(1)
        page.order("Heal the link", "1 fault healed; no answer from n2")
        page.shows("#said.warn")

        nodes.nodes.append(third)
        nodes.start(third)  # No majority can admit it.
        page.shows("#waiting", f"{third} is to join, and waits for ")
        page.open(f"http://{third}:7402/console")
        page.shows("#live", "not ready")
        page.shows("#banner", "This node answers, and is not ready: ")

        # The token of an earlier start does not stay where the node makes none.
        old_token = tmp_path / second / "console-token"
        assert not old_token.exists()
        old_token.touch()
        nodes.start(second)
        eventually(lambda: not old_token.exists())

        page.visit(first)
        page.counts(".node.up", 3)
        nodes.kill(0)
        page.shows("#banner", "not been reachable since")
        page.shows(".stale #live", "not reachable")
        page.evaluate("scrollTo(0, document.body.scrollHeight)")
        assert page.evaluate("scrollY") > 0 and page.is_in_view("#banner")
        page.check_looks("stale")
        page.click("#banner a")
        page.shows("#foot", f"Served by {second}")
        page.shows(f"{disc(0)}.down")

        # Neither does it stay where the operator has set one.
        nodes.own_flags[first] = list(BREAKABLE)
        nodes.start(first)
        eventually(lambda: not token_file.exists())
