"""Run YCSB on three nodes of Parley and of Cassandra, with more data than memory."""

import argparse
import os
import platform
import re
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import usage
from cassandra_nodes import cassandra_nodes, cassandra_version, is_compiling
from command import HERE, count, parse_options, run_main, say, some_of
from generator import Generator, run_generator
from jvm import digest, jdk_program, libraries
from parley_nodes import create_sorted_database, parley_nodes
from results import CONTENDERS, DRAWN, Results, Row, Setup, report
from server import Server, check_space, remove_cluster, total_usage, work_folder
from workloads import DEFAULT_WORKLOADS, WORKLOADS, Table, Workload

NODES = 3
WARM_UP_ROUND, MIN_JVM_WARM_UP = 30, 300  # seconds


def parse(words: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "./dev bench --against cassandra", description=__doc__
    )
    add = parser.add_argument
    add(
        "works",
        metavar="WORK",
        nargs="*",
        type=some_of(WORKLOADS),
        help="The loads to run: put (overwrites), ycsb-a, ycsb-b, ycsb-c, ycsb-e (scans) "
        "or ycsb-e-small (scans of rows of 100 B) [all but the last]",
    )
    add("--against", choices=["cassandra"], help=argparse.SUPPRESS)
    add(
        "--drawn",
        type=some_of(DRAWN),
        default=",".join(DRAWN),
        help="Draw keys from these distributions [%(default)s]",
    )
    add(
        "--contenders",
        type=some_of(CONTENDERS),
        default=",".join(CONTENDERS),
        help="Measure only these [%(default)s]",
    )
    add("--seconds", type=count, default=120, help="Run each load this long [120]")
    add("--threads", type=count, default=64, help="Run this many clients [64]")
    add(
        "--warm-up",
        type=count,
        default=900,
        help="End a warm-up after this many seconds at the latest [900]",
    )
    add(
        "--again",
        action="store_true",
        help="Measure Cassandra even where it has results",
    )
    add(
        "--keep-data",
        action="store_true",
        help="Keep the nodes' files, so that the next run need not fill them",
    )
    options = parse_options(parser, words, "2GiB", 2.25)
    works = [work for chosen in options.works for work in chosen] or DEFAULT_WORKLOADS
    options.loads = [
        (work, drawn) for drawn in options.drawn for work in WORKLOADS if work in works
    ]
    return options


def setup_of(options: argparse.Namespace) -> Setup:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    return Setup(
        keys=options.keys,
        memory=options.memory,
        seconds=options.seconds,
        threads=options.threads,
        warm_up=options.warm_up,
        settle=options.settle,
        cores=len(os.sched_getaffinity(0)),
        machine=model[1] if model else platform.machine(),
        read_ahead_kib=int(usage.device_file(options.dir, "queue/read_ahead_kb") or 0),
        settings=digest([*HERE.glob("cassandra/*.*"), *HERE.glob("ycsb/*.*")]),
    )


def has_stopped_falling(costs: Sequence[float]) -> bool:
    """Neither of the last two rounds may be over 5 % cheaper than all before them."""
    return len(costs) > 2 and min(costs[-2:]) >= 0.95 * min(costs[:-2])


