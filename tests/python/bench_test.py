"""./dev bench --python"""

import re
import sys

import pytest

from harness import ROOT, run

BENCH = sys.executable, ROOT / "tools/bench/python_client.py", "--rounds", "1"


def test_each_work_has_its_ratio_for_both_interfaces() -> None:
    table = run(*BENCH, "--parleyd", "parleyd", is_quiet=True)
    rows = re.findall(r"^(\S+) +(\d+) +(\d+) +([\d.]+)", table, re.MULTILINE)
    assert [row[0] for row in rows] == ["get", "put", "get-100", "put-100"] * 2
    for _, ours, theirs, ratio in rows:
        assert float(ratio) == pytest.approx(int(ours) / int(theirs), rel=0.1, abs=0.1)


def test_node_that_does_not_start_is_reported() -> None:
    with pytest.raises(ChildProcessError, match="the node does not serve"):
        run(*BENCH, "--parleyd", "false")
