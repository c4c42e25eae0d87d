"""The fixture parley_cluster, from the tree. dist_test.py has it installed, and kills pytest."""

import os
import subprocess
import sys

import pytest
from pytest_parley import Cluster, ClusterError

import parley
from harness import TIMEOUT, eventually, manual_tests, values


@pytest.fixture(scope="module")
def three():
    with Cluster() as cluster:
        yield cluster


def states(cluster):
    return [line.split()[3] for line in cluster.cli("cluster", "status").splitlines()[1:]]


def reaches(cluster, node, level):
    try:
        return bool(cluster.client(node, timeout=0.5).put("probe", "", context=b"", level=level))
    except parley.Unavailable, parley.OutcomeUnknown:
        return False


def test_manual_catches_the_forgetful_cart_and_passes_the_right_one(tmp_path):
    tests = manual_tests()
    assert len(tests["test_forgetful.py"].splitlines()) <= 15
    for name in ("test_forgetful.py", "test_right.py"):
        (tmp_path / name).write_text(tests[name])
    foreign = {"PARLEY_PASSWORD": "of another cluster", "PARLEY_DC": "elsewhere"}
    (tmp_path / "test_right_variables.py").write_text(
        f"import parley\ndef test(parley_cluster): parley.Client(timeout={TIMEOUT}).put('a', '')"
    )
    words = [sys.executable, "-m", "pytest", "-p", "pytest_parley", "--strict-markers"]
    ran = subprocess.run(
        words, cwd=tmp_path, env=os.environ | foreign, capture_output=True, text=True
    )
    assert "1 failed, 2 passed" in ran.stdout, ran.stdout
    assert "FAILED test_forgetful.py" in ran.stdout
    assert "tea' == b'chair lamp tea'" in ran.stdout
    assert "Parley node 3 log" in ran.stdout


def test_heal_ends_all_faults_at_once_and_makes_replicas_equal(three):
    three.cut(1)
    three.freeze(2)
    three.kill(3)
    assert states(three) == ["running", "paused", "dead"]
    three.client(1, timeout=TIMEOUT).put("left", "1", level="one", context=b"")
    three.heal()
    three.cli("inspect", "left")  # It fails if the replicas differ.
    three.kill(1, 2, 3)
    three.heal()
    assert values(three.client(3, timeout=TIMEOUT).get("left", level="all")) == [b"1"]


def test_cut_outlasts_a_restart_of_each_end(three):
    three.cut(1, [2, 3])
    three.kill(1)
    three.restart(1, 2)
    assert not reaches(three, 1, "quorum")
    eventually(lambda: reaches(three, 2, "quorum"))
    three.heal()


def test_steps_in_the_wrong_order_say_what_to_do(three):
    three.cut(1, 2)
    three.kill(1, 2)
    three.kill(1)
    three.resume(3)
    for step, words in [
        (lambda: three.cut(3), "node 1 is dead or frozen.*heal"),
        (lambda: three.restart(1), "behind its cut: node 2 is dead"),
        (lambda: three.freeze(3, 1), "node 1 is dead, so restart"),
        (lambda: three.resume(1), "node 1 is dead, so restart"),
        (lambda: three.kill(0), "no node or centre 0: the nodes are 1 to 3"),
        (lambda: three.client("east"), "no node or centre 'east'"),
        (three.kill, "no node is named"),
        (lambda: three.cut([1, 2, 3]), "two sides"),
        (lambda: three.cut(3, 3), "two sides"),
    ]:
        with pytest.raises(ClusterError, match=words):
            step()
    assert states(three) == ["dead", "dead", "running"]


def test_cluster_that_cannot_start_leaves_nothing(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    cluster = Cluster(flags=["--no-such-flag"])
    with pytest.raises(ClusterError, match="does not take these flags"), cluster:
        pass
    with pytest.raises(ClusterError, match="only inside its `with` block"):
        cluster.kill(1)
    assert list(tmp_path.iterdir()) == []