@dataclass
class Contender:
    name: str
    version: str
    date: str
    setup: Setup
    nodes: Sequence[Server]
    generator: Generator
    is_warm: bool = False

    def settle(
        self, seconds: int = usage.MAX_SETTLE_SECONDS
    ) -> tuple[usage.Usage, bool]:
        samples = usage.each_second(lambda: total_usage(self.nodes), seconds)
        return usage.until_idle(samples, self.setup.settle, NODES)

    def warm_up(self, work: Workload) -> None:
        """Load alternates with pauses, since busy cores starve Java's compiler."""
        seconds = min(WARM_UP_ROUND, self.setup.seconds)
        costs: list[float] = []
        start = time.monotonic()
        while not self.is_warm and time.monotonic() - start < self.setup.warm_up:
            before = total_usage(self.nodes)
            answers = self.generator.run(work, "uniform", seconds)
            costs.append((self.settle(seconds)[0] - before).cpu / answers.done)
            is_jvm_cold = self.name != "parley" and (
                any(map(is_compiling, self.nodes))
                or time.monotonic() - start < MIN_JVM_WARM_UP
            )
            self.is_warm = has_stopped_falling(costs) and not is_jvm_cold
            say(f"{self.name}: warming up, {costs[-1] * 1e6:,.0f} µs a request")
        self.settle()

    def measure(self, work: str, drawn: str) -> Row:
        say(f"{self.name}: {work}, {drawn}")
        # Reads fill the caches for this distribution, and leave no work behind.
        reads = Workload(WORKLOADS[work].table, read_percent=100)
        self.generator.run(reads, drawn, max(1, self.setup.seconds // 8))
        pids = [node.process.pid for node in self.nodes]
        folder, client = self.nodes[0].folder, self.generator.process.pid
        device_before = usage.device_written(folder)
        before, client_before = total_usage(self.nodes), usage.usage_of(client)
        for pid in pids:
            usage.reset_peak_memory(pid)
        answers = self.generator.run(WORKLOADS[work], drawn, self.setup.seconds)
        client_used = usage.usage_of(client) - client_before
        after, became_idle = self.settle()
        used, device = after - before, usage.device_written(folder)
        return Row(
            setup=self.setup,
            contender=self.name,
            work=work,
            drawn=drawn,
            version=self.version,
            date=self.date,
            answers=answers,
            cpu=used.cpu,
            compiler_cpu=used.compiler_cpu,
            client_cpu=client_used.cpu,
            read=used.read,
            written=used.written,
            device_written=device - device_before if device and device_before else None,
            peak_memory=max(map(usage.peak_memory, pids)),
            files=max(usage.file_bytes(node.folder) for node in self.nodes),
            was_warm=self.is_warm,
            became_idle=became_idle,
        )


def start(
    stack: ExitStack, name: str, folder: Path, options: argparse.Namespace, setup: Setup
) -> Contender:
    say(f"{name}: starting {NODES} nodes in {folder}")
    if name == "parley":
        parleyd, flags = options.parleyd, options.flags
        version = subprocess.check_output([parleyd, "--version"], text=True).strip()
        version = " ".join([version, f"(SHA-256 {digest([parleyd])})", *flags])
        cluster = parley_nodes(
            parleyd, folder, NODES, setup.memory, ["--redis-compat", *flags]
        )
    else:
        version = cassandra_version()
        cluster = cassandra_nodes(name, folder, NODES, setup.memory)
    nodes = stack.enter_context(cluster)
    store, log = name.split("-")[0], options.dir / f"{name}-client.log"
    generator = stack.enter_context(run_generator(store, nodes, setup, log))
    date = time.strftime("%Y-%m-%d %H:%M")
    return Contender(name, version, date, setup, nodes, generator)


def measure_store(
    store: str,
    is_sorted: bool,
    options: argparse.Namespace,
    setup: Setup,
    results: Results,
) -> None:
    """The contenders of a store share its files. Files that an earlier run kept stay.

    Sorted tables have a cluster of their own, so neither kind of load needs the other's data.
    """
    folder: Path = options.dir / f"{store}-{setup.keys}{'-sorted' if is_sorted else ''}"
    wanted = [
        load
        for load in options.loads
        if WORKLOADS[load[0]].table.is_sorted == is_sorted
    ]

    def filled(table: Table) -> Path:
        return folder / f"filled{table.database or ''}"

    def has_data() -> bool:
        return any(folder.glob("filled*"))

    keeps = options.keep_data or has_data()
    try:
        for name in options.contenders:
            loads = results.to_measure(name, wanted, options.again)
            if not name.startswith(store) or not loads:
                continue
            if not has_data():
                remove_cluster(folder)
            tables = dict.fromkeys(WORKLOADS[work].table for work, _ in loads)
            empty = [table for table in tables if not filled(table).exists()]
            value_bytes = sum(table.value_bytes for table in empty)
            check_space(options.dir, 2 * NODES * setup.keys * value_bytes)
            with ExitStack() as stack:
                contender = start(stack, name, folder, options, setup)
                for table in empty:
                    if is_sorted and store == "parley":
                        create_sorted_database(
                            options.parleyd, contender.nodes[0], table.database
                        )
                    contender.generator.fill(table)
                contender.settle()
                for table in empty:
                    filled(table).touch()
                contender.warm_up(WORKLOADS[loads[0][0] if is_sorted else "ycsb-a"])
                for work, drawn in loads:
                    results.add(contender.measure(work, drawn))
    finally:
        if not (keeps and has_data()):
            remove_cluster(folder)


def main(words: Sequence[str]) -> int:
    options = parse(words)
    with work_folder(options.dir):
        setup = setup_of(options)
        results = Results(options.dir / "results.jsonl", setup)
        # Missing tools are found now, and not after an hour.
        jdk_program("java")
        libraries("ycsb")
        if options.contenders != ["parley"]:
            libraries("cassandra")
        try:
            for is_sorted in (False, True):
                for store in ("parley", "cassandra"):
                    measure_store(store, is_sorted, options, setup, results)
        finally:
            if rows := results.select(options.loads):
                print(report(setup, rows), flush=True)
    return int(any(row.answers.wrong for row in rows))


if __name__ == "__main__":
    run_main(main)
