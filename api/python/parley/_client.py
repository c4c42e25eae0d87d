"""The interface for asyncio."""

import asyncio
import builtins
import dataclasses
import math
import os
import time
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from datetime import datetime
from typing import Any, Literal, Self, TypeAlias, TypedDict, Unpack, cast
from uuid import UUID

from . import _bulk as bulk
from . import _commands
from . import _ranges as ranges
from ._arguments import (
    NEVER,
    CallOptions,
    Command,
    Data,
    Delete,
    Durability,
    Expiry,
    Level,
    Options,
    Put,
    Touch,
    ValueType,
    Write,
    checked_size,
    condition_commands,
    expiry_fields,
    expiry_words,
    in_range,
    index_in,
    to_bytes,
    to_items,
    to_list,
)
from ._codec import TOKEN_BYTES
from ._core.rounds import batch_id
from ._driver import DriverSource
from ._errors import Error, LockLost, invalid, or_raise
from ._lock import AsyncLock
from ._requests import Request, read_before_write_failed
from ._results import Applied, RangePage, RangeRow, Read, Receipt, Row, ScanPage
from ._settings import ClientOptions, Settings
from ._streams import AsyncSubscription, AsyncWatch

Wants: TypeAlias = Literal["keys", "values", "count"]
Merge: TypeAlias = Callable[[list[bytes]], Data | type[Delete]]


class Scope(TypedDict, total=False):
    """The options of what has no level."""

    keyspace: str
    timeout: float


class ScanOptions(Options, total=False):
    pattern: Data
    wants: Wants
    page_size: int


class RangeOptions(Options, total=False):
    start: Data | None
    stop: Data | None
    reverse: bool
    wants: Literal["keys", "values"]


