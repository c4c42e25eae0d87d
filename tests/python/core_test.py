"""The deciders as tables, and all else that needs no node."""

import ast
import inspect
import math
import pickle
import random
import re
import subprocess
import sys
import tomllib
from graphlib import TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

import capnp
import pytest

import parley
from harness import ROOT
from parley._core.budget import RetryBudget
from parley._core.clock import NodeClock, is_misdated
from parley._core.identity import is_same_cluster
from parley._core.lease import Lease
from parley._core.plan import Kind, Phase, Plan
from parley._core.ring import Endpoint, Node, Ring, Topology, token_of
from parley._core.rounds import Rounds, batch_id
from parley._core.router import Route, Router
from parley._core.verdict import FINAL_CODES, Verdict, refusal
from parley._requests import joined, split
from parley._settings import parse_endpoint

NODES = A, B, C, D = [Endpoint(name, 1) for name in "abcd"]


def said(word):
    if word == "decided":
        return Verdict("not_written", "condition_failed", is_decided=True)
    return Verdict(word, word) if word in ("ok", "unknown") else refusal(word, "")


# "1:ok" answers the second attempt, and "wait" lets time pass. A marked retry is in upper case.
@pytest.mark.parametrize(
    ("kind", "events", "asked", "end"),
    [
        ("PUT", "0:ok", "a", "ok"),
        ("PUT", "0:not_ready 1:ok", "ab", "ok"),
        ("PUT", "0:too_large", "a", "too_large"),
        ("PUT", "0:unknown", "a", "unknown"),
        ("PUT", "0:unavailable 1:unavailable 2:unavailable", "abc", "unavailable"),
        ("PUT", "0:not_ready 1:overloaded 2:damaged 3:not_ready", "abcd", "overloaded"),
        ("PUT", "0:broke 1:ok", "aB", "ok"),
        ("PUT", "0:broke 1:too_large", "aB", "unknown"),
        ("PUT", "0:broke 1:damaged 2:damaged 3:damaged 4:ok", "aBCDA", "ok"),
        ("PUT", "wait 1:too_large 0:too_large", "aB", "too_large"),
        ("PUT", "wait 0:ok 2:ok", "aBA", "ok"),
        ("PUT", "wait 0:ok 1:too_large 2:too_large", "aBA", "ok"),
        ("PUT", "wait 0:ok 2:too_large wait wait wait", "aBA", "unknown"),
        ("PUT", "wait wait wait wait", "aBCD", "unknown"),
        ("SERIAL", "wait 0:ok", "ab", "ok"),
        ("SERIAL", "0:broke 1:decided", "ab", "condition_failed"),
        ("SERIAL", "0:broke 1:condition_failed", "ab", "unknown"),
        ("ONCE", "0:broke", "a", "unknown"),
        ("ONCE", "wait", "a", "unknown"),
        ("ONCE", "0:overloaded 1:ok", "ab", "ok"),
        ("READ", "0:unknown 1:broke 2:ok", "abc", "ok"),
        ("READ", "wait wait wait wait", "abcd", "unavailable"),
    ],
)
def test_plan_asks_and_ends(kind, events, asked, end):
    plan, now, attempts = Plan(Kind[kind], 0, 2), 0, []

    def advance():
        while not isinstance(step := plan.step(now), Verdict) and step <= now:
            if node := plan.pick(NODES):
                attempts.append(plan.begin(node, now))
                assert plan.send(attempts[-1], now)
            else:
                plan.exhausted()
        return step

    for event in events.split():
        step = advance()
        assert not isinstance(step, Verdict)
        if event == "wait":
            now = step
        elif event[2:] == "broke":
            plan.broke(attempts[int(event[0])], "")
        else:
            plan.answered(attempts[int(event[0])], said(event[2:]))
    assert (advance().outcome, advance().code) == (said(end).outcome, end)
    names = [a.node.host if a.retry_age is None else a.node.host.upper() for a in attempts]
    assert "".join(names) == asked


