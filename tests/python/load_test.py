"""Threads write with the default timeout while each node fails in turn. No outcome may be a lie."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import parley
from harness import FAILURES, eventually, new_key, values

WRITES = {
    "put": lambda db, key: db.put(key, "1", context=b""),
    "increment": lambda db, key: db.increment(key),
    "add": lambda db, key: db.add(key),
    "batch": lambda db, key: db.batch({key: "1", key + "+": "1"}),
}
MAY_HOLD = {"ok": [[b"1"]], "not_written": [[]], "unknown": [[], [b"1"]]}


@pytest.mark.parametrize("failure", FAILURES)
def test_outcomes_are_true_and_writes_go_on(cluster, db, failure):
    stop, outcomes, done = threading.Event(), {}, dict.fromkeys(WRITES, 0)

    def write(name):
        while not stop.wait(0.02):
            key = name + new_key()
            try:
                WRITES[name](client, key)
                outcomes[key] = "ok"
                done[name] += 1
            except parley.Error as error:
                outcomes[key] = error.outcome

    def await_progress():
        before = dict(done)
        eventually(lambda: all(done[name] > before[name] + 10 for name in WRITES))

    with parley.Client(cluster.nodes[0]) as client, ThreadPoolExecutor(len(WRITES)) as pool:
        writers = pool.map(write, WRITES)
        try:
            for node in cluster.nodes:
                await_progress()
                with cluster.failing(failure, node):
                    await_progress()
        finally:
            stop.set()
            list(writers)
    for key, read in zip(outcomes, db.get_many(outcomes, level="all"), strict=True):
        assert values(read) in MAY_HOLD[outcomes[key]], key
