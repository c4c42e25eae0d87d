"""Each call on a healthy cluster, from threads, tasks and child processes, and the manual."""

import asyncio
import queue
import signal
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
from pytest import raises

import parley
from harness import ROOT, TIMEOUT, check_page, eventually, router_of, run, run_python, values
from parley import NEVER, Delete, Put, Touch, _thread


def test_put_returns_a_receipt_and_get_any_bytes(db, cluster):
    key, value = bytes(range(256)), bytes(range(256)) * 4096
    assert not db.get(key)
    receipt = db.put(key, value, level="all", trace=True)
    assert {r.address: r.state for r in receipt.replicas} == dict.fromkeys(cluster.nodes, "durable")
    assert (receipt.level, receipt.required) == ("all", 3) and receipt.trace
    read = db.get(key, level=2, background=True)
    assert (read.value, read.version, read.required) == (value, receipt.version, 2)
    receipt = db.put(key, "", context=receipt.context, durability="memory")
    assert "memory" in {r.state for r in receipt.replicas}
    eventually(lambda: db.get(key, level="serial").value == b"")  # once it is on disk


def test_writes_replace_what_the_manual_says(db, key):
    db.put(key, "old")
    first = db.put(key, "a")
    db.put(key, "b", context=b"")
    db.delete(key, context=b"")
    assert values(db.get(key)) == [b"a", b"b"]
    for call in (lambda: db.put(key, "c"), lambda: db.get(key).value):
        with raises(parley.Conflict, match="written=no"):
            call()
    db.put(key, "c", context=first.context)
    assert values(db.get(key)) == [b"b", b"c"]
    db.put(key, "d", replace=True)
    db.put(key, "e", context=b"")
    assert values(db.get(key)) == [b"d", b"e"]
    db.delete(key)
    assert not db.get(key)


def test_update_spares_a_concurrent_write_and_merges_it_next(db, key):
    db.update(key, lambda _: db.put(key, "b") and "a")
    with raises(ZeroDivisionError):
        db.update(key, lambda _: 1 / 0)
    db.update(key, lambda both: b"".join(sorted(both)))
    with raises(parley.InvalidArgument, match="returned None"):
        db.update(key, lambda _: None)
    assert db.get(key).value == b"ab"
    db.update(key, lambda _: parley.Delete)
    assert not db.get(key)


def test_expiry_has_all_forms_and_overrides_the_keyspace(cluster):
    with cluster.client(keyspace=cluster.keyspace("--ttl", "1h", "--conflicts", "lww")) as db:

        def hours(keys):
            return [(ttl := r.values[0].ttl) and round(ttl / 3600) for r in db.get_many([*keys])]

        forms = [None, 7200, timedelta(hours=3), datetime.now(UTC) + timedelta(hours=4), NEVER]
        for expiry, expected in zip(forms, [1, 2, 3, 4, None], strict=True):
            db.put_many(map(Delete, "abcdefg"))
            db.put("a", "v", expiry=expiry)
            db.put_if("b", "v", absent=True, expiry=expiry)
            db.increment("c", expiry=expiry)
            db.batch([Put("d", "v", expiry=expiry)])
            db.update("e", lambda _: "v", expiry=expiry)
            db.put_many([Put("f", "v", expiry=expiry), Put("g", "v")])
            assert hours("abcdefg") == [expected] * 6 + [1]
        assert db.expire("a", 7200).found and not db.expire("absent", 1).found
        db.batch([Touch("g", NEVER)])
        assert hours("ag") == [2, None]


def test_conditions_fail_with_the_values(db, key):
    version = db.put_if(key, "a", absent=True, fence=5).version
    for condition in ({"absent": True}, {"fence": 4}):
        with raises(parley.ConditionFailed) as failed:
            db.put_if(key, "b", **condition)
        assert values(failed.value) == [b"a"]
    newer = db.put_if(key, "b", version=version).version
    with raises(parley.ConditionFailed):
        db.delete_if(key, version=version)
    with raises(parley.InvalidArgument, match="integer"):
        db.increment(key)
    db.delete_if(key, version=newer)
    op_id = uuid.uuid4()
    assert [db.increment(key, 0), *(db.increment(key, -2, op_id=op_id) for _ in "12")] == [
        0,
        -2,
        -2,
    ]
    first, second = db.ids(10, key), db.ids(1, key)
    assert len(first) == 10 and first[-1] < second[0]


