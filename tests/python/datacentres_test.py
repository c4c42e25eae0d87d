"""A centre is added beside running clients, is cut off, and outlives the first one."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

import parley
from adapters import CppClient
from harness import TIMEOUT, Cluster, Proxy, free_addresses, router_of, run


def check_routing(cluster, db, keyspace):
    assert db.get("k", keyspace="default").dc == "west"  # It has no replicas there.
    receipt = db.put("k", "v", level="EACH_QUORUM")
    assert (receipt.level, receipt.dc) == ("each_quorum", "west")
    assert [replica.dc for replica in receipt.replicas] == ["east", "west"]
    for key in map(str, range(20)):
        owner = db.put(key, "v").replicas[1].address
        assert [node.host for node in router_of(db).replicas(keyspace, key.encode())] == [owner]
    made = db.create_keyspace("both", rf={"east": 1, "west": 2}, homes=["west"])
    assert (made.rf, made.homes) == ({"east": 1, "west": 2}, ("west",))
    assert db.put("k", "v", keyspace="both", level="all").required == 3
    env = cluster.env | {"PARLEY_DC": "west"}
    words = "parley", "get", "k", "-k", keyspace, "-o", "json", "--timeout", f"{TIMEOUT}s"
    assert json.loads(run(*words, env=env))["dc"] == "west"
    assert json.loads(run(*words, "--dc", "east", env=env))["dc"] == "east"


def check_late_answer(east, west):
    """The C++ client reads at a silent proxy, and has chosen west when that answers from east."""
    with (
        Proxy(east, "delay") as slow,
        Proxy(west, "delay", "marked") as quick,
        CppClient([slow.endpoint, quick.endpoint], timeout=6, learn_ring=False) as db,
        ThreadPoolExecutor() as pool,
    ):
        quick.go.set()
        read = pool.submit(db.get, "marked", level="local_quorum")
        assert quick.answered.wait(TIMEOUT)
        slow.go.set()
        with pytest.raises(parley.NotWritten, match="west"):  # It has no replicas there.
            read.result()


def check_cut(cluster, db):
    with db.watch("ann/") as watch:
        cluster.cli("fault", "partition", "east", "/", "west")
        db.update("ann/1", lambda _: "tea", expiry=999)
        assert next(iter(watch)).value == b"tea"
    db.put_many({"ann/2": "a", "ann/3": "b"})
    assert db.delete("ann/2").level == "local_quorum"
    assert [row.key for row in db.range("ann/")] == [b"ann/1", b"ann/3"]
    assert db.delete_range("ann/") == 2


def test_clients_keep_to_their_centre(tmp_path, monkeypatch):
    cluster = Cluster(tmp_path)
    east, *west = cluster.nodes
    cluster.nodes = [east]
    with cluster, parley.Client([*west, east], timeout=TIMEOUT) as early:
        receipt = early.put("k", "v", level="local_quorum")
        assert (receipt.level, receipt.dc) == ("quorum", "")
        levels = "--read", "local_quorum", "--write", "local_quorum"
        keyspace = cluster.keyspace("--rf", "1", "--separator", "/")
        with CppClient([*west, east], TIMEOUT, keyspace=keyspace) as early_cpp:
            early_cpp.get("k")
            cluster.add_west(west)
            cluster.cli("keyspace", "alter", keyspace, "--rf", "east=1,west=1", *levels)
            check_late_answer(east, west[0])
            monkeypatch.setenv("PARLEY_ENDPOINTS", east)
            monkeypatch.setenv("PARLEY_DC", "west")
            with parley.Client(keyspace=keyspace, timeout=TIMEOUT) as db:
                monkeypatch.undo()
                check_routing(cluster, db, keyspace)
                check_cut(cluster, db)
            cluster.processes[east].kill()
            cluster.processes[east].wait()
            with pytest.raises(parley.NotWritten, match="east"):
                early_cpp.get("k")
        with cluster.client() as late:
            for db in (early, late):
                with pytest.raises(parley.Unavailable, match="east"):
                    db.get("k", keyspace=keyspace)
                assert db.get("k", keyspace=keyspace, level="one").dc == "west"
        with pytest.raises(ChildProcessError, match=r"exit 4.*east"):
            cluster.cli("put", "k", "v", "-k", keyspace)


@pytest.mark.parametrize("word", ["one", "serial"])
def test_cassandras_other_levels_get_advice(word):
    db = parley.Client(free_addresses(1))
    with db, pytest.raises(parley.InvalidArgument, match=f"use {word},"):
        db.get("k", level=f"LOCAL_{word.upper()}")
