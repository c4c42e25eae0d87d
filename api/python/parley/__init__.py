"""The client of Parley: `Client` for ordinary programs, and `AsyncClient` for asyncio.

The manual is docs/use/python.md.
"""

from ._arguments import NEVER, Command, Data, Delete, Expiry, Level, Options, Put, Touch
from ._blocking import Client, Lock, Subscription, Watch
from ._client import AsyncClient, new_batch_id
from ._errors import (
    AccessDenied,
    BulkError,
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
from ._results import (
    Applied,
    Decoded,
    DeletedRows,
    ErrorReply,
    Event,
    Keyspace,
    Message,
    RangePage,
    RangeRow,
    Read,
    Receipt,
    Replica,
    Reply,
    Row,
    ScanPage,
    TraceRow,
    Value,
)
from ._streams import AsyncSubscription, AsyncWatch

__all__ = [
    "NEVER",
    "AccessDenied",
    "Applied",
    "AsyncClient",
    "AsyncLock",
    "AsyncSubscription",
    "AsyncWatch",
    "BulkError",
    "Client",
    "Command",
    "ConditionFailed",
    "Conflict",
    "Data",
    "Decoded",
    "Delete",
    "DeletedRows",
    "Error",
    "ErrorReply",
    "Event",
    "Expiry",
    "InvalidArgument",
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
    "Subscription",
    "Touch",
    "TraceRow",
    "Unavailable",
    "Value",
    "Watch",
    "new_batch_id",
    "sortable",
]
