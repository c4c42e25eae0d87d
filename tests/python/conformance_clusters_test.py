"""Every library on clusters that are secured, spread, overloaded, too old or wrong in time."""

import itertools
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

import pytest
from pytest import raises

import parley
from adapters import Library, together
from harness import TIMEOUT, Cluster, HttpProxy, certify, eventually, new_key, secured_cluster

MAX_CONNECTIONS = 64  # to one node, by default


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    # The node must not close a connection whose first request a proxy is holding back.
    flags = ["--set", "serve.max_followers=1", "--set", "serve.first_message_timeout=60s"]
    with Cluster(tmp_path_factory.mktemp("nodes"), 1, flags) as one:
        yield one


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with secured_cluster(tmp_path_factory.mktemp("secured")) as one:
        one.reader = one.add_user("reader", "--read")
        certify(one.folder, "other.test")
        yield one


def test_login_finds_the_other_nodes_over_tls(secured: Cluster, libraries: list[Library]) -> None:
    login = {"password": secured.password, "ca_file": secured.ca}
    clients = {one: one.client(secured.nodes[:1], **login) for one in libraries}

    def work(library: Library) -> None:
        client, key = clients[library], new_key()
        assert [client.increment(key, by=1).number for _ in range(3)] == [1, 2, 3]
        with client.watch(prefix=key) as watch:
            client.put(key + "w", "v", context="")
            eventually(lambda: watch.next().key == (key + "w").encode())

    together((one, partial(work, one)) for one in libraries)
    with secured.failing("kill", secured.nodes[0]):
        together((one, partial(work, one)) for one in libraries)
    for client in clients.values():
        client.close()


def test_wrong_login_or_right_writes_nothing(secured: Cluster, library: Library, key: str) -> None:
    with library.client(secured.nodes, password="plk_" + "0" * 48, ca_file=secured.ca) as client:
        with raises(parley.AccessDenied) as raised:
            client.add(key, by=1)
        assert raised.value.code == "unauthenticated"
    with library.client(secured.nodes, timeout=1) as client, raises(parley.NotWritten):
        client.add(key, by=1)
    with library.client(secured.nodes, password=secured.reader, ca_file=secured.ca) as client:
        with raises(parley.AccessDenied, match="write default"):
            client.put(key, "v", context="")
        assert client.get(key).values == []


def test_missing_password_is_named(secured: Cluster, http_library: Library, key: str) -> None:
    with raises(parley.InvalidArgument):
        http_library.client(secured.nodes, ca_file=secured.ca)
    with (
        http_library.client(secured.nodes) as client,
        raises(parley.AccessDenied, match="PARLEY_PASSWORD_FILE"),
    ):
        client.get(key)


def test_certificate_needs_its_root_and_its_name(
    secured: Cluster, cluster: Cluster, libraries: list[Library]
) -> None:
    own, other = secured.folder / "db.test.pem", secured.folder / "other.test.pem"

    def check(library: Library) -> None:
        connect, key = partial(library.client, password=secured.password), new_key()
        for nodes, root, name in [
            (secured.nodes, own, "other.test"),
            (secured.nodes, other, "db.test"),
            (secured.nodes, None, "db.test"),
            (cluster.nodes, secured.ca, None),  # These nodes speak no TLS.
        ]:
            with (
                connect(nodes, timeout=1, ca_file=root, server_name=name) as client,
                raises(parley.NotWritten),
            ):
                client.add(key, by=1)
        with connect(secured.nodes, ca_file=own, server_name="db.test") as client:
            assert client.add(key, by=1).number == 1

    together((library, partial(check, library)) for library in libraries)


def test_clients_keep_to_their_centre(tmp_path: Path, libraries: list[Library]) -> None:
    cluster = Cluster(tmp_path, 2)
    east, west = cluster.nodes[0], cluster.nodes.pop()

    def centres(library: Library, *endpoints: str, **options: str) -> set[str]:
        with library.client(endpoints, keyspace=keyspace, **options) as client:
            return {client.put(new_key(), "v", context="").dc for _ in range(6)}

    def while_both_serve(library: Library) -> None:
        assert centres(library, west, east) == {"west"}
        assert centres(library, east, west) == {"east"}
        assert centres(library, east, dc="west") == {"west"}

    def local_refusal_is_told(library: Library) -> None:
        with (
            HttpProxy(west, edit=HttpProxy.refusing(key := new_key(), 503, "unavailable")) as proxy,
            library.through(proxy.endpoint, east, keyspace=keyspace, dc="west") as client,
            raises(parley.Unavailable, match="the test refuses it"),
        ):
            client.get(key)

    def without_west(library: Library) -> None:
        with library.client([west, east], keyspace=keyspace) as client:
            assert client.get("k", level="one").dc == "east"
            with raises(parley.NotWritten):
                client.put("k", "v", context="", timeout=2)

    with cluster:
        cluster.add_west([west])
        levels = "--read", "local_quorum", "--write", "local_quorum"
        keyspace = cluster.keyspace("--rf", "east=1,west=1", *levels)
        together((library, partial(while_both_serve, library)) for library in libraries)
        together((one, partial(local_refusal_is_told, one)) for one in libraries if one.is_http)
        cluster.processes[west].kill()
        cluster.processes[west].wait()
        together((library, partial(without_west, library)) for library in libraries)


