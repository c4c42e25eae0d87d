"""The unit tests of the libraries for Go, TypeScript and Java pass. They need no node."""

from adapters import script_of
from harness import run


def test_unit_tests_pass(language: str) -> None:
    run(script_of(language), "test")
