"""What callers pass, and its form in messages. All of it is checked before anything is sent."""

import math
import operator
import os
from collections import OrderedDict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime, timedelta
from typing import Any, Final, Literal, TypeAliasType, TypedDict, get_args
from uuid import UUID

import xxhash

from ._clocks import monotonic
from ._core.session_tokens import MAX_SENT, inner_context
from ._errors import InvalidArgument, invalid

type Data = bytes | bytearray | memoryview | str
"""A key or value. Text is sent as UTF-8."""
type Command = Sequence[Data | int | float]
"""A command's name and its arguments, without the key, as in `["HSET", "name", "Ann"]`."""
type LevelName = Literal["any", "one", "local_quorum", "quorum", "each_quorum", "all", "serial"]
"""The consistency levels that have a name."""
type Level = LevelName | int
"""How many replicas must answer, as a name or a number."""
type Expiry = float | timedelta | datetime
"""Seconds from now, a time, or NEVER."""
type Durability = Literal["fsync", "memory"]
"""Whether a write waits for the disks of its replicas, or only for their memory."""
type ValueType = Literal["string", "hash", "set", "counter", "crdt_set", "crdt_map"]
"""What the bytes of a value stand for."""
type AtLeast = bytes | Iterable[bytes] | None
"""The `context` of an earlier read or write of a key, or a list of up to four."""
type Fields = dict[str, Any]
"""A struct of parley.capnp."""

NEVER: Final = math.inf
"""The expiry of a value that stays for ever, even if its keyspace has a ttl."""
MAX_REQUEST_BYTES = 7 << 20  # A larger message would end the connection, and other calls with it.
PART_BYTES = 32  # what a key or value adds to a message beside its bytes
MAX_EXPIRY_MS = {"afterMs": 3650 * 86_400_000, "atMs": 253_402_300_799_999}
MAX_RETRY_AGE = 14 * 86_400
MAX_UNKNOWN_WRITES = 10_000
_UNKNOWN_WRITES: OrderedDict[bytes, float] = OrderedDict()  # of all clients in this process
NEEDS_SERIAL, NEEDS_BEFORE_WRITE, NEEDS_AT_LEAST = 1, 2, 4
_BINARY = bytes, bytearray, memoryview
LEVEL_ADVICE = {
    "local_one": "one, which prefers the local data centre, or the number 1, which never leaves it",
    "local_serial": "serial, which stays within a data centre that is the keyspace's only home",
}


class Options(TypedDict, total=False):
    """The keyword arguments that requests share.

    Attributes:
        keyspace: The keyspace, in place of the client's.
        level: The consistency level, in place of the client's or the keyspace's.
        timeout: The seconds that the call may take, in place of the client's.
        trace: The result tells which nodes were asked, and when each answered.
        background: Under overload, the request gives way to others.
    """

    keyspace: str
    level: Level | None
    timeout: float
    trace: bool
    background: bool


class KeyOptions(Options, total=False):
    """The keyword arguments of requests that read one key, also if they then write it.

    Attributes:
        at_least: What is read is no older than these contexts, unless the result `is_degraded`.
            A session sets this itself.
        or_level: If a replica that `at_least` may need is out of reach, any level here allows a
            marked result in place of `Unavailable`. For `get`, it is also a lower level that will
            do if the level cannot be met.
    """

    at_least: AtLeast
    or_level: Level | None


@dataclass(frozen=True)
class _Item:
    key: Data
    _: KW_ONLY
    keyspace: str | None = None


@dataclass(frozen=True)
class Put(_Item):
    """An item of `put_many` or `batch`, with the arguments of `put`.

    Only `put_many` takes a context, op-id and retry age, and only `batch` takes a keyspace.
    """

    value: Data
    _: KW_ONLY
    expiry: Expiry | None = None
    type: ValueType = "string"
    context: bytes | None = None
    op_id: UUID | None = None
    retry_age: float | None = None


@dataclass(frozen=True, kw_only=True)
class Delete(_Item):
    """An item like `Put`, with the arguments of `delete`."""

    context: bytes | None = None
    op_id: UUID | None = None
    retry_age: float | None = None


@dataclass(frozen=True)
class Touch(_Item):
    """An item of batch() that only gives a key an expiry."""

    expiry: Expiry


def to_bytes(data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, _BINARY):
        return bytes(data)
    raise TypeError(f"expected bytes or str, not {type(data).__name__}")


def to_list[T](items: Iterable[T]) -> list[T]:
    if isinstance(items, str | bytes | bytearray):
        raise TypeError("expected a list, not a single string")
    return list(items)


def to_items(items: Iterable[_Item] | Mapping[Any, Data]) -> list[Any]:
    if isinstance(items, Mapping):
        return [Put(key, value) for key, value in items.items()]
    return to_list(items)


