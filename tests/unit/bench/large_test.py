"""The parts of tools/bench/large that need no node. PYTHONPATH names that folder."""

import io
import json
import os
import socketserver
import tempfile
import threading
import unittest
from collections import Counter
from contextlib import redirect_stderr
from dataclasses import replace
from pathlib import Path
from unittest import mock

import against_cassandra
import beyond_memory
import chart
import contender
import counts
import device
import redis_load
from command import MIB, BenchError, figure
from counts import Count, Counts
from overwrites import History
from report import report
from results import CONTENDERS, Answers, Results, Row, Setup
from server import parse_cgroup, remove_cluster
from usage import (
    Settled,
    Usage,
    device_file,
    parse_counters,
    parse_cpu,
    parse_program_cpu,
    until_idle,
)
from workloads import WORKLOADS, Table, Workload

SETUP = Setup(
    keys=5_000_000,
    memory=2048 * MIB,
    seconds=120,
    runs=1,
    threads=64,
    warm_up=900,
    settle=12,
    cores=2,
    machine="a machine",
    loop_device=True,
    read_ahead_kib=8,
    settings="digest",
)
THRICE = replace(SETUP, runs=3)
OURS = Row(
    setup=SETUP,
    contender="parley",
    work="put",
    drawn="uniform",
    run=1,
    version="v1",
    date="today",
    answers=Answers(done=1000, failed=0, wrong=0, seconds=2, p50_ms=1, p99_ms=8),
    busy_seconds=0,
    cpu=0.2,
    compiler_cpu=0,
    client_cpu=0.03,
    other_cpu=0,
    read=4e6,
    written=9e6,
    device_written=None,
    peak_memory=300 * MIB,
    files=7000 * MIB,
    was_warm=True,
    became_idle=True,
)
THEIRS = replace(
    OURS,
    contender="cassandra-fsync",
    answers=replace(OURS.answers, done=500, p99_ms=80),
    cpu=0.5,
    peak_memory=1200 * MIB,
)
PUT, GET = ("put", "uniform"), ("ycsb-c", "uniform")


def three_runs(row: Row, *cpus: float) -> list[Row]:
    return [
        replace(row, setup=THRICE, run=number, cpu=cpu)
        for number, cpu in enumerate(cpus, 1)
    ]


def lines_of(text: str) -> list[str]:
    return text.replace(" ", "").splitlines()


class OptionsTest(unittest.TestCase):
    def test_default_data_follows_the_memory(self) -> None:
        for words in ([], ["--memory", "3GiB"]):
            for parse, multiple in (
                (against_cassandra.parse, 2),
                (beyond_memory.parse, 5),
            ):
                options = parse(words)
                self.assertGreaterEqual(options.keys * 1000, multiple * options.memory)

    def test_loads_run_in_a_fixed_order_and_flags_pass(self) -> None:
        words = "put --against cassandra ycsb-c --drawn uniform -- --set a=b"
        options = against_cassandra.parse(words.split())
        self.assertEqual((options.loads, options.flags), ([GET, PUT], ["--set", "a=b"]))

    def test_the_default_is_the_comparison_of_the_readme(self) -> None:
        options = against_cassandra.parse([])
        self.assertEqual(set(options.loads), {(w, "uniform") for w in chart.YCSB_LOADS})
        self.assertEqual(options.contenders, ["parley", "cassandra-default"])
        self.assertEqual(options.runs, 3)

    def test_workload_e_runs_alone_and_only_scans_and_inserts(self) -> None:
        options = against_cassandra.parse(["ycsb-e", "--drawn", "zipf"])
        self.assertEqual(options.loads, [("ycsb-e", "zipf")])
        given = WORKLOADS["ycsb-e"].properties()
        kinds = ("read", "update", "scan", "insert")
        self.assertEqual([given[f"{k}proportion"] for k in kinds], [0, 0, 0.95, 0.05])
        for keys, partitions in ((10, 1), (5500, 5)):
            self.assertEqual(
                WORKLOADS["ycsb-e"].table.properties(keys)["partitions"], partitions
            )

    def test_bad_values_are_named(self) -> None:
        for words in ("cas", "--keys 0", "--memory 2", "--contenders redis"):
            with redirect_stderr(io.StringIO()) as said, self.assertRaises(SystemExit):
                against_cassandra.parse(words.split())
            self.assertIn(f"'{words.split()[-1]}' is no", said.getvalue())


