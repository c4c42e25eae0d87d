"""The console of three running nodes: faults, tokens, keys, and what stays while it updates."""

import json
from contextlib import closing
from http.client import HTTPConnection
from itertools import product
from urllib.parse import quote

import pytest

from console_page import BREAKABLE, NARROW, TOKEN, WIDE, Nodes, disc, find, find_all
from harness import ROOT, eventually


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    flags = [*BREAKABLE, "--set", "replication.expiry_grace=1h"]
    with Nodes(tmp_path_factory.mktemp("nodes"), 3, flags=flags) as nodes:
        nodes.cli("keyspace", "create", "shopping_carts_of_all_customers", "--rf", "2")
        yield nodes


@pytest.fixture
def nodes(three, page):
    page.visit(three.nodes[0])
    page.counts(".node.up", 3)
    page.counts(".wire:is(.cut, .bad)", 0)
    yield three
    three.cli("fault", "heal")


def choose_link(page, a=0, b=1):
    page.click(disc(a))
    page.click(disc(b))


def test_link_is_cut_and_healed_by_mouse_and_by_keyboard(page, nodes):
    assert page.evaluate("location.hash") == ""
    assert page.evaluate(f"{find_all('.node')}.map(one => one.dataset.address)") == nodes.nodes
    page.shows("#keyspaces", "shopping_carts_of_all_customers2siblings")
    page.counts(".band", 3)
    choose_link(page, 1, 2)
    page.shows("#detail-h", "Link n2 – n3")  # noqa: RUF001
    page.order("Cut the link", "cut: n2 passes nothing to and from n3")
    page.counts(".wire.cut", 1)
    assert nodes.faults() == [f"{nodes.nodes[1]}: cut to and from {nodes.nodes[2]}"]
    assert page.texts(":focus") == ["Heal the link"]
    page.press("Enter")
    page.shows("#said.good", "1 fault healed")
    page.counts(".wire.cut", 0)
    assert nodes.faults() == []

    page.press("Escape")
    page.evaluate(find(".node[tabindex='0']") + ".focus()")
    for key in ("Enter", "ArrowRight", "Enter"):
        page.press(key)
    assert page.texts(".node[aria-pressed=true] .name") == ["n1", "n3"]


def test_partition_tells_the_hints_of_both_sides_and_a_node_is_healed_whole(page, nodes):
    page.shows("#t-hints-note", "nothing to hand over")
    nodes.cli("fault", "partition", "3", "/", "1,2")
    for node, count in (nodes.nodes[0], 1), (nodes.nodes[2], 2):
        nodes.wait_for_down(node, count)
    for number in range(5):
        nodes.cli("-e", nodes.nodes[2], "put", f"far{number}", "v", "-c", "one", "--blind")
    nodes.cli("-e", nodes.nodes[0], "put", "near", "v", "-c", "one", "--blind")
    page.shows("#t-hints-note", "1 for n3, and 10 kept on the far side")
    assert page.texts("#t-hints") == ["11"]
    page.shows("#hints", "n3not known10")
    page.click(disc(0))
    page.shows("#detail-body", "0 hints on this side")
    page.click(disc(0))
    page.click(disc(2))
    page.check_looks("partition", product((WIDE, NARROW), ("light", "dark")))
    page.order("Heal all of n3", "faults healed")
    eventually(lambda: nodes.faults() == [])
    page.shows("#detail-h", "n3 · up")
    page.shows("#t-hints-note", "nothing to hand over")


def test_one_way_cut_on_the_far_side_is_shown_and_healed_from_this_one(page, nodes):
    nodes.settle()
    nodes.cli("repair", "--wait")
    page.shows("#t-hints-note", "nothing to hand over")
    nodes.cli("fault", "partition", "1", "/", "2,3")
    nodes.cli("fault", "oneway", "2", "3")
    page.counts(".wire.cut", 3)
    page.counts(".node.down", 2)
    choose_link(page, 1, 2)
    page.shows("#detail-body", "n2 → n3nothing passesn3 → n2passes")
    page.shows("#t-sync-note", "as 1 of 3 nodes say")
    page.shows("#hints-empty", "None on the nodes that answer.")
    page.order("Heal everything", "faults healed")
    page.counts(".wire.cut", 0)
    assert nodes.faults() == []
    page.counts(".node.up", 3)


def test_node_whose_fault_is_at_the_other_end_is_healed_too(page, nodes):
    nodes.cli("fault", "drop", "1", "3", "--traffic", "gossip")
    nodes.cli("fault", "slow-disk", "2", "100ms")
    page.shows(f"{disc(1)} .badge", "!")
    page.counts(".wire.bad", 1)
    assert page.texts(".wire.cut") == []
    choose_link(page, 0, 2)
    page.shows("#detail-body", "(gossip)")
    page.click(disc(0))
    page.order("Heal all of n3", "healed")
    eventually(lambda: ["disk" in fault for fault in nodes.faults()] == [True])


