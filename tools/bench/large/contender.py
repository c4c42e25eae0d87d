"""One store under the loads of the comparison.

Each load pays for its own flushes and compactions, and for no others. So the files are fully
compacted whenever another load begins to write, and each run counts until the store has
flushed all that it has accepted and is idle.
"""

import os
import subprocess
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import usage
from cassandra_nodes import cassandra_nodes, cassandra_version, is_compiling
from command import say
from generator import Generator, run_generator
from jvm import digest
from parley_nodes import create_sorted_database, parley, parley_nodes
from results import Row, Setup
from server import Server, total_usage
from workloads import WORKLOADS, Table, Workload

NODES = 3
WARM_UP_ROUND, MIN_JVM_WARM_UP = 30, 300  # seconds


def has_stopped_falling(costs: Sequence[float]) -> bool:
    """Neither of the last two rounds may be over 5 % cheaper than all before them."""
    return len(costs) > 2 and min(costs[-2:]) >= 0.95 * min(costs[:-2])


class Contender(ABC):
    def __init__(
        self, name: str, version: str, nodes: Sequence[Server], generator: Generator
    ) -> None:
        self.name, self.version = name, version
        self.nodes, self.generator, self.setup = nodes, generator, generator.setup
        self._date = time.strftime("%Y-%m-%d %H:%M")
        self._is_warm = False
        self._writer: tuple[str, str] | None = None  # since the last full compaction

    @abstractmethod
    def fill(self, table: Table) -> None: ...

    @abstractmethod
    def _flush(self) -> None: ...

    @abstractmethod
    def _compact(self) -> None: ...

    @abstractmethod
    def _is_compiling(self, warm_up_seconds: float) -> bool: ...

    def warm_up(self, work: str) -> None:
        """Load alternates with pauses, since busy cores starve Java's compiler."""
        self._begin_load(work, "uniform")
        seconds = min(WARM_UP_ROUND, self.setup.seconds)
        costs: list[float] = []
        start = time.monotonic()
        while not self._is_warm and time.monotonic() - start < self.setup.warm_up:
            before = total_usage(self.nodes)
            answers = self.generator.run(WORKLOADS[work], "uniform", seconds)
            costs.append(
                (self._wait_until_idle(seconds).usage - before).cpu / answers.done
            )
            self._is_warm = has_stopped_falling(costs) and not self._is_compiling(
                time.monotonic() - start
            )
            say(f"{self.name}: warming up, {costs[-1] * 1e6:,.0f} µs a request")
        self.settle()

    def measure(self, work: str, drawn: str) -> Iterator[Row]:
        compaction = self._begin_load(work, drawn)
        # Reads fill the caches for this distribution, and leave no work behind.
        reads = Workload(WORKLOADS[work].table, read_percent=100)
        self.generator.run(reads, drawn, max(1, self.setup.seconds // 6))
        for number in range(1, self.setup.runs + 1):
            say(f"{self.name}: {work}, {drawn}, run {number} of {self.setup.runs}")
            row = self._run(work, drawn, number)
            if compaction and number == 1:
                row = replace(
                    row,
                    compaction_cpu=compaction.cpu,
                    compaction_written=compaction.written,
                )
            yield row

    def settle(self) -> usage.Settled:
        start = time.monotonic()
        self._flush()
        flush_seconds = time.monotonic() - start
        settled = self._wait_until_idle()
        return replace(settled, busy_seconds=flush_seconds + settled.busy_seconds)

    def _wait_until_idle(
        self, seconds: int = usage.MAX_SETTLE_SECONDS
    ) -> usage.Settled:
        samples = usage.each_second(lambda: total_usage(self.nodes), seconds)
        return usage.until_idle(samples, self.setup.settle, NODES)

    def _begin_load(self, work: str, drawn: str) -> usage.Usage | None:
        """The result is the cost of the full compaction, if the load needs one."""
        if WORKLOADS[work].read_percent == 100 or self._writer == (work, drawn):
            return None
        say(f"{self.name}: compacting all files")
        self._writer = (work, drawn)
        before = total_usage(self.nodes)
        self._compact()
        return self.settle().usage - before

    def _run(self, work: str, drawn: str, number: int) -> Row:
        pids = [node.process.pid for node in self.nodes]
        folder, client = self.nodes[0].folder, self.generator.process.pid
        own = {*pids, client, os.getpid()}
        device_before = usage.device_written(folder)
        others_before = usage.cpu_of_others(own)
        before, client_before = total_usage(self.nodes), usage.usage_of(client)
        for pid in pids:
            usage.reset_peak_memory(pid)
        seconds = WORKLOADS[work].run_seconds(self.setup.seconds)
        answers = self.generator.run(WORKLOADS[work], drawn, seconds)
        client_used = usage.usage_of(client) - client_before
        others = usage.cpu_of_others(own) - others_before
        settled = self.settle()
        used, device = settled.usage - before, usage.device_written(folder)
        return Row(
            setup=self.setup,
            contender=self.name,
            work=work,
            drawn=drawn,
            run=number,
            version=self.version,
            date=self._date,
            answers=answers,
            busy_seconds=settled.busy_seconds,
            cpu=used.cpu,
            compiler_cpu=used.compiler_cpu,
            client_cpu=client_used.cpu,
            other_cpu=others,
            read=used.read,
            written=used.written,
            device_written=device - device_before if device and device_before else None,
            peak_memory=max(map(usage.peak_memory, pids)),
            files=max(usage.file_bytes(node.folder) for node in self.nodes),
            was_warm=self._is_warm,
            became_idle=settled.became_idle,
        )


class Parley(Contender):
    def __init__(
        self, parleyd: Path, version: str, nodes: Sequence[Server], generator: Generator
    ) -> None:
        super().__init__("parley", version, nodes, generator)
        self._parleyd = parleyd

    def fill(self, table: Table) -> None:
        if table.is_sorted:
            create_sorted_database(self._parleyd, self.nodes[0], table.database)
        self.generator.fill(table, 0, self.setup.keys)

    def _flush(self) -> None:
        """An idle node flushes by itself, before it counts as idle here."""

    def _compact(self) -> None:
        parley(self._parleyd, self.nodes[0], "compact")

    def _is_compiling(self, warm_up_seconds: float) -> bool:
        return False


class Cassandra(Contender):
    def fill(self, table: Table) -> None:
        """Compactions would only take time here, since a full one follows."""
        self.generator.fill(table, 0, 1)  # which creates the table
        self.generator.nodetool("disableautocompaction")
        self.generator.fill(table, 1, self.setup.keys)

    def _flush(self) -> None:
        self.generator.nodetool("flush")

    def _compact(self) -> None:
        for command in ("compact", "enableautocompaction"):
            self.generator.nodetool(command)

    def _is_compiling(self, warm_up_seconds: float) -> bool:
        return warm_up_seconds < MIN_JVM_WARM_UP or any(map(is_compiling, self.nodes))


@contextmanager
def run_contender(
    name: str, folder: Path, setup: Setup, parleyd: Path, flags: Sequence[str]
) -> Iterator[Contender]:
    say(f"{name}: starting {NODES} nodes in {folder}")
    log = folder.with_name(f"{name}-client.log")
    if name != "parley":
        with (
            cassandra_nodes(name, folder, NODES, setup.memory) as nodes,
            run_generator("cassandra", nodes, setup, log) as generator,
        ):
            yield Cassandra(name, cassandra_version(), nodes, generator)
        return
    version = subprocess.check_output([parleyd, "--version"], text=True).strip()
    version = " ".join([version, f"(SHA-256 {digest([parleyd])})", *flags])
    flags = ["--redis-compat", *flags]
    with (
        parley_nodes(parleyd, folder, NODES, setup.memory, flags) as nodes,
        run_generator("parley", nodes, setup, log) as generator,
    ):
        yield Parley(parleyd, version, nodes, generator)