def test_commands_reply_with_python_values(db, key):
    *replies, error = db.apply(
        key, ["HSET", "n", 1.5], ["TYPE"], ["HGETALL"], ["HMGET", "n", "m"], ["INCR"]
    ).replies
    assert replies == [1, "hash", {b"n": b"1.5"}, [b"1.5", None]]
    assert error.message.startswith("WRONGTYPE")
    [stored] = db.get(key).values
    db.put(key + "copy", stored.data, type=stored.type)
    assert db.query(key + "copy", ["HLEN"]).replies == [1]
    with raises(parley.InvalidArgument):
        db.update(key, b"".join)


def test_crdts_count_and_collect(db, key):
    assert [db.total(key), db.add(key, 5, level="all"), db.add(key, -2), db.total(key)] == [
        0,
        5,
        3,
        3,
    ]
    key += "set"
    assert db.members(key) == set()
    assert [db.add_members(key, "a", "b", level="all"), db.remove_members(key, "a", "c")] == [2, 1]
    assert db.members(key) == {b"b"}


def test_batch_spans_keyspaces_and_is_written_once(db, cluster, key):
    other, op_id = cluster.keyspace(), parley.new_batch_id()
    for expected in (None, b"v"):
        db.put(key, "v")
        db.batch([Delete(key), Put(key, "moved", keyspace=other)], op_id=op_id)
        assert (db.get(key).value, db.get(key, keyspace=other).value) == (expected, b"moved")


@pytest.mark.parametrize(("count", "size"), [(0, 0), (1500, 1), (10, 1 << 20)])
def test_bulk_calls_and_scans_exceed_one_message(cluster, key, count, size):
    items = {f"{key}{n}".encode(): bytes([n % 256]) * size for n in range(count)}
    with cluster.client(learn_ring=size == 1, timeout=120) as db:
        receipts = db.put_many(items)
        reads = db.get_many(items)
        assert [read.version for read in reads] == [receipt.version for receipt in receipts]
        assert sorted((r.key, r.value) for r in db.scan(key, page_size=400)) == sorted(
            items.items()
        )
        rows = list(db.scan(pattern=key + "?", wants="keys"))
        assert [row.values for row in rows] == [()] * min(count, 10)
        db.put_many(map(Delete, items))
        assert list(db.scan(key)) == []


def test_bulk_error_has_the_result_of_each_item(db, key):
    db.put_many(Put(key, value, context=db.get(key).context) for value in "ab")
    with raises(parley.BulkError, match=r"2 of 3.*written=maybe") as failed:
        db.put_many({key: "c", key + "1": "v", key + "2": bytes(2 << 20)})
    kinds = [parley.Conflict, parley.Receipt, parley.InvalidArgument]
    assert [type(one) for one in failed.value.results] == kinds
    with raises(parley.BulkError, match="not_found, written=no"):
        db.put_many({key: "v"}, keyspace="absent")


def test_bulk_item_that_outgrows_a_message_by_its_context_fails_alone(db, key):
    db.put(key, "old")
    with raises(parley.BulkError) as failed:
        db.put_many({key + "1": "v", key: bytes((7 << 20) - 3 * 32 - len(key))})
    assert [type(one) for one in failed.value.results] == [parley.Receipt, parley.InvalidArgument]


@pytest.mark.parametrize(("call", "item"), [("get_many", "k"), ("put_many", Put("k", "v"))])
def test_bulk_calls_let_other_tasks_run_while_they_check_their_items(cluster, call, item):
    async def main():
        other = asyncio.create_task(asyncio.sleep(0))
        with raises(TypeError):
            await getattr(parley.AsyncClient(cluster.nodes), call)([item] * 5000 + [None])
        assert other.done()

    asyncio.run(main())


