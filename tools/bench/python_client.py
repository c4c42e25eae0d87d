"""Prints the CPU that the Python client takes for a call, beside redis-py on the same node.

It counts the user and system time of all threads of this process, which makes one call at a time.
The two libraries take turns in short rounds, and each figure is the median of these.
"""

import argparse
import asyncio
import random
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import parley
import redis
import redis.asyncio

REDIS_PORT = 7403
TIMEOUT = 30
VALUE = b"v" * 100
KEYS = [f"key:{n}" for n in range(100)]
ITEMS = dict.fromkeys(KEYS, VALUE)

Call = Callable[[Any], Any]
Repeat = Callable[[Call, Any, int], None]


class Work(NamedTuple):
    calls: int  # in a round
    ours: Call
    theirs: Call


WORKS = {
    "get": Work(200, lambda db: db.get(KEYS[0]), lambda db: db.get(KEYS[0])),
    "put": Work(
        50, lambda db: db.put(KEYS[0], VALUE), lambda db: db.set(KEYS[0], VALUE)
    ),
    "get-100": Work(20, lambda db: db.get_many(KEYS), lambda db: db.mget(KEYS)),
    "put-100": Work(5, lambda db: db.put_many(ITEMS), lambda db: db.mset(ITEMS)),
}


def free_address() -> str:
    for _ in range(64):
        address = f"127.{random.randint(1, 250)}.{random.randint(1, 250)}.1"
        with suppress(OSError), socket.create_server((address, 7400)):
            return address
    sys.exit(
        "no loopback address has a free port 7400: stop the node that listens there"
    )


def fill(address: str, node: subprocess.Popen[bytes]) -> bool:
    deadline = time.monotonic() + TIMEOUT
    while node.poll() is None and time.monotonic() < deadline:
        with suppress(parley.Error), parley.Client(address) as db:
            db.put_many(ITEMS, replace=True)
            return True
        time.sleep(0.1)
    return False


@contextmanager
def filled_node(parleyd: str) -> Iterator[str]:
    address = free_address()
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w") as log:
        words = [parleyd, "--listen", address, "--data-dir", f"{folder}/data"]
        words += ["--redis-port", str(REDIS_PORT)]
        with subprocess.Popen(words, stdout=log, stderr=log) as node:
            try:
                if not fill(address, node):
                    sys.exit(f"the node does not serve:\n{Path(log.name).read_text()}")
                yield address
            finally:
                node.kill()


def repeat_blocking(call: Call, db: Any, count: int) -> None:
    for _ in range(count):
        call(db)


async def repeat_async(call: Call, db: Any, count: int) -> None:
    for _ in range(count):
        await call(db)


def compare(work: Work, rounds: int, repeat: Repeat, ours: Any, theirs: Any) -> str:
    def cost(call: Call, db: Any) -> float:
        start = time.process_time()
        repeat(call, db, work.calls)
        return (time.process_time() - start) / work.calls * 1e6

    pairs = [
        (cost(work.ours, ours), cost(work.theirs, theirs)) for _ in range(rounds + 1)
    ]
    del pairs[0]  # The first round connects, and fills caches.
    ratios = sorted(a / b for a, b in pairs)
    costs = "".join(f"{median(side):10.0f}" for side in zip(*pairs, strict=True))
    return f"{costs}{median(ratios):8.1f}   {ratios[0]:.1f} to {ratios[-1]:.1f}"


def measure(address: str, works: list[str], rounds: int) -> None:
    def report(interface: str, repeat: Repeat, ours: Any, theirs: Any) -> None:
        print(
            f"\n{interface:10}{'parley':>10}{'redis-py':>10}{'ratio':>8}   in the rounds"
        )
        for name in works:
            print(
                f"{name:10}{compare(WORKS[name], rounds, repeat, ours, theirs)}",
                flush=True,
            )

    with (
        parley.Client(address, timeout=TIMEOUT) as db,
        redis.Redis(address, REDIS_PORT) as peer,
    ):
        report("blocking", repeat_blocking, db, peer)
    with asyncio.Runner() as runner:
        ours = parley.AsyncClient(address, timeout=TIMEOUT)
        theirs = redis.asyncio.Redis(host=address, port=REDIS_PORT)
        report("asyncio", lambda *args: runner.run(repeat_async(*args)), ours, theirs)
        runner.run(ours.close())
        runner.run(theirs.aclose())


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench --python", description=__doc__)
    parser.add_argument(
        "works", nargs="*", metavar="WORK", help=f"{', '.join(WORKS)} [all]"
    )
    parser.add_argument("--python", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--parleyd", default="build/bin/parleyd", help="[%(default)s]")
    parser.add_argument("--rounds", type=int, default=15, help="[%(default)s]")
    options = parser.parse_args()
    if not set(options.works) <= set(WORKS):
        parser.error(f"the works are: {', '.join(WORKS)}")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    print(
        f"Microseconds of the client's CPU for a call, with values of {len(VALUE)} B."
    )
    print(f"Python {sys.version.split()[0]}, redis-py {redis.__version__}")
    with filled_node(options.parleyd) as address:
        measure(address, options.works or list(WORKS), options.rounds)


if __name__ == "__main__":
    main()
