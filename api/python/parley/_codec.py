"""Answers as plain values. An enumerant of a newer node is read as the one that promises least.

What comes once for each key is read by pycapnp's _get_by_field(), since an attribute takes five
times as long.
"""

import re
from collections.abc import Callable
from dataclasses import fields, make_dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from ._core.ring import Endpoint, Node, Topology
from ._core.verdict import Outcome, Verdict
from ._receipts import Receipt, Replica, TraceRow
from ._results import (
    ErrorReply,
    Event,
    Keyspace,
    Message,
    RangePage,
    RangeRow,
    Read,
    Reply,
    Row,
    ScanPage,
)
from ._rpc import SCHEMA, Reader
from ._values import Value


def _names(enum: Any) -> dict[int, str]:
    enumerants = enum.schema.enumerants.items()
    return {number: re.sub("([A-Z])", r"_\1", name).lower() for name, number in enumerants}


def _fields(struct: Any, names: str) -> list[Any]:
    return [struct.schema.fields[name] for name in names.split()]


def _constructor[T](frozen: type[T]) -> Callable[..., T]:
    """A frozen dataclass is slow to make, so this fills a subclass that is not frozen."""

    def freeze(self: Any) -> None:
        self.__class__ = frozen

    names = [field.name for field in fields(frozen)]  # type: ignore[arg-type]
    plain: Any = make_dataclass("Plain", names, namespace={"__post_init__": freeze})
    members = {
        "__slots__": (),
        "__init__": plain.__init__,
        "__post_init__": freeze,
        "__setattr__": object.__setattr__,
        "__delattr__": object.__delattr__,
    }
    return type(frozen.__name__, (frozen,), members)


TOKEN_BYTES = 8  # The cursor of a scan is a token and a key.
_CODES = _names(SCHEMA.ErrorCode) | {0: "internal"}
_STATES = _names(SCHEMA.ReplicaReceipt.State)
_TYPES = _names(SCHEMA.ValueType)
_KINDS = _names(SCHEMA.Feed.Kind)
_OUTCOMES: dict[int, Outcome] = {SCHEMA.Outcome.ok: "ok", SCHEMA.Outcome.notWritten: "not_written"}
_EPOCH = datetime.fromtimestamp(0, UTC)
_VALUE = _fields(SCHEMA.ReadResult.Value, "value version type expiresMs")
_READ = _fields(SCHEMA.ReadResult, "outcome values context level trace dc isPartial")
_READ_COUNTS = _fields(
    SCHEMA.ReadResult, "required asked answered agreed repaired fromHint isDegraded"
)
_REPLICA = _fields(SCHEMA.ReplicaReceipt, "node address state hintHolder dc")
_RECEIPT = _fields(
    SCHEMA.WriteResult, "version context level required replicas hintHolders found trace dc"
)
_MARKS = _fields(SCHEMA.WriteResult, "isDegraded isPartial")
_WRITTEN = _fields(SCHEMA.WriteResult, "outcome ageMs")
_new_value, _new_read = _constructor(Value), _constructor(Read)
_new_replica, _new_receipt = _constructor(Replica), _constructor(Receipt)


def _verdict[T](outcome: Outcome, result: Reader, data: T, age_ms: int = 0) -> Verdict[T]:
    if outcome == "ok":
        return Verdict("ok", "", "", 0.0, data, False, age_ms)
    failure = result.failure
    code = _CODES.get(failure.code.raw, "internal")
    why = failure.message or "the node gave no reason"
    return Verdict(outcome, code, why, failure.retryAfterMs / 1000, data, age_ms=age_ms)


def refused(answer: Reader) -> Verdict[Any] | None:
    """Reads the `failure` of a method whose results have no outcome."""
    return _verdict("not_written", answer, None) if answer.failure.code.raw else None


def level(reader: Reader) -> Any:
    kind = reader._which_str()
    return reader.number if kind == "number" else kind.replace("Quorum", "_quorum")


def values(readers: Reader) -> tuple[Value, ...]:
    return (_value(readers[0]),) if len(readers) == 1 else tuple(map(_value, readers))


def _value(reader: Reader) -> Value:
    data, version, kind, expires_ms = map(reader._get_by_field, _VALUE)
    expires = _EPOCH + timedelta(milliseconds=expires_ms) if expires_ms else None
    ttl = reader.ttlMs / 1000 if expires else None
    return _new_value(data, version, _TYPES.get(kind.raw, "unknown"), expires, ttl)


