"""Answers as plain values. An enumerant of a newer node is read as the one that promises least."""

import re
from datetime import UTC, datetime, timedelta
from typing import Any

from ._core.ring import Endpoint, Node, Topology
from ._core.verdict import Outcome, T, Verdict
from ._results import (
    ErrorReply,
    Event,
    Keyspace,
    Message,
    RangePage,
    RangeRow,
    Read,
    Receipt,
    Replica,
    Reply,
    Row,
    ScanPage,
    TraceRow,
    Value,
)
from ._rpc import SCHEMA, Reader


def _names(enum: Any) -> dict[int, str]:
    enumerants = enum.schema.enumerants.items()
    return {number: re.sub("([A-Z])", r"_\1", name).lower() for name, number in enumerants}


TOKEN_BYTES = 8  # The cursor of a scan is a token and a key.
_CODES = _names(SCHEMA.ErrorCode) | {0: "internal"}
_STATES = _names(SCHEMA.ReplicaReceipt.State)
_TYPES = _names(SCHEMA.ValueType)
_KINDS = _names(SCHEMA.Feed.Kind)
_OUTCOMES: dict[int, Outcome] = {SCHEMA.Outcome.ok: "ok", SCHEMA.Outcome.notWritten: "not_written"}
_EPOCH = datetime.fromtimestamp(0, UTC)


def _verdict(outcome: Outcome, result: Reader, data: T, age_ms: int = 0) -> Verdict[T]:
    if outcome == "ok":
        return Verdict("ok", data=data, age_ms=age_ms)
    failure = result.failure
    code = _CODES.get(failure.code.raw, "internal")
    why = failure.message or "the node gave no reason"
    return Verdict(outcome, code, why, failure.retryAfterMs / 1000, data, age_ms=age_ms)


def refused(answer: Reader) -> Verdict[Any] | None:
    """Reads the `failure` of a method whose results have no outcome."""
    return _verdict("not_written", answer, None) if answer.failure.code.raw else None


def level(reader: Reader) -> Any:
    kind = reader.which()
    return reader.number if kind == "number" else kind.replace("Quorum", "_quorum")


def values(readers: Reader) -> tuple[Value, ...]:
    return tuple(map(_value, readers))


def _value(reader: Reader) -> Value:
    expires = _EPOCH + timedelta(milliseconds=reader.expiresMs) if reader.expiresMs else None
    ttl = reader.ttlMs / 1000 if expires else None
    return Value(reader.value, reader.version, _TYPES.get(reader.type.raw, "unknown"), expires, ttl)


def _trace(rows: Reader) -> tuple[TraceRow, ...]:
    return tuple(
        TraceRow(r.node, r.address, r.what, r.sentUs, r.answeredUs, r.outcome) for r in rows
    )


def read(result: Reader) -> Verdict[Read]:
    data = Read(
        values(result.values),
        result.context,
        level(result.level),
        result.required,
        result.asked,
        result.answered,
        result.agreed,
        result.repaired,
        result.fromHint,
        result.isDegraded,
        _trace(result.trace),
        result.dc,
    )
    return _verdict(_OUTCOMES.get(result.outcome.raw, "not_written"), result, data)


def receipt(result: Reader) -> Receipt:
    replicas = tuple(
        Replica(r.node, r.address, _STATES.get(r.state.raw, "pending"), r.hintHolder, r.dc)
        for r in result.replicas
    )
    return Receipt(
        result.version,
        result.context,
        level(result.level),
        result.required,
        replicas,
        tuple(result.hintHolders),
        result.found,
        _trace(result.trace),
        result.dc,
    )


def write_verdict(result: Reader, data: T) -> Verdict[T]:
    return _verdict(_OUTCOMES.get(result.outcome.raw, "unknown"), result, data, result.ageMs)


def written(result: Reader) -> Verdict[Receipt]:
    return write_verdict(result, receipt(result))


def reply(reader: Reader) -> Reply:
    kind = reader.which()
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


def range_deletion(result: Reader) -> Verdict[tuple[int, bytes]]:
    """The data is the number of deleted rows, and the cursor."""
    outcome = _OUTCOMES.get(result.outcome.raw, "unknown")
    return _verdict(outcome, result, (result.deleted, result.next))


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