def test_address_that_leads_to_another_cluster_gets_no_write(
    cluster: Cluster, db: parley.Client, tmp_path: Path, libraries: list[Library]
) -> None:
    keys = {library: [new_key() for _ in range(10)] for library in libraries}

    def write(library: Library) -> None:
        for key in keys[library]:
            clients[library].put(key, "v", context="")

    def is_refused(library: Library) -> None:
        with clients[library] as client:
            # A write on a connection whose end the client has not noticed would be unknown.
            with raises(parley.NotWritten):
                client.get(keys[library][0], timeout=1)
            with raises(parley.NotWritten):
                client.put(keys[library][0], "v", context="", timeout=1)

    with Cluster(tmp_path, 1, ["--advertise", *cluster.nodes, "--peer-port", "7411"]) as named:
        clients = {library: library.client(named.nodes) for library in libraries}
        together((library, partial(write, library)) for library in libraries)
        with named.client(learn_ring=False) as mine:
            assert all(all(mine.get_many(some)) for some in keys.values())
    together((library, partial(is_refused, library)) for library in libraries)
    assert [library for library, some in keys.items() if any(db.get_many(some))] == []


def as_before_0_6(request: bytes) -> bytes:
    """Such a node refuses headers that it does not know."""
    if b"parley-needs" not in request.lower():
        return request
    return HttpProxy.refusal(400, "invalid_argument", "unknown header Parley-Needs", has_time=False)


def test_node_that_is_too_old_is_named_and_passed_over(
    cluster: Cluster, db: parley.Client, http_library: Library, key: str
) -> None:
    with HttpProxy(cluster.nodes[0], edit=as_before_0_6) as old:
        with (
            http_library.through(old.endpoint, timeout=2) as client,
            raises(parley.NotWritten) as refused,
        ):
            client.add(key, by=1)
        assert refused.value.code == "unsupported"
        assert refused.match(old.endpoint) and refused.match(r"0\.6")
        with http_library.through(old.endpoint, *cluster.nodes) as client:
            client.add(key, by=1)
    assert db.total(key) == 1


@pytest.mark.parametrize("direction", [[], ["--behind"]], ids=["behind", "ahead"])
def test_clients_clock_may_be_wrong(
    tmp_path: Path, libraries: list[Library], direction: list[str]
) -> None:
    """The node's clock is moved, which the client cannot tell from a fault of its own."""

    def check(library: Library) -> None:
        with library.client(cluster.nodes) as client:
            key = new_key()
            client.batch(items=[{"key": key, "value": "0"}])
            # A key remembers 256 op-ids, and beyond them goes by the time of the first attempt.
            for _ in range(10):
                for call in [client.start("increment", key, by=1) for _ in range(30)]:
                    call.result()
            assert client.get(key).values == [b"300"]
            lock = client.lock(key=key, ttl=60, wait=0)
            assert lock.is_held().is_held
            lock.release()

    def skew() -> float:
        db.put(key := new_key(), "v", expiry=60)
        return abs(db.get(key).values[0].expires.timestamp() - time.time())

    with Cluster(tmp_path, 1) as cluster, cluster.client() as db:
        cluster.cli("fault", "skew", "all", "1h", *direction)
        eventually(lambda: skew() > 3000)
        together((library, partial(check, library)) for library in libraries)


def test_outcomes_are_true_under_overload(
    cluster: Cluster, db: parley.Client, libraries: list[Library]
) -> None:
    outcomes: dict[tuple[Library, str], str] = {}

    def flood(library: Library) -> None:
        with library.client(cluster.nodes, timeout=1.5, max_in_flight=100) as client:
            eventually(lambda: client.get("connect"))
            calls = {k: client.start("put", k, "v", context="") for k in keys(library)}
            outcomes.update({(library, key): call.outcome() for key, call in calls.items()})

    def keys(library: Library) -> list[str]:
        return [f"flood {library} {n}" for n in range(300)]

    with cluster.faulty("slow-disk", "all", "1s"):
        together((library, partial(flood, library)) for library in libraries)
    for library in libraries:
        reads = zip(keys(library), db.get_many(keys(library)), strict=True)
        found = Counter((outcomes[library, key], read.found) for key, read in reads)
        assert found["ok", False] == found["not_written", True] == 0, (library, found)
        assert found["not_written", False] > 0, (library, found)


