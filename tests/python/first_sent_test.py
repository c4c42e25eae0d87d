"""Callers' op-ids on a busy key, from Python and from the command line."""

import time
import uuid
from typing import Any

import pytest

import parley
from harness import Cluster


def once() -> dict[str, Any]:
    return {"op_id": uuid.uuid4(), "first_sent_ms": time.time_ns() // 10**6}


def test_key_takes_any_number_of_op_ids_and_applies_none_twice(
    cluster: Cluster, db: parley.Client, key: str
) -> None:
    def incr(op_id: uuid.UUID, first_sent_ms: int) -> str:
        return cluster.cli("incr", key, "--op-id", str(op_id), "--first-sent", str(first_sent_ms))

    first = once()
    assert incr(**first) == "1\n"
    for number in range(2, 401):
        last = once()
        assert db.increment(key, **last) == number
    assert db.increment(key, **last) == 400
    assert incr(**last) == "400\n"
    with pytest.raises(parley.OutcomeUnknown, match="no longer remembers"):
        db.increment(key, **first)
    with pytest.raises(ChildProcessError, match=r"(?s)no longer remembers.*--first-sent"):
        incr(**first)
    assert db.increment(key, 0) == 400


def test_key_that_is_full_of_op_ids_takes_each_call_with_a_time(
    db: parley.Client, key: str
) -> None:
    full = f"id:{key}"
    for _ in range(256):
        db.ids(1, key, op_id=uuid.uuid4())
    with pytest.raises(parley.Overloaded, match="time of their first attempt"):
        db.ids(1, key, op_id=uuid.uuid4(), timeout=2)
    db.ids(1, key, **once())
    db.apply(full, ["DELETE"], **once())
    version = db.put_if(full, "v", absent=True, **once()).version
    db.delete_if(full, version=version, **once())


def test_wrong_use_writes_nothing(cluster: Cluster, db: parley.Client, key: str) -> None:
    for wrong in ({"op_id": None}, {"first_sent_ms": int(time.time())}):
        with pytest.raises(parley.InvalidArgument, match="first_sent_ms"):
            db.increment(key, **once() | wrong)
    with pytest.raises(parley.InvalidArgument, match="takes no op-id"):
        db.apply(key, ["ADD", 1], **once())
    with pytest.raises(parley.OutcomeUnknown, match="in the future"):
        db.increment(key, op_id=uuid.uuid4(), first_sent_ms=int(time.time() + 3600) * 1000)
    op, sent = map(str, once().values())
    for words, message in (
        (["incr", key, "--first-sent", sent], "needs an op-id"),
        (["incr", key, "--op-id", op, "--first-sent", ""], "milliseconds"),
        (["apply", "--op-id", op, "--first-sent", sent, key, "ADD", "1"], "op-id"),
    ):
        with pytest.raises(ChildProcessError, match=f"exit 2: .*{message}"):
            cluster.cli(*words)
    assert not db.get(key).values