def to_words(command: Command) -> list[bytes]:
    return [to_bytes(str(w) if isinstance(w, int | float) else w) for w in to_list(command)]


def in_range(name: str, number: int, low: int, high: int) -> int:
    if not low <= number <= high:
        raise invalid(f"{name} must be from {low} to {high}")
    return int(operator.index(number))


def index_in(choices: TypeAliasType, name: str, word: str) -> int:
    """`choices` names a Literal."""
    if word not in (words := get_args(choices.__value__)):
        raise invalid(f"unknown {name} {word!r}: use one of {', '.join(words)}")
    return words.index(word)


def size_of(parts: Sequence[bytes]) -> int:
    return sum(map(len, parts)) + PART_BYTES * len(parts)


def checked_size(parts: Sequence[bytes]) -> int:
    size = size_of(parts)
    if size > MAX_REQUEST_BYTES:
        raise InvalidArgument("too_large", f"{size} bytes fit no message ({MAX_REQUEST_BYTES})")
    return size


def to_key(key: Data) -> bytes:
    name = to_bytes(key)
    if len(name) + PART_BYTES > MAX_REQUEST_BYTES:
        checked_size([name])
    return name


def to_contexts(at_least: AtLeast) -> list[bytes]:
    """The empty context of a key that was never written asks for nothing."""
    if at_least is None or at_least == b"":
        return []
    given = [at_least] if isinstance(at_least, _BINARY) else to_list(at_least)
    contexts = [inner_context(one) or one for one in map(to_bytes, given)]
    if len(contexts) > MAX_SENT:
        raise invalid(f"at_least takes up to {MAX_SENT} contexts: a session keeps track of more")
    checked_size(contexts)
    return contexts


def plain_op(value: bytes, random: bytes) -> bytes:
    """Marks 16 random bytes as those of a plain put, as Write.opId in parley.capnp describes."""
    digest = xxhash.xxh3_64_intdigest(value).to_bytes(8, "little")
    return b"\xd7\x1a\x9e\x5c" + digest[:4] + random[8:]


def op_bytes(op_id: UUID) -> bytes:
    if not isinstance(op_id, UUID) or op_id.int == 0:
        raise invalid("an op_id is a uuid.UUID other than nil")
    return op_id.bytes


def note_unknown_write(op: bytes, first_sent: float) -> None:
    """Remembers a drawn op-id that the caller is told, so that a repetition is marked."""
    _UNKNOWN_WRITES[op] = first_sent
    if len(_UNKNOWN_WRITES) > MAX_UNKNOWN_WRITES:
        _UNKNOWN_WRITES.popitem(last=False)


def first_sent_of(item: Put | Delete) -> float | None:
    """Returns when an earlier call has first sent the write, by the monotonic clock."""
    if item.retry_age is None:
        known = _UNKNOWN_WRITES.get(op_bytes(item.op_id)) if item.op_id else None
        return known if known is not None and monotonic() - known <= MAX_RETRY_AGE else None
    if item.op_id is None:
        raise invalid("retry_age needs the op_id that the first call had")
    if not 0 <= item.retry_age <= MAX_RETRY_AGE:
        raise invalid(
            "retry_age is the seconds that have passed since the first call, up to 14 days"
        )
    return monotonic() - item.retry_age


def level_fields(level: Level) -> Fields:
    if isinstance(level, int):
        return {"number": in_range("a level", level, 1, 2**32 - 1)}
    name = str(level).lower()
    if name in LEVEL_ADVICE:
        raise invalid(f"there is no level {name}: use {LEVEL_ADVICE[name]}")
    index_in(LevelName, "level", name)
    return {name.replace("_quorum", "Quorum"): None}


def expiry_fields(expiry: Expiry) -> Fields:
    if expiry == NEVER:
        return {"never": None}
    if isinstance(expiry, datetime):
        name, seconds = "atMs", expiry.timestamp()
    else:
        name = "afterMs"
        seconds = expiry.total_seconds() if isinstance(expiry, timedelta) else expiry
    if not 1 <= seconds * 1000 <= MAX_EXPIRY_MS[name]:
        raise invalid("an expiry is from 1 ms to 3650 days, or a time from 1970 to 9999")
    return {name: round(seconds * 1000)}


def expiry_words(expiry: Expiry | None) -> list[str]:
    if expiry is None or expiry == NEVER:
        return []
    [(name, millis)] = expiry_fields(expiry).items()
    return ["PX" if name == "afterMs" else "PXAT", str(millis)]


