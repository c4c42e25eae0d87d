"""Creating, listing and dropping keyspaces."""

import asyncio
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Literal, TypedDict

from . import _codec as codec
from ._arguments import (
    NEVER,
    Data,
    Fields,
    Level,
    expiry_fields,
    in_range,
    index_in,
    level_fields,
    to_key,
    to_list,
)
from ._clocks import monotonic
from ._connection import Connection
from ._core.plan import Kind
from ._core.router import Route
from ._core.verdict import Verdict
from ._driver import Call
from ._errors import OutcomeUnknown, invalid, or_raise, result_of
from ._requests import Request
from ._results import Keyspace
from ._rpc import NO_ANSWER, Reader
from ._timers import cancel_all, sleep, wait_for_any

type ConflictRule = Literal["siblings", "lww"]

POLL_PAUSE, RETRY_PAUSE, MAX_SILENCE = 0.01, 0.1, 1.0
BUSY_CODES = ("not_ready", "overloaded")
_ROUTE = Route("default", 0, is_write=True)


class KeyspaceSettings(TypedDict, total=False):
    """The keyword arguments of `create_keyspace`, which are the flags of `parley keyspace create`.

    Attributes:
        rf: The number of replicas of each key, or a number for each data centre.
        homes: The data centres that decide about serial keys.
        conflicts: Concurrent writes are kept as "siblings", or the last writer wins with "lww".
        separator: Keys that are equal up to it form a sorted partition.
        ttl: The expiry of puts that name none.
        feed: The bytes of the change feed, from which watches read.
        read_level: The level of reads that name none.
        write_level: The level of writes that name none.
    """

    rf: int | Mapping[str, int] | None
    homes: Iterable[str]
    conflicts: ConflictRule | None
    separator: Data | None
    ttl: float | timedelta | None
    feed: int | None
    read_level: Level | None
    write_level: Level | None


def settings_fields(
    rf: int | Mapping[str, int] | None = None,
    homes: Iterable[str] = (),
    conflicts: ConflictRule | None = None,
    separator: Data | None = None,
    ttl: float | timedelta | None = None,
    feed: int | None = None,
    read_level: Level | None = None,
    write_level: Level | None = None,
) -> Fields:
    fields: Fields = {}
    if isinstance(rf, Mapping):
        fields["factors"] = [
            {"dc": to_key(dc), "factor": in_range("rf", copies, 0, 7)} for dc, copies in rf.items()
        ]
    elif rf is not None:
        fields["replicationFactor"] = in_range("rf", rf, 1, 7)
    if names := to_list(homes):
        fields["homes"] = [to_key(name) for name in names]
    if conflicts is not None:
        index_in(ConflictRule, "conflict rule", conflicts)
        fields["conflictRule"] = to_key(conflicts)
    if separator:
        fields["separator"] = to_key(separator)
    if isinstance(ttl, datetime):
        raise invalid("the ttl of a keyspace is a duration, not a time")
    if ttl is not None:
        fields["ttlMs"] = 0 if ttl == NEVER else expiry_fields(ttl)["afterMs"]
    if feed is not None:
        fields["feedBytes"] = in_range("feed", feed, 0, 64 << 30)
    levels = {"readLevel": read_level, "writeLevel": write_level}
    return fields | {name: level_fields(one) for name, one in levels.items() if one is not None}


def _create_method(settings: Fields) -> str:
    """Centres and separators each have a method of their own."""
    names = {*settings, *settings.get("readLevel", ()), *settings.get("writeLevel", ())}
    if names & {"factors", "homes", "localQuorum", "eachQuorum"}:
        return "createKeyspaceInDcs"
    return "createSortedKeyspace" if "separator" in names else "createKeyspace"


async def create(request: Request, settings: Fields) -> Keyspace:
    def decode(answer: Reader) -> Keyspace:
        return codec.keyspace(answer.keyspace)

    method = _create_method(settings)
    made = await _change(request, method, {"settings": settings}, decode, is_repeatable=True)
    await _wait_for_nodes(request, made.id)
    return made


async def drop(request: Request) -> list[Keyspace]:
    def decode(answer: Reader) -> list[Keyspace]:
        return [codec.keyspace(one) for one in answer.erased]

    erased = await _change(request, "dropKeyspace", {}, decode, is_repeatable=False)
    await _wait_for_nodes(request, "")
    return erased


async def list_all(request: Request) -> list[Keyspace]:
    async def send(to: Connection, _: Fields) -> Verdict[list[Keyspace]]:
        answer = await to.admin.call("keyspaces")
        listed = [codec.keyspace(one) for one in answer.list.keyspaces]
        return codec.refused(answer) or Verdict("ok", data=listed)

    verdict = await request.run(Call(Kind.READ, _ROUTE, send))
    return or_raise(result_of(verdict))


async def _change[T](
    request: Request,
    method: str,
    params: Fields,
    decode: Callable[[Reader], T],
    is_repeatable: bool,
) -> T:
    """A change does not leave a silent node, so a read finds one that answers, and all others."""

    async def learn(to: Connection, _: Fields) -> Verdict[bool]:
        return await request.driver.learn(to) or Verdict("ok", data=True)

    async def send(to: Connection, attempt: Fields) -> Verdict[T]:
        name, timeout = request.options.keyspace, attempt["timeoutMs"]
        answer = await to.admin.call(method, name=name, timeoutMs=timeout, **params)
        failure = codec.refused(answer)
        if failure and failure.code in ("internal", "unknown", "no_answer"):
            return replace(failure, outcome="unknown")
        return failure or Verdict("ok", data=decode(answer))

    learned = await request.run(Call(Kind.READ, _ROUTE, learn))
    or_raise(result_of(learned))
    unknown: Verdict[T] | None = None
    while (verdict := await request.run(Call(Kind.ONCE, _ROUTE, send))).outcome != "ok":
        unknown = verdict if verdict.outcome == "unknown" else unknown
        goes_on = is_repeatable if verdict is unknown else verdict.code in BUSY_CODES
        if not goes_on or request.deadline - monotonic() < 2 * RETRY_PAUSE:
            verdict = unknown or verdict
            break
        await sleep(RETRY_PAUSE)
    if isinstance(result := result_of(verdict), OutcomeUnknown):
        result.message += "; keyspaces() shows whether the change has taken effect"
    return or_raise(result)


async def _wait_for_nodes(request: Request, keyspace_id: str) -> None:
    """A change is made once a majority has it. This waits for the others while they answer."""
    last_answer = monotonic()

    async def poll(to: Connection) -> None:
        nonlocal last_answer
        with suppress(*NO_ANSWER):
            while not await to.ready(None):
                answer = await to.admin.call("keyspace", name=request.options.keyspace)
                failure, last_answer = codec.refused(answer), monotonic()
                if answer.keyspace.id == keyspace_id or (failure and failure.code != "not_found"):
                    return
                await sleep(POLL_PAUSE)

    driver = request.driver
    tasks = [asyncio.create_task(poll(driver.connection(n))) for n in driver.router.up_nodes()]
    try:
        while pending := [task for task in tasks if not task.done()]:
            if (left := min(last_answer + MAX_SILENCE, request.deadline) - monotonic()) <= 0:
                return
            await wait_for_any(pending, left)
    finally:
        await cancel_all(tasks)
