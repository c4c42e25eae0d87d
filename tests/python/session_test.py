"""The sessions of both libraries on real nodes, and their token."""

import asyncio
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from uuid import uuid4

import pytest
from pytest import raises

import parley
from adapters import CppClient
from harness import ROOT, TIMEOUT, Proxy, eventually, new_key, values
from parley._core.session_tokens import MAX_KEYS, SessionTokens, id_of, latest_stamped

GOLDEN = [
    line.split()
    for line in (ROOT / "tests/golden/session_token.txt").read_text("utf-8").splitlines()
]
[TOKEN] = [words[1] for words in GOLDEN if words[0] == "token"]
BAD_TOKENS = [
    *(words[2] for words in GOLDEN if words[0] == "malformed"),
    *(TOKEN[:-1], TOKEN[:40], TOKEN[1:], TOKEN + "=", TOKEN + "A", TOKEN.swapcase()),
    *(f"%22{TOKEN}%22", TOKEN.replace("-", "+"), f"{TOKEN[:9]} {TOKEN[9:]}"),
    *("A", "undefined", "\0", "Zoë", "A" * 100_000, " " * 100_000),
]
RULES = ["siblings", "lww"]


def in_python(db, token, call, key, *value, max_size=2048, **options):
    session = db.session(token)
    if call == "update":  # It appends the value, as the adapters do.
        value = [lambda old, end=value[0]: b"".join(sorted(old)) + end.encode()]
    try:
        result = getattr(session, call)(key, *value, **options)
    finally:
        db.last = {"token": session.token(max_size), "has_bad_token": session.has_bad_token}
        if call != "get_many":
            db.last["holds"] = session.token_holds(
                key, keyspace=options["keyspace"], max_size=max_size
            )
    if call == "get_many":
        return [values(one) for one in result], any(map(parley.is_degraded, result))
    assert session.is_degraded == parley.is_degraded(result)
    return values(result) if call == "get" else result, session.is_degraded


def in_cpp(db, token, call, key, value=None, max_size=2048, **options):
    session = db.session(token=token)
    fields = {
        "get_many": {"keys": key, "key": None},
        "put": {"value": value, "replace": "context" not in options},
        "add": {"by": 1},
    }.get(call, {"value": value})
    try:
        result = getattr(session, call)(**{"key": key} | fields | options)
    finally:
        held = key if call != "get_many" else None
        db.last = vars(session.token(held, keyspace=options["keyspace"], max_size=max_size))
    if call == "get_many":
        return [one.values for one in result.reads], any(one.is_degraded for one in result.reads)
    result.context = bytes.fromhex(result.context)
    shown = {"get": result.values, "fields": result.fields}
    return shown.get(call, getattr(result, "number", result)), result.is_degraded


class Browser:
    """Makes each call at `one` in a new session, from the token of the call before."""

    def __init__(self, clients, keyspace="default", token=""):
        self.clients, self.keyspace, self.token = clients, keyspace, token

    def __call__(self, node, *arguments, **options):
        db, options = self.clients[node], {"level": "one", "keyspace": self.keyspace} | options
        run = in_cpp if isinstance(db, CppClient) else in_python
        try:
            result, self.is_marked = run(db, self.token, *arguments, **options)
        finally:
            self.token, self.has_bad_token = db.last["token"], db.last["has_bad_token"]
        return result

    def held(self, key):
        return SessionTokens.parse(self.token).of(id_of(self.keyspace.encode(), key.encode()))


@pytest.fixture(scope="module")
def libraries(cluster):
    """For each library, a client of each node."""
    with ExitStack() as stack:
        yield {
            name: [
                stack.enter_context(kind([node], timeout=TIMEOUT, learn_ring=False))
                for node in cluster.nodes
            ]
            for name, kind in (("Python", parley.Client), ("C++", CppClient))
        }


@pytest.fixture(params=["Python", "C++"])
def clients(libraries, request):
    return libraries[request.param]


@pytest.fixture(scope="module")
def keyspaces(cluster):
    with cluster.client() as db:
        return {rule: db.create_keyspace(rule, conflicts=rule).name for rule in RULES}