def test_call_beyond_max_in_flight_is_refused_at_once(
    cluster: Cluster, library: Library, key: str
) -> None:
    with (
        library.proxy(cluster.nodes[0], "delay", key) as proxy,
        library.through(proxy.endpoint, max_in_flight=1, timeout=600) as client,
    ):
        held = client.start("get", key)
        assert proxy.marked.wait(TIMEOUT)
        with raises(parley.Overloaded):
            client.add("other" + key, by=1)
        proxy.go.set()
        held.result()
        assert client.add("other" + key, by=1).number == 1


def test_lock_is_released_beyond_max_in_flight(
    cluster: Cluster, db: parley.Client, http_library: Library, key: str
) -> None:
    with (
        HttpProxy(cluster.nodes[0], "delay", key) as proxy,
        http_library.through(proxy.endpoint, max_in_flight=1, timeout=600) as client,
    ):
        lock = client.lock(key=(name := new_key()), ttl=600, wait=0)
        held = client.start("get", key)
        assert proxy.marked.wait(TIMEOUT)
        lock.release()
        with db.lock(name, wait=0):
            proxy.go.set()
        held.result()


def test_node_without_room_for_a_watch_is_told(
    cluster: Cluster, db: parley.Client, libraries: list[Library]
) -> None:
    def check(library: Library) -> None:
        with library.client(cluster.nodes, timeout=2) as client, raises(parley.Unavailable):
            client.watch(prefix="k")

    with db.watch("k"):
        together((library, partial(check, library)) for library in libraries)


def test_retries_add_little_to_an_overload(
    cluster: Cluster, http_library: Library, key: str
) -> None:
    overloaded = HttpProxy.refusing(key, 503, "overloaded")
    with (
        HttpProxy(cluster.nodes[0], edit=overloaded) as first,
        HttpProxy(cluster.nodes[0], edit=overloaded) as second,
        http_library.through(first.endpoint, second.endpoint, timeout=2) as client,
    ):
        start, count = time.monotonic(), 400
        eventually(lambda: client.get("connect"))
        for call in [client.start("get", key) for _ in range(count)]:
            with raises(parley.Unavailable):
                call.result()
        # The budget is a hundred retries and a fifth of the calls, and it refills in ten seconds.
        budget = (100 + count / 5) * (1 + (time.monotonic() - start) / 10)
        assert first.count(key) + second.count(key) <= count + budget


def test_first_attempt_stays_open_beside_a_second(
    cluster: Cluster, libraries: list[Library]
) -> None:
    def check(library: Library, key: str) -> None:
        with (
            library.proxy(cluster.nodes[0], "delay", key) as one,
            library.proxy(cluster.nodes[0], "delay", key) as other,
            library.through(one.endpoint, other.endpoint, timeout=12) as client,
        ):
            call = client.start("get", key)
            [first, *_] = eventually(lambda: [p for p in (one, other) if p.marked.is_set()])
            assert one.marked.wait(TIMEOUT) and other.marked.wait(TIMEOUT)
            first.go.set()
            call.result()
            assert first.count(key) == 1

    together((library, partial(check, library, new_key())) for library in libraries)


@pytest.mark.parametrize(("endpoints", "silent"), [(3, 2), (1, 1)])
def test_silent_attempts_leave_time_for_another(
    cluster: Cluster, libraries: list[Library], endpoints: int, silent: int
) -> None:
    """A node may wait for a leader that is silent too, and one endpoint may lead to many nodes."""

    def check(library: Library, key: str) -> None:
        arrivals = itertools.count()

        def edit(request: bytes) -> bytes:
            if HttpProxy.has(request, key.encode()) and next(arrivals) < silent:
                proxies[0].go.wait()
            return request

        with ExitStack() as stack:
            node = cluster.nodes[0]
            proxies = [stack.enter_context(HttpProxy(node, edit=edit)) for _ in range(endpoints)]
            with library.through(*(one.endpoint for one in proxies), timeout=12) as client:
                assert client.increment(key, by=1).number == 1

    together((one, partial(check, one, new_key())) for one in libraries if one.is_http)


def no_nodes() -> bytes:
    """Returns the answer to a greeting that keeps a client with discovery at its endpoints."""
    return HttpProxy.answer(200, {"dc": None, "self": "proxy", "nodes": []}, has_time=True)