class UsageTest(unittest.TestCase):
    def test_files_of_proc_are_parsed(self) -> None:
        stat = "7 (a) b) S 1 7 7 0 -1 0 5 6 7 8 300 200 90 90 20 0"
        self.assertEqual(parse_cpu(stat), 500 / os.sysconf("SC_CLK_TCK"))
        self.assertEqual(parse_program_cpu(stat), 680 / os.sysconf("SC_CLK_TCK"))
        self.assertEqual(parse_program_cpu(stat.replace("-1 0", "-1 2129984")), 0)
        status = "Name:\tjava\nGroups:\nVmHWM:\t 12 kB\nactive_file 3\n"
        self.assertEqual(parse_counters(status), {"VmHWM": 12, "active_file": 3})

    def test_both_versions_of_cgroups_are_found(self) -> None:
        root = Path("/sys/fs/cgroup")
        self.assertEqual(parse_cgroup("0::/a:b\n"), root / "a:b/memory.max")
        self.assertEqual(
            parse_cgroup("4:memory:/a\n0::/\n"), root / "memory/a/memory.limit_in_bytes"
        )

    def test_a_late_flush_counts_and_idle_cpu_does_not(self) -> None:
        samples = [
            Usage(cpu=i / 16, compiler_cpu=i / 32, written=MIB * (i >= 3))
            for i in range(9)
        ]
        self.assertEqual(until_idle(samples, 3), Settled(samples[3], True, 1))

    def test_endless_work_is_not_idle(self) -> None:
        reading = [Usage(read=i * MIB) for i in range(9)]
        self.assertEqual(
            until_idle(reading, 3, with_reads=True), Settled(reading[8], False, 8)
        )
        self.assertTrue(until_idle(reading, 3).became_idle)
        self.assertFalse(until_idle([Usage(cpu=i) for i in range(9)], 3).became_idle)

    def test_one_slow_round_does_not_end_the_warm_up(self) -> None:
        for costs in ([5, 5], [9, 7, 5], [9, 5, 6]):
            self.assertFalse(contender.has_stopped_falling(costs))
        self.assertTrue(contender.has_stopped_falling([9, 5, 6, 4.9]))


class ResultsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.path = Path(self.enterContext(tempfile.TemporaryDirectory()), "results")
        for row in (replace(THEIRS, cpu=9), THEIRS, OURS):
            Results(self.path, SETUP).add(row)

    def test_the_last_rows_of_the_same_setup_apply(self) -> None:
        self.assertEqual(
            Results(self.path, SETUP).select([PUT, GET]), [[OURS], [THEIRS]]
        )
        self.assertEqual(Results(self.path, replace(SETUP, keys=9)).select([PUT]), [])

    def test_only_cassandra_is_spared(self) -> None:
        to_measure, loads = Results(self.path, SETUP).to_measure, [PUT, GET]
        self.assertEqual(to_measure("cassandra-fsync", loads, False), [GET])
        self.assertEqual(to_measure("cassandra-fsync", loads, True), loads)
        self.assertEqual(to_measure("cassandra-default", loads, False), loads)
        self.assertEqual(to_measure("parley", loads, False), loads)

    def test_an_interrupted_load_is_never_mixed_with_other_runs(self) -> None:
        first, second = three_runs(THEIRS, 1, 2, 3), three_runs(THEIRS, 4, 5, 6)
        for rows, kept in (
            (first[:2], []),
            (first, [first]),
            (second[:2], [first]),
            (second, [second]),
        ):
            results = Results(self.path, THRICE)
            for row in rows:
                results.add(row)
            results = Results(self.path, THRICE)
            self.assertEqual(results.select([PUT]), kept)
            missing = results.to_measure(THEIRS.contender, [PUT], False)
            self.assertEqual(missing, [] if kept else [PUT])

    def test_a_cut_line_is_named(self) -> None:
        self.path.write_text(self.path.read_text()[:-9])
        with self.assertRaisesRegex(BenchError, "results:3 is damaged"):
            Results(self.path, SETUP)


