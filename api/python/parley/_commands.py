"""Lists of commands and atomic batches as calls of the driver."""

import os
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from uuid import UUID

from . import _codec as codec
from ._arguments import (
    Command,
    Data,
    Delete,
    Fields,
    Put,
    Touch,
    checked_size,
    in_range,
    item_fields,
    op_bytes,
    to_bytes,
    to_words,
)
from ._clocks import monotonic
from ._connection import Connection
from ._core.plan import Kind
from ._core.ring import Endpoint, token_of
from ._core.rounds import MAX_TIMEOUT_WITH_CALLERS_ID, Rounds, batch_id
from ._core.router import Route
from ._core.verdict import Verdict
from ._driver import Call
from ._errors import ConditionFailed, Conflict, OutcomeUnknown, error_of, invalid, or_raise
from ._receipts import Receipt
from ._requests import Request, receipt_of
from ._results import Applied, ErrorReply, degraded
from ._rpc import Reader
from ._timers import sleep
from ._values import Value

CRDT_UPDATES = {b"ADD", b"ADDMEMBER", b"REMOVEMEMBER", b"SETFIELD", b"ADDTOFIELD", b"REMOVEFIELD"}

type _ApplyVerdict = Verdict[tuple[Applied, Sequence[Value]]]


async def _run_rounds[T](
    request: Request,
    key: bytes | int,
    method: str,
    params: Callable[[bool, int], Fields],
    decode: Callable[[Reader], Verdict[T]],
    callers_id: UUID | None,
    size: int,
) -> Verdict[T]:
    """Sends a write to the leader of the key.

    `params` is told whether an attempt is a retry, and the time for one that is not.
    """
    start, timeout = request.deadline - request.options.timeout, request.options.timeout
    if callers_id is not None:
        timeout = min(timeout, MAX_TIMEOUT_WITH_CALLERS_ID)
    rounds: Rounds[T] = Rounds(start, timeout)
    unsure: list[Endpoint] = []  # They said `unknown`, as a node that is cut off does to a retry.
    corrected_ms = 0  # It comes from a refusal, and may hold for this key alone.

    async def send(to: Connection, attempt: Fields) -> Verdict[T]:
        nonlocal corrected_ms
        request.was_sent = True
        fields = params(rounds.send(), corrected_ms or request.driver.cluster_time_ms())
        options = request.options.fields() | fields.pop("options", {}) | attempt
        answer = await to.key_value.call(method, **fields, options=options)
        verdict = decode(answer)
        if verdict.code == "clock_skew":
            corrected_ms = answer.result.nowMs
        else:
            request.driver.note_cluster_time(answer.result.nowMs)
        rounds.answered(verdict)
        if verdict.outcome == "unknown":
            unsure.append(to.node)
        return verdict

    route = Route(request.options.keyspace, key, is_write=True, to_leader=True)
    while True:
        verdict = await request.run(
            Call(Kind.SERIAL, route, send, unsure, size=size), start + timeout
        )
        step = rounds.end_round(verdict, monotonic())
        if isinstance(step, Verdict):
            return step
        await sleep(step)


def _decode_apply(answer: Reader) -> _ApplyVerdict:
    result = answer.result
    replies = [codec.reply(one) for one in result.replies]
    applied = Applied(replies, result.hasChanged, codec.receipt(result.receipt))
    verdict: _ApplyVerdict = codec.write_verdict(
        result.receipt, (applied, codec.values(result.values))
    )
    return replace(verdict, is_decided=result.isDecided)


def _apply_fields(key: Data, commands: Sequence[Command]) -> tuple[Fields, int]:
    """Returns their size too."""
    name, lists = to_bytes(key), [to_words(command) for command in commands]
    if not all(lists):
        raise invalid("a command is empty")
    size = checked_size([name, *(word for words in lists for word in words)])
    return {"key": name, "commands": lists}, size


def updates_crdt(commands: Iterable[Sequence[bytes]]) -> bool:
    return any(words and words[0].upper() in CRDT_UPDATES for words in commands)


def _applied(verdict: _ApplyVerdict, op_id: UUID | None = None) -> Applied:
    if verdict.outcome == "ok" and verdict.data:
        return verdict.data[0]
    error = error_of(verdict)
    if verdict.data:
        error.receipt = verdict.data[0].receipt
        if isinstance(error, ConditionFailed):
            error.values = verdict.data[1]
    if isinstance(error, OutcomeUnknown):
        error.op_id = op_id
    raise error


