"""The libraries for Go, TypeScript and Java pass their own tests."""

from adapters import script_of
from harness import Cluster, run


def test_own_tests_pass(cluster: Cluster, language: str) -> None:
    """The nodes are for the options that no adapter drives."""
    run(script_of(language), "test", ",".join(cluster.nodes))
