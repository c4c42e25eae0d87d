"""Every library meets the failures of its node. They do so together, which makes each one cheap."""

import re
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from functools import partial
from itertools import product

import pytest
from pytest import raises

import parley
from adapters import Handle, Library, OtherError, together
from failure_table import REQUESTS, key_led_by, prepare_cases
from harness import FAILURES, TIMEOUT, Cluster, HttpProxy, Proxy, eventually, new_key, values

# A library waits a quarter of its timeout for a silent node.
SHORT_TIMEOUT = 10
ROWS = [f"row/{n}".encode() for n in range(10, 20)]


@pytest.fixture(scope="module")
def sorted_keyspace(cluster: Cluster) -> str:
    name = cluster.keyspace("--separator", "/")
    with cluster.client(keyspace=name) as db:
        db.put_many(dict.fromkeys(ROWS, "v"), level="all")
    return name


def first_through(library: Library, proxy: Proxy, *others: str, **options: object) -> Handle:
    """Returns a client that asks the proxy first, however slow its first connection was."""
    client = library.through(proxy.endpoint, *others, **{"timeout": SHORT_TIMEOUT} | options)

    def is_asked() -> bool:
        client.get(probe := new_key(), level="one")
        return proxy.count(probe) > 0

    eventually(is_asked)
    return client


def until_met(scenario: Callable[..., bool], *arguments: object) -> None:
    """Runs a scenario again while it says that its write has not met the proxy.

    Python and C++ pass over a node that takes 200 ms to tell its clock, as on a busy machine.
    """
    assert any(scenario(*arguments) for _ in range(5)), "no write has met the proxy"


# Each of these scenarios runs up to its `yield` before the victim fails, and the rest afterwards.
def watch_goes_on(library: Library, victim: str, other: str, db: parley.Client) -> Iterator[None]:
    prefix, seen = new_key(), set()

    def has_seen(*ends: str) -> bool:
        seen.add(watch.next().key)
        return seen >= {(prefix + end).encode() for end in ends}

    with library.through(victim, other, timeout=SHORT_TIMEOUT / 2) as client:
        watch = eventually(lambda: client.watch(prefix=prefix))
        db.put(prefix + "a", "v", level="all")
        eventually(lambda: has_seen("a"))
        yield
        db.put(prefix + "b", "v")
        db.put(prefix + "c", "v")
        eventually(lambda: has_seen("b", "c"))
        watch.close()


def lock_stays_held(library: Library, victim: str, other: str, db: parley.Client) -> Iterator[None]:
    name = new_key()
    with library.through(victim, other, timeout=SHORT_TIMEOUT) as client:
        lock = client.lock(key=name, ttl=300, wait=0)
        yield
        with raises(parley.ConditionFailed):
            db.lock(name).acquire(wait=0)
        assert lock.is_held().is_held
        lock.release()
        with db.lock(name, wait=0) as later:
            assert later.token > lock.answer.number


def range_is_whole(library: Library, victim: str, other: str, keyspace: str) -> Iterator[None]:
    with library.through(victim, other, timeout=SHORT_TIMEOUT, keyspace=keyspace) as client:
        client.get(ROWS[0])
        yield
        assert [row.key for row in client.range(prefix="row/", page_size=3).rows] == ROWS


def send_all(sends: list[Callable[[], object]]) -> None:
    for send in sends:
        send()


@pytest.mark.parametrize("failure", FAILURES)
def test_calls_outlive_the_only_node_that_the_client_was_given(
    cluster: Cluster, db: parley.Client, libraries: list[Library], failure: str
) -> None:
    victim = cluster.nodes[FAILURES.index(failure) % 3]
    with ExitStack() as stack:
        cases = prepare_cases(stack, cluster, victim, libraries, SHORT_TIMEOUT)
        with cluster.failing(failure, victim):
            together((case[:2], partial(send_all, case.sends)) for case in cases)
    for case in cases:
        for read in db.get_many(case.keys, level="all"):
            assert values(read) == REQUESTS[case.request][1], case[:2]