async def query(request: Request, key: Data, commands: Sequence[Command]) -> Applied:
    fields: Fields = _apply_fields(key, commands)[0] | {"readOnly": True}
    route = request.route(fields["key"])
    params = {"request": fields, "options": request.at_least_options(fields["key"])}
    return _applied(await request.call(Kind.READ, route, "apply", params, _decode_apply))


async def apply(
    request: Request,
    key: Data,
    commands: Sequence[Command],
    op_id: UUID | None = None,
    first_sent_ms: int | None = None,
    is_for_ever: bool = False,
) -> Applied:
    fields, size = _apply_fields(key, commands)
    if op_id is not None:
        fields["opId"] = op_bytes(op_id)
    elif first_sent_ms is not None:
        raise invalid("first_sent_ms needs an op_id")
    at_least = request.at_least_options(fields["key"])
    if updates_crdt(fields["commands"]):
        route = request.route(fields["key"], is_write=True)
        once = {"request": fields, "options": at_least}
        return _applied(await request.call(Kind.ONCE, route, "apply", once, _decode_apply, size))
    if first_sent_ms is not None:
        name = "first_sent_ms, in milliseconds since 1970,"
        fields["firstSentMs"] = in_range(name, first_sent_ms, 10**12, 10**14)

    def params(is_retry: bool, now_ms: int) -> Fields:
        if op_id is None and not is_retry:  # An op-id never goes with two times.
            fields.update(opId=os.urandom(16), firstSentMs=now_ms)
        is_retry |= first_sent_ms is not None  # An earlier call may have sent the caller's time.
        return {
            "request": fields | {"isRetry": is_retry},
            "options": {"ignoresDefaultTtl": is_for_ever} | at_least,
        }

    verdict = await _run_rounds(request, fields["key"], "apply", params, _decode_apply, op_id, size)
    return _applied(verdict, op_id)


def checked(applied: Applied) -> Applied:
    """Raises the error of a command, if its list has changed nothing."""
    for reply in applied.replies:
        if isinstance(reply, ErrorReply) and not applied.has_changed:
            if reply.message.startswith("CONFLICT "):
                raise Conflict("conflict", reply.message.removeprefix("CONFLICT "))
            raise invalid(reply.message.removeprefix("ERR "))
    return applied


def marked_like[T](applied: Applied, result: T) -> T:
    return degraded(result) if applied.receipt.is_degraded else result


def number(applied: Applied) -> int:
    match checked(applied).replies:
        case [*_, int(last)]:
            return marked_like(applied, last)
    raise OutcomeUnknown("internal", f"the node did not reply with a number: {applied.replies}")


def _batch_item(item: Put | Delete | Touch) -> Fields:
    fields = item_fields(item)
    if isinstance(item, Touch):
        fields["touch"] = None
    elif item.context is not None or item.op_id is not None:
        raise invalid("a write of a batch replaces all values, and takes no context or op_id")
    elif item.retry_age is not None:
        raise invalid("a write of a batch takes no retry_age: repeat the batch with its op_id")
    elif isinstance(item, Delete):
        fields["delete"] = None
    return fields | {"keyspace": to_bytes(item.keyspace or "")}


async def batch(
    request: Request, items: Sequence[Put | Delete | Touch], op_id: UUID | None
) -> Receipt:
    """The batch goes to the leader of its log record, whose key is the op-id."""
    writes = [_batch_item(item) for item in items]
    size = checked_size(
        [one.get(name, b"") for one in writes for name in ("keyspace", "key", "value")]
    )

    def new_id(now_ms: int) -> bytes:
        return batch_id(now_ms, os.urandom(16))

    op = new_id(request.driver.cluster_time_ms()) if op_id is None else op_bytes(op_id)
    was_sent = False
    logged: Verdict[Receipt] | None = None

    def params(is_retry: bool, now_ms: int) -> Fields:
        nonlocal op, was_sent
        is_retry |= op_id is not None  # The caller's own id may have been sent by an earlier call.
        if was_sent and not is_retry:  # It was refused, perhaps for its time.
            op = new_id(now_ms)
        was_sent = True
        return {"request": {"writes": writes, "opId": op, "isRetry": is_retry}}

    def decode(answer: Reader) -> Verdict[Receipt]:
        nonlocal logged
        verdict = codec.written(answer.result.receipt)
        if answer.result.willFinish:
            logged = verdict
        return verdict

    verdict = await _run_rounds(request, token_of(op), "batch", params, decode, op_id, size)
    result = receipt_of(verdict, op)
    if isinstance(result, OutcomeUnknown) and logged:
        result.will_finish, result.message = True, logged.message
    return or_raise(result)
