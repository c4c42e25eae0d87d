"""What the Python client does when nodes fail, beyond conformance_failures_test.py."""

import asyncio
import multiprocessing
import socket
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

import pytest
from pytest import raises

import parley
from failure_table import key_led_by
from harness import TIMEOUT, Proxy, driver_of, eventually, values
from parley import _commands
from parley._core import plan


@pytest.fixture(autouse=True)
def patience(monkeypatch):
    """A busy machine needs long timeouts, and must not take a healthy node for a hung one."""
    monkeypatch.setattr(plan, "PATIENCE_SHARE", 1 / TIMEOUT)
    monkeypatch.setattr(plan, "DIAL_PATIENCE", 10)


def through(*endpoints, **options):
    return parley.Client(endpoints, learn_ring=False, timeout=TIMEOUT, **options)


@pytest.mark.parametrize("call", ["increment", "batch"])
def test_call_ends_before_the_callers_op_id_is_forgotten(cluster, key, monkeypatch, call):
    monkeypatch.setattr(_commands, "MAX_TIMEOUT_WITH_CALLERS_ID", 0.2)
    with Proxy(cluster.nodes[0], "silence", key) as proxy, through(proxy.endpoint) as db:
        db.get("connect")
        send = partial(getattr(db, call), {key: "1"} if call == "batch" else key, timeout=3600)
        # A call whose time is over before it is sent raises Unavailable, and is made again.
        with raises(parley.OutcomeUnknown):
            eventually(lambda: send(op_id=uuid.uuid4()))


@pytest.mark.parametrize(("call", "argument"), [("add", 1), ("expire", 60), ("publish", "v")])
def test_what_cannot_be_repeated_is_unknown_when_its_answer_is_lost(cluster, key, call, argument):
    with (
        Proxy(cluster.nodes[0], "break", key) as proxy,
        through(proxy.endpoint, cluster.nodes[1]) as db,
    ):
        with raises(parley.OutcomeUnknown) as unknown:
            getattr(db, call)(key, argument)
        assert unknown.value.op_id is None and db.total(key) == (call == "add")


def test_unknown_writes_can_be_repeated_with_what_the_error_has(cluster, db, key):
    def unknown(call, *arguments, **options):
        with raises(parley.OutcomeUnknown, match="written=maybe") as raised:
            call(*arguments, **options)
        return raised.value

    db.put(key, "old")
    with Proxy(cluster.nodes[0], "break", "7777777") as proxy, through(proxy.endpoint) as lossy:
        error = unknown(lossy.put, key, "7777777")
        db.put(key, "7777777", op_id=error.op_id, context=error.context)
        db.put(key, "7777777", op_id=error.op_id, context=error.context, retry_age=error.retry_age)
        assert db.get(key, level="all").value == b"7777777"
        error = unknown(lossy.batch, {key: "7777777"})
        db.put(key, "1")
        db.batch({key: "7777777"}, op_id=error.op_id)
        error = unknown(lossy.increment, key, 7777777, op_id=uuid.uuid4())
        assert db.increment(key, 7777777, op_id=error.op_id) == 7777778


@pytest.mark.parametrize("rule", ["siblings", "lww"])
def test_late_attempt_does_not_bring_back_what_was_replaced(cluster, key, rule):
    keyspace = cluster.keyspace("--conflicts", rule)
    with (
        Proxy(cluster.nodes[0], "delay", "first") as proxy,
        through(proxy.endpoint, cluster.nodes[1], keyspace=keyspace) as slow,
        cluster.client(keyspace=keyspace) as db,
    ):
        slow.put(key, "first", context=b"")
        db.put(key, "second")
        proxy.go.set()
        assert proxy.answered.wait(TIMEOUT)
        assert values(db.get(key, level="all")) == [b"second"]


def test_retry_of_a_batch_spares_what_was_written_since(cluster, db, key):
    with (
        Proxy(cluster.nodes[0], "break", key) as first,
        Proxy(cluster.nodes[1], "delay", key) as second,
        through(first.endpoint, second.endpoint) as client,
        ThreadPoolExecutor() as pool,
    ):
        call = pool.submit(client.batch, {key: "first"})
        eventually(lambda: second.marked.is_set() and db.get(key))
        db.put(key, "second")
        second.go.set()
        call.result()
    assert values(db.get(key, level="all")) == [b"second"]


def test_put_is_unknown_if_the_clock_of_its_sender_has_stood_still(cluster, key):
    with through(cluster.nodes[0], keyspace=cluster.keyspace("--conflicts", "lww")) as db:
        db.put(key, "v")
        [connection] = driver_of(db)._connections.values()
        date = connection.clock.date_write
        connection.clock.date_write = lambda now: (date(now) - 10_000) % 2**32
        with raises(parley.OutcomeUnknown, match="stood still") as unknown:
            db.put(key, "w")
        assert unknown.value.op_id is None
        db.put(key, "x")
        assert db.get(key).value == b"x"