@pytest.mark.parametrize("failure", ["kill", "freeze"])
def test_counts_are_exact_when_their_leader_fails_amid_calls(
    cluster: Cluster, db: parley.Client, libraries: list[Library], failure: str
) -> None:
    """Unlike in the table, calls are under way when the node fails."""
    victim, stop = cluster.nodes[1], threading.Event()
    keys = {caller: key_led_by(victim, db) for caller in product(libraries, range(4))}
    counts = dict.fromkeys(keys, 0)

    def count(caller: tuple[Library, int]) -> None:
        while not stop.is_set():
            assert clients[caller[0]].increment(keys[caller], by=1).number == counts[caller] + 1
            counts[caller] += 1

    def goes_on() -> None:
        goals = {caller: done + 3 for caller, done in counts.items()}
        eventually(lambda: all(counts[c] >= goals[c] or running[c].done() for c in keys))

    with ExitStack() as stack:
        clients = {
            one: stack.enter_context(one.client(cluster.nodes, SHORT_TIMEOUT)) for one in libraries
        }
        pool = stack.enter_context(ThreadPoolExecutor(len(keys)))
        stack.callback(stop.set)
        running = {caller: pool.submit(count, caller) for caller in keys}
        goes_on()
        with cluster.failing(failure, victim):
            goes_on()
            stop.set()
            together((caller, one.result) for caller, one in running.items())
    assert [int(read.value) for read in db.get_many(keys.values())] == [*counts.values()]


@pytest.mark.parametrize("failure", ["kill", "freeze"])
def test_watches_locks_and_ranges_outlive_their_node(
    cluster: Cluster, libraries: list[Library], sorted_keyspace: str, failure: str
) -> None:
    victim, other, third = cluster.nodes
    with parley.Client(third, learn_ring=False, timeout=TIMEOUT) as db:
        scenarios = {watch_goes_on: db, lock_stays_held: db, range_is_whole: sorted_keyspace}
        steps = [
            ((library, one.__name__), partial(next, one(library, victim, other, argument), None))
            for library, (one, argument) in product(libraries, scenarios.items())
        ]
        together(steps)
        with cluster.failing(failure, victim):
            together(steps)


@pytest.mark.parametrize("failure", ["break", "silence"])
def test_requests_apply_once_when_their_answer_is_lost(
    cluster: Cluster, db: parley.Client, libraries: list[Library], failure: str
) -> None:
    def check(library: Library, request: str) -> bool:
        key, (send, expected) = new_key(), REQUESTS[request]
        with library.through(cluster.nodes[2]) as direct:
            seen = direct.put(key, "1", context="", level="all")
        with (
            library.proxy(cluster.nodes[0], failure, key) as proxy,
            first_through(library, proxy, cluster.nodes[1]) as client,
        ):
            send(client, key, seen)
            is_met = proxy.marked.is_set() and proxy.answered.wait(TIMEOUT)
        assert values(db.get(key, level="all")) == expected
        return is_met

    together((case, partial(until_met, check, *case)) for case in product(libraries, REQUESTS))


def test_refusal_that_holds_for_all_attempts_settles_a_lost_one(
    cluster: Cluster, db: parley.Client, library: Library
) -> None:
    for expected, send in [
        (parley.ConditionFailed, lambda client, key: client.put_if(key, "v", absent=True)),
        (parley.InvalidArgument, lambda client, key: client.increment(key, by=1)),
    ]:
        db.put(key := new_key(), "text", level="all")
        with (
            library.proxy(cluster.nodes[0], "break", key) as proxy,
            first_through(library, proxy, cluster.nodes[1]) as client,
        ):
            with raises(expected):
                send(client, key)
            assert proxy.answered.is_set()


def test_range_goes_on_at_the_page_whose_answer_is_lost(
    cluster: Cluster, library: Library, sorted_keyspace: str
) -> None:
    with (
        library.proxy(cluster.nodes[0], "break", ROWS[5].decode()) as proxy,
        first_through(library, proxy, cluster.nodes[1], keyspace=sorted_keyspace) as client,
    ):
        assert [row.key for row in client.range(prefix="row/", page_size=3).rows] == ROWS
        assert proxy.marked.is_set()


def without_marks(request: bytes) -> bytes:
    return re.sub(rb"(?im)^parley-retry-age:.*\n", b"", request)


