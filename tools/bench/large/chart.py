"""Draw the manual's chart from the kept results beside Cassandra, Redis and etcd."""

import argparse
import json
import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from command import BUILD, MIB, VALUE_BYTES, BenchError, figure, run_main, say
from results import Results, Setup, totals_of

YCSB_LOADS = {"put": "writes", "ycsb-a": "mixed", "ycsb-c": "reads", "ycsb-e": "scans"}
COLOURS = ("#1f6feb", "#8c959f")  # by the order of a panel's stores


@dataclass(frozen=True)
class Bar:
    rate: float
    cpu_us: float


@dataclass(frozen=True)
class Panel:
    """Each load has one bar for each store, and Parley's is the first."""

    title: str
    stores: Sequence[str]
    loads: dict[str, list[Bar]]


def cassandra_panel(path: Path) -> Panel:
    """The panel shows the setup that ran last."""
    setup = Setup(**json.loads(path.read_text().splitlines()[-1])["setup"])
    results = Results(path, setup)
    loads = {}
    for work, label in YCSB_LOADS.items():
        series = results.select([(work, "uniform")])[:2]
        if [runs[0].contender for runs in series] != ["parley", "cassandra-default"]:
            raise BenchError(f"{path} lacks {work} for one of the stores")
        if any(row.answers.wrong for runs in series for row in runs):
            raise BenchError(f"{path} has a load with wrong answers")
        totals = map(totals_of, series)
        loads[label] = [Bar(one["requests/s"], one["CPU µs"]) for one in totals]
    data = f"{setup.keys * VALUE_BYTES / MIB / 1024:.2g} GiB"
    title = f"{data} of data in {setup.memory / MIB / 1024:.2g} GiB of memory"
    return Panel(title, ("Parley", "Cassandra"), loads)


def load_panel(path: Path, peer: str) -> Panel:
    """In the output of `parley-bench load --json`, each of our rounds precedes the peer's."""
    rounds = [json.loads(line) for line in path.read_text().splitlines()]
    if any(one["wrong"] for one in rounds):
        raise BenchError(f"{path} has a load with wrong answers")
    pairs = list(zip(rounds[::2], rounds[1::2], strict=True))
    loads = {}
    for work, label in (("put quorum", "writes"), ("get quorum", "reads")):
        chosen = [
            (ours, theirs)
            for ours, theirs in pairs
            if ours["work"] == work and theirs["servers"] == peer.lower()
        ]
        if not chosen:
            raise BenchError(f"{path} lacks {work} beside {peer}")
        loads[label] = [
            Bar(
                median(one["sustained_per_second"] for one in side),
                median(one["server_cpu_us"] for one in side),
            )
            for side in zip(*chosen, strict=True)
        ]
    return Panel("files in the kernel's cache", ("Parley", peer), loads)


def read_panels(folder: Path) -> list[Panel]:
    advice = "measure again with ./dev bench --readme"
    try:
        return [
            cassandra_panel(folder / "results.jsonl"),
            load_panel(folder / "redis.jsonl", "Redis"),
            load_panel(folder / "etcd.jsonl", "etcd"),
        ]
    except FileNotFoundError as error:
        raise BenchError(f"{error.filename} is missing: {advice}") from None
    except (ValueError, LookupError, TypeError):
        raise BenchError(f"the results in {folder} are incomplete: {advice}") from None


def plot_lines(panel: Panel, shows_rate: bool) -> Iterator[str]:
    """The gnuplot commands for one group of bars, whose scale begins at zero."""
    values = [
        [bar.rate / 1e3 if shows_rate else bar.cpu_us for bar in bars]
        for bars in panel.loads.values()
    ]
    width = 0.8 / len(panel.stores)
    ticks = ", ".join(f'"{label}" {at}' for at, label in enumerate(panel.loads))
    yield f"set xtics ({ticks}) nomirror scale 0"
    yield f"set boxwidth {0.92 * width}"
    plots = []
    for store, name in enumerate(panel.stores):
        yield f"$store{store} << END"
        for at, row in enumerate(values):
            x = at - 0.4 + (store + 0.5) * width
            yield f'{x} {row[store]} "{figure(row[store])}"'
        yield "END"
        plots += [
            f'$store{store} using 1:2 with boxes lc rgb "{COLOURS[store]}" title "{name}"',
            '"" using 1:2:3 with labels offset 0,0.5 notitle',
        ]
    top = 1.15 * max(map(max, values))
    yield f"plot [-0.5:{len(values) - 0.5}] [0:{top}] {', '.join(plots)}"


def script_lines(panels: Sequence[Panel]) -> Iterator[str]:
    """Each panel is a column, with its rates above its CPU."""
    yield "set encoding utf8"
    yield 'set terminal svg size 900,480 noenhanced font "sans-serif,12" background "white"'
    yield "set multiplot; set border 1; unset ytics; set style fill solid noborder"
    bars = [len(panel.loads) * len(panel.stores) for panel in panels]
    for heading, bottom, shows_rate in (
        ("Thousands of requests a second (more is better)", 0.51, True),
        ("CPU of all nodes for a request, in µs (less is better)", 0.07, False),
    ):
        yield f"set bmargin at screen {bottom}; set tmargin at screen {bottom + 0.29}"
        yield f'set label "{heading}" at screen 0.02,{bottom + 0.32} font "sans-serif,14"'
        for at, panel in enumerate(panels):
            left = sum(bars[:at]) / sum(bars) + 0.02
            right = sum(bars[: at + 1]) / sum(bars) - 0.02
            yield f"set lmargin at screen {left}; set rmargin at screen {right}"
            yield "unset key"
            if shows_rate:
                yield f"set key at screen {left},0.98 left top Left reverse samplen 1 maxrows 1"
                yield f'set label "{panel.title}" at screen {left},0.91'
            yield from plot_lines(panel, shows_rate)
            yield "unset label"
    yield "unset multiplot"


def main(words: Sequence[str]) -> int:
    parser = argparse.ArgumentParser("./dev bench --chart", description=__doc__)
    parser.add_argument("--chart", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument(
        "--dir",
        type=Path,
        default=BUILD / "bench",
        help="Read the results here, and write comparison.svg [build/bench]",
    )
    folder = parser.parse_args(words).dir
    script = "\n".join(script_lines(read_panels(folder)))
    chart = folder / "comparison.svg"
    chart.write_bytes(subprocess.check_output(["gnuplot"], input=script.encode()))
    say(f"the chart is {chart}")
    return 0


if __name__ == "__main__":
    run_main(main)
