"""The other end of ycsb/Generator.java."""

import json
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from command import BenchError, say
from jvm import jdk_program, libraries
from results import READ_PERCENT, Answers, Setup
from server import Server, end_of

FILL_STEP = 250_000  # keys between two lines of progress


@dataclass
class Generator:
    process: subprocess.Popen[bytes]
    log: Path
    setup: Setup

    def fill(self) -> None:
        keys = self.setup.keys
        for first in range(0, keys, FILL_STEP):
            step = min(FILL_STEP, keys - first)
            self._ask(insertstart=first, insertcount=step)
            say(f"{first + step:,} of {keys:,} keys are written")

    def run(self, work: str, drawn: str, seconds: int) -> Answers:
        return self._ask(
            readproportion=READ_PERCENT[work] / 100,
            updateproportion=(100 - READ_PERCENT[work]) / 100,
            requestdistribution="zipfian" if drawn == "zipf" else drawn,
            maxexecutiontime=seconds,
        )

    def _ask(self, **load: object) -> Answers:
        assert self.process.stdin and self.process.stdout
        load.update(recordcount=self.setup.keys, threadcount=self.setup.threads)
        line = " ".join(f"{name}={value}" for name, value in load.items())
        with suppress(BrokenPipeError):
            self.process.stdin.write(f"{line}\n".encode())
        for reply in self.process.stdout:
            if reply.startswith(b"{"):  # the JVM prints its warnings here too
                answers = Answers(**json.loads(reply))
                if not answers.done:
                    raise BenchError(f"no request succeeded. {end_of(self.log)}")
                return answers
        raise BenchError(f"the load generator has ended. {end_of(self.log)}")


@contextmanager
def run_generator(
    store: str, nodes: Sequence[Server], setup: Setup, log: Path
) -> Iterator[Generator]:
    jars = libraries("ycsb")
    # The young generation is small, since its collections add to the latency.
    words = [str(jdk_program("java")), "-XX:+UseSerialGC", "-Xms512m", "-Xmn128m"]
    words += ["-cp", f"{jars}:{jars}/*", "Generator", store]
    words.append(",".join(node.address for node in nodes))
    pipe = subprocess.PIPE
    with (
        log.open("wb") as errors,
        subprocess.Popen(
            words, bufsize=0, stdin=pipe, stdout=pipe, stderr=errors
        ) as process,
    ):
        try:
            yield Generator(process, log, setup)
        finally:
            process.kill()