@contextmanager
def first_node_apart(cluster, delay=None):
    first, others = cluster.nodes[0], ",".join(cluster.nodes[1:])
    fault = ["delay", first, others, delay] if delay else ["partition", first, "/", others]
    cluster.cli("fault", *fault)
    try:
        yield
    finally:
        cluster.cli("fault", "heal")
        cluster.settle()


def test_golden_token_is_made_and_read():
    made = SessionTokens()
    for _, keyspace, key, context in (words for words in GOLDEN if words[0] == "holds"):
        made.replace(id_of(keyspace.encode(), key.encode()), [], bytes.fromhex(context))
        assert bool(latest_stamped([bytes.fromhex(context)])) == (keyspace == "profiles")
    assert made.token() == SessionTokens.parse(f' "{TOKEN}"\r\n').token() == TOKEN


def test_memory_of_a_session_is_bounded():
    session = SessionTokens()
    for n in range(MAX_KEYS + 1):
        session.replace(b"%8d" % n, [], b"\1" * 30)
    assert (session.of(b"%8d" % 0), session.of(b"%8d" % 1)) == ([], [b"\1" * 30])


def test_bad_token_gives_an_empty_session_that_says_so(clients, key):
    for token in BAD_TOKENS:
        browser = Browser(clients, token=token)
        assert (browser(0, "get", key), browser.has_bad_token, browser.token) == ([], True, "")


def test_token_may_be_absent_or_bytes(db):
    for token, kept in (None, ""), ("", ""), ('""', ""), (TOKEN.encode(), TOKEN):
        assert (db.session(token).token(), db.session(token).has_bad_token) == (kept, False)
    assert db.session(b"\xff").has_bad_token and db.session("\ud800").has_bad_token


@pytest.mark.parametrize("rule", RULES)
def test_own_write_is_read_through_a_stale_node(cluster, libraries, keyspaces, rule):
    """The libraries take turns, so each continues the other's session."""
    python, cpp = libraries.values()

    def is_missed_without_session(writer, reader):
        browser, key = Browser([writer[0], reader[1]], rule), new_key()
        browser(0, "put", key, "tea", context=b"")
        is_missed = not python[1].get(key, level="one", keyspace=rule)
        assert (browser(1, "get", key), browser.is_marked) == ([b"tea"], False)
        browser(0, "put", key, "jam")
        assert browser(1, "get_many", [new_key(), key]) == [[], [b"jam"]]
        browser(0, "update", key, "!")
        assert browser(1, "get", key) == [b"jam!"]
        browser(0, "delete", key)
        assert (browser(1, "get", key), len(browser.held(key))) == ([], 1)
        return is_missed

    with first_node_apart(cluster, "60ms"):
        eventually(lambda: is_missed_without_session(python, cpp))
        eventually(lambda: is_missed_without_session(cpp, python))


def test_crdts_are_read_and_changed_through_a_stale_node(cluster, clients, key):
    browser = Browser(clients)
    with first_node_apart(cluster, "60ms"):
        assert [browser(node, "add", key) for node in (0, 1, 0)] == [1, 2, 3]
        assert browser(1, "total", key) == 3
        browser(0, "add_to_field", "cart" + key, "tea")
        assert browser(1, "remove_fields", "cart" + key, "tea") == 1
        assert browser(0, "fields", "cart" + key) == {}
    assert [context[0] for context in browser.held(key)] == [1]


def test_write_under_lww_wins_although_its_node_has_a_slow_clock(cluster, libraries, keyspaces, db):
    written = []
    with first_node_apart(cluster):
        cluster.cli("fault", "skew", cluster.nodes[0], "3s", "--behind")
        for clients in libraries.values():
            for options in {}, {"context": b""}, None:
                browser, key = Browser(clients, "lww"), new_key()
                browser(1, "put", key, "first")
                browser.token = "" if options is None else browser.token
                browser(0, "put", key, "second", **options or {})
                written.append(key)
    reads = db.get_many(written, level="all", keyspace="lww")
    assert [read.value for read in reads] == [b"second", b"second", b"first"] * 2