@pytest.mark.parametrize("kind", [Kind.PUT, Kind.SERIAL, Kind.ONCE])
def test_plan_tells_the_truth_in_any_order_of_events(kind):
    outcomes = set()
    for seed in range(2000):
        chance, plan, now = random.Random(seed), Plan(kind, 0, 2), 0
        dialling, unrefused, oks = [], [], []
        while not isinstance(step := plan.step(now), Verdict):
            sent = [one for one in unrefused if one.phase is Phase.SENT]
            if step <= now and (node := plan.pick(NODES)):
                dialling.append(plan.begin(node, now))
            elif step <= now:
                plan.exhausted()
            elif chance.random() < 0.3:
                now = step
            elif (one := chance.choice(dialling + sent)) in dialling:
                dialling.remove(one)
                if chance.random() < 0.2:
                    plan.not_sent(one, said("unreachable"))
                elif plan.send(one, now):
                    assert kind is not Kind.ONCE or not unrefused, seed
                    assert (one.retry_age is not None) == (kind is Kind.PUT and bool(unrefused))
                    unrefused.append(one)
            elif chance.random() < 0.2:
                plan.broke(one, "")
            else:
                word = chance.choice(["ok", "unknown", "not_ready", "unavailable", "too_large"])
                plan.answered(one, said(word))
                if word == "ok":
                    oks.append(one)
                elif word != "unknown":
                    unrefused.remove(one)
        outcomes.add(step.outcome)
        assert now <= 2 and (step.outcome == "not_written") == (not unrefused), seed
        if kind is Kind.PUT and len(unrefused) > 1:
            oks = [one for one in oks if one.retry_age is not None]
        assert (step.outcome == "ok") == bool(oks), seed
    assert len(outcomes) == 3


@pytest.mark.parametrize(
    ("words", "retries", "end"),
    [
        ("unavailable", "-", "unavailable"),
        ("unknown ok", "-r", "ok"),
        ("unknown decided", "-r", "condition_failed"),
        ("unknown too_large", "-r", "unknown"),
        ("unknown unavailable clock_skew unavailable", "-rrr", "unknown"),
        ("clock_skew clock_skew clock_skew", "---", "clock_skew"),
    ],
)
def test_rounds_keep_an_open_outcome_open(words, retries, end):
    rounds, step = Rounds(0, 2), 0.0
    for word, retry in zip(words.split(), retries, strict=True):
        assert isinstance(step, float) and rounds.send() == (retry == "r")
        rounds.answered(said(word))
        step = rounds.end_round(said(word), 0)
    assert step.code == end


def test_bulk_refusal_of_an_item_proves_nothing_beside_an_open_attempt():
    plan = Plan(Kind.PUT, 0, 2)
    for node in (A, B):
        plan.send(last := plan.begin(node, 0), 0)
    answer = joined([said("ok"), said("unavailable")], 2)
    plan.answered(last, answer)
    assert [one.outcome for one in split(answer, 2)] == ["ok", "not_written"]
    assert [one.outcome for one in split(plan.step(0), 2)] == ["ok", "unknown"]


def test_forms_are_those_of_the_schema():
    assert token_of(b"a") == 0xE6C632B61E964E1F
    assert batch_id(0x010203040506, b"\xff" * 16).hex() == "0102030405068ba7bf" + "ff" * 7
    final = re.findall(r"(\w+) @\d+; +# \+", (ROOT / "api/parley.capnp").read_text())
    ours = {code.replace("_", "") for code in FINAL_CODES - {"closed"}}
    assert ours == {code.lower() for code in final}


def test_ring_takes_one_node_of_each_machine():
    machines = [7, 7, 0, 0, 9, 9]
    ring = Ring([Node(bytes([n]), A, True, [n], "xxxxyy"[n], m) for n, m in enumerate(machines)])
    assert b"".join(ring.replicas(0, 3)) == bytes([0, 4, 2])
    assert b"".join(ring.replicas(1 << 48, 6)) == bytes([1, 4, 2, 3])


def test_ring_follows_the_steps_of_the_schema():
    chance = random.Random(1)
    for _ in range(1000):
        nodes = [
            Node(bytes([n]), A, True, chance.sample(range(40), 3), chance.choice("xxyz"))
            for n in range(chance.randint(1, 8))
        ]
        nodes = [n._replace(machine=chance.choice([0, 0, ord(n.rack)])) for n in nodes]
        slot, factor = chance.randrange(41), chance.randint(1, 6)
        noted = []
        for at in [*range(slot, 40), *range(slot)]:
            noted += [n for n in [n for n in nodes if at in n.slots][:1] if n not in noted]
        machines = [n.machine or n.id for n in noted]
        noted = [n for i, n in enumerate(noted) if machines.index(machines[i]) == i]
        ranks = [([m.rack for m in noted[:i]].count(n.rack), i, n.id) for i, n in enumerate(noted)]
        assert Ring(nodes).replicas(slot << 48, factor) == [n for *_, n in sorted(ranks)[:factor]]