def _trace(rows: Reader) -> tuple[TraceRow, ...]:
    return tuple(
        TraceRow(r.node, r.address, r.what, r.sentUs, r.answeredUs, r.outcome) for r in rows
    )


def read(result: Reader) -> Verdict[Read]:
    get = result._get_by_field
    outcome, held, context, used, trace, dc, is_partial = map(get, _READ)
    data = _new_read(
        values(held),
        context,
        level(used),
        *map(get, _READ_COUNTS),
        _trace(trace) if trace else (),
        dc,
        is_partial,
    )
    return _verdict(_OUTCOMES.get(outcome.raw, "not_written"), result, data)


def _replica(reader: Reader) -> Replica:
    node, address, state, hint_holder, dc = map(reader._get_by_field, _REPLICA)
    return _new_replica(node, address, _STATES.get(state.raw, "pending"), hint_holder, dc)


def receipt(result: Reader) -> Receipt:
    read = map(result._get_by_field, _RECEIPT)
    version, context, used, required, replicas, holders, found, trace, dc = read
    return _new_receipt(
        version,
        context,
        level(used),
        required,
        tuple(map(_replica, replicas)),
        tuple(holders) if holders else (),
        found,
        _trace(trace) if trace else (),
        dc,
        *map(result._get_by_field, _MARKS),
    )


def write_verdict[T](result: Reader, data: T) -> Verdict[T]:
    outcome, age_ms = map(result._get_by_field, _WRITTEN)
    return _verdict(_OUTCOMES.get(outcome.raw, "unknown"), result, data, age_ms)


def written(result: Reader) -> Verdict[Receipt]:
    return write_verdict(result, receipt(result))


def reply(reader: Reader) -> Reply:
    kind = reader._which_str()
    content = getattr(reader, kind)
    if kind in ("status", "error"):
        text: str = content.decode(errors="replace")
        return text if kind == "status" else ErrorReply(text)
    if content is None or isinstance(content, int | bytes):
        return content
    items: list[Any] = [reply(one) for one in content]
    # A script can put anything into a map or set, also what Python cannot hash.
    if kind == "map" and all(isinstance(name, bytes) for name in items[::2]):
        return dict(zip(items[::2], items[1::2], strict=False))
    if kind == "set" and all(isinstance(member, bytes) for member in items):
        return set(items)
    return items


def scan_page(page: Reader) -> ScanPage:
    cursor = page.next.to_bytes(TOKEN_BYTES) + page.after if page.next or page.after else None
    return ScanPage([Row(values(r.values), r.key) for r in page.rows], page.count, cursor)


def range_page(page: Reader) -> RangePage:
    rows = [RangeRow(values(r.values), r.key, r.context or None) for r in page.rows]
    return RangePage(rows, page.count, page.next or None, level(page.level), page.skipped)


def range_deletion(result: Reader) -> Verdict[tuple[int, bytes, bool]]:
    """The data is the number of deleted rows, the cursor, and whether the listing fell back."""
    outcome = _OUTCOMES.get(result.outcome.raw, "unknown")
    return _verdict(outcome, result, (result.deleted, result.next, result.isDegraded))


def events(page: Reader) -> list[Event]:
    out = []
    for event in page.events:
        kind, held = _KINDS.get(event.kind.raw), values(event.values)
        if kind == "change":
            kind = "put" if held else "delete"
        if kind:
            out.append(Event(held, kind, event.key, event.context))
    return out


def messages(page: Reader) -> list[Message]:
    return [Message(one.channel, one.payload, one.pattern or None) for one in page.messages]


def keyspace(info: Reader) -> Keyspace:
    return Keyspace(
        info.name,
        info.id,
        {one.dc: one.factor for one in info.factors} or info.replicationFactor,
        tuple(info.homes),
        info.conflictRule,
        info.separator.decode() or None,
        info.ttlMs / 1000 or None,
        info.feedBytes,
        level(info.readLevel),
        level(info.writeLevel),
    )


def topology(reader: Reader) -> Topology:
    nodes = [
        Node(
            n.node,
            Endpoint(n.address, n.clientPort),
            n.up,
            list(n.slots),
            n.rack,
            n.machine,
            n.machinePort,
        )
        for n in reader.nodes
        if n.address and n.clientPort
    ]
    remote = [(Endpoint(n.address, n.clientPort), n.dc) for n in reader.remoteNodes]
    return Topology(
        reader.ringDigest,
        reader.replicationFactor,
        nodes,
        reader.separator,
        reader.dc,
        remote,
        [n.node for n in reader.remoteNodes if n.node],
    )