def test_beyond_a_cut_calls_are_refused_or_marked_until_it_heals(cluster, libraries, db):
    crossers = [(Browser(clients), new_key()) for clients in libraries.values()]
    with first_node_apart(cluster):
        for browser, key in crossers:
            browser(0, "put", key, "tea", context=b"")
            browser(0, "add", "count" + key)
            assert (browser(0, "get", key), browser.is_marked) == ([b"tea"], False)
        eventually(lambda: cluster.cli("-e", cluster.nodes[1], "status").count("\nUN ") == 2)
        for browser, key in crossers:
            for _ in range(2):
                assert (browser(1, "get", key, or_level="one"), browser.is_marked) == ([], True)
            for call in ("get", key), ("put", key, "no"), ("delete", key), ("add", "count" + key):
                with raises(parley.NotWritten, match="or_level"):
                    browser(1, *call)
            browser(1, "put", key, "jam", or_level="one")
            assert browser.is_marked
            for total in range(1, 9):
                assert browser(1, "add", "count" + key, or_level="one") == total
                assert browser.is_marked and len(browser.held("count" + key)) <= 5
    for browser, key in crossers:
        assert (browser(1, "get", key), browser.is_marked) == ([b"jam", b"tea"], False)
        assert (browser(1, "total", "count" + key), browser.is_marked) == (9, False)


def test_siblings_that_the_session_has_read_are_not_replaced_unasked(clients, db, key):
    browser = Browser(clients)
    for n in range(9):
        browser(n % 3, "put", key, str(n), context=b"")
        assert len(browser.held(key)) <= 4
    assert len(browser(0, "get", key)) == 9
    browser(1, "put", key, "9", context=b"")
    assert len(browser(2, "get", key)) == 10


def test_full_token_forgets_the_least_recently_used_keys(clients):
    browser, keys = Browser(clients), [new_key() * 10 for _ in range(30)]
    for key in keys:
        browser(0, "put", key, "v", context=b"")
        browser(0, "get", keys[0])
    assert re.fullmatch(r"[\w-]{1900,2048}", browser.token, re.ASCII)
    assert browser.held(keys[0]) and browser.held(keys[-1]) and not browser.held(keys[1])
    browser(0, "get", keys[-2], max_size=256)
    assert len(browser.token) <= 256 and browser.held(keys[-2]) and clients[0].last["holds"]


def test_key_that_does_not_fit_into_the_token_is_told(clients, key):
    browser = Browser(clients)
    for node in 0, 1, 2:
        browser(node, "put", key, "v", context=b"")
    browser(0, "put", key, "v", context=b"", max_size=256)
    assert (browser.token, clients[0].last["holds"]) == ("", False)


def test_write_with_the_callers_op_id_replaces_no_context(clients, key):
    browser = Browser(clients)
    first = browser(0, "put", key, "a").context
    second = browser(0, "put", key, "b", context=first, op_id=uuid4()).context
    assert browser.held(key) == [first, second]
    for _ in range(6):
        second = browser(0, "put", key, "c", context=second, op_id=uuid4()).context
        assert len(browser.held(key)) <= 4


def test_any_or_level_is_taken_before_the_key_has_a_context(clients, key):
    assert Browser(clients)(0, "get", key, or_level="quorum") == []
    assert Browser(clients)(0, "get_many", [key, "other"], or_level="quorum") == [[], []]


@pytest.mark.parametrize("rule", RULES)
def test_truncation_drops_only_the_refused_contexts(cluster, clients, db, rule):
    name = db.create_keyspace(new_key(), conflicts=rule).name
    browser = Browser(clients, name)
    old = {key: browser(0, "put", key, "old").context for key in "abcdef"}
    cluster.cli("keyspace", "truncate", name, "--yes")
    eventually(lambda: not any(Browser(clients, name)(node, "get", "a") for node in range(3)))
    assert (browser(1, "get", "a"), browser.has_bad_token, browser.held("a")) == ([], True, [])
    assert browser.is_marked
    assert (browser(1, "get", "a"), browser.is_marked) == ([], False)
    assert (browser(1, "get_many", ["a", "b"]), browser.is_marked) == ([[], []], True)
    browser(1, "put", "c", "new")
    assert browser.is_marked
    browser(1, "update", "d", "new")
    new = browser(1, "put", "e", "new", context=b"").context
    assert browser(2, "get_many", list("cde")) == [[b"new"]] * 3
    assert browser.held("e") == [new]
    with raises(parley.NotWritten, match="bad context"):
        browser(1, "put", "f", "new", context=old["f"])
    with raises(parley.NotWritten, match="bad context"):
        browser(1, "put", "e", "newer", context=old["e"])
    assert browser.held("e") == [new]


