"""What a user's type checker sees. mypy reads this file, and reports an `ignore` that is unused."""

from typing import assert_type

import parley


async def use(db: parley.Client, other: parley.AsyncClient) -> None:
    assert_type(db.get("k", level="one").value, bytes | None)
    assert_type(await other.increment("k", timeout=1), int)
    assert_type(db.update("k", b"".join), parley.Receipt)
    db.batch([parley.Put("k", "v"), parley.Delete("l")])
    assert_type(next(db.range("a/", reverse=True, limit=5)), parley.RangeRow)
    assert_type(await other.ids(5), range)
    assert_type(db.delete_range("a/", stop="a/5"), parley.DeletedRows)
    assert_type(db.session(None).total("k", or_level="one"), int)
    assert_type((await other.session("").get("k")).is_degraded, bool)
    db.scan_page(at_least=b"")  # type: ignore[call-arg]
    db.put_many({"k": "v"})
    db.apply("k", ["INCRBY", 5])
    with db.watch() as watch, db.lock("l") as lock:
        assert_type(next(watch), parley.Event)
        assert_type(lock.acquire(1), int)
    assert_type(db.create_keyspace("chat", separator="/", rf={"east": 3}), parley.Keyspace)
    db.create_keyspace("chat", conflicts="last")  # type: ignore[arg-type]
    db.put("k", 5)  # type: ignore[arg-type]
    db.get("k", level="most")  # type: ignore[arg-type]
    db.get("k", levle="one")  # type: ignore[call-arg]
