"""Run YCSB on three nodes of Parley and of Cassandra, with more data than memory."""

import argparse
import os
import platform
import re
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path

import usage
from command import HERE, MIB, count, parse_options, run_main, some_of
from contender import NODES, run_contender
from device import READ_AHEAD_KIB, has_loop_devices, image_of, loop_device
from jvm import digest, jdk_program, libraries
from report import report
from results import CONTENDERS, DRAWN, Results, Setup
from server import check_space, remove_cluster, work_folder
from workloads import DEFAULT_WORKLOADS, WORKLOADS, Table

# A node gets so much disk that it never compacts for lack of room.
DISK_FOR_DATA, DISK_FOR_LOGS = 3, 2048 * MIB  # times its data; bytes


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
        "or ycsb-e-small (scans of rows of 100 B) [all but ycsb-b and the last]",
    )
    add("--against", choices=["cassandra"], help=argparse.SUPPRESS)
    add(
        "--drawn",
        type=some_of(DRAWN),
        default=DRAWN[0],
        help=f"Draw keys from these distributions, of {', '.join(DRAWN)} [%(default)s]",
    )
    add(
        "--contenders",
        type=some_of(CONTENDERS),
        default=",".join(CONTENDERS[:2]),
        help=f"Measure these, of {', '.join(CONTENDERS)} [%(default)s]",
    )
    add("--runs", type=count, default=3, help="Run each load this many times [3]")
    add(
        "--seconds",
        type=count,
        default=180,
        help="Let a run take this long, or a third of it with 95 %% reads or more [180]",
    )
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
    add(
        "--no-loop-device",
        action="store_true",
        help="Keep the nodes' files directly in --dir, as happens without root",
    )
    options = parse_options(parser, words, "2GiB", 2.0)
    options.loop_device = not options.no_loop_device and has_loop_devices()
    works = [work for chosen in options.works for work in chosen] or DEFAULT_WORKLOADS
    options.loads = [
        (work, drawn) for drawn in options.drawn for work in WORKLOADS if work in works
    ]
    return options


def setup_of(options: argparse.Namespace) -> Setup:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    read_ahead = int(usage.device_file(options.dir, "queue/read_ahead_kb") or 0)
    return Setup(
        keys=options.keys,
        memory=options.memory,
        seconds=options.seconds,
        runs=options.runs,
        threads=options.threads,
        warm_up=options.warm_up,
        settle=options.settle,
        cores=len(os.sched_getaffinity(0)),
        machine=model[1] if model else platform.machine(),
        loop_device=options.loop_device,
        read_ahead_kib=READ_AHEAD_KIB if options.loop_device else read_ahead,
        settings=digest([*HERE.glob("cassandra/*.*"), *HERE.glob("ycsb/*.*")]),
    )


def filled(folder: Path, table: Table) -> Path:
    """The file exists once the table has all its keys."""
    return folder / f"filled{table.database or ''}"


def has_data(folder: Path) -> bool:
    return any(folder.glob("filled*"))


@contextmanager
def cluster_folder(
    folder: Path, options: argparse.Namespace, size: int
) -> Iterator[None]:
    """Files that an earlier run kept stay, and so do new ones with --keep-data."""

    def disk() -> AbstractContextManager[None]:
        return loop_device(folder, size) if options.loop_device else nullcontext()

    def clear() -> None:
        if options.loop_device:
            image_of(folder).unlink(missing_ok=True)
        else:
            remove_cluster(folder)

    is_kept = False
    if not options.loop_device or image_of(folder).exists():
        with disk():
            is_kept = has_data(folder)
    if not is_kept:
        clear()
        check_space(options.dir, size)
    try:
        with disk():
            try:
                yield
            finally:
                is_kept = is_kept or (options.keep_data and has_data(folder))
    finally:
        if not is_kept:
            clear()


def measure_store(
    store: str,
    is_sorted: bool,
    options: argparse.Namespace,
    setup: Setup,
    results: Results,
) -> None:
    """The contenders of a store share its files.

    Sorted tables have a cluster of their own, so neither kind of load needs the other's data.
    """
    folder: Path = options.dir / f"{store}-{setup.keys}{'-sorted' if is_sorted else ''}"
    wanted = [
        load
        for load in options.loads
        if WORKLOADS[load[0]].table.is_sorted == is_sorted
    ]
    missing = {
        name: loads
        for name in options.contenders
        if name.startswith(store)
        and (loads := results.to_measure(name, wanted, options.again))
    }
    if not missing:
        return
    tables = dict.fromkeys(WORKLOADS[work].table for work, _ in wanted)
    data = setup.keys * sum(table.value_bytes for table in tables)
    with cluster_folder(
        folder, options, NODES * (DISK_FOR_DATA * data + DISK_FOR_LOGS)
    ):
        for name, loads in missing.items():
            with run_contender(
                name, folder, setup, options.parleyd, options.flags
            ) as contender:
                for table in tables:
                    if not filled(folder, table).exists():
                        contender.fill(table)
                        contender.settle()
                        filled(folder, table).touch()
                contender.warm_up(loads[0][0] if is_sorted else "ycsb-a")
                for work, drawn in loads:
                    for row in contender.measure(work, drawn):
                        results.add(row)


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
            if series := results.select(options.loads):
                print(report(setup, series), flush=True)
    return int(any(row.answers.wrong for runs in series for row in runs))


if __name__ == "__main__":
    run_main(main)