@pytest.mark.parametrize("rule", RULES)
def test_context_that_the_cluster_has_not_sealed_changes_no_write(
    clients, keyspaces, db, key, rule
):
    first = db.put(key, "first", keyspace=rule, level="all").context
    tokens = SessionTokens()
    tokens.replace(id_of(rule.encode(), key.encode()), [], first[:17] + b"\2" + b"\x7f" * 12)
    browser = Browser(clients, rule, tokens.token())
    browser(0, "put", key, "second", context=b"", level="all")
    assert browser.has_bad_token
    db.put(key, "third", context=b"", keyspace=rule, level="all")
    expected = [b"third"] if rule == "lww" else [b"first", b"second", b"third"]
    assert browser(1, "get", key) == expected


def test_keyspaces_do_not_share_contexts(db, keyspaces, key):
    session = db.session()
    for name in keyspaces:
        session.put(key, name, keyspace=name)
    assert [session.get(key, keyspace=name).value.decode() for name in RULES] == RULES
    assert not session.has_bad_token


def test_unknown_write_is_held_if_it_has_a_context(cluster, db, key):
    with Proxy(cluster.nodes[0], "break", "lost") as proxy:
        session = parley.Client(proxy.endpoint, learn_ring=False, timeout=TIMEOUT).session()
        with raises(parley.OutcomeUnknown):
            session.add_members(key, "lost")
        assert session.token() == ""
    with parley.Client(cluster.nodes[0], learn_ring=False, timeout=TIMEOUT) as lone:
        session = lone.session()
        with first_node_apart(cluster, "2s"), raises(parley.OutcomeUnknown):
            session.put("slow" + key, "maybe", context=b"", level="all", timeout=1)
    assert session.token()
    assert db.session(session.token()).get("slow" + key, level="one").value == b"maybe"


def test_threads_and_tasks_share_a_session(cluster, db, key):
    session = db.session()
    with ThreadPoolExecutor(12) as pool:
        list(pool.map(lambda _: session.add(key, level="one"), range(48)))

    async def main():
        async with parley.AsyncClient(cluster.nodes, timeout=TIMEOUT) as client:
            shared = client.session(session.token())
            await asyncio.gather(*(shared.add(key, level="one") for _ in range(30)))
            return shared.token()

    token = asyncio.run(main())
    assert 0 < len(SessionTokens.parse(token).of(id_of(b"default", key.encode()))) <= 4
    assert db.session(token).total(key, level="one") == 78


def test_at_least_works_without_a_session(cluster, libraries, key):
    first, second, _ = libraries["Python"]
    with first_node_apart(cluster):
        context = first.put(key, "tea", context=b"", level="one").context
        added = first.apply("set" + key, ["ADDMEMBER", "a"], level="one").receipt.context
        with raises(parley.Unavailable):
            second.get(key, at_least=context, level="one")
        with raises(parley.Unavailable):
            second.put(key, "no", at_least=context, level="any")
        reads = second.get_many([key, "a"], at_least={key: [context]}, level=1, or_level=1)
        assert [(one.is_degraded, one.is_partial) for one in reads] == [
            (True, True),
            (False, False),
        ]
        members = second.members("set" + key, at_least=added, level="one", or_level="one")
        assert members == set() and parley.is_degraded(members)
    members = second.members("set" + key, at_least=[added, b""], level="one")
    assert members == {b"a"} and not parley.is_degraded(members)


def test_wrong_arguments_are_named(db, key):
    context = db.put(key, "v").context
    with raises(parley.InvalidArgument, match="up to 4"):
        db.get(key, at_least=[context] * 5)
    with raises(parley.InvalidArgument, match="bad context"):
        db.get("other", at_least=context)
    with raises(parley.InvalidArgument, match="sets at_least itself"):
        db.session().get(key, at_least=context)
    with raises(parley.InvalidArgument, match="max_size"):
        db.session().token(10)
    with raises(TypeError, match="dict"):
        db.get_many([key], at_least=context)
    with raises(TypeError, match="at_least"):
        db.put_many({key: "w"}, at_least=context)
    with raises(TypeError, match="bytes or str"):
        db.session(7)
