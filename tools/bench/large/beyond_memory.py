"""Count what one node reads, writes and stores when its data exceeds its memory."""

import argparse
import random
import shutil
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

import usage
from command import VALUE_BYTES, BenchError, count, parse_options, run_main, say
from counts import MIN_MULTIPLE, Count, Counts, is_missed, report
from parley_nodes import REDIS_PORT, metric, parley_nodes, storage_memory
from redis_load import KEY_BYTES, Request, get, put, send
from server import TIMEOUT, check_space, clean_environment, remove_cluster, work_folder

RECORD_BYTES, PAGE_BYTES = KEY_BYTES + VALUE_BYTES, 4096
EXPIRED, PURGED = "parley_expired_values_total", "parley_purged_records_total"
NO_DELAYS = "--set=replication.expiry_grace=1s,replication.max_sweep_rate=10000000"


def parse(words: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser("./dev bench --beyond-memory", description=__doc__)
    add = parser.add_argument
    add("--beyond-memory", action="store_true", help=argparse.SUPPRESS)
    add("--overwrites", type=count, help="Overwrite this often [twice the keys]")
    add(
        "--scale",
        type=count,
        help="Run again with this many times the keys and overwrites, in the same memory",
    )
    return parse_options(parser, words, "160MiB", MIN_MULTIPLE)


@contextmanager
def sample_sizes(folder: Path) -> Iterator[list[int]]:
    sizes, stop = [usage.file_bytes(folder)], threading.Event()

    def sample() -> None:
        while not stop.wait(0.2):
            sizes.append(usage.file_bytes(folder))

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield sizes
    finally:
        stop.set()
        thread.join()


class Benchmark:
    """Each step begins and ends with an idle node, so it pays for its background work."""

    def __init__(
        self, stack: ExitStack, folder: Path, options: argparse.Namespace, keys: int
    ) -> None:
        self.stack, self.folder, self.options = stack, folder, options
        self.keys, self.data = keys, keys * RECORD_BYTES
        self.counts = Counts(keys)
        self.random = random.Random(1)
        self.restart()

    def restart(self, purge_after: str = "1000h") -> None:
        """The node is killed, and starts with none of its files cached."""
        self.stack.close()
        options = self.options
        flags = [NO_DELAYS, f"--set=purge.after={purge_after}", *options.flags]
        [self.node] = self.stack.enter_context(
            parley_nodes(options.parleyd, self.folder, 1, options.memory, flags)
        )

    def send(self, requests: Iterable[Request]) -> None:
        if retries := send((self.node.address, REDIS_PORT), requests):
            self.counts.warnings.append(f"{retries:,} requests had to be sent again")

    def draw(self, times: int) -> Iterator[int]:
        return (self.random.randrange(self.keys) for _ in range(times))

    def settle(self) -> usage.Usage:
        samples = usage.each_second(self.node.usage)
        settled = usage.until_idle(samples, self.options.settle, with_reads=True)
        if not settled.became_idle:
            self.counts.warnings.append("the node did not become idle")
        return settled.usage

    def record(self, what: Count, value: float) -> None:
        self.counts.values[what] = value
        say(f"{what.label}: {value:.2f}")

    def record_read(self, what: Count, less: float) -> None:
        self.record(what, 100 * max(self.settle().read - less, 0) / self.data)

    def fill(self) -> None:
        say(f"writing {self.keys:,} keys")
        before = self.node.usage()
        self.send(map(put, range(self.keys)))
        passed = (self.settle() - before).passed
        if passed < 0.9 * self.data:
            raise BenchError("the node's writes cannot be counted: they bypass write()")
        self.record(Count.INSERT, passed / self.data)

    def overwrite(self, times: int) -> None:
        if times < self.keys:
            self.counts.warnings.append("fewer overwrites than keys miss compactions")
        before = self.node.usage()
        with sample_sizes(self.folder) as sizes:
            self.send(map(put, self.draw(times)))
            used = self.settle() - before
        self.record(Count.OVERWRITE, used.passed / times / RECORD_BYTES)
        self.record(Count.OVERWRITE_READ, used.read / times / PAGE_BYTES)
        self.record(Count.BUSY_FILES, max(sizes) / self.data)
        self.record(Count.IDLE_FILES, usage.file_bytes(self.folder) / self.data)

    def read(self) -> None:
        times = min(self.keys, self.options.memory // PAGE_BYTES)
        self.send(map(get, self.draw(times)))  # the caches reach their steady state
        before = self.node.usage()
        self.send(map(get, self.draw(times)))
        pages = (self.node.usage() - before).read / times / PAGE_BYTES
        self.record(Count.GET, pages)
        cached = self.node.cached_bytes() / usage.file_bytes(self.folder)
        self.record(Count.COLD_GET, pages / max(1 - cached, 0.1))

    def start(self) -> None:
        journal = storage_memory(self.options.memory)
        self.send(map(put, self.draw(min(self.keys, journal // RECORD_BYTES))))
        self.restart()
        started = self.node.usage().read
        on_disk = sum(f.stat().st_size for f in self.folder.rglob("parley.db*"))
        beyond = started - min(on_disk, 2 * journal)
        self.record(Count.BUSY_START, 100 * max(beyond, 0) / self.data)
        self.record_read(Count.AFTER_START, less=started)
        self.restart()
        self.record_read(Count.IDLE_START, less=0)
        if self.node.usage().read == 0:
            raise BenchError(
                f"the kernel counts no reads in {self.folder}: choose another --dir"
            )

    def expire(self) -> None:
        self.restart()
        self.settle()
        usage.drop_cached(self.folder)
        before = self.node.usage()
        self.send([(b"SET", b"expires", b"value", b"PX", b"100")])
        self.node.wait_until("an expiry", lambda: metric(self.node, EXPIRED))
        self.record_read(Count.EXPIRY, less=before.read)

    def purge(self) -> None:
        """A node may purge by itself while it starts. Then all its reads count."""
        self.restart(purge_after="1s")
        before = self.settle()
        if metric(self.node, "parley_purges_total"):
            self.counts.warnings.append(
                "the first purge includes the start it began in"
            )
            before = usage.Usage()
        usage.drop_cached(self.folder)
        self.send([(b"SET", b"deleted", b"value")])
        self.send([(b"DEL", b"deleted")])
        time.sleep(2)  # the tombstone has to be older than purge.after
        parley = self.options.parleyd.with_name("parley")
        subprocess.run(
            [parley, "-e", self.node.address, "purge", "--wait"],
            stdout=subprocess.DEVNULL,
            env=clean_environment(),
            timeout=TIMEOUT,
            check=True,
        )
        self.node.wait_until("a purge", lambda: metric(self.node, PURGED))
        self.record_read(Count.PURGE, less=before.read)


def measure(options: argparse.Namespace, scale: int) -> Counts:
    folder = options.dir / "beyond-memory"
    remove_cluster(folder)
    check_space(options.dir, 3 * options.keys * (options.scale or 1) * RECORD_BYTES)
    try:
        with ExitStack() as stack:
            benchmark = Benchmark(stack, folder, options, options.keys * scale)
            benchmark.fill()
            benchmark.overwrite((options.overwrites or 2 * options.keys) * scale)
            benchmark.read()
            benchmark.start()
            benchmark.purge()
            benchmark.expire()
            return benchmark.counts
    finally:
        remove_cluster(folder)


def main(words: Sequence[str]) -> int:
    options = parse(words)
    for program in (options.parleyd, options.parleyd.with_name("parley")):
        if not shutil.which(program):
            raise BenchError(f"there is no program {program}")
    with work_folder(options.dir):
        runs = [measure(options, scale) for scale in (1, options.scale) if scale]
    print(report(runs, options.memory))
    return int(any(is_missed(what, runs) for what in Count))


if __name__ == "__main__":
    run_main(main)