def test_slow_put_delays_the_second_attempt_of_the_next(
    cluster: Cluster, libraries: list[Library]
) -> None:
    """A second attempt keeps the first from counting, and may itself come too late."""
    timeout = 12

    def check(library: Library, key: str) -> None:
        arrivals, is_second_sent, is_marked = itertools.count(), threading.Event(), []

        def edit(request: bytes) -> bytes:
            if not request.startswith(b"PUT "):
                return no_nodes()
            is_marked.append(b"parley-retry-age" in request.lower())
            match next(arrivals):
                case 0:
                    is_second_sent.wait(TIMEOUT)
                case 1 | 3:
                    is_second_sent.set()
                    one.go.wait()
            return request

        with (
            HttpProxy(cluster.nodes[0], edit=edit) as one,
            HttpProxy(cluster.nodes[0], edit=edit) as other,
            library.client([one.endpoint, other.endpoint], timeout=timeout) as client,
        ):
            client.put(key, "slow", context="")
            start = time.monotonic()
            client.put(key, "unanswered", context="")
            assert is_marked[:5] == [False, True, True, False, True]
            assert time.monotonic() - start >= 1.5 * timeout / 4  # No load can make it shorter.

    together((one, partial(check, one, new_key())) for one in libraries if one.is_http)


@pytest.mark.parametrize("header", ["Server: nginx", "Via: 1.1 gateway"])
def test_refusal_proves_nothing_of_what_a_proxy_may_have_repeated(
    cluster: Cluster, http_library: Library, header: str
) -> None:
    def edit(request: bytes) -> bytes:
        answer = no_nodes() if b":nodes?" in request else HttpProxy.refusal(status, code)
        return answer.replace(b"\r\n", f"\r\n{header}\r\n".encode(), 1)

    with (
        HttpProxy(cluster.nodes[0], edit=edit) as proxy,
        http_library.client([proxy.endpoint]) as client,
    ):
        for status, code, outcome in (  # noqa: B007
            (409, "sibling_cap", "unknown"),
            (400, "not_found", "unknown"),
            (400, "invalid_argument", "not_written"),
            (403, "permission_denied", "not_written"),
        ):
            assert client.start("put", "k", "v", context="").outcome() == outcome, code
            assert client.start("drop_keyspace", name="none").outcome() == outcome, code
        status, code = 503, "unavailable"
        assert client.start("delete_range", prefix="a/").outcome() == "unknown"
        assert client.start("increment", "k", by=1).outcome() == "not_written"  # It is a POST.
    puts = [one.lower() for one in proxy.sent if one.startswith(b"PUT ")]
    assert puts and all(b"parley-retry-age" in one for one in puts)


def test_slowdown_of_all_nodes_adds_few_requests(
    cluster: Cluster, http_library: Library, key: str
) -> None:
    with (
        HttpProxy(cluster.nodes[0], "delay", key) as first,
        HttpProxy(cluster.nodes[0], "delay", key) as second,
        http_library.through(first.endpoint, second.endpoint) as client,
    ):
        client.get("connect")
        calls = [client.start("get", key, timeout=2) for _ in range(60)]
        assert {call.outcome() for call in calls} == {"not_written"}
        # The budget is ten second attempts, and one for every ten calls.
        assert first.count(key) + second.count(key) <= len(calls) + 10 + len(calls) / 10


def test_forgotten_connections_fail_two_calls_at_most(
    cluster: Cluster, http_library: Library, key: str
) -> None:
    with (
        HttpProxy(cluster.nodes[0], "delay", key) as gateway,
        http_library.through(gateway.endpoint) as client,
    ):
        burst = [client.start("get", key) for _ in range(8)]
        eventually(lambda: gateway.count(key) == len(burst))
        gateway.go.set()
        for call in burst:
            call.result()
        gateway.failure = "silence"  # This holds only for the connections of the burst.
        for _ in range(2):
            with suppress(parley.Unavailable):
                client.get("other", timeout=1)
        client.get("other")


def test_connections_are_bounded(cluster: Cluster, http_library: Library, key: str) -> None:
    with (
        HttpProxy(cluster.nodes[0], "delay", key) as proxy,
        http_library.through(proxy.endpoint, timeout=600) as client,
    ):
        calls = [client.start("get", key) for _ in range(3 * MAX_CONNECTIONS)]
        eventually(lambda: proxy.count(key) >= MAX_CONNECTIONS - 1)
        proxy.go.set()
        for call in calls:
            call.result()
        # The proxy has a listener and two sockets for each connection. A few ask for the nodes.
        assert len(proxy.sockets) // 2 <= MAX_CONNECTIONS + 4
