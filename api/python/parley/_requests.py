"""Reads, puts and deletes as calls of the driver."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any
from uuid import UUID

from . import _codec as codec
from ._arguments import (
    NEEDS_AT_LEAST,
    NEEDS_SERIAL,
    CallOptions,
    Fields,
    Level,
    Write,
    level_fields,
    note_unknown_write,
)
from ._clocks import Stopwatch, monotonic
from ._connection import Connection
from ._core.clock import MISDATED
from ._core.plan import Kind
from ._core.router import Route
from ._core.verdict import FINAL_CODES, Verdict
from ._driver import Call, Driver
from ._errors import Error, OutcomeUnknown, or_raise, result_of
from ._receipts import Receipt
from ._results import Read, ScanPage
from ._rpc import Broken, Reader


class Request:
    """One call of the user. All its steps share one deadline."""

    def __init__(self, driver: Driver, options: CallOptions, is_new: bool = True) -> None:
        self.driver, self.options = driver, options
        self.deadline = monotonic() + options.timeout
        self.was_sent = False  # of commands and batches
        self.at_least: Mapping[bytes, list[bytes]] = {}  # by key
        self.or_level: Level | None = None
        self._is_new = is_new

    def at_least_options(self, *keys: bytes) -> Fields:
        """Returns the options that `at_least` adds to a message for these keys."""
        if not self.at_least or not any(map(self.at_least.get, keys)):
            return {}
        options: Fields = {"needs": self.options.fields().get("needs", 0) | NEEDS_AT_LEAST}
        if len(keys) == 1:
            options["atLeast"] = self.at_least[keys[0]]
        if self.or_level is not None:
            options["orLevel"] = level_fields(self.or_level)
        return options

    def get_call(self, keys: Sequence[bytes]) -> tuple[str, Fields]:
        if len(keys) == 1:
            return "get", {"key": keys[0]}
        contexts = [self.at_least.get(key, []) for key in keys] if self.at_least else []
        return "getMany", {"keys": keys} | ({"atLeast": contexts} if any(contexts) else {})

    def run[T](self, call: Call[T], deadline: float | None = None) -> Awaitable[Verdict[T]]:
        is_new, self._is_new = self._is_new, False
        return self.driver.run(call, deadline or self.deadline, is_new)

    def route(self, key: bytes | int, is_write: bool = False, is_timed: bool = False) -> Route:
        level = self.options.level
        is_timed = is_timed and level not in ("all", "serial", "each_quorum")
        return Route(self.options.keyspace, key, is_write, level == "serial", is_timed)

    async def call[T](
        self,
        kind: Kind,
        route: Route,
        method: str,
        params: Fields,
        decode: Callable[[Reader], Verdict[T]],
        size: int = 0,
        first_sent: float | None = None,
    ) -> Verdict[T]:
        """Calls a method of KeyValue whose parameters are the same in each attempt."""
        options = self.options.fields() | params.pop("options", {})

        async def send(to: Connection, attempt: Fields) -> Verdict[T]:
            return decode(await to.key_value.call(method, **params, options=options | attempt))

        keeps_order = method == "publish"
        return await self.run(
            Call(kind, route, send, keeps_order=keeps_order, size=size, first_sent=first_sent)
        )

    async def read(self, keys: Sequence[bytes]) -> list[Read | Error]:
        """Reads as many keys as fit into one message."""
        route = self.route(keys[0], is_timed=len(keys) == 1)
        options = {} if self.or_level is None else {"orLevel": level_fields(self.or_level)}
        method, params = self.get_call(keys)
        params["options"] = options | self.at_least_options(*keys)
        verdicts = await self._items(Kind.READ, route, method, params, len(keys), codec.read)
        return [result_of(one) for one in verdicts]

    async def write(self, writes: Sequence[Write]) -> list[Receipt | Error]:
        """Sends writes that fit into one message, and are alike in durability and `kind()`."""
        first, fields = writes[0], [write.fields() for write in writes]
        options: Fields = {"durability": first.durability, "ignoresDefaultTtl": first.is_for_ever}
        options["isOpDrawn"] = all(write.is_op_drawn for write in writes)
        params: Fields = {"options": options}
        if len(writes) == 1:
            method, params["write"] = "delete" if first.is_delete else "put", fields[0]
        else:
            method, params["writes"] = "putMany", fields
        if any("type" in one for one in fields):
            options["needs"] = NEEDS_SERIAL
        if first.at_least:
            options["atLeast"] = first.at_least
            options["needs"] = options.get("needs", 0) | NEEDS_AT_LEAST
        if any("type" in one or "expiry" in one for one in fields):
            method += "Expiring"
        route = self.route(
            first.key, is_write=True, is_timed=len(writes) == 1 and not first.durability
        )
        count, size = len(writes), sum(map(Write.size, writes))
        # A time that is too early could make a write lose to an older one, so the latest counts.
        first_sent = max((w.first_sent for w in writes if w.first_sent is not None), default=None)
        begun = monotonic()
        verdicts = await self._items(
            Kind.PUT, route, method, params, count, codec.written, size, first_sent
        )
        return [
            write_receipt(verdict, write, begun)
            for write, verdict in zip(writes, verdicts, strict=True)
        ]

    async def _items[T](
        self,
        kind: Kind,
        route: Route,
        method: str,
        params: Fields,
        count: int,
        decode: Callable[[Reader], Verdict[T]],
        size: int = 0,
        first_sent: float | None = None,
    ) -> list[Verdict[T]]:
        decode_all = partial(decode_items, decode, count)
        whole = await self.call(kind, route, method, params, decode_all, size, first_sent)
        return [whole] if count == 1 else split(whole, count)

    async def expire(self, key: bytes, expiry: Fields) -> Receipt:
        route, params = self.route(key, is_write=True), {"key": key, "expiry": expiry}
        params["options"] = self.at_least_options(key)
        verdict = await self.call(
            Kind.ONCE, route, "expire", params, lambda a: codec.written(a.result)
        )
        return or_raise(receipt_of(verdict))

    async def scan(self, scan: Fields) -> ScanPage:
        def decode(answer: Reader) -> Verdict[ScanPage]:
            return codec.refused(answer) or Verdict("ok", data=codec.scan_page(answer.page))

        route = self.route(scan["from"] or scan["prefix"] or 0)  # A prefix may name a partition.
        verdict = await self.call(Kind.READ, route, "scan", {"scan": scan}, decode)
        return or_raise(result_of(verdict))

    async def publish(self, channel: bytes, payload: bytes) -> int:
        """One channel goes through one node, which keeps its messages in order."""

        def decode(answer: Reader) -> Verdict[int]:
            return codec.refused(answer) or Verdict("ok", data=answer.receivers)

        route = Route(self.options.keyspace, channel, is_write=True, to_leader=True)
        params = {"channel": channel, "payload": payload}
        verdict = await self.call(Kind.ONCE, route, "publish", params, decode, len(payload))
        return or_raise(result_of(verdict))


def decode_items[T](
    decode: Callable[[Reader], Verdict[T]], count: int, answer: Reader
) -> Verdict[Any]:
    if count == 1:
        return decode(answer._get("result"))
    return codec.refused(answer) or joined([decode(one) for one in answer.results], count)


def joined[T](items: list[Verdict[T]], count: int) -> Verdict[Any]:
    """Returns the verdict on a message. If all its items were refused, another node may do."""
    if len(items) != count:
        raise Broken("it left out results")
    stays = FINAL_CODES | {"overloaded"}  # The latter asks for smaller messages.
    if all(one.outcome == "not_written" and one.code not in stays for one in items):
        return replace(items[0], data=None)
    return Verdict("ok", data=items, age_ms=max(one.age_ms for one in items))


def split(whole: Verdict[Any], count: int) -> list[Verdict[Any]]:
    """Returns the verdicts on its items. A refusal proves nothing while an attempt is open."""
    items: list[Verdict[Any]] = whole.data or [whole] * count
    if not whole.maybe_elsewhere:
        return items
    return [
        Verdict("unknown", "unknown", one.message) if one.outcome == "not_written" else one
        for one in items
    ]


def receipt_of(verdict: Verdict[Receipt], op: bytes | None = None) -> Receipt | Error:
    result = result_of(verdict)
    if isinstance(result, Error):
        result.receipt = verdict.data
    if isinstance(result, OutcomeUnknown) and op and verdict.message != MISDATED.message:
        result.op_id = UUID(bytes=op)
    return result


def write_receipt(verdict: Verdict[Receipt], write: Write, begun: float) -> Receipt | Error:
    """Its error has all that a repetition needs."""
    result = receipt_of(verdict, write.op)
    if write.is_degraded and isinstance(result, Receipt):
        return replace(result, is_degraded=True, is_partial=write.is_partial)
    if isinstance(result, OutcomeUnknown) and result.op_id:
        first_sent = begun if write.first_sent is None else write.first_sent
        if write.is_op_drawn:
            note_unknown_write(write.op, first_sent)
        result.context, result._since_sent = (
            write.context or b"",
            Stopwatch(monotonic() - first_sent),
        )
    return result
