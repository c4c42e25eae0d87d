"""The rows of one partition: reading and deleting them in pages, and keys that sort."""

from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime

from . import _codec as codec
from ._arguments import Data, Fields, checked_size, in_range, to_bytes
from ._core.plan import Kind
from ._core.verdict import Verdict, refusal
from ._errors import NotWritten, OutcomeUnknown, error_of, invalid, or_raise, result_of
from ._requests import Request
from ._results import DeletedRows, RangePage
from ._rpc import Reader


def sortable(value: int | datetime) -> str:
    """Returns text for a key, which sorts as the numbers or times do, and as in the C++ client.

    A number has 20 digits, and a time is in UTC to the millisecond. A naive time is local.

    Raises:
        InvalidArgument: The number does not fit into 64 bits.
    """
    if isinstance(value, datetime):
        return value.astimezone(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    number = in_range("a sortable number", value, -(2**63), 2**64 - 1)
    return f"{number:020}" if number >= 0 else f"-{2**64 + number:020}"


def range_fields(
    prefix: Data, start: Data | None, stop: Data | None, cursor: bytes, page_size: int
) -> Fields:
    given = {"prefix": prefix, "from": start, "to": stop, "after": cursor}
    keys = {name: to_bytes(key) for name, key in given.items() if key is not None}
    checked_size(list(keys.values()))
    if keys.get("to") == b"":
        raise invalid("stop is empty: give a key, or None for no bound")
    if "after" not in keys:
        raise invalid('the cursor is None, so the range has ended: begin with b""')
    return {**keys, "limit": in_range("page_size", page_size, 1, 10_000)}


class Paging:
    """The pages that an iterator asks for, until it has `limit` rows or the range ends."""

    def __init__(self, limit: int | None, page_size: int) -> None:
        self._left = 2**64 if limit is None else in_range("limit", limit, 0, 2**64)
        self._page_size = page_size
        self.cursor = b""

    @property
    def has_next(self) -> bool:
        return self._left > 0

    @property
    def size(self) -> int:
        return min(self._left, self._page_size)

    def advance(self, page: RangePage) -> None:
        self._left = self._left - len(page.rows) if page.cursor else 0
        self.cursor = page.cursor or b""


async def read_page(request: Request, fields: Fields) -> RangePage:
    def decode(answer: Reader) -> Verdict[RangePage]:
        return codec.refused(answer) or Verdict("ok", data=codec.range_page(answer.page))

    route = request.route(fields["prefix"])
    verdict = await request.call(Kind.READ, route, "range", {"range": fields}, decode)
    return or_raise(result_of(verdict))


async def delete(
    new_request: Callable[[], Request], fields: Fields, durability: int
) -> DeletedRows:
    """No page is sent twice: a late copy would delete rows that were written after this call."""
    deleted, cursor, is_degraded = 0, b"", False
    while True:
        params = {"range": fields | {"after": cursor}, "options": {"durability": durability}}
        try:
            request = new_request()
        except NotWritten as closed:
            verdict = refusal(closed.code, closed.message)
        else:
            route = request.route(fields["prefix"], is_write=True)
            verdict = await request.call(
                Kind.ONCE, route, "deleteRange", params, lambda a: codec.range_deletion(a.result)
            )
        count, cursor, fell_back = verdict.data or (0, b"", False)
        deleted += count
        is_degraded |= fell_back
        if verdict.outcome != "ok":
            error = error_of(replace(verdict, outcome="unknown") if deleted else verdict)
            if isinstance(error, OutcomeUnknown):
                error.deleted = deleted
                error.message += f"; {deleted} rows are known to be deleted: repeat the call"
            raise error
        if not cursor:
            rows = DeletedRows(deleted)
            rows.is_degraded = is_degraded
            return rows