@pytest.fixture
def router():
    router = Router([D], learns=True)
    nodes = [Node(bytes([n]), node, True, [n], "") for n, node in enumerate(NODES)]
    router.learned("k", Topology(1, 3, nodes), 0)
    return router


def test_router_spreads_reads_and_lets_one_request_try_a_failed_node(router):
    write = Route("k", 0, is_write=True)
    assert {router.order(Route("k", 0), 0)[0] for _ in range(9)} == {A, B, C}
    assert router.order(write, 0) == NODES
    router.failed(A, 0)
    assert [router.order(write, now)[0] for now in (0.9, 1, 1)] == [B, A, B]
    router.answered(A)
    assert router.order(write, 1) == NODES


def test_router_asks_a_laggard_last_and_probes_it(router):
    write = Route("k", 0, is_write=True, is_timed=True)
    for n in range(16):
        assert router.order(write, n / 10)[0] == A
        router.waited(A, write, 0.3, n / 10)
    assert [router.order(write, now)[0] for now in (2, 4, 4)] == [B, A, B]
    assert router.order(write._replace(to_leader=True), 4)[0] == A


def test_only_a_given_endpoint_that_is_a_member_leads_into_another_cluster(router: Router) -> None:
    other = Topology(1, 3, [Node(b"other", B, True, [7], "")])
    router.learned("k", other, 0, is_given=False)
    router.learned("k", Topology(0, 3, [Node(b"joining", D, True, [], "")]), 0)
    assert router.replicas("k", 0) == [A, B, C] and not router.is_own(other)
    router.learned("k", other, 0)
    assert router.replicas("k", 0) == [B] and router.is_own(other) and router.generation == 1


def test_client_keeps_its_centre_as_long_as_its_endpoints_know_it(router: Router) -> None:
    west = Topology(2, 1, [Node(b"w", D, True, [1], "")], b"", "west", [(A, "east")])
    router.learned("k", west, 0)
    assert router.dc.name == "east"
    router.learned("k", Topology(3, 1, [Node(b"new", B, True, [1], "")]), 0)
    assert (router.dc.name, router.replicas("k", 0)) == ("", [B])


def test_centres_are_one_cluster_by_ids_and_not_by_addresses() -> None:
    east = Topology(1, 1, [Node(b"e", A, True, [1], "")], b"", "east", [(B, "west")])
    west = Topology(2, 1, [Node(b"w", B, True, [1], "")], b"", "west", [(A, "east")])
    for change, is_same in [
        ({}, False),
        ({"remote_ids": [b"e"]}, True),
        ({"remote_ids": [b"other"]}, False),
    ]:
        other = west._replace(**change)
        assert is_same_cluster(east, other) == is_same_cluster(other, east) == is_same


def test_budget_allows_a_fifth_and_recovers():
    budget = RetryBudget()
    for _ in range(1000):
        budget.called(0)
    assert sum(budget.take(0) for _ in range(1000)) == 300
    assert budget.take(10)


def test_clock_never_dates_too_early_or_backwards_across_a_wrap():
    chance, clock, now, last = random.Random(1), NodeClock(), 0, 0
    start = 2**32 - 50_000
    for _ in range(500):
        there, back = chance.random() / 30, chance.random() / 30
        node_ms = (start + int((now + there) * 1004)) % 2**32
        clock.answered(node_ms, now, now + there + back, 0)
        now += there + back + chance.choice([0, 0, 3])
        date = (clock.date_write(now) - start) % 2**32
        assert max(now * 1004, last) <= date < now * 1004 + 50
        last = date


def test_clock_is_compared_anew_when_old_after_a_suspension_and_for_a_retry():
    clock = NodeClock()
    assert not clock.is_current(-math.inf, 0, 100)
    clock.answered(7, 0, 0, 100)
    assert clock.is_current(0, 1, 101)
    assert not any(clock.is_current(*at) for at in [(0, 11, 111), (0, 1, 102), (0.5, 1, 101)])
    assert is_misdated(1100, 1) and not is_misdated(1050, 1)


