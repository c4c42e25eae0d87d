"""The pytest plugin does no harm to a run, whether or not its tests use the fixture."""

import subprocess
import sys
from pathlib import Path

PLAIN = """
import pytest
pytestmark = pytest.mark.parley_cluster(nodes=1)
def test_fails_with_cluster(parley_cluster): assert False
def test_fails_without(): assert False
def test_last(): pass
"""

HOSTILE = """
import pathlib, pytest
pytestmark = pytest.mark.parley_cluster(nodes=1)

def test_has_ended_its_cluster(parley_cluster):
    parley_cluster.__exit__()
    assert False

def test_has_removed_the_log(parley_cluster):
    (parley_cluster._commands.directory / "n1.log").unlink()
    assert False

def test_forbids_reading(parley_cluster, monkeypatch):
    read = pathlib.Path.read_text
    def guarded(path, *more, **named):
        return pytest.fail("no logs") if path.suffix == ".log" else read(path, *more, **named)
    monkeypatch.setattr(pathlib.Path, "read_text", guarded)
    assert False

def test_last(): pass
"""

BROKEN_HOOK = """
def pytest_runtest_makereport():
    raise RuntimeError("of another plugin")
"""


def run_pytest(folder: Path, tests: str, other_plugin: str = "") -> str:
    (folder / "test_it.py").write_text(tests)
    (folder / "other.py").write_text(other_plugin)
    words = [sys.executable, "-m", "pytest", "-p", "other", "-p", "pytest_parley"]
    ran = subprocess.run(words, cwd=folder, capture_output=True, text=True, timeout=240)
    return ran.stdout + ran.stderr


def test_only_a_failed_test_with_the_fixture_gets_the_logs(tmp_path: Path) -> None:
    output = run_pytest(tmp_path, PLAIN)
    assert "2 failed, 1 passed in" in output, output
    assert output.count("Parley node 1 log") == 1


def test_run_goes_on_when_logs_cannot_be_read(tmp_path: Path) -> None:
    output = run_pytest(tmp_path, HOSTILE)
    assert "3 failed, 1 passed in" in output, output
    assert output.count("The logs cannot be read") == 3


def test_error_of_another_plugin_is_not_blamed_on_this_one(tmp_path: Path) -> None:
    output = run_pytest(tmp_path, "def test(): pass", BROKEN_HOOK)
    assert "of another plugin" in output
    assert "pytest_parley" not in output, output
