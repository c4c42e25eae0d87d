"""What calls return. The comments in parley.capnp describe the fields."""

from dataclasses import dataclass
from datetime import datetime
from typing import TypeAlias

from ._errors import conflict

Decoded: TypeAlias = bytes | int | set[bytes] | dict[bytes, bytes]


def _strings(data: bytes) -> list[bytes]:
    """Splits a hash or set, in which each string follows its length in four bytes."""
    strings, end = [], 0
    while end < len(data):
        start = end + 4
        end = start + int.from_bytes(data[end:start], "little")
        if end > len(data):
            raise ValueError("the data is not that of a hash or set")
        strings.append(data[start:end])
    return strings


@dataclass(frozen=True, slots=True)
class Value:
    data: bytes
    version: str
    type: str  # string, hash, set, counter or crdt_set
    expires: datetime | None
    ttl: float | None  # the seconds until then, by the clocks of the nodes

    @property
    def decoded(self) -> Decoded:
        """A hash as a dict, either kind of set as a set, a counter as an int, and else `data`."""
        match self.type:
            case "hash":
                strings = _strings(self.data)
                return dict(zip(strings[::2], strings[1::2], strict=True))
            case "set" | "crdt_set":
                return set(_strings(self.data))
            case "counter":
                return int(self.data)
        return self.data


@dataclass(frozen=True, slots=True)
class TraceRow:
    node: str
    address: str
    what: str
    sent_us: int
    answered_us: int
    outcome: str


@dataclass(frozen=True, slots=True)
class _Siblings:
    values: tuple[Value, ...]

    @property
    def found(self) -> bool:
        return bool(self.values)

    @property
    def value(self) -> bytes | None:
        """The only value, or None if there is none. Siblings raise Conflict.

        A hash or set is in its stored form, which put() takes. To read one, use `decoded`.
        """
        return self._only().data if self.values else None

    @property
    def decoded(self) -> Decoded | None:
        """Is like `value`, but gives a hash as a dict, a set as a set, and a counter as an int."""
        return self._only().decoded if self.values else None

    @property
    def version(self) -> str | None:
        """The version of `value`."""
        return self._only().version if self.values else None

    def _only(self) -> Value:
        if len(self.values) > 1:
            raise conflict(len(self.values))
        return self.values[0]


@dataclass(frozen=True, slots=True)
class Read(_Siblings):
    """What a key holds. A write with `context` replaces exactly these values."""

    context: bytes
    level: str | int
    required: int
    asked: int
    answered: int
    agreed: int
    repaired: int
    from_hint: bool
    is_degraded: bool
    trace: tuple[TraceRow, ...]
    dc: str = ""  # as in Receipt

    def __bool__(self) -> bool:
        return self.found


@dataclass(frozen=True, slots=True)
class Replica:
    node: str
    address: str
    state: str  # durable, memory, pending, hinted, failed or no_answer
    hint_holder: str
    dc: str = ""


@dataclass(frozen=True, slots=True)
class Receipt:
    """What was known of a write's replicas when the answer left."""

    version: str
    context: bytes
    level: str | int
    required: int
    replicas: tuple[Replica, ...]
    hint_holders: tuple[str, ...]
    found: bool  # of expire(): the key had a value
    trace: tuple[TraceRow, ...]
    dc: str = ""  # the data centre of the node that answered


@dataclass(frozen=True, slots=True)
class ErrorReply:
    """The reply of a command that has failed. The others of its list were still carried out."""

    message: str


Reply: TypeAlias = (
    "int | bytes | str | ErrorReply | list[Reply] | dict[bytes, Reply] | set[bytes] | None"
)


@dataclass(frozen=True, slots=True)
class Applied:
    replies: list[Reply]  # one for each command
    has_changed: bool
    receipt: Receipt


@dataclass(frozen=True, slots=True)
class Row(_Siblings):
    key: bytes


@dataclass(frozen=True, slots=True)
class ScanPage:
    rows: list[Row]
    count: int
    cursor: bytes | None  # of the next page; None after the last


@dataclass(frozen=True, slots=True)
class RangeRow(Row):
    context: bytes | None  # as in Read; None if only keys were wanted


@dataclass(frozen=True, slots=True)
class RangePage:
    rows: list[RangeRow]
    count: int
    cursor: bytes | None  # of the next page; None after the last
    level: str | int
    skipped: int  # deleted and expired rows that were examined


class DeletedRows(int):
    """The number of rows that delete_range() has deleted."""

    # No majority answered, so one replica listed some of the rows, and rows that it lacks remain.
    is_degraded: bool = False


@dataclass(frozen=True, slots=True)
class Event(_Siblings):
    kind: str  # put, delete, reset or synced
    key: bytes
    context: bytes


@dataclass(frozen=True, slots=True)
class Keyspace:
    """The settings have the names and forms that create_keyspace() takes."""

    name: str
    id: str
    rf: int | dict[str, int]  # by data centre, if there are any
    homes: tuple[str, ...]
    conflicts: str
    separator: str | None
    ttl: float | None
    feed: int
    read_level: str | int
    write_level: str | int


@dataclass(frozen=True, slots=True)
class Message:
    channel: bytes
    payload: bytes
    pattern: bytes | None