WRITES: dict[str, Callable[[Handle, str, str], object]] = {
    "blind put": lambda db, key, value: db.put(key, value, context="", level="one"),
    "replacing put": lambda db, key, value: db.put(key, value, replace=True, level="one"),
    "update": lambda db, key, value: db.update(key, value, level="one"),
    "put_many": lambda db, key, value: db.put_many(
        items=[{"key": key, "value": value, "context": ""}], level="one"
    ),
}


def test_write_that_is_retried_beyond_a_cut_stays_deleted(
    cluster: Cluster, libraries: list[Library]
) -> None:
    """With the marks of its retries filtered out, each library on HTTP has to fail this."""
    alone, second, third = cluster.nodes
    cases = list(product(libraries, WRITES, ["marked"]))
    unmarked = [(library, "blind put", "unmarked") for library in libraries if library.is_http]
    keys = {case: new_key() for case in cases + unmarked}

    def write_and_delete(library: Library, write: str, marks: str) -> bool:
        key, value = keys[library, write, marks], new_key()
        edit = {} if marks == "marked" else {"edit": without_marks}
        with (
            library.proxy(alone, "break", value, **edit) as cut_off,
            HttpProxy(second, edit=without_marks) as stripping,
        ):
            other = second if marks == "marked" else stripping.endpoint
            with first_through(library, cut_off, other, timeout=TIMEOUT) as client:
                WRITES[write](client, key, value)
        assert db.get(key).value == value.encode()
        db.delete(key)
        return cut_off.answered.is_set()

    with parley.Client(second, learn_ring=False, timeout=TIMEOUT) as db:
        with cluster.faulty("partition", alone, "/", f"{second},{third}"):
            cluster.wait_for_down(alone, 2)
            cluster.wait_for_down(second, 1)
            together((case, partial(until_met, write_and_delete, *case)) for case in keys)
        reads = eventually(lambda: db.get_many(keys.values(), level="all"))
    assert [case for case, read in zip(keys, reads, strict=True) if read.values] == unmarked


def test_unknown_put_can_be_repeated_under_its_op_id(
    cluster: Cluster, db: parley.Client, library: Library, key: str
) -> None:
    value = new_key()
    with (
        library.proxy(cluster.nodes[0], "break", value) as proxy,
        first_through(library, proxy) as lossy,
        library.client(cluster.nodes) as client,
    ):
        # The C++ library does not tell the op-ids that it draws, so its caller brings one.
        own = {"op_id": parley.new_batch_id(), "context": ""} if library.name == "cpp" else {}
        with raises(parley.OutcomeUnknown) as unknown:
            lossy.put(key, value, timeout=2, **own)
        again = own or {"op_id": unknown.value.op_id, "context": unknown.value.context or ""}
        client.put(key, value, retry_age=2, **again)
    assert values(db.get(key, level="all")) == [value.encode()]


@pytest.mark.parametrize("call", ["add", "expire", "delete_range"])
def test_what_cannot_be_repeated_is_unknown_when_its_answer_is_lost(
    cluster: Cluster, library: Library, sorted_keyspace: str, key: str, call: str
) -> None:
    fields = {
        "add": {"key": key + "/", "by": 1},
        "expire": {"key": key + "/", "expiry": 60},
        "delete_range": {"prefix": key + "/"},
    }
    with (
        library.proxy(cluster.nodes[0], "break", key) as proxy,
        library.proxy(cluster.nodes[1]) as other,
        first_through(library, proxy, other.endpoint, keyspace=sorted_keyspace) as client,
    ):
        with raises(parley.OutcomeUnknown):
            getattr(client, call)(**fields[call])
        assert other.count(key) == 0


