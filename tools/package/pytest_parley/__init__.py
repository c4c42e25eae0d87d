"""The pytest plugin of Parley, with the fixture `parley_cluster`.

The manual is docs/use/testing.md.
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
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """The report of a failure gets the ends of the logs, which go with the cluster."""
    report = (yield).get_result()
    if report.failed and report.when == "call" and _CLUSTER in item.stash:
        for node, log in item.stash[_CLUSTER].logs().items():
            report.sections.append((f"Parley node {node} log", "\n".join(log.splitlines()[-10:])))