def test_lease_that_has_ended_stays_so():
    lease = Lease(10, 0)
    lease.renewed(3, 4)
    assert 8.8 < lease.remaining(4) < 8.9
    lease.renewed(12, 13)
    assert lease.remaining(13) == 0


def test_endpoints_are_parsed_or_refused():
    parsed = [str(parse_endpoint(one)) for one in ("a.b", "a:1", "::1", "[::1]:2")]
    assert parsed == ["a.b:7400", "a:1", "[::1]:7400", "[::1]:2"]
    for wrong in ("", "a:", "a:0", "a:65536", "http://a", "http://a:1", "[::1"):
        with pytest.raises(parley.InvalidArgument):
            parley.Client(wrong)


def test_errors_survive_a_process_pool():
    error = parley.OutcomeUnknown("unknown", "why")
    error.op_id = parley.new_batch_id()
    copy = pickle.loads(pickle.dumps(error))
    assert (str(copy), copy.op_id) == ("why (unknown, written=maybe)", error.op_id)


@pytest.mark.parametrize("name", ["Client", "Session", "Lock", "Watch", "Subscription"])
def test_both_interfaces_have_the_same_calls(name):
    def calls(kind):
        functions = inspect.getmembers(kind, inspect.isfunction)
        return {n: inspect.signature(f).parameters for n, f in functions if n[0] != "_"}

    assert calls(getattr(parley, name)) == calls(getattr(parley, "Async" + name))


def test_package_has_the_version_and_schema_of_the_tree():
    version = tomllib.loads((ROOT / "api/python/pyproject.toml").read_text())["project"]["version"]
    assert f"project(parley VERSION {version} " in (ROOT / "CMakeLists.txt").read_text()
    assert (ROOT / "api/python/parley/parley.capnp").samefile(ROOT / "api/parley.capnp")
    assert max(f.read_text().count("\n") for f in (ROOT / "api/python").rglob("*.py")) <= 500


def test_rpc_schema_has_the_layout_of_capn_protos_own():
    query = ["pkg-config", "--variable=includedir", "capnp"]
    include = subprocess.check_output(query, text=True).strip()
    parser = capnp.SchemaParser()
    theirs = parser.load(f"{include}/capnp/rpc.capnp", imports=[include])
    ours = parser.load(str(ROOT / "api/python/parley/_schemas/rpc.capnp"))

    def places(struct):
        node = struct.schema.node.struct
        found = set()
        for field in node.fields:
            is_in_union = field.discriminantValue != 0xFFFF
            tag = (node.discriminantOffset, field.discriminantValue) if is_in_union else None
            if field.which() == "slot":
                found.add((field.name, field.slot.offset, tag))
        return found

    newer = {("noFinishNeeded", 33, None)}  # Cap'n Proto has it since 1.0.
    names = [one.name for one in ours.schema.node.nestedNodes if one.name != "Question"]
    pairs = [(getattr(ours, name), getattr(theirs, name)) for name in names]
    pairs += [(ours.Question, theirs.Finish), (ours.Question, theirs.Bootstrap)]
    for part, whole in [*pairs, (ours.PromisedAnswer.Op, theirs.PromisedAnswer.Op)]:
        assert places(part) <= places(whole) | newer


def test_modules_import_each_other_in_no_circle() -> None:
    """Imports count also inside functions, and under TYPE_CHECKING."""
    package, modules = Path(parley.__file__).parent, TopologicalSorter[str]()
    for file in package.rglob("*.py"):
        parts = file.relative_to(package.parent).with_suffix("").parts
        importer = ".".join(parts).removesuffix(".__init__")
        for node in ast.walk(ast.parse(file.read_text())):
            if isinstance(node, ast.Import):
                modules.add(importer, *(one.name for one in node.names))
            elif isinstance(node, ast.ImportFrom):
                base = resolve_name("." * node.level + (node.module or ""), ".".join(parts[:-1]))
                names = (f"{base}.{one.name}" for one in node.names)
                modules.add(importer, *(name if name in sys.modules else base for name in names))
    modules.prepare()