def test_attempts_tell_their_timeout_and_after_an_open_one_their_age(
    cluster: Cluster, http_library: Library, key: str
) -> None:
    def part(proxy: Proxy, pattern: bytes) -> bytes | None:
        [request] = [one for one in proxy.sent if proxy.has(one, key.encode())]
        return (found := re.search(pattern, request)) and found[1]

    def header(proxy: Proxy, name: bytes) -> bytes | None:
        return part(proxy, rb"(?im)^parley-%s: *(\S+)" % name)

    node, refusal = cluster.nodes[0], HttpProxy.refusing(key, 503, "not_ready")
    with (
        HttpProxy(node, edit=refusal) as refusing,
        HttpProxy(node, "break", key) as lossy,
        HttpProxy(node) as serving,
        http_library.through(refusing.endpoint, lossy.endpoint, serving.endpoint) as client,
    ):
        start = time.monotonic()
        assert client.increment(key, by=1).number == 1
    assert header(refusing, b"retry-age") is header(lossy, b"retry-age") is None
    assert 0 <= int(header(serving, b"retry-age")) <= (time.monotonic() - start) * 1000 + 1
    for name in b"op-id", b"first-sent":
        assert header(lossy, name) == header(serving, name) is not None
    # A node that thaws goes by the timeout. Each attempt has all that is left of it.
    first, second = (int(part(one, rb"[?&]timeout=(\d+)ms")) for one in (refusing, lossy))
    assert TIMEOUT * 1000 / 2 < second <= first <= TIMEOUT * 1000


def test_refusal_of_a_retry_leaves_the_outcome_unknown(
    cluster: Cluster, http_library: Library, key: str
) -> None:
    for status, code in (503, "unavailable"), (400, "invalid_argument"), (403, "permission_denied"):
        with (
            HttpProxy(cluster.nodes[0], "break", key) as first,
            HttpProxy(cluster.nodes[1], edit=HttpProxy.refusing(key, status, code)) as second,
            first_through(http_library, first, second.endpoint) as client,
        ):
            with raises(parley.OutcomeUnknown):
                client.increment(key, by=1, timeout=1.5)
            assert second.count(key) > 0


@pytest.mark.parametrize("status", [200, 502, 503])
def test_answer_that_is_not_a_nodes_settles_nothing(
    cluster: Cluster, http_library: Library, key: str, status: int
) -> None:
    def edit(request: bytes) -> bytes:
        return HttpProxy.answer(status, {}) if HttpProxy.has(request, key.encode()) else request

    with (
        HttpProxy(cluster.nodes[0], edit=edit) as proxy,
        first_through(http_library, proxy) as client,
    ):
        with raises(parley.OutcomeUnknown):
            client.add(key, by=1)
        with raises(parley.OutcomeUnknown):
            client.put(key, "v", context="", timeout=1.5)
        with raises(parley.NotWritten):
            client.get(key)


def test_cancelled_write_is_not_reported_as_unwritten(
    cluster: Cluster, db: parley.Client, libraries: list[Library]
) -> None:
    def check(library: Library, call: str, expected: type[Exception]) -> None:
        with (
            library.proxy(cluster.nodes[0], "silence", key := new_key()) as proxy,
            first_through(library, proxy, timeout=600) as client,
        ):
            running = client.start(call, key, **{"by": 1} if call == "increment" else {})
            assert proxy.answered.wait(TIMEOUT)
            running.cancel()
            if library.is_http:
                with raises(expected) as raised:
                    running.result()
                assert raised.value.code == "cancelled"
                client.get(new_key())
            else:
                with raises(OtherError, match="CancelledError"):
                    running.result()
        assert db.get(key).value == (b"1" if call == "increment" else None)

    calls = {"increment": parley.OutcomeUnknown, "get": parley.NotWritten}
    together(
        ((library, call), partial(check, library, call, expected))
        for library, (call, expected) in product(libraries, calls.items())
        if library.name != "cpp"  # Its calls cannot be cancelled.
    )


def test_close_ends_calls_and_leaves_no_connection(cluster: Cluster, http_library: Library) -> None:
    with HttpProxy(cluster.nodes[0], "silence", key := new_key()) as proxy:
        client = first_through(http_library, proxy, timeout=600)
        together((n, partial(client.get, new_key())) for n in range(8))
        client.lock(key=new_key(), ttl=600, wait=0)
        watching = client.watch(prefix=new_key()).start("next")
        write = client.start("increment", key, by=1)
        assert proxy.answered.wait(TIMEOUT)
        client.close()
        assert write.outcome() == "unknown"
        with suppress(parley.Error, OtherError):
            watching.result()
        with raises(parley.NotWritten) as raised:
            client.get(key)
        assert raised.value.code == "closed"
        client.close()
        eventually(lambda: not proxy.clients)


