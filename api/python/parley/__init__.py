"""The client of Parley: `Client` for ordinary programs, and `AsyncClient` for asyncio.

The manual is docs/use/python.md.
"""

from ._arguments import (
    NEVER,
    AtLeast,
    Command,
    Data,
    Delete,
    Expiry,
    KeyOptions,
    Level,
    Options,
    Put,
    Touch,
)
from ._blocking import Client, Lock, Session, Subscription, Watch
from ._bulk import BulkError
from ._client import AsyncClient, new_batch_id
from ._errors import (
    AccessDenied,
    ConditionFailed,
    Conflict,
    Error,
    InvalidArgument,
    LockLost,
    NotWritten,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from ._lock import AsyncLock
from ._ranges import sortable
from ._receipts import Receipt, Replica, TraceRow
from ._results import (
    Applied,
    DeletedRows,
    ErrorReply,
    Event,
    Keyspace,
    Message,
    RangePage,
    RangeRow,
    Read,
    Reply,
    Row,
    ScanPage,
    is_degraded,
)
from ._session import AsyncSession
from ._streams import AsyncSubscription, AsyncWatch
from ._values import CrdtMap, Decoded, Value

__all__ = [
    "NEVER",
    "AccessDenied",
    "Applied",
    "AsyncClient",
    "AsyncLock",
    "AsyncSession",
    "AsyncSubscription",
    "AsyncWatch",
    "AtLeast",
    "BulkError",
    "Client",
    "Command",
    "ConditionFailed",
    "Conflict",
    "CrdtMap",
    "Data",
    "Decoded",
    "Delete",
    "DeletedRows",
    "Error",
    "ErrorReply",
    "Event",
    "Expiry",
    "InvalidArgument",
    "KeyOptions",
    "Keyspace",
    "Level",
    "Lock",
    "LockLost",
    "Message",
    "NotWritten",
    "Options",
    "OutcomeUnknown",
    "Overloaded",
    "Put",
    "RangePage",
    "RangeRow",
    "Read",
    "Receipt",
    "Replica",
    "Reply",
    "Row",
    "ScanPage",
    "Session",
    "Subscription",
    "Touch",
    "TraceRow",
    "Unavailable",
    "Value",
    "Watch",
    "is_degraded",
    "new_batch_id",
    "sortable",
]
