"""Writes that first read what they are to replace.

A node could make that read, but each retry would then read anew, and a late one would replace what
was written after the write had been acknowledged.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Literal, Self

from . import _codec as codec
from ._arguments import (
    NEEDS_BEFORE_WRITE,
    CallOptions,
    Data,
    Delete,
    Expiry,
    Fields,
    Level,
    Put,
    Write,
)
from ._clocks import monotonic
from ._connection import Connection
from ._core.plan import Kind
from ._core.session_tokens import latest_stamped
from ._core.verdict import Verdict
from ._driver import TOO_MANY, Call, Driver
from ._errors import Error, conflict, error_of, invalid, or_raise, result_of
from ._receipts import Receipt
from ._requests import Request, decode_items, split
from ._results import Read
from ._rpc import Reader
from ._source import DriverSource

type Merge = Callable[[list[bytes]], Data | type[Delete]]
"""The function of `update`, which makes the new value of a key's values, or returns `Delete`."""

KEY_WAIT_SHARE = 0.75  # of the timeout, which a put or delete may spend behind others of its key


class _ReadBeforeWrite:
    """One message of reads at the level of their writes."""

    def __init__(
        self, request: Request, keys: Sequence[bytes], wants: Literal["context", "values"]
    ) -> None:
        self._request, self._keys, self._wants = request, keys, wants
        self.is_at_any = request.options.level == "any"

    async def run(self) -> list[Read | Error]:
        route, count = self._request.route(self._keys[0], is_write=True), len(self._keys)
        whole = await self._request.run(Call(Kind.READ, route, self._send))
        return [
            _explained(result_of(one)) for one in ([whole] if count == 1 else split(whole, count))
        ]

    async def _send(self, to: Connection, attempt: Fields) -> Verdict[Any]:
        attempt |= self._request.at_least_options(*self._keys)
        options = self._request.options.fields() | attempt
        options["beforeWrite"] = self._wants
        options["needs"] = options.get("needs", 0) | NEEDS_BEFORE_WRITE
        options.pop("trace", None)
        method, params = self._request.get_call(self._keys)
        answer = await to.key_value.call(method, **params, options=options)
        return decode_items(self._decode, len(self._keys), answer)

    def _decode(self, result: Reader) -> Verdict[Read]:
        verdict = codec.read(result)
        self.is_at_any |= verdict.data is not None and verdict.data.level == "any"
        return verdict


def _explained(seen: Read | Error) -> Read | Error:
    plain_codes = "not_found", "unreachable", "overloaded", "permission_denied"
    if isinstance(seen, Error) and seen.code not in plain_codes:
        seen.message = f"the read before the write failed: {seen.message}"
    return seen


async def read_contexts(request: Request, writes: Sequence[Write]) -> list[Error | None]:
    """Gives writes the contexts of what they are to replace."""
    read = _ReadBeforeWrite(request, [write.key for write in writes], "context")
    errors: list[Error | None] = []
    for write, seen in zip(writes, await read.run(), strict=True):
        if isinstance(seen, Error):
            # A put at `any` is for the case that no replica can be asked. A delete would delete
            # nothing then.
            goes_on = read.is_at_any and not write.is_delete and seen.code == "unavailable"
            if any(request.at_least.get(write.key, ())):
                write.is_degraded = write.is_partial = True
                goes_on &= request.or_level is not None
            errors.append(None if goes_on else seen)
        elif len(seen.values) > 1 and not (write.replaces_siblings or seen.context in write.merged):
            errors.append(conflict(len(seen.values)))
        else:
            write.context = seen.context
            write.is_degraded, write.is_partial = seen.is_degraded, seen.is_partial
            errors.append(None)
    return errors


async def _wait_for_key(
    driver: Driver, name: tuple[str, bytes], wait: float, extension: float = 0.0
) -> Callable[[bool], None]:
    """Keeps a crowd of writers below the cap of siblings. Returns what lets the next one begin.

    A writer goes on anyway after its wait, since the functions of updates may be waiting for it.
    """
    if driver.is_full:
        raise error_of(TOO_MANY)
    await driver.writers.acquire(name, monotonic() + wait, extension)
    return partial(driver.writers.release, name)


async def write_one(request: Request, write: Write) -> Receipt:
    release, result, options = None, None, request.options
    if request.at_least and (latest := latest_stamped(request.at_least[write.key])):
        # Where the last writer wins, the write needs no read, but has to get a greater stamp.
        write.context, write.at_least = write.context or b"", [latest]
    if write.context is None and write.replaces_siblings:
        name = options.keyspace, write.key
        release = await _wait_for_key(request.driver, name, options.timeout * KEY_WAIT_SHARE)
    try:
        if write.context is None and (error := (await read_contexts(request, [write]))[0]):
            raise error
        [result] = await request.write([write])
        return or_raise(result)
    finally:
        if release:
            release(isinstance(result, Receipt))


class Update:
    """The steps of update(). Its block and merge() may be on another thread than the loop."""

    def __init__(
        self,
        source: DriverSource,
        options: CallOptions,
        key: bytes,
        at_least: list[bytes],
        or_level: Level | None,
    ) -> None:
        self._source, self._options, self._key = source, options, key
        self.at_least, self._or_level = at_least, or_level
        self._driver: Driver | None = None  # while there may be something to release
        self._release: Callable[[bool], None] | None = None
        self._has_ended = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._has_ended = True
        if driver := self._driver:
            driver.post(self._end)

    async def read(self) -> Read:
        driver, timeout = self._source(), self._options.timeout
        name = self._options.keyspace, self._key
        if not self._release:  # A session may read again.
            self._release = await _wait_for_key(driver, name, timeout, extension=timeout)
        self._driver, request = driver, Request(driver, self._options)
        request.at_least, request.or_level = {self._key: self.at_least}, self._or_level
        if self._has_ended:  # Its thread was interrupted, and the cancellation is on its way.
            self._end()
        seen: Read = or_raise((await _ReadBeforeWrite(request, [self._key], "values").run())[0])
        if any(value.type != "string" for value in seen.values):
            raise invalid("update() is for plain values: change a hash, set or CRDT by commands")
        return seen

    def merge(self, seen: Read, function: Merge, expiry: Expiry | None) -> Write:
        value = function([one.data for one in seen.values])
        if value is None:
            raise invalid("the function returned None: return the new value, or parley.Delete")
        if isinstance(value, type) and issubclass(value, Delete):
            item: Put | Delete = Delete(self._key, context=seen.context)
        else:
            item = Put(self._key, value, context=seen.context, expiry=expiry)
        write = Write(item, "fsync", replace=False)
        write.is_degraded, write.is_partial = seen.is_degraded, seen.is_partial
        write.at_least = [latest] if (latest := latest_stamped(self.at_least)) else []
        return write

    async def write(self, write: Write) -> Receipt:
        [result] = await Request(self._source(), self._options, is_new=False).write([write])
        self._end(isinstance(result, Receipt))
        if isinstance(result, Error) and result.code == "sibling_cap":
            advice = "call update() again, or keep a set with add_members()"
            result.message = f"too many others have written the key since it was read: {advice}"
        return or_raise(result)

    def _end(self, has_written: bool = False) -> None:
        release, self._release, self._driver = self._release, None, None
        if release:
            release(has_written)