class ReportTest(unittest.TestCase):
    def test_figures_have_three_digits(self) -> None:
        figures = map(figure, [None, 0, 0.01234, 9.996, 12345])
        self.assertEqual(list(figures), ["", "0", "0.0123", "10.0", "12,300"])

    def test_figures_and_ratios_are_for_one_request(self) -> None:
        text = report(SETUP, [[OURS], [THEIRS]])
        self.assertIn(
            "|put|uniform|parley|200|500|1.00|8.00|9.00||4.00|300|7,000|30.0|",
            lines_of(text),
        )
        self.assertIn(
            "|put|uniform|cassandra-fsync|0.200|2.00|0.100|0.500||0.250|",
            lines_of(text),
        )
        self.assertNotIn("**", text)
        self.assertNotIn(
            "divided", report(SETUP, [[replace(OURS, drawn="zipf")], [THEIRS]])
        )

    def test_runs_give_a_median_and_a_range_and_ratios_divide_medians(self) -> None:
        series = [three_runs(OURS, 0.9, 0.1, 0.2), three_runs(THEIRS, 0.5, 0.4, 0.6)]
        text = "".join(lines_of(report(THRICE, series)))
        self.assertIn("|put|uniform|parley|200(100–900)|500|", text)
        self.assertIn("|put|uniform|cassandra-fsync|0.200|", text)
        self.assertIn("|put|uniform|parley|400|500|9.00|", text)  # all runs together

    def test_work_after_the_last_answer_lowers_the_rate(self) -> None:
        self.assertEqual(replace(OURS, busy_seconds=3).figures()["requests/s"], 200)

    def test_each_flaw_of_a_run_is_told(self) -> None:
        answers = replace(OURS.answers, failed=2, wrong=3)
        row = replace(
            THEIRS,
            answers=answers,
            was_warm=False,
            became_idle=False,
            compiler_cpu=0.1,
            other_cpu=0.2,
        )
        text = report(
            replace(SETUP, keys=4_294_967, seconds=119, read_ahead_kib=512), [[row]]
        )
        for flaw in (
            "less than 2 times the memory",
            "miss compactions",
            "2 requests failed",
            "3 WRONG",
            "not warm",
            "not become idle",
            "compiler took 20 %",
            "other programs took 5 %",
            "reads 512 KiB ahead",
        ):
            self.assertIn(flaw, text)

    def test_only_the_scaled_run_may_exceed_a_target_by_a_third(self) -> None:
        for values, end in (
            ([9], "|9.00|9|met|"),
            ([9.1], "|9.10|9|MISSED|"),
            ([8, 12], "|8.00|12.0|1.50|9|met|"),
            ([0, 12.1], "|0|12.1||9|MISSED|"),
        ):
            runs = [Counts(1, dict.fromkeys(Count, value)) for value in values]
            self.assertIn(
                "|byteswrittenforanewkey/itsown" + end,
                lines_of(counts.report(runs, MIB)),
            )


class RecordingContender(contender.Contender):
    """The store is idle at once, and notes what it is asked to do."""

    def __init__(self, folder: Path) -> None:
        self.steps: list[str] = []
        node = mock.Mock(folder=folder, usage=Usage, process=mock.Mock(pid=os.getpid()))
        setup = replace(SETUP, runs=2)
        generator = mock.Mock(setup=setup, process=node.process, run=self.load)
        super().__init__("parley", "v1", [node], generator)

    def load(self, work: Workload, _drawn: str, _seconds: int) -> Answers:
        self.steps.append(f"load{work.read_percent}")
        return OURS.answers

    def fill(self, table: Table) -> None:
        raise NotImplementedError

    def _flush(self) -> None:
        self.steps.append("flush")

    def _compact(self) -> None:
        self.steps.append("compact")

    def _is_compiling(self, warm_up_seconds: float) -> bool:
        return False