def test_connections_that_still_fail_are_no_faults(page, nodes):
    a, b = nodes.nodes[:2]
    link = {"a": a, "b": b, "toA": "bad", "toB": "bad", "because": [f"{a}: cannot connect to {b}"]}
    page.edit_answers(f"cluster.links = [{json.dumps(link)}]")
    choose_link(page)
    page.shows("#detail-body", "Faults0n1: cannot connect to n2")
    assert page.texts("#detail-body button") == ["Cut the link"]


def test_member_that_is_down_keeps_its_name_beside_a_new_one_at_its_address(page, nodes):
    page.edit_answers("""cluster.nodes[2].name = 'new';
        cluster.nodes.push({...cluster.nodes[2], name: 'old', node: 'id', status: 'DN'})""")
    page.shows("#t-nodes-note", "old down")
    assert page.texts("#table b")[2:] == ["new", "old"]


def test_what_users_have_written_stays_text(page, nodes):
    page.enter("#key", "<u>k</u>&amp;")
    page.shows("#detail-body", "No replica has it.")
    assert page.texts("#detail-h") == ["Replicas of “<u>k</u>&amp;”"]
    page.intercept("key", "() => Response.json({error: '<u>e</u>'}, {status: 400})")
    page.shows(".verdict", "<u>e</u>")
    page.edit_answers("""cluster.name = cluster.keyspaces[0].name = '<u>s</u>';
        cluster.nodes[0].faults = [{id: 1, text: '<u>t</u>', note: '<u>n</u>', leftMs: -1}]""")
    page.shows("#faults", "<u>t</u>until healed<u>n</u>")
    for selector in "#cluster", "#keyspaces", "#keyspace":
        page.shows(selector, "<u>s</u>")
    assert page.texts("u") == []


def test_page_that_refuses_a_host_does_not_take_it_for_markup(three):
    with closing(HTTPConnection(three.nodes[0], 7402)) as link:
        link.request("GET", "/console", headers={"Host": "<u>x"})
        reply = link.getresponse()
        assert reply.status == 403 and b"<u>" not in reply.read()


def test_wrong_token_is_refused_and_asked_for_again(page, nodes):
    page.narrow()
    choose_link(page)
    page.click("#forget")
    page.shows("#token-help", "console-token")
    page.enter("#token", f"“{TOKEN}”")
    page.shows("#said.bad", "curly quote")
    page.enter("#token", "not-its-token-at-all")
    assert page.texts("#said") == [""]
    page.order("Cut the link", "Nothing was done: this token is wrong")
    assert page.is_in_view("#token") and nodes.faults() == []
    page.check_looks("token")

    page.evaluate(f"location.hash = 'token={TOKEN}'")
    page.order("Cut the link", "cut: ")
    assert page.evaluate("location.hash") == ""
    assert page.evaluate("sessionStorage.length + localStorage.length") == 0

    page.press("Escape")
    page.evaluate("location.hash = 'token=not-its-token-at-all'")
    page.wait_for("!location.hash")
    page.order("Heal everything", "this token is wrong")
    assert page.is_in_view("#token")
    page.enter("#token", f" {TOKEN} ")
    page.order("Heal everything", "1 fault healed")


def test_panel_follows_the_cluster_while_focus_input_and_selection_stay(page, nodes):
    page.click(disc(1))
    page.evaluate(f"{find('#own-console')}.focus()")
    page.edit_answers("cluster.nodes[1].rack = 'moved'")
    page.shows("#detail-body", "moved")
    assert page.texts(":focus") == ["Its own console"]

    page.click("#forget")
    page.click(disc(2))
    page.click("#token")
    page.call("Input.insertText", text="half a tok")
    nodes.cli("fault", "oneway", "2", "3")
    page.shows("#detail-body", "n2 → n3nothing passesn3 → n2passes")
    assert page.evaluate("document.activeElement.value") == "half a tok"

    for selector in ("#detail-body li", "#faults td + td", "#keyspaces b"):
        page.evaluate(f"getSelection().selectAllChildren({find(selector)})")
        page.await_polls(1)
        assert page.evaluate("getSelection().toString()") == page.texts(selector)[0]


@pytest.mark.parametrize("is_narrow", [False, True])
def test_result_of_a_click_is_in_view(page, nodes, is_narrow):
    if is_narrow:
        page.narrow()
    for selector, title in ("tr:nth-child(2) .pick", "n2 · up"), ("td + td", "Link n2"):
        page.click(f"#table {selector}")
        page.shows("#detail-h", title)
        assert page.is_in_view("#detail")