def test_without_a_quorum_nothing_is_written_and_lower_levels_work(
    cluster: Cluster, db: parley.Client, libraries: list[Library]
) -> None:
    keys = {library: new_key() for library in libraries}

    def check(library: Library, key: str) -> None:
        with library.client(cluster.nodes, timeout=SHORT_TIMEOUT / 2) as client:
            refused = [
                client.start("get", key),
                client.start("delete", key),
                client.start("increment", key, by=1),
                client.start("put", key, "no", context=""),
                client.start("batch", items=[{"key": key, "value": "no"}]),
            ]
            for call in refused:
                with raises(parley.Unavailable):
                    call.result()
            assert "hinted" in client.put(key, "v", context="", level="one").replicas
            assert client.get(key, or_level="one").is_degraded

    with cluster.failing("kill", *cluster.nodes[1:]):
        cluster.wait_for_down(cluster.nodes[0], 2)
        together((library, partial(check, library, key)) for library, key in keys.items())
    for read in db.get_many(keys.values(), level="all"):
        assert values(read) == [b"v"]


def test_delete_at_any_is_refused_if_no_replica_can_be_read(
    cluster: Cluster, libraries: list[Library]
) -> None:
    keyspace, (victim, other, _) = cluster.keyspace("--rf", "1"), cluster.nodes

    def check(library: Library) -> None:
        with library.client([other], keyspace=keyspace, timeout=SHORT_TIMEOUT / 2) as client:
            with raises(parley.NotWritten, match="read before"):
                client.delete(keys[library], level="any")
            client.put(keys[library], "new", level="any", replace=True)

    with cluster.client(keyspace=keyspace) as db:
        led = (k for k in iter(new_key, None) if db.put(k, "old").replicas[0].address == victim)
        keys = dict(zip([*libraries, "cli"], led, strict=False))
    with cluster.failing("kill", victim):
        with raises(ChildProcessError, match="exit 4"):
            cluster.cli("-e", other, "del", keys["cli"], "-k", keyspace, "-c", "any")
        together((library, partial(check, library)) for library in libraries)


def test_lock_renews_itself_and_knows_when_it_is_lost(
    cluster: Cluster, db: parley.Client, libraries: list[Library]
) -> None:
    def check(library: Library) -> None:
        name = new_key()
        with library.proxy(cluster.nodes[0]) as proxy:
            client = first_through(library, proxy)
            lock = client.lock(key=name, ttl=4, wait=0)
            with raises(parley.ConditionFailed):
                db.lock(name).acquire(wait=5)
            assert lock.is_held().is_held
        with client, db.lock(name, wait=TIMEOUT):
            assert not lock.is_held().is_held

    together((library, partial(check, library)) for library in libraries)


def test_session_reads_its_write_through_a_stale_node(
    cluster: Cluster, libraries: list[Library]
) -> None:
    """Each library continues the session that the one before it has begun."""
    alone, second, third = cluster.nodes
    keys = {library: new_key() for library in libraries}
    sessions = {}

    def beyond_the_cut(writer: Library, reader: Library) -> None:
        key = keys[reader]
        first = stack.enter_context(writer.through(alone)).session()
        first.put(key, "tea", context="", level="one")
        client = stack.enter_context(reader.through(second, timeout=SHORT_TIMEOUT / 2))
        session = sessions[reader] = client.session(token=first.token().token)
        assert client.get(key, level="one").values == []
        with raises(parley.Unavailable):
            session.get(key, level="one")
        with raises(parley.Unavailable):
            session.delete(key, level="one")
        assert session.get(key, level="one", or_level="one").is_degraded

    with ExitStack() as stack:
        with cluster.faulty("partition", alone, "/", f"{second},{third}"):
            cluster.wait_for_down(second, 1)
            pairs = zip(libraries[-1:] + libraries[:-1], libraries, strict=True)
            together((pair, partial(beyond_the_cut, *pair)) for pair in pairs)
        for library, session in sessions.items():
            read = session.get(keys[library], level="one")
            assert (read.values, read.is_degraded) == ([b"tea"], False), library