@pytest.mark.parametrize(
    "call",
    [
        lambda db, key: db.put("", "v"),
        lambda db, key: db.put(key, 5),
        lambda db, key: db.put(key, None),
        lambda db, key: db.put(key, bytes(9 << 20)),
        lambda db, key: db.put(key, "v", context=b"wrong"),
        lambda db, key: db.put(key, "v", op_id=uuid.uuid4()),
        lambda db, key: db.put(key, "v", level="most"),
        lambda db, key: db.put(key, "v", level=4),
        lambda db, key: db.put(key, "v", levle="all"),
        lambda db, key: db.put(key, "v", expiry=0),
        lambda db, key: db.put(key, "v", timeout=float("nan")),
        lambda db, key: db.put_if(key, "v", version=None),
        lambda db, key: db.put_many([Put(key, "v"), Put(key, "v", keyspace="other")]),
        lambda db, key: db.batch([Put(key, "v", context=b"")]),
        lambda db, key: db.batch([Put(key, "v"), Delete(key)]),
        lambda db, key: db.batch([(key, "v")]),
        lambda db, key: db.get_many(key),
        lambda db, key: db.apply(key, "INCR"),
        lambda db, key: db.query(key, ["INCR"]),
        lambda db, key: db.watch(position="wrong").open(),
    ],
)
def test_wrong_arguments_write_nothing(db, key, call):
    with raises((parley.InvalidArgument, TypeError)):
        call(db, key)
    assert not db.get(key)


def test_client_finds_the_replicas_that_the_nodes_name(cluster):
    keyspace = cluster.keyspace("--rf", "2")
    with parley.Client(cluster.nodes[0], keyspace=keyspace, timeout=TIMEOUT) as db:
        for key in (b"%d" % n for n in range(30)):
            named = [replica.address for replica in db.put(key, "v").replicas]
            assert [node.host for node in router_of(db).replicas(keyspace, key)] == named


def test_lock_excludes_threads_that_share_a_client(db, key):
    def count(_):
        with db.lock(key, ttl=300) as lock:
            db.put_if(key, str(int(db.get(key).value or 0) + 1), fence=lock.token)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(count, range(12)))
    assert db.get(key).value == b"12"
    with db.lock(key, holder="ann") as lock:
        with raises(parley.ConditionFailed, match="ann/"):
            db.lock(key).acquire(wait=0)
        with raises(RuntimeError):
            lock.acquire()
    assert not lock.is_held and lock.token < lock.acquire()
    lock.release()


def test_lock_renews_itself_and_reports_its_loss(db, key):
    lost = queue.Queue()
    with raises(parley.LockLost), db.lock(key, ttl=300, on_lost=lost.put) as lock:
        lease = lock._async._tenure.lease
        before, lease.renew_at = lease.remaining(0), 0
        eventually(lambda: lease.remaining(0) > before)
        db.apply("lock:" + key, ["UNLOCK", lock.token])
        lease.renew_at = 0
        assert key in str(lost.get(timeout=TIMEOUT)) and not lock.is_held
    with raises(parley.LockLost), db.lock(key, ttl=0.5, auto_renew=False) as lock:
        eventually(lambda: not lock.is_held)


def test_on_lost_may_be_a_coroutine_only_with_asyncio(db, cluster, key):
    async def main():
        async with parley.AsyncClient(cluster.nodes, timeout=TIMEOUT) as client:
            await client.lock(key, ttl=0.5, auto_renew=False, on_lost=lost.put).acquire()
            assert key in str(await asyncio.wait_for(lost.get(), TIMEOUT))

    lost = asyncio.Queue()
    asyncio.run(main())
    with raises(TypeError):
        db.lock(key, on_lost=lost.put)


def interrupt(call, *arguments):
    """Ctrl-C reaches the caller when the background thread has just done its part."""

    def new_signal():
        patch.undo()
        wait, wake = _thread.new_signal()
        return lambda: (wait(), signal.default_int_handler(signal.SIGINT, None)), wake

    with pytest.MonkeyPatch.context() as patch, raises(KeyboardInterrupt):
        patch.setattr(_thread, "new_signal", new_signal)
        call(*arguments)


def test_interrupted_entry_leaves_no_lock_that_renews_itself(db, key):
    lock = db.lock(key, ttl=300)
    interrupt(lock.__enter__)
    with db.lock(key, wait=0):
        assert not lock.is_held


@pytest.mark.parametrize("read", [next, lambda watch: watch.poll(TIMEOUT)], ids=["next", "poll"])
def test_interrupted_watch_skips_no_event(db, key, read):
    with db.watch(key) as watch:
        db.put(key, "v", level="all")
        interrupt(read, watch)
        assert [event.value for event in watch.poll(0)][:1] == [b"v"]