def condition_commands(absent: bool, version: str | None, fence: int | None) -> list[Command]:
    commands: list[Command] = [] if fence is None else [["FENCE", fence]]
    if absent:
        commands.append(["IFABSENT"])
    if version is not None:
        commands.append(["IFVERSION", version])
    if not commands:
        raise invalid("the condition is empty: give absent, version or fence")
    return commands


def item_fields(item: Put | Delete | Touch) -> Fields:
    """Returns what Write and Batch.Item have in common."""
    if not isinstance(item, _Item):
        raise TypeError(f"expected a Put or a Delete, not {type(item).__name__}")
    fields: Fields = {"key": to_bytes(item.key)}
    if isinstance(item, Put):
        fields["value"] = to_bytes(item.value)
        if item.type != "string":
            fields["type"] = index_in(ValueType, "type", item.type)
    if not isinstance(item, Delete) and item.expiry is not None:
        fields["expiry"] = expiry_fields(item.expiry)
    return fields


@dataclass(frozen=True)
class CallOptions:
    """The options of one call, with the client's defaults filled in."""

    keyspace: str
    timeout: float
    level: Level | None = None
    trace: bool = False
    background: bool = False

    def __post_init__(self) -> None:
        in_range("the length of a keyspace's name", len(to_bytes(self.keyspace)), 1, 255)
        if not 0 < self.timeout <= 86_400:
            raise invalid("a timeout is above 0, and at most 86400 seconds")
        if self.level is not None:
            level_fields(self.level)
        if isinstance(self.level, str):
            object.__setattr__(self, "level", self.level.lower())

    def but(self, options: Mapping[str, Any]) -> CallOptions:
        if not options:
            return self
        if "ttl" in options or "expiry" in options:
            raise TypeError(
                f"this call takes no {'ttl' if 'ttl' in options else 'expiry'}: put() and "
                "increment() take expiry=, and expire(key, seconds) sets the TTL of any key, "
                "also of a CRDT"
            )
        kept = {"level": self.level} if options.get("level") is None else {}
        return CallOptions(**{**vars(self), **options, **kept})

    def fields(self) -> Fields:
        """Returns what ReadOptions and WriteOptions have in common."""
        fields: Fields = {"keyspace": self.keyspace}
        if self.level is not None:
            fields["level"] = level_fields(self.level)
        if self.level == "serial":
            fields["needs"] = NEEDS_SERIAL
        if self.trace:
            fields["trace"] = True
        if self.background:
            fields["isBackground"] = True
        return fields


class Write:
    """A put or delete, which keeps its op-id and context over all attempts."""

    def __init__(self, item: Put | Delete, durability: Durability, replace: bool) -> None:
        self._fields = item_fields(item)
        if isinstance(item, Touch) or item.keyspace is not None:
            raise invalid("only batch() takes a Touch, or items with their own keyspace")
        if item.context is None and item.op_id is not None:
            raise invalid("an op_id needs a context, or each repetition would replace other values")
        if item.context is not None and replace:
            raise invalid("give a context or replace=True, not both")
        self.key: bytes = self._fields["key"]
        self.context = None if item.context is None else to_bytes(item.context)
        self.op = os.urandom(16) if item.op_id is None else op_bytes(item.op_id)
        if isinstance(item, Put) and item.context is None:
            self.op = plain_op(self._fields["value"], self.op)
        self.is_op_drawn = item.op_id is None
        self.first_sent = first_sent_of(item)
        self.durability = index_in(Durability, "durability", durability)
        self.is_delete = isinstance(item, Delete)
        self.replaces_siblings = replace or self.is_delete
        self.merged: list[bytes] = []  # the contexts of the writes that it stands for
        self.at_least: list[bytes] = []  # Where the last writer wins, it is ordered after these.
        self.is_degraded = self.is_partial = False  # of the read before it
        self.is_for_ever = isinstance(item, Put) and item.expiry == NEVER
        checked_size(self._parts())

    def supersede(self, earlier: Write) -> None:
        """Siblings that the earlier write would have replaced are no conflict for this one."""
        if earlier.context is None:
            self.replaces_siblings |= earlier.replaces_siblings
        else:
            self.merged.append(earlier.context)

    def kind(self) -> Hashable:
        """Writes may share a message if this is equal. It has one retry age, good to 10 ms."""
        return self.is_for_ever, None if self.first_sent is None else self.first_sent // 0.01

    def size(self) -> int:
        """It may exceed MAX_REQUEST_BYTES by a context that was read, for which there is room."""
        return size_of(self._parts())

    def _parts(self) -> list[bytes]:
        return [self.key, self._fields.get("value", b""), self.context or b""]

    def fields(self) -> Fields:
        # The context is never absent, or each attempt of a delete would delete what it finds.
        return self._fields | {
            "isDelete": self.is_delete,
            "context": self.context or b"",
            "opId": self.op,
        }