class ContenderTest(unittest.TestCase):
    def test_each_load_pays_for_its_own_flushes_and_compactions(self) -> None:
        self.enterContext(redirect_stderr(io.StringIO()))
        self.enterContext(mock.patch("time.sleep"))
        self.enterContext(mock.patch("usage.device_written", return_value=None))
        store = RecordingContender(
            Path(self.enterContext(tempfile.TemporaryDirectory()))
        )
        store.warm_up("ycsb-a")
        self.assertEqual(
            " ".join(store.steps), "compact flush load50 load50 load50 flush"
        )
        for work, steps in (
            ("ycsb-a", "load100 load50 flush load50 flush"),
            ("ycsb-c", "load100 load100 flush load100 flush"),
            ("put", "compact flush load100 load0 flush load0 flush"),
        ):
            store.steps.clear()
            self.assertEqual(
                [row.run for row in store.measure(work, "uniform")], [1, 2]
            )
            self.assertEqual(" ".join(store.steps), steps)


class RedisLoadTest(unittest.TestCase):
    def test_a_get_must_find_its_own_value(self) -> None:
        own, other = (b"$1000\r\n%b\r\n" % redis_load.put(n)[2] for n in (1, 2))
        self.assertIsNone(redis_load.read_error(io.BytesIO(own), redis_load.get(1)))
        for answer in (other, b"$-1\r\n", b""):
            with self.assertRaises(BenchError):
                redis_load.read_error(io.BytesIO(answer), redis_load.get(1))

    def test_only_a_refused_request_is_sent_again(self) -> None:
        seen: Counter[int] = Counter()

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                for number in (int(n) for n in self.rfile if n[:1].isdigit()):
                    seen[number] += 1
                    refuses = number == 599 and seen[number] == 1
                    self.wfile.write(b"-OVERLOADED\r\n" if refuses else b":1\r\n")

        class Listener(socketserver.ThreadingTCPServer):
            request_queue_size = redis_load.CONNECTIONS

        listener = self.enterContext(Listener(("127.0.0.1", 0), Handler))
        threading.Thread(target=listener.serve_forever, args=[0.01]).start()
        self.addCleanup(listener.shutdown)
        requests = [(b"DEL", b"%d" % n) for n in range(600)]
        self.assertEqual(redis_load.send(listener.socket.getsockname(), requests), 1)
        self.assertEqual(seen, Counter([*range(600), 599]))


class ChartTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.results = Results(self.folder / "results.jsonl", SETUP)
        for work in chart.YCSB_LOADS:
            for cpu, name in enumerate(CONTENDERS, 1):
                self.results.add(replace(OURS, work=work, contender=name, cpu=cpu))
        self.write_rounds("redis", "redis")
        self.write_rounds("etcd", "etcd")

    def write_rounds(self, name: str, peer: str, wrong: int = 0) -> None:
        rounds = [
            {
                "servers": servers,
                "work": work,
                "sustained_per_second": 1000 * factor * speed,
                "server_cpu_us": factor,
                "wrong": wrong,
            }
            for speed in (9, 1, 2)
            for servers, work, factor in (
                ("parleyd", "put quorum", 1),
                (peer, "SET", 3),
                ("parleyd", "get quorum", 5),
                (peer, "GET", 7),
            )
        ]
        (self.folder / f"{name}.jsonl").write_text("\n".join(map(json.dumps, rounds)))

    def test_bars_are_the_medians_of_their_store(self) -> None:
        cassandra, redis, _ = chart.read_panels(self.folder)
        self.assertEqual([b.cpu_us for b in cassandra.loads["reads"]], [1e3, 2e3])
        self.assertEqual(redis.loads["reads"], [chart.Bar(1e4, 5), chart.Bar(14e3, 7)])
        labels = [line.split()[-1] for line in chart.plot_lines(redis, True)]
        self.assertEqual(
            [label for label in labels if label.startswith('"')],
            ['"2.00"', '"10.0"', '"6.00"', '"14.0"'],
        )

    def test_unusable_results_are_refused(self) -> None:
        def refuses(reason: str) -> None:
            self.assertRaisesRegex(BenchError, reason, chart.read_panels, self.folder)

        self.write_rounds("etcd", "redis")
        refuses("lacks put quorum beside etcd")
        self.write_rounds("etcd", "etcd", wrong=1)
        refuses("wrong answers")
        os.truncate(self.folder / "etcd.jsonl", 10)
        refuses("incomplete")
        (self.folder / "redis.jsonl").unlink()
        refuses("redis.jsonl is missing")
        self.results.add(replace(OURS, setup=replace(SETUP, keys=1)))
        refuses("lacks put for one of the stores")