@pytest.mark.parametrize("skew", [-86400, 86400])
def test_commands_and_batches_correct_a_wrong_clock(cluster, key, skew):
    with through(cluster.nodes[0]) as db:
        db.get(key)
        for call in (lambda: db.batch({key: "1"}), lambda: db.increment(key)):
            driver_of(db).note_cluster_time((time.time() + skew) * 1000)
            call()
        assert db.get(key).value == b"2"


def test_a_refused_command_keeps_its_time_whatever_other_calls_are_told(cluster, key):
    with through(cluster.nodes[0]) as db:
        db.get(key)
        driver_of(db).cluster_time_ms = lambda: int((time.time() + 86400) * 1000)
        assert db.increment(key) == 1


def test_close_ends_a_write_that_was_sent_as_unknown(cluster, key):
    with Proxy(cluster.nodes[0], "silence", key) as proxy, ThreadPoolExecutor() as pool:
        with through(proxy.endpoint) as db:
            call = pool.submit(db.increment, key, timeout=300)
            assert proxy.marked.wait(TIMEOUT)
        assert isinstance(call.exception(TIMEOUT), parley.OutcomeUnknown)


@pytest.mark.parametrize("failure", ["kill", "freeze"])
def test_streams_and_locks_move_to_another_node(cluster, key, failure):
    with (
        through(*cluster.nodes[:2]) as db,
        through(cluster.nodes[1]) as other,
        db.lock(key, ttl=300) as lock,
    ):
        watch, news = db.watch(key, timeout=1), db.subscribe(key, timeout=1)
        eventually(lambda: watch.poll(0) == news.poll(0) == [])
        with cluster.failing(failure, cluster.nodes[0]):
            other.put(key, "v")
            assert eventually(lambda: watch.poll(0))[0].value == b"v"
            eventually(lambda: [other.publish(key, "v"), news.poll(0)][1])
            assert news.gaps > 0 or news._async._nodes[0].host != cluster.nodes[0]
            lock.renew()


def impatiently(runner, call, timeout):
    with suppress(TimeoutError):
        return runner.run(asyncio.wait_for(call, timeout))


def test_watch_leaves_a_frozen_node_though_its_impatient_reader_cancels(cluster, key):
    db = parley.AsyncClient(cluster.nodes, learn_ring=False, timeout=1)
    with asyncio.Runner() as runner:
        watch = db.watch(key)
        eventually(lambda: runner.run(watch.poll(0)) == [])
        frozen = watch._nodes[-1].host
        with cluster.failing("freeze", frozen), through(*{*cluster.nodes} - {frozen}) as other:
            other.put(key, "v")
            assert eventually(lambda: impatiently(runner, anext(watch), 0.1)).value == b"v"
        runner.run(db.close())


def test_calls_leave_a_silent_node_though_their_impatient_caller_cancels(cluster, key):
    with Proxy(cluster.nodes[0], "silence", key) as proxy, asyncio.Runner() as runner:
        db = parley.AsyncClient([proxy.endpoint, cluster.nodes[1]], learn_ring=False, timeout=300)
        eventually(lambda: impatiently(runner, db.get(key), 0.5) is not None)
        runner.run(db.close())


def test_child_knows_the_nodes_that_its_parent_has_found(cluster):
    with parley.Client(cluster.nodes[0], timeout=TIMEOUT) as db:
        key = key_led_by(cluster.nodes[0], db)
        with cluster.failing("kill", cluster.nodes[0]):
            child = multiprocessing.get_context("fork").Process(target=db.put, args=(key, "v"))
            child.start()
            child.join()
        assert db.get(key).value == b"v"


def test_without_a_quorum_nothing_is_written_and_lower_levels_work(cluster, db, key):
    with cluster.failing("kill", *cluster.nodes[1:]):
        eventually(lambda: cluster.cli("-e", cluster.nodes[0], "status").count("\nDN ") == 2)
        for call in (db.get, db.delete, db.increment, lambda k: db.put(k, "no", context=b"")):
            with raises(parley.Unavailable):
                call(key)
        assert "hinted" in {r.state for r in db.put(key, "v", level="one").replicas}
        assert db.get(key, or_level="one").is_degraded
    assert values(db.get(key, level="all")) == [b"v"]


def test_nothing_is_sent_to_what_does_not_answer_as_a_node(cluster, key, monkeypatch):
    monkeypatch.setattr(plan, "DIAL_PATIENCE", 0.05)
    node = cluster.nodes[0]
    with socket.create_server((node, 0)) as silent, socket.socket() as closed:
        closed.bind((node, 0))
        wrong = [
            f"{node}:{port}"
            for port in (silent.getsockname()[1], closed.getsockname()[1], 7401, 7404)
        ]
        with through(*wrong) as db, raises(parley.Unavailable, match="written=no"):
            db.add(key, timeout=0.5)
        with through(*wrong, node) as db:
            assert db.add(key) == 1
