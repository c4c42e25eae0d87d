"""The pytest plugin of Parley, with the fixture `parley_cluster`.

The manual is docs/use/testing.md. pytest loads this module for every run in its environment, so it
uses nothing that pytest 7.3 lacks, and its hooks raise nothing.
"""

from collections.abc import Generator, Iterator
from typing import Any

import pytest

from ._cluster import Cluster
from ._commands import ClusterError

__all__ = ["Cluster", "ClusterError"]

# These variables would lead the program under test to a login, centre or keyspace elsewhere.
_FOREIGN = ("CA_FILE", "DC", "KEYSPACE", "PASSWORD", "PASSWORD_FILE", "SECRET_FILE")
_CLUSTER = pytest.StashKey[Cluster]()


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "parley_cluster(nodes=3, dcs=None, flags=()): the shape of that fixture's cluster",
    )


@pytest.fixture
def parley_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """Three new nodes of Parley, at PARLEY_ENDPOINTS, which the test may kill, freeze and cut."""
    marker = request.node.get_closest_marker("parley_cluster")
    cluster = Cluster(*marker.args, **marker.kwargs) if marker else Cluster()
    with cluster, pytest.MonkeyPatch.context() as patch:
        for name in _FOREIGN:
            patch.delenv(f"PARLEY_{name}", raising=False)
        patch.setenv("PARLEY_ENDPOINTS", ",".join(cluster.endpoints))
        request.node.stash[_CLUSTER] = cluster
        yield cluster


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any]:
    """The report of a failure gets the ends of the logs, which go with the cluster."""
    outcome = yield
    cluster = item.stash.get(_CLUSTER, None)
    if cluster is None or outcome.excinfo:
        return
    report = outcome.get_result()
    if report.failed and report.when == "call":
        report.sections.extend(_log_sections(cluster))


def _log_sections(cluster: Cluster) -> list[tuple[str, str]]:
    """The test may have ended the cluster, and its mocks of the file system are still in force."""
    try:
        return [
            (f"Parley node {node} log", "\n".join(log.splitlines()[-10:]))
            for node, log in cluster.logs().items()
        ]
    except (Exception, pytest.fail.Exception, pytest.skip.Exception) as error:
        return [("Parley logs", f"The logs cannot be read: {error}")]