class FolderTest(unittest.TestCase):
    def test_only_a_folder_of_a_benchmark_is_removed(self) -> None:
        with tempfile.TemporaryDirectory() as work:
            folder = Path(work, "beyond-memory")
            remove_cluster(folder)
            (folder / "n1").mkdir(parents=True)
            self.assertRaisesRegex(BenchError, "move it", remove_cluster, folder)
            self.assertTrue((folder / "n1").exists())
            Path(work, "beyond-memory-n1.log").touch()
            remove_cluster(folder)
            self.assertFalse(folder.exists())

    def test_only_filled_data_is_kept_and_then_it_stays(self) -> None:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        folder = work / "parley-1"
        (work / "parley-1-n1.log").touch()
        for flags, fills, stays in (
            ([], True, False),
            (["--keep-data"], False, False),
            (["--keep-data"], True, True),
            ([], False, True),
        ):
            options = against_cassandra.parse(
                ["--no-loop-device", f"--dir={work}", *flags]
            )
            with against_cassandra.cluster_folder(folder, options, 1):
                (folder / "n1").mkdir(parents=True, exist_ok=True)
                if fills:
                    (folder / "filled").touch()
            self.assertEqual(folder.exists(), stays)

    def test_a_loop_device_reads_directly_and_little_ahead_and_is_given_back(
        self,
    ) -> None:
        if not device.has_loop_devices():
            print("SKIPPED: a loop device needs root")
            self.skipTest("a loop device needs root")
        self.enterContext(redirect_stderr(io.StringIO()))
        folder = Path(
            self.enterContext(tempfile.TemporaryDirectory(dir=".")), "n"
        ).resolve()
        with device.loop_device(folder, 32 * MIB):
            self.assertEqual(device_file(folder, "queue/read_ahead_kb"), "8")
            self.assertEqual(device_file(folder, "loop/dio"), "1")
            (folder / "kept").touch()
        self.assertFalse((folder / "kept").exists())
        with device.loop_device(folder, 32 * MIB):
            self.assertTrue((folder / "kept").exists())
        with self.assertRaisesRegex(BenchError, "smaller loads"):
            self.enterContext(device.loop_device(folder, 64 * MIB))
        self.assertEqual(device.run("losetup", "-j", device.image_of(folder)), "")


class HistoryTest(unittest.TestCase):
    def test_a_key_holds_its_last_acknowledged_write_or_a_later_unknown(self) -> None:
        history = History()
        values: list[bytes | None] = [None]
        self.assertTrue(history.allows(7, None))
        maybe = "UNKNOWN written=maybe"
        for error in (None, maybe, None, "DISKFULL written=no", maybe):
            write, request = history.begin(7)
            history.end(7, write, error)
            values.append(request[2])
        allowed = [i for i, value in enumerate(values) if history.allows(7, value)]
        self.assertEqual(allowed, [3, 5])
        self.assertFalse(history.allows(7, (values[3] or b"")[:-1]))
        self.assertFalse(history.allows(8, values[3]))


if __name__ == "__main__":
    unittest.main()
