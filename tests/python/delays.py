"""Prints how long a request takes whose node fails, with default settings: ./dev bench --failover

Each request has a client of its own, which nothing has warned. All begin right after the failure.
"""

import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import parley
from adapters import LIBRARIES, Library
from failure_table import REQUESTS, prepare_cases
from harness import Cluster

STATES = ["healthy", "kill", "freeze", "one-way cut", "planned stop"]


def timed(case, send):
    start = time.monotonic()
    try:
        send()
    except parley.Error as error:
        print(f"{case.library}, {case.request}: {error}", file=sys.stderr)
        return float("inf")
    return (time.monotonic() - start) * 1000


def slowest(case):
    return max(timed(case, send) for send in case.sends)


def measure(cluster, libraries, state, victim):
    with ExitStack() as stack:
        cases = prepare_cases(stack, cluster, victim, libraries, timeout=2)
        if state != "healthy":
            stack.enter_context(cluster.failing(state, victim))
        with ThreadPoolExecutor(len(cases)) as pool:
            times = zip(cases, pool.map(slowest, cases), strict=True)
            return {(case.library, case.request): took for case, took in times}


def main():
    with ExitStack() as stack:
        cluster = stack.enter_context(
            Cluster(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        )
        libraries = [stack.enter_context(Library(name)) for name in sys.argv[1:] or LIBRARIES]
        runs = {
            state: [measure(cluster, libraries, state, node) for node in cluster.nodes]
            for state in STATES
        }
    print("Milliseconds for a request, the worst of three nodes; inf: it failed.")
    for library in libraries:
        print(f"\n{library.name:26}", *(f"{state:>13}" for state in STATES))
        for request in REQUESTS:
            worst = (max(run[library, request] for run in runs[state]) for state in STATES)
            print(f"{request:26}", *(f"{took:13.0f}" for took in worst))


if __name__ == "__main__":
    main()
