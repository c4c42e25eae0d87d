"""The calls of `AsyncClient` for plain keys. Sessions build on these and on the commands."""

from collections.abc import Iterable, Mapping
from typing import Any, Unpack
from uuid import UUID

from . import _bulk as bulk
from . import _commands
from ._arguments import (
    AtLeast,
    Data,
    Delete,
    Durability,
    Expiry,
    KeyOptions,
    Level,
    Options,
    Put,
    Touch,
    ValueType,
    Write,
    expiry_fields,
    to_contexts,
    to_items,
    to_key,
    to_list,
)
from ._client_base import split_options
from ._client_commands import CommandCalls
from ._errors import or_raise
from ._receipts import Receipt
from ._replacing import Merge, Update, write_one
from ._results import Read


class KeyCalls(CommandCalls):
    async def get(self, key: Data, **options: Unpack[KeyOptions]) -> Read:
        """Reads a key, and returns its values with their context.

        An absent key is no error: the result is false, and its `value` is None. `or_level` is a
        lower level that will do if the level cannot be met. With `at_least`, the values are no
        older than those contexts, unless the result `is_degraded`.

        Raises:
            Unavailable: Too few replicas have answered in time.
        """
        return or_raise((await self._on_key(self._reads, key, options).read([to_key(key)]))[0])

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
        **options: Unpack[KeyOptions],
    ) -> Receipt:
        """Writes a value, and returns the receipt once the level is met.

        It replaces what the `context` of a read has seen, which is nothing for b"". Without a
        context it reads the key first, and replaces its value, or with `replace` all siblings.

        The key does not keep its old expiry. With `durability="memory"`, the write does not wait
        for the disks. `type` marks a value that is the stored form of a hash, set or counter.

        Raises:
            Conflict: The key has siblings, and neither `context` nor `replace` was given; or it
                cannot take one more. Nothing is written.
            OutcomeUnknown: The value may be written. To repeat the call, pass the error's `op_id`,
                `context` and `retry_age`. If the first call was carried out, its type stays, and
                its expiry can only get later.
        """
        item = Put(
            key, value, context=context, expiry=expiry, type=type, op_id=op_id, retry_age=retry_age
        )
        return await write_one(
            self._on_key(self._writes, key, options), Write(item, durability, replace)
        )

    async def delete(
        self,
        key: Data,
        *,
        context: bytes | None = None,
        durability: Durability = "fsync",
        op_id: UUID | None = None,
        retry_age: float | None = None,
        **options: Unpack[KeyOptions],
    ) -> Receipt:
        """Deletes a key's values, and returns the receipt once the level is met.

        It deletes what the `context` of a read has seen, or without one, all values that a read
        finds. What others write meanwhile stays. An absent key is no error.

        Raises:
            OutcomeUnknown: The values may be deleted. To repeat the call, pass the error's `op_id`,
                `context` and `retry_age`.
        """
        item = Delete(key, context=context, op_id=op_id, retry_age=retry_age)
        return await write_one(
            self._on_key(self._writes, key, options), Write(item, durability, replace=False)
        )

    async def update(
        self,
        key: Data,
        function: Merge,
        *,
        expiry: Expiry | None = None,
        **options: Unpack[KeyOptions],
    ) -> Receipt:
        """Reads the key, and replaces its values by what `function` makes of their list.

        It returns the receipt of the write. The function is called once, with an empty list for an
        absent key, and returns the new value, or the class `Delete` to delete. If it raises,
        nothing is written.

        This is no transaction: what others write meanwhile stays as a sibling, or is lost where the
        last writer wins. The read and the write each have the timeout, and begin when fewer than
        eight other updates of this client work on the key.

        Raises:
            Conflict: Too many others have written since the read. Nothing is written, so call it
                again.
            InvalidArgument: The key holds a hash, set or CRDT, or the function has returned None.
                Nothing is written.
            OutcomeUnknown: The new value may be written, so another update may be given it.
        """
        with self._update(key, options) as update:
            return await update.write(update.merge(await update.read(), function, expiry))

    async def expire(self, key: Data, expiry: Expiry, **options: Unpack[KeyOptions]) -> Receipt:
        """Gives the key's values another expiry, and returns the receipt.

        `NEVER` removes the expiry, and a time in the past deletes the values. If there is no value,
        the receipt's `found` is false, and nothing is written.

        Raises:
            OutcomeUnknown: The expiry may have changed. A repetition is a second write.
        """
        return await self._on_key(self._writes, key, options).expire(
            to_key(key), expiry_fields(expiry)
        )

    async def get_many(
        self,
        keys: Iterable[Data],
        *,
        at_least: Mapping[Any, AtLeast] | None = None,
        or_level: Level | None = None,
        **options: Unpack[Options],
    ) -> list[Read]:
        """Reads any number of keys, and returns what `get` would for each, in their order.

        The keys are read independently, and the timeout is for the whole call. `at_least` is a
        dict that has the contexts of some keys.

        Raises:
            BulkError: Some reads have failed. Its `results` has the result or error of each key.
        """
        if not isinstance(at_least, Mapping | None):
            raise TypeError("get_many() takes at_least as a dict of keys and their contexts")
        names = await bulk.collect(map(to_key, to_list(keys)))
        request = self._reading(options)
        request.at_least = {to_key(key): to_contexts(one) for key, one in (at_least or {}).items()}
        request.or_level = or_level
        return bulk.all_or_raise(await bulk.get_many(request, names))

    async def put_many(
        self,
        items: Iterable[Put | Delete] | Mapping[Any, Data],
        *,
        replace: bool = False,
        durability: Durability = "fsync",
        **options: Unpack[Options],
    ) -> list[Receipt]:
        """Makes any number of puts and deletes, and returns their receipts in the same order.

        Each item works like `put` or `delete`, and may fail alone; `batch` is atomic. The timeout
        is for the whole call. The items of one key are written in order. One without a context
        supersedes the earlier ones, which are not sent and get its result.

        Raises:
            BulkError: Some items have failed, and the others are written. Its `results` has the
                receipt or error of each, and each error tells whether its item may be written.
        """
        writes = await bulk.collect(Write(item, durability, replace) for item in to_items(items))
        return await bulk.put_many(self._writing(options), writes)

    async def batch(
        self,
        items: Iterable[Put | Delete | Touch] | Mapping[Any, Data],
        *,
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Makes up to 5,000 writes, all or none, and returns a receipt when all are made.

        Each put or delete replaces all that its key holds, and needs a majority of its replicas.
        There is no isolation: readers may see a part of the batch for a while.

        Raises:
            OutcomeUnknown: All of the batch will be written or none, and all if `will_finish` is
                set. To repeat the call, pass the error's `op_id`, or the same one of `new_batch_id`
                each time.
        """
        return await _commands.batch(self._writing(options), to_items(items), op_id)

    def _update(self, key: Data, options: KeyOptions) -> Update:
        common, at_least, or_level = split_options(self._writes, options)
        return Update(self._source, common, to_key(key), at_least, or_level)
