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
from failure_table import CLIENTS, REQUESTS, prepare_cases
from harness import Cluster

STATES = ["healthy", "kill", "freeze", "one-way cut", "planned stop"]


def timed(case):
    start = time.monotonic()
    try:
        case.send()
    except parley.Error as error:
        print(f"{case.language}, {case.request}: {error}", file=sys.stderr)
        return float("inf")
    return (time.monotonic() - start) * 1000


def measure(cluster, state, victim):
    with ExitStack() as stack:
        cases = prepare_cases(stack, cluster, victim, dict.fromkeys(CLIENTS, 2))
        if state != "healthy":
            stack.enter_context(cluster.failing(state, victim))
        with ThreadPoolExecutor(len(cases)) as pool:
            times = zip(cases, pool.map(timed, cases), strict=True)
            return {(case.language, case.request): took for case, took in times}


def main():
    with tempfile.TemporaryDirectory() as folder, Cluster(Path(folder)) as cluster:
        runs = {state: [measure(cluster, state, n) for n in cluster.nodes] for state in STATES}
    print("Milliseconds for a request, the worst of three nodes; inf: it failed.")
    for language in CLIENTS:
        print(f"\n{language:26}", *(f"{state:>13}" for state in STATES))
        for request in REQUESTS:
            worst = (max(run[language, request] for run in runs[state]) for state in STATES)
            print(f"{request:26}", *(f"{took:13.0f}" for took in worst))


if __name__ == "__main__":
    main()
