"""Any number of independent keys: grouped by replica, with a bounded part under way."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Hashable, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain, islice
from typing import Any

from ._arguments import Write, size_of
from ._clocks import monotonic
from ._driver import MAX_BULK_MESSAGES
from ._errors import Error, Overloaded, Unavailable
from ._receipts import Receipt
from ._replacing import read_contexts
from ._requests import Request
from ._results import Read
from ._timers import sleep

MAX_ITEMS, MAX_BYTES = 256, 2 << 20  # of one message
MIN_BACK_OFF, MAX_BACK_OFF = 0.02, 0.5


class BulkError(Error):
    """Some items have failed. `results` has the result or error of each, in order."""

    results: Sequence[Read | Receipt | Error] = ()


async def collect[Item](items: Iterable[Item]) -> list[Item]:
    """Makes a long list without holding up other calls, or the renewal of a lock."""
    rest = iter(items)
    out = list(islice(rest, MAX_ITEMS))
    while part := list(islice(rest, MAX_ITEMS)):
        out += part
        await asyncio.sleep(0)
    return out


async def get_many(request: Request, keys: Sequence[bytes]) -> list[Read | Error]:
    def size(key: bytes) -> int:
        return len(key) + size_of(request.at_least.get(key, ()))

    async def read(group: list[bytes]) -> list[Read | Error]:
        return await _send(request, group, size if request.at_least else len, request.read)

    homes = request.driver.router.homes(request.options.keyspace, keys)
    return await _in_groups(request, keys, homes, read)


async def put_many(request: Request, writes: Sequence[Write]) -> list[Receipt]:
    async def write(group: list[Write]) -> list[Receipt | Error]:
        unread = [one for one in group if one.context is None]
        errors = await _send(
            request, unread, lambda one: len(one.key), partial(read_contexts, request)
        )
        failed = dict(zip(unread, errors, strict=True))
        ready = [one for one in group if not failed.get(one)]
        results = iter(await _send(request, ready, Write.size, request.write))
        return [failed.get(one) or next(results) for one in group]

    router, keyspace = request.driver.router, request.options.keyspace
    rounds, deciding = await _in_order(writes)
    results: dict[Write, Receipt | Error] = {}
    for sent in rounds:
        nodes = router.homes(keyspace, (one.key for one in sent))
        homes = zip(nodes, map(Write.kind, sent), strict=True)
        results.update(zip(sent, await _in_groups(request, sent, homes, write), strict=True))
    return all_or_raise([results[one] for one in deciding])


async def _in_order(writes: Sequence[Write]) -> tuple[list[list[Write]], list[Write]]:
    """Returns rounds in which no key is twice, and for each write the one whose result it gets.

    A write without a context replaces all, so the earlier ones of its key need not be sent.
    """
    replacing: dict[bytes, Write] = {}
    later: dict[bytes, int] = {}
    rounds: dict[int, list[Write]] = {}  # by the number of rounds that follow

    def place(write: Write) -> Write:
        if last := replacing.get(write.key):
            last.supersede(write)
            return last
        if write.context is None:
            replacing[write.key] = write
        count = later[write.key] = later.get(write.key, -1) + 1
        rounds.setdefault(count, []).append(write)
        return write

    deciding = await collect(map(place, reversed(writes)))
    return [one[::-1] for one in reversed(rounds.values())], deciding[::-1]


def _groups(homes: Iterable[Hashable]) -> Iterator[list[int]]:
    filling: dict[Hashable, list[int]] = defaultdict(list)
    for index, home in enumerate(homes):
        (group := filling[home]).append(index)
        if len(group) == MAX_ITEMS:
            yield filling.pop(home)
    yield from filling.values()


async def _in_groups[Item, T](
    request: Request,
    items: Sequence[Item],
    homes: Iterable[Hashable],
    handle: Callable[[list[Item]], Awaitable[list[T | Error]]],
) -> list[T | Error]:
    unsent = Unavailable("expired", "the timeout was over before this was sent: give a longer one")
    results: list[T | Error] = [unsent] * len(items)
    groups, permits = _groups(homes), request.driver.bulk_messages

    async def work() -> None:
        while monotonic() < request.deadline and (group := next(groups, None)):
            if not await permits.acquire(request.deadline):
                return
            try:
                for index, one in zip(group, await handle([items[i] for i in group]), strict=True):
                    results[index] = one
            finally:
                permits.release()

    first = list(islice(groups, MAX_BULK_MESSAGES))
    groups = chain(first, groups)
    await (work() if len(first) == 1 else asyncio.gather(*(work() for _ in first)))
    return results


async def _send[Item, T](
    request: Request,
    items: list[Item],
    size_of: Callable[[Item], int],
    send: Callable[[list[Item]], Awaitable[list[T]]],
) -> list[T]:
    """Sends the items in messages, and those again for which a node or its answer had no room."""
    results: dict[int, T] = {}
    waiting, max_items, back_off = list(range(len(items))), MAX_ITEMS, 0.0
    while waiting:
        part: list[int] = []
        size = 0
        for index in waiting[:max_items]:
            size += size_of(items[index])
            if part and size > MAX_BYTES:
                break
            part.append(index)
        results.update(zip(part, await send([items[i] for i in part]), strict=True))
        again = {i: one.retry_after for i in part if isinstance(one := results[i], Overloaded)}
        del waiting[: len(part)]
        if len(again) == len(part):
            max_items = (len(part) + 1) // 2
            back_off = min(max(2 * back_off, MIN_BACK_OFF), MAX_BACK_OFF)
        else:
            max_items = len(part) - len(again) if again else max_items + max_items // 4 + 1
            back_off = 0.0
        left = request.deadline - monotonic()
        if again and left > back_off:
            waiting[:0] = again
            await sleep(min(max(back_off, *again.values()), left / 2))
    return [results[index] for index in range(len(items))]


def all_or_raise[Result: (Read, Receipt)](results: list[Result | Error]) -> list[Result]:
    good = [one for one in results if not isinstance(one, Error)]
    if len(good) < len(results):
        raise _bulk_error(results)
    return good


def _bulk_error(results: Sequence[Any]) -> BulkError:
    errors = [one for one in results if isinstance(one, Error)]
    summary = f"{len(errors)} of {len(results)} items failed; the first: {errors[0].message}"
    error = BulkError(errors[0].code, summary)
    error.results = results
    has_written = any(isinstance(one, Receipt) for one in results)
    if not has_written and all(one.outcome == "not_written" for one in errors):
        error.outcome = "not_written"
    return error
