"""The report of the comparison, in Markdown."""

from collections.abc import Iterator, Sequence

from command import describe_data, figure, table
from device import READ_AHEAD_KIB
from results import Row, Runs, Setup, median_of, totals_of, values_of
from workloads import WORKLOADS

MIN_SECONDS, MIN_CORES = 120, 8
RATIOS = ("CPU µs", "requests/s", "p99 ms", "written kB", "device kB", "memory MiB")


def labels_of(row: Row) -> list[str]:
    return [row.work, row.drawn, row.contender]


def median_and_range(runs: Runs, name: str) -> str:
    middle, values = figure(median_of(runs, name)), values_of(runs, name)
    if len(set(map(figure, values))) < 2:
        return middle
    return f"{middle} ({figure(min(values))}–{figure(max(values))})"


def ratio_lines(series: Sequence[Runs]) -> Iterator[list[str]]:
    ours = {(r[0].work, r[0].drawn): r for r in series if r[0].contender == "parley"}
    for runs in series:
        row = runs[0]
        if row.contender == "parley" or (row.work, row.drawn) not in ours:
            continue
        line = labels_of(row)
        for name in RATIOS:
            a, b = median_of(ours[row.work, row.drawn], name), median_of(runs, name)
            is_noise = WORKLOADS[row.work].read_percent == 100 and name.endswith("kB")
            line.append("" if a is None or not b or is_noise else figure(a / b))
        yield line


def name_of(row: Row) -> str:
    return f"{row.contender}, {row.work}, {row.drawn}"


def notes_on_load(runs: Runs) -> Iterator[str]:
    first = runs[0]
    for row in runs:
        if warnings := "; ".join(row.warnings()):
            yield f"**{name_of(row)}, run {row.run}: {warnings}.**"
    if rows := sum(row.answers.rows for row in runs):
        yield (
            f"{name_of(first)}: a request returned "
            f"{figure(rows / sum(row.answers.done for row in runs))} rows of "
            f"{WORKLOADS[first.work].table.value_bytes:,} B on average."
        )
    if first.compaction_cpu:
        keys = first.setup.keys
        yield (
            f"{name_of(first)}: the full compaction before it took "
            f"{figure(first.compaction_cpu / keys * 1e6)} µs and wrote "
            f"{figure(first.compaction_written / keys / 1e3)} kB for each key."
        )


def notes(setup: Setup, series: Sequence[Runs]) -> Iterator[str]:
    for runs in series:
        yield from notes_on_load(runs)
    if setup.seconds < MIN_SECONDS:
        yield f"**Loads of under {MIN_SECONDS} s miss compactions.**"
    if setup.read_ahead_kib > READ_AHEAD_KIB:
        yield (
            f"**The disk reads {setup.read_ahead_kib} KiB ahead, "
            f"and Cassandra asks for {READ_AHEAD_KIB} on an SSD.**"
        )
    if setup.cores < 3 * MIN_CORES:
        yield f"The machine is small: one node of Cassandra usually has {MIN_CORES} cores or more."
    yield "Cassandra's heap takes half of the limit, so less is left for its cached files."
    yield from dict.fromkeys(
        f"{row.contender} is {row.version}, in the run of {row.date}."
        for row, *_ in series
    )


def report(setup: Setup, series: Sequence[Runs]) -> str:
    names = list(series[0][0].figures())
    lines = [
        labels_of(runs[0]) + [median_and_range(runs, name) for name in names]
        for runs in series
    ]
    disk = "a loop device with direct I/O" if setup.loop_device else "one disk"
    parts = [
        f"Three nodes and {setup.threads} clients share {setup.cores} cores "
        f"({setup.machine}), and {disk}.\nThe figures are the median and the range "
        f"of {setup.runs} runs at quorum. "
        + describe_data(setup.keys, setup.memory, 2),
        table(["load", "keys", "store", *names], lines, 3),
    ]
    if ratios := list(ratio_lines(series)):
        heads = [name.split()[0] for name in RATIOS]
        parts.append(table(["load", "keys", "Parley divided by", *heads], ratios, 3))
    if setup.runs > 1:
        heads = ["load", "keys", "all runs of", *totals_of(series[0])]
        lines = [
            [*labels_of(r[0]), *map(figure, totals_of(r).values())] for r in series
        ]
        parts.append(table(heads, lines, 3))
    parts.append("\n".join(f"- {note}" for note in notes(setup, series)))
    return "\n\n".join(parts)