def test_long_key_fits_and_its_kind_and_expiry_are_told(page, nodes):
    page.narrow()
    key = "0123456789abcdef" * 4
    nodes.settle()
    nodes.cli("apply", key, "HSET", "name", "Ann")
    page.enter("#key", key)
    page.shows("#detail-body", "Serial key.")
    page.shows("#detail-body", "has it (a hash)")
    assert page.is_in_view("#detail")
    page.check_looks("key")

    nodes.cli("put", "brief", "v", "--ttl", "1ms", "-c", "all")
    page.enter("#key", "brief")
    page.shows(".verdict", "It has expired.")
    assert page.texts("#detail-body td:nth-child(3)") == ["expired"] * 3


def test_late_answer_about_a_key_changes_nothing_that_was_chosen_since(page, nodes):
    page.evaluate("window.held = []")
    page.intercept("key", "real => new Promise(go => held.push(() => real().then(go)))")

    def title_after_answers():
        page.evaluate("(async () => { for (const go of held.splice(0).reverse()) await go(); })()")
        page.await_polls(0)
        return page.texts("#detail-h")[0]

    page.enter("#key", "first")
    page.click(disc(1))
    assert title_after_answers() == "n2 · up"
    page.enter("#key", "first")
    page.press("Escape")
    assert title_after_answers() == "Choose a node"
    page.enter("#key", "first")
    page.enter("#key", "second")
    assert title_after_answers() == "Replicas of “second”"
    # The page looks the key up again by itself, and that leaves its last message alone.
    page.evaluate("location.hash = 'token=“”'")
    page.shows("#said", "curly quote")
    page.wait_for("held.length")
    assert title_after_answers() == "Replicas of “second”"
    assert "curly quote" in page.texts("#said")[0]
    page.enter("#key", "first")
    page.evaluate(f"{find('#keyspace')}.selectedIndex = 1")
    page.evaluate(f"{find('#keyspace')}.dispatchEvent(new Event('change'))")
    assert title_after_answers() == "Replicas of “first” in shopping_carts_of_all_customers"
    assert len(page.texts("#detail-body tbody tr")) == 2


def test_one_poll_runs_at_a_time(page, nodes):
    page.evaluate("window.held = []")
    page.intercept("cluster", "real => new Promise(go => held.push(() => go(real())))")
    page.wait_for("held.length")
    page.evaluate("for (const _ of '1234') document.dispatchEvent(new Event('visibilitychange'))")
    assert page.evaluate("held.length") == 1
    page.evaluate("held[0]()")
    assert page.wait_for("held.length > 1 && held.length") == 2


def call_module(page, name, function):
    source = quote((ROOT / "api/console/page" / name).read_text())
    return page.evaluate(f"import(`data:text/javascript,{source}`).then({function})")


def test_no_rate_comes_from_two_answers_at_once(page):
    rates = """({Rates}) => {
        const rates = new Rates();
        for (const [at, ok] of [[0, 0], [1, 5], [1000, 10], [2000, 3], [3000, 7]])
            rates.add({members: [], work: [{ok, refused: 0, unknown: 0}]}, at);
        return rates.history;
    }"""
    assert call_module(page, "rates.js", rates) == [10, 4]


def test_discs_have_short_labels_that_differ(page):
    for names, labels in {
        "n1 n2 n10": "n1 n2 n10",
        "db-frankfurt-1 db-london-1": "fra lon",
        "db-london-1 db-lisbon-1 db-london-2": "lon1 lis1 lon2",
        "parley-9 parley-10": "9 10",
        "east/parley-0 west/parley-0": "eas wes",
        "10.0.1.12 10.0.11.2": "1.12 11.2",
        "10.0.0.1 cache-london-2": "0.1 lon2",
        "store store-2": "sto sto2",
        "store-a store_a": "store-a store_a",
    }.items():
        full = json.dumps(names.split())
        plain = json.dumps([name.split("/")[-1] for name in names.split()])
        shorten = f"({{shortLabels}}) => shortLabels({plain}, {full})"
        assert call_module(page, "names.js", shorten) == labels.split()


def test_only_local_nodes_get_a_name_from_their_address(page):
    for nodes, names in {
        "127.1.2.1 127.1.2.4": "n1 n4",
        "10.0.0.1 10.0.0.4": "10.0.0.1 10.0.0.4",
        "127.1.2.1 127.1.3.1": "127.1.2.1 127.1.3.1",
        "127.1.2.1=n2 127.1.2.2": "n2 127.1.2.2",
    }.items():
        rows = [dict(zip(("address", "name"), n.split("="), strict=False)) for n in nodes.split()]
        name = f"({{plainNames}}) => plainNames({json.dumps(rows)})"
        assert call_module(page, "names.js", name) == names.split()