def new_batch_id() -> UUID:
    """Returns an op-id under which a batch is written at most once, however late it is repeated."""
    return UUID(bytes=batch_id(time.time_ns() // 1_000_000, os.urandom(16)))


def _sendable(*parts: Data) -> list[bytes]:
    out = [to_bytes(part) for part in parts]
    checked_size(out)
    return out


def updated(key: Data, seen: Read, function: Merge, expiry: Expiry | None) -> Write:
    value = function([one.data for one in seen.values])
    if value is None:
        raise invalid("the function returned None: return the new value, or parley.Delete")
    if isinstance(value, type) and issubclass(value, Delete):
        return Write(Delete(key, context=seen.context), "fsync", replace=False)
    return Write(Put(key, value, context=seen.context, expiry=expiry), "fsync", replace=False)


class AsyncClient:
    """A client for one event loop. Cancelling a write does not take it back."""

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        keyspace: str = "default",
        timeout: float = 2.0,
        **options: Unpack[ClientOptions],
    ) -> None:
        """Does not connect yet. Without endpoints, it reads the variables that `parley` reads."""
        self._defaults = CallOptions(keyspace, timeout)
        self._source = DriverSource(Settings(endpoints, **options))

    async def close(self) -> None:
        """Closes the connections. Each call under way ends with what is true of it."""
        self._source.close()
        await asyncio.sleep(0)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def get(
        self, key: Data, *, or_level: Level | None = None, **options: Unpack[Options]
    ) -> Read:
        """Reads a key. `or_level` is a lower level that will do if the level cannot be met."""
        return or_raise((await self._request(options).read(_sendable(key), or_level))[0])

    async def put(
        self,
        key: Data,
        value: Data,
        *,
        context: bytes | None = None,
        replace: bool = False,
        expiry: Expiry | None = None,
        type: ValueType = "string",
        durability: Durability = "fsync",
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Replaces what the context has seen, which is nothing for b"".

        Without a context it reads the key first, and replaces its value. Siblings then raise
        Conflict, unless `replace` is set.
        """
        item = Put(key, value, context=context, expiry=expiry, type=type, op_id=op_id)
        return await self._write(Write(item, durability, replace), options)

    async def delete(
        self,
        key: Data,
        *,
        context: bytes | None = None,
        durability: Durability = "fsync",
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Deletes what the context has seen, or without one, all values that a read finds."""
        item = Delete(key, context=context, op_id=op_id)
        return await self._write(Write(item, durability, replace=False), options)

    async def update(
        self,
        key: Data,
        function: Merge,
        *,
        expiry: Expiry | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Reads the key, and replaces its values by what `function` makes of their list.

        The function is called once, and returns the class `Delete` to delete. What others write
        meanwhile stays as a sibling. The read and the write each have the timeout.
        """
        seen = await self._read_for_update(key, options)
        return await self._write(updated(key, seen, function, expiry), options)

    async def expire(self, key: Data, expiry: Expiry, **options: Unpack[Options]) -> Receipt:
        """Gives the key's values another expiry. `found` tells whether there were any."""
        return await self._request(options).expire(_sendable(key)[0], expiry_fields(expiry))

    async def get_many(
        self, keys: Iterable[Data], *, or_level: Level | None = None, **options: Unpack[Options]
    ) -> list[Read]:
        """Reads any number of keys. If some fail, BulkError has the result of each."""
        names = await bulk.collect(_sendable(key)[0] for key in to_list(keys))
        return await bulk.get_many(self._request(options), names, or_level)

    async def put_many(
        self,
        items: Iterable[Put | Delete] | Mapping[Any, Data],
        *,
        replace: bool = False,
        durability: Durability = "fsync",
        **options: Unpack[Options],
    ) -> list[Receipt]:
        """Makes independent puts and deletes. If some fail, BulkError has the result of each."""
        writes = await bulk.collect(Write(item, durability, replace) for item in to_items(items))
        return await bulk.put_many(self._request(options), writes)

    async def batch(
        self,
        items: Iterable[Put | Delete | Touch] | Mapping[Any, Data],
        *,
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Makes up to 5,000 writes, all or none. Each replaces all that its key holds."""
        return await _commands.batch(self._request(options), to_items(items), op_id)

    async def scan(self, prefix: Data = b"", **options: Unpack[ScanOptions]) -> AsyncIterator[Row]:
        """Lists keys with their values, in no useful order. Each page has the timeout."""
        cursor: bytes | None = b""
        while cursor is not None:
            page = await self.scan_page(prefix, cursor=cursor, **options)
            cursor = page.cursor
            for row in page.rows:
                yield row

    async def scan_page(
        self,
        prefix: Data = b"",
        *,
        cursor: bytes = b"",
        pattern: Data = b"",
        wants: Wants = "values",
        page_size: int = 1000,
        **options: Unpack[Options],
    ) -> ScanPage:
        """Returns one page of a scan. Go on until its cursor is None, also after an empty page."""
        prefix, pattern, cursor = _sendable(prefix, pattern, cursor)
        if 0 < len(cursor) < TOKEN_BYTES:
            raise invalid("the cursor is not that of a page")
        scan = {
            "from": int.from_bytes(cursor[:TOKEN_BYTES]),
            "after": cursor[TOKEN_BYTES:],
            "knowsAfter": True,
            "limit": in_range("page_size", page_size, 1, 10_000),
            "wants": index_in(Wants, "kind of scan", wants),
            "prefix": prefix,
            "pattern": pattern,
        }
        return await self._request(options).scan(scan)

    async def range(
        self,
        prefix: Data,
        *,
        limit: int | None = None,
        page_size: int = 1000,
        **options: Unpack[RangeOptions],
    ) -> AsyncIterator[RangeRow]:
        """Lists up to `limit` rows of one partition in order; see AsyncClient.range_page."""
        paging = ranges.Paging(limit, page_size)
        while paging.has_next:
            page = await self.range_page(
                prefix, cursor=paging.cursor, page_size=paging.size, **options
            )
            paging.advance(page)
            for row in page.rows:
                yield row

    async def range_page(
        self,
        prefix: Data,
        *,
        start: Data | None = None,
        stop: Data | None = None,
        reverse: bool = False,
        cursor: bytes = b"",
        wants: Wants = "values",
        page_size: int = 1000,
        **options: Unpack[Options],
    ) -> RangePage:
        """Returns one page of a range. Go on until its cursor is None, also after a short page.

        The prefix includes the keyspace's separator. The bounds are whole keys, and mean
        start <= key < stop in either direction. Each page has the timeout.
        """
        fields = ranges.range_fields(prefix, start, stop, cursor, page_size)
        fields |= {"reverse": bool(reverse), "wants": index_in(Wants, "kind of range", wants)}
        return await ranges.read_page(self._request(options), fields)

    async def delete_range(
        self,
        prefix: Data,
        *,
        start: Data | None = None,
        stop: Data | None = None,
        page_size: int = 1000,
        durability: Durability = "fsync",
        **options: Unpack[Options],
    ) -> int:
        """Deletes the rows of a range, and returns their number. Each page has the timeout.

        It is not atomic. If it fails after some rows, it raises OutcomeUnknown; then repeat it.
        """
        fields = ranges.range_fields(prefix, start, stop, b"", page_size)
        kind = index_in(Durability, "durability", durability)
        return await ranges.delete(lambda: self._request(options), fields, kind)

    async def apply(
        self, key: Data, *commands: Command, op_id: UUID | None = None, **options: Unpack[Options]
    ) -> Applied:
        """Runs commands on a key as one atomic step. One that fails replies with an ErrorReply."""
        return await _commands.apply(self._request(options), key, commands, op_id)

    async def query(self, key: Data, *commands: Command, **options: Unpack[Options]) -> Applied:
        """Is like apply() for commands that only read, and never raises OutcomeUnknown."""
        return await _commands.query(self._request(options), key, commands)

    async def put_if(
        self,
        key: Data,
        value: Data,
        *,
        absent: bool = False,
        version: str | None = None,
        fence: int | None = None,
        expiry: Expiry | None = None,
        type: ValueType = "string",
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Replaces all that the key holds if the conditions hold, or raises ConditionFailed."""
        typed = [] if type == "string" else ["TYPE", type]
        put: Command = ["PUT", to_bytes(value), *expiry_words(expiry), *typed]
        commands = [*condition_commands(absent, version, fence), put]
        applied = await _commands.apply(
            self._request(options), key, commands, op_id, expiry == NEVER
        )
        return _commands.checked(applied).receipt

    async def delete_if(
        self,
        key: Data,
        *,
        version: str | None = None,
        fence: int | None = None,
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Deletes all that the key holds if the conditions hold, or raises ConditionFailed."""
        conditions = condition_commands(False, version, fence)
        applied = await self.apply(key, *conditions, ["DELETE"], op_id=op_id, **options)
        return _commands.checked(applied).receipt

    async def increment(
        self,
        key: Data,
        by: int = 1,
        *,
        expiry: Expiry | None = None,
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> int:
        """Returns an exact counter's new value. An absent key counts as 0, and gets the expiry."""
        commands: list[Command] = []
        if words := expiry_words(expiry):
            commands.append(["SET", 0, "NX", *words])
        if isinstance(expiry, datetime):
            # After a time in the past the key is still absent, and INCRBY would create it for ever.
            commands.append(["SET", 0, "NX", "PX", 1])
        commands.append(["INCRBY", in_range("an increment", by, -(2**63), 2**63 - 1)])
        applied = await _commands.apply(
            self._request(options), key, commands, op_id, expiry == NEVER
        )
        return _commands.number(applied)

    async def ids(
        self,
        count: int = 1,
        sequence: Data = "default",
        *,
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> builtins.range:
        """Returns up to 65,536 consecutive ids, which nobody else gets."""
        key = b"id:" + to_bytes(sequence)
        first = _commands.number(await self.apply(key, ["IDS", count], op_id=op_id, **options))
        return range(first, first + count)

    async def add(self, key: Data, by: int = 1, **options: Unpack[Options]) -> int:
        """Adds to a counter that merges by itself, and returns the total that one replica sees.

        After OutcomeUnknown, an update of such a counter or set counts once or not at all.
        """
        return _commands.number(await self.apply(key, ["ADD", by], **options))

    async def total(self, key: Data, **options: Unpack[Options]) -> int:
        """Reads a counter that merges by itself. An absent key counts as 0."""
        return _commands.number(await self.query(key, ["TOTAL"], **options))

    async def add_members(self, key: Data, *members: Data, **options: Unpack[Options]) -> int:
        """Adds to a set that merges by itself, and returns how many were new."""
        return _commands.number(await self.apply(key, ["ADDMEMBER", *members], **options))

    async def remove_members(self, key: Data, *members: Data, **options: Unpack[Options]) -> int:
        """Returns how many were there. A concurrent addition wins."""
        return _commands.number(await self.apply(key, ["REMOVEMEMBER", *members], **options))

    async def members(self, key: Data, **options: Unpack[Options]) -> set[bytes]:
        """Reads a set that merges by itself."""
        applied = _commands.checked(await self.query(key, ["MEMBERS"], **options))
        return set(cast(Iterable[bytes], applied.replies[0]))

    async def publish(self, channel: Data, payload: Data, **options: Unpack[Scope]) -> int:
        """Sends a message at most once, and returns how many subscriptions it has matched."""
        return await self._request(options).publish(*_sendable(channel, payload))

    def subscribe(
        self, *channels: Data, patterns: Iterable[Data] = (), **options: Unpack[Scope]
    ) -> AsyncSubscription:
        """Returns a stream of messages, which begins when it is entered or first read."""
        names = _sendable(*channels, *to_list(patterns))
        params = {"channels": names[: len(channels)], "patterns": names[len(channels) :]}
        return AsyncSubscription(self._source, self._options(options), params)

    def watch(
        self, prefix: Data = b"", *, position: str = "now", **options: Unpack[Scope]
    ) -> AsyncWatch:
        """Returns a stream of changes, which begins when it is entered or first read.

        `position` is that of an earlier watch, "now", or "start" for all keys first.
        """
        prefix, start = _sendable(prefix, position)
        params = {"prefix": prefix, "position": start.decode()}
        return AsyncWatch(self._source, self._options(options), params)

    def lock(
        self,
        name: Data,
        *,
        ttl: float = 30.0,
        wait: float = math.inf,
        holder: str = "",
        auto_renew: bool = True,
        on_lost: Callable[[LockLost], object] | None = None,
        **options: Unpack[Scope],
    ) -> AsyncLock:
        """Returns a lock, which is acquired when it is entered. Others are shown the `holder`."""
        return AsyncLock(
            self._source, self._options(options), name, ttl, wait, holder, auto_renew, on_lost
        )

    def _options(self, options: Mapping[str, Any]) -> CallOptions:
        return dataclasses.replace(self._defaults, **options) if options else self._defaults

    def _request(self, options: Mapping[str, Any]) -> Request:
        return Request(self._source(), self._options(options))

    async def _write(self, write: Write, options: Options) -> Receipt:
        return await self._request(options).write_one(write)

    async def _read_for_update(self, key: Data, options: Options) -> Read:
        keys = _sendable(key)
        reader, _ = await self._request(options).before_write(keys[0])
        [seen] = await reader.read(keys)
        if isinstance(seen, Error):
            raise read_before_write_failed(seen)
        if any(value.type != "string" for value in seen.values):
            raise invalid("update() is for plain values: change a hash, set or CRDT by commands")
        return seen
