"""A program that forks while it has calls under way, a lock and a watch."""

import asyncio
import gc
import multiprocessing
import os
import sys
import threading

import parley

db, other = parley.Client(timeout=30), parley.AsyncClient(timeout=30)
stop, counted = threading.Event(), []


def count():
    while not stop.wait(0.002):
        counted.append(db.add("fork-busy"))  # A broken connection would make it raise.


def count_in_new_loop():
    asyncio.run(other.increment("fork-count"))


async def fork_in_loop():
    await other.increment("fork-count")
    child = multiprocessing.get_context("fork").Process(target=count_in_new_loop)
    child.start()
    child.join()
    assert await other.increment("fork-count") == 7


busy = threading.Thread(target=count, daemon=True)
busy.start()
with db.lock("fork", ttl=300) as lock, db.watch("fork-count") as watch:
    for _ in range(3):
        if os.fork() == 0:
            assert not lock.is_held
            db.increment("fork-count")
            assert next(watch).key == b"fork-count"
            db.close()
            gc.collect()
            sys.exit()
    assert [os.wait()[1] for _ in range(3)] == [0, 0, 0]
    lock.renew()
    assert any(event.value == b"3" for event in watch)
stop.set()
busy.join()
assert db.total("fork-busy") == len(counted)
count_in_new_loop()
asyncio.run(fork_in_loop())
