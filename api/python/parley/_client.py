"""The interface for asyncio."""

import builtins
import math
import os
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from datetime import datetime
from typing import Any, Literal, Self, TypeAlias, TypedDict, Unpack, cast
from uuid import UUID

from . import _bulk as bulk
from . import _commands, _keyspaces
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
    to_key,
    to_list,
)
from ._clocks import wall_time
from ._codec import TOKEN_BYTES
from ._core.rounds import batch_id
from ._errors import LockLost, invalid, or_raise
from ._keyspaces import KeyspaceSettings
from ._lock import AsyncLock
from ._replacing import Merge, Update, write_one
from ._requests import Request
from ._results import (
    Applied,
    DeletedRows,
    Keyspace,
    RangePage,
    RangeRow,
    Read,
    Receipt,
    Row,
    ScanPage,
)
from ._settings import ClientOptions, Settings
from ._source import DriverSource
from ._streams import AsyncSubscription, AsyncWatch

Wants: TypeAlias = Literal["keys", "values", "count"]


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
    return UUID(bytes=batch_id(int(wall_time() * 1000), os.urandom(16)))


def _sendable(*parts: Data) -> list[bytes]:
    out = [to_bytes(part) for part in parts]
    checked_size(out)
    return out


class AsyncClient:
    """A client for any event loops. Cancelling a write does not take it back."""

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        keyspace: str = "default",
        timeout: float = 2.0,
        read_level: Level | None = None,
        write_level: Level | None = None,
        **options: Unpack[ClientOptions],
    ) -> None:
        """Does not connect yet. Without endpoints, it reads the variables that `parley` reads."""
        self._defaults = CallOptions(keyspace, timeout)
        self._reads = CallOptions(keyspace, timeout, read_level)
        self._writes = CallOptions(keyspace, timeout, write_level)
        self._source = DriverSource(Settings(endpoints, **options))

    async def close(self) -> None:
        """Closes the connections. Each call under way ends with what is true of it."""
        if driver := self._source.close():
            await driver.wait_closed()

    async def __aenter__(self) -> Self:
        self._source.enter()
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._source.leave():
            await self.close()

    async def get(
        self, key: Data, *, or_level: Level | None = None, **options: Unpack[Options]
    ) -> Read:
        """Reads a key. `or_level` is a lower level that will do if the level cannot be met."""
        return or_raise((await self._reading(options).read([to_key(key)], or_level))[0])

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
        retry_age: float | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Replaces what the context has seen, which is nothing for b"".

        Without a context it reads the key first, and replaces its value. Siblings then raise
        Conflict, unless `replace` is set.

        To repeat a call, pass the `op_id`, `context` and `retry_age` of its OutcomeUnknown. If that
        call was carried out, its type stays, and its expiry can only get later.
        """
        item = Put(
            key, value, context=context, expiry=expiry, type=type, op_id=op_id, retry_age=retry_age
        )
        return await write_one(self._writing(options), Write(item, durability, replace))

    async def delete(
        self,
        key: Data,
        *,
        context: bytes | None = None,
        durability: Durability = "fsync",
        op_id: UUID | None = None,
        retry_age: float | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Deletes what the context has seen, or without one, all values that a read finds."""
        item = Delete(key, context=context, op_id=op_id, retry_age=retry_age)
        return await write_one(self._writing(options), Write(item, durability, replace=False))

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
        meanwhile stays as a sibling. The read and the write each have the timeout, and begin when
        fewer than eight other updates of this client work on the key.
        """
        with self._update(key, options) as update:
            return await update.write(update.merge(await update.read(), function, expiry))

    async def expire(self, key: Data, expiry: Expiry, **options: Unpack[Options]) -> Receipt:
        """Gives the key's values another expiry. `found` tells whether there were any."""
        return await self._writing(options).expire(to_key(key), expiry_fields(expiry))

    async def get_many(
        self, keys: Iterable[Data], *, or_level: Level | None = None, **options: Unpack[Options]
    ) -> list[Read]:
        """Reads any number of keys. If some fail, BulkError has the result of each."""
        names = await bulk.collect(map(to_key, to_list(keys)))
        return await bulk.get_many(self._reading(options), names, or_level)

    async def put_many(
        self,
        items: Iterable[Put | Delete] | Mapping[Any, Data],
        *,
        replace: bool = False,
        durability: Durability = "fsync",
        **options: Unpack[Options],
    ) -> list[Receipt]:
        """Makes puts and deletes, each key's in order. If some fail, BulkError has all results."""
        writes = await bulk.collect(Write(item, durability, replace) for item in to_items(items))
        return await bulk.put_many(self._writing(options), writes)

    async def batch(
        self,
        items: Iterable[Put | Delete | Touch] | Mapping[Any, Data],
        *,
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Makes up to 5,000 writes, all or none. Each replaces all that its key holds."""
        return await _commands.batch(self._writing(options), to_items(items), op_id)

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
        return await self._reading(options).scan(scan)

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
        return await ranges.read_page(self._reading(options), fields)

    async def delete_range(
        self,
        prefix: Data,
        *,
        start: Data | None = None,
        stop: Data | None = None,
        page_size: int = 1000,
        durability: Durability = "fsync",
        **options: Unpack[Options],
    ) -> DeletedRows:
        """Deletes the rows of a range, and returns their number. Each page has the timeout.

        It is not atomic. If it fails after some rows, it raises OutcomeUnknown; then repeat it.
        """
        fields = ranges.range_fields(prefix, start, stop, b"", page_size)
        kind = index_in(Durability, "durability", durability)
        # The node lists the rows at a majority, unless the call itself names one of these levels.
        request = self._request if self._writes.level in ("any", "one", 1) else self._writing
        return await ranges.delete(lambda: request(options), fields, kind)

    async def apply(
        self,
        key: Data,
        *commands: Command,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> Applied:
        """Runs commands on a key as one atomic step. One that fails replies with an ErrorReply."""
        return await _commands.apply(self._writing(options), key, commands, op_id, first_sent_ms)

    async def query(self, key: Data, *commands: Command, **options: Unpack[Options]) -> Applied:
        """Is like apply() for commands that only read, and never raises OutcomeUnknown."""
        return await _commands.query(self._reading(options), key, commands)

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
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Replaces all that the key holds if the conditions hold, or raises ConditionFailed."""
        typed = [] if type == "string" else ["TYPE", type]
        put: Command = ["PUT", to_bytes(value), *expiry_words(expiry), *typed]
        commands = [*condition_commands(absent, version, fence), put]
        applied = await _commands.apply(
            self._writing(options), key, commands, op_id, first_sent_ms, expiry == NEVER
        )
        return _commands.checked(applied).receipt

    async def delete_if(
        self,
        key: Data,
        *,
        version: str | None = None,
        fence: int | None = None,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Deletes all that the key holds if the conditions hold, or raises ConditionFailed."""
        commands: list[Command] = [*condition_commands(False, version, fence), ["DELETE"]]
        applied = await _commands.apply(self._writing(options), key, commands, op_id, first_sent_ms)
        return _commands.checked(applied).receipt

    async def increment(
        self,
        key: Data,
        by: int = 1,
        *,
        expiry: Expiry | None = None,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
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
            self._writing(options), key, commands, op_id, first_sent_ms, expiry == NEVER
        )
        return _commands.number(applied)

    async def ids(
        self,
        count: int = 1,
        sequence: Data = "default",
        *,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> builtins.range:
        """Returns up to 65,536 consecutive ids, which nobody else gets."""
        request, key = self._writing(options), b"id:" + to_bytes(sequence)
        applied = await _commands.apply(request, key, [["IDS", count]], op_id, first_sent_ms)
        first = _commands.number(applied)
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
        return AsyncSubscription(self._source, self._defaults.but(options), params)

    def watch(
        self, prefix: Data = b"", *, position: str = "now", **options: Unpack[Scope]
    ) -> AsyncWatch:
        """Returns a stream of changes, which begins when it is entered or first read.

        `position` is that of an earlier watch, "now", or "start" for all keys first.
        """
        prefix, start = _sendable(prefix, position)
        params = {"prefix": prefix, "position": start.decode()}
        return AsyncWatch(self._source, self._defaults.but(options), params)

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
            self._source, self._defaults.but(options), name, ttl, wait, holder, auto_renew, on_lost
        )

    async def create_keyspace(
        self, name: str, *, timeout: float | None = None, **settings: Unpack[KeyspaceSettings]
    ) -> Keyspace:
        """Creates a keyspace, which can be used at once.

        If it exists, the call needs no majority. It then fails only if the conflict rule, the
        separator or a setting that it names differs.
        """
        fields = _keyspaces.settings_fields(**settings)
        return await _keyspaces.create(self._managing(name, timeout), fields)

    async def keyspaces(self, *, timeout: float | None = None) -> list[Keyspace]:
        """Lists the keyspaces, sorted by name."""
        return await _keyspaces.list_all(self._managing("default", timeout))

    async def drop_keyspace(self, name: str, *, timeout: float | None = None) -> list[Keyspace]:
        """Moves a keyspace to the trash, and returns those that were erased there to make room."""
        return await _keyspaces.drop(self._managing(name, timeout))

    def _managing(self, name: str, timeout: float | None) -> Request:
        return self._request({"keyspace": name} | ({} if timeout is None else {"timeout": timeout}))

    def _request(self, options: Mapping[str, Any]) -> Request:
        return Request(self._source(), self._defaults.but(options))

    def _reading(self, options: Options) -> Request:
        return Request(self._source(), self._reads.but(options))

    def _writing(self, options: Options) -> Request:
        return Request(self._source(), self._writes.but(options))

    def _update(self, key: Data, options: Options) -> Update:
        return Update(self._source, self._writes.but(options), to_key(key))