def test_watch_resumes_amid_a_page_without_a_gap(db, key):
    keys = {f"{key}{n}".encode() for n in range(20)}
    with db.watch(key) as watch:
        db.put_many(dict.fromkeys(keys, "v"))
        seen = {next(watch).key}
    with db.watch(key, position=watch.position) as watch:
        eventually(lambda: seen.update(event.key for event in watch.poll(0)) or seen == keys)
        db.delete(key + "0")
        eventually(lambda: any(event.kind == "delete" for event in watch.poll(0)))
    with db.watch(key + "19", position="start") as watch, ThreadPoolExecutor() as pool:
        assert [next(watch).kind for _ in range(2)] == ["reset", "put"]
        rest = pool.submit(list, watch)
        eventually(lambda: watch._async._fetching)
        watch.close()
        rest.result(TIMEOUT)


def test_watches_that_are_closed_or_dropped_free_their_places(db, key):
    closed = []
    for _ in range(26):  # The nodes have 24 places.
        db.watch(key).open()
        with db.watch(key) as watch:
            closed.append(watch)


def test_asyncio_loses_no_message_to_a_cancelled_reader(cluster, key):
    db = parley.AsyncClient(cluster.nodes[0], timeout=TIMEOUT, learn_ring=False, max_in_flight=5)

    async def main():
        async with db, db.lock(key), db.subscribe(key, patterns=["x*"]) as news:
            with raises(TimeoutError):
                await asyncio.wait_for(anext(news), 0.05)
            assert [await db.publish(key, "a"), await db.publish("xy", "b")] == [1, 1]
            assert await anext(news) == parley.Message(key.encode(), b"a", None)
            assert (await anext(news)).pattern == b"x*" and news.gaps == 0
            await db.update(key, lambda _: "v")
            assert [row.value async for row in db.scan(key)] == [b"v"]
            reads = await asyncio.gather(*(db.get(key) for _ in range(6)), return_exceptions=True)
            assert isinstance(reads[0], parley.Read) and isinstance(reads[5], parley.Overloaded)
        with raises(parley.NotWritten, match="closed"):
            await db.get(key)

    asyncio.run(main())


def test_fork_leaves_parent_and_children_working(cluster):
    run_python((ROOT / "tests/python/forking.py").read_text(), cluster.env)


def test_fork_in_c_which_runs_no_hooks_leaves_the_child_working(cluster, key):
    program = f"""
import ctypes, os, signal, sys, threading, parley
db = parley.Client(timeout={TIMEOUT}, learn_ring=False)
db.increment("{key}")
# A thread that waits for the GIL during such a fork would hang any child.
sys.setswitchinterval(1000)
parked, go = threading.Event(), threading.Event()
parley._thread.background.loop().call_soon_threadsafe(lambda: (parked.set(), go.wait()))
parked.wait()
if ctypes.PyDLL(None).fork() == 0:
    signal.alarm({TIMEOUT})
    os._exit(db.increment("{key}"))
go.set()
print(os.waitstatus_to_exitcode(os.wait()[1]), db.increment("{key}"))
"""
    assert run_python(program, cluster.env) == "2 3\n"


@pytest.mark.parametrize("page", ["README.md", "docs/use/python.md"])
def test_pages_print_what_they_show(cluster, page):
    check_page(page, cluster.env)


def test_shop_merges_carts_and_sells_nothing_twice(db, cluster):
    def shop(words):
        return run(sys.executable, ROOT / "examples/shop.py", *words.split(), env=cluster.env)

    assert len((ROOT / "examples/shop.py").read_text().splitlines()) <= 40
    assert [shop("stock tea 1"), db.increment("stock:cup", 2)] == ["1\n", 2]
    shop("add ann tea")
    db.put_many([Put("cart:ann", "cup", context=b""), Put("cart:bob", "cup\ntea")])
    assert shop("buy ann") == "ordered cup tea\n"
    with raises(ChildProcessError, match="tea is sold out"):
        shop("buy bob")
    left = [read.value for read in db.get_many(["stock:cup", "stock:tea", "cart:ann"])]
    assert left == [b"1", b"0", None]
    assert [row.value for row in db.scan("order:")] == [b"cup\ntea"]
