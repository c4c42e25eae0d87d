"""The calls of `AsyncClient` for scans and ranges."""

from collections.abc import AsyncIterator
from typing import Literal, Unpack

from . import _ranges as ranges
from ._arguments import Data, Durability, Options, in_range, index_in
from ._client_base import ClientBase, sendable
from ._codec import TOKEN_BYTES
from ._errors import invalid
from ._results import DeletedRows, RangePage, RangeRow, Row, ScanPage

type Wants = Literal["keys", "values", "count"]
"""What a page has: keys, keys with their values, or only their number."""


class ScanOptions(Options, total=False):
    """The keyword arguments of `scan`: those of `Options`, and these of `scan_page`.

    Attributes:
        pattern: Only keys that match it are listed, with `*`, `?` and `[...]` as in Redis.
        wants: With "keys", the rows have no values.
        page_size: The maximum of rows in one request, from 1 to 10,000.
    """

    pattern: Data
    wants: Wants
    page_size: int


class RangeOptions(Options, total=False):
    """The keyword arguments of `range`: those of `Options`, and these of `range_page`.

    Attributes:
        start: The lower bound, a whole key that is included.
        stop: The upper bound, a whole key that is excluded.
        reverse: The highest key comes first.
        wants: With "keys", the rows have no values and no context.
    """

    start: Data | None
    stop: Data | None
    reverse: bool
    wants: Literal["keys", "values"]


class ListingCalls(ClientBase):
    async def scan(self, prefix: Data = b"", **options: Unpack[ScanOptions]) -> AsyncIterator[Row]:
        """Yields the keys that begin with `prefix` with their values, in no useful order.

        A key that is there all the time comes exactly once, though the level "one" may miss it.
        Each page has the timeout.

        Raises:
            Unavailable: A page could not be read, which ends the loop. `scan_page` can resume.
        """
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
        """Returns one page of a scan, for the `cursor` of the page before.

        Go on until the cursor is None, also after an empty page. With `wants="count"`, a page has
        only the number of its keys. `ScanOptions` explains the other arguments.

        Raises:
            Unavailable: Too few replicas have answered in time. The same cursor stays valid.
        """
        prefix, pattern, cursor = sendable(prefix, pattern, cursor)
        if 0 < len(cursor) < TOKEN_BYTES:
            raise invalid("the cursor is not that of a page")
        scan = {
            "from": int.from_bytes(cursor[:TOKEN_BYTES]),
            "after": cursor[TOKEN_BYTES:],
            "knowsAfter": True,
            "knowsMaps": True,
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
        """Yields up to `limit` rows of one partition, in the order of their keys.

        The prefix includes the keyspace's separator, as in "ann/". Each page has the timeout.

        Raises:
            Unavailable: A page could not be read, which ends the loop. `range_page` can resume.
        """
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
        """Returns one page of a range, for the `cursor` of the page before.

        Go on until the cursor is None, also after a short or empty page. The prefix includes the
        keyspace's separator. The bounds are whole keys, and mean `start <= key < stop` in either
        direction. With `wants="count"`, a page has only the number of its rows.

        Raises:
            Unavailable: Too few replicas have answered in time. The same cursor stays valid.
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
        """Deletes the rows that `range` would list, and returns their number.

        It is not atomic, and each page has the timeout. It ignores a client's `write_level` of one
        replica, since that replica may lack rows.

        Raises:
            OutcomeUnknown: Some rows may be deleted, and at least `deleted` are. Call it again.
        """
        fields = ranges.range_fields(prefix, start, stop, b"", page_size)
        kind = index_in(Durability, "durability", durability)
        # The node lists the rows at a majority, unless the call itself names one of these levels.
        request = self._request if self._writes.level in ("any", "one", 1) else self._writing
        return await ranges.delete(lambda: request(options), fields, kind)
