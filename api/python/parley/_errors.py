"""The exceptions. Each says whether anything was written."""

from collections.abc import Sequence
from typing import Any, Literal
from uuid import UUID

from ._clocks import Stopwatch
from ._core.verdict import Verdict
from ._receipts import Receipt
from ._values import Value


class Error(Exception):
    """The base of all exceptions of the client.

    Attributes:
        code (str): The cause, such as "too_large".
        message (str): The cause in words, for people.
        outcome: Whether nothing was written, or that is unknown.
    """

    outcome: Literal["not_written", "unknown"] = "unknown"
    retry_after: float = 0.0
    """The seconds for which the node asks you to wait."""
    receipt: Receipt | None = None
    """What a node knew of the replicas, if one has answered the write."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code, self.message = code, message

    def __str__(self) -> str:
        written = "maybe" if self.outcome == "unknown" else "no"
        return f"{self.message} ({self.code}, written={written})"


class OutcomeUnknown(Error):
    """The write was sent, but not confirmed. It may be there already, or appear later."""

    op_id: UUID | None = None
    """The id under which the call can be repeated, or None if it cannot."""
    context: bytes | None = None
    """The context with which a put or delete has to be repeated."""
    will_finish: bool = False
    """The batch is logged, so the cluster will write all of it."""
    deleted: int = 0
    """The rows of a range whose deletion was acknowledged."""
    _since_sent: Stopwatch | None = None

    @property
    def retry_age(self) -> float | None:
        """The seconds since a put or delete was first sent. Read it anew for each repetition."""
        return self._since_sent.elapsed() if self._since_sent else None


class NotWritten(Error):
    """This call has written nothing, and never will. A read that fails raises it too."""

    outcome = "not_written"


class Unavailable(NotWritten):
    """No node answers, or too few replicas can serve. Try later, or at a lower level."""


class Overloaded(Unavailable):
    """A queue or limit is full. Wait for `retry_after` seconds."""


class InvalidArgument(NotWritten, ValueError):
    """The request is malformed or too large, or does not suit the key's value."""


class AccessDenied(NotWritten):
    """The login is missing or wrong, or its user lacks the right."""


class ConditionFailed(NotWritten):
    """The key is not as the condition demands, or the lock is not yours.

    Attributes:
        values: What the key holds.
    """

    values: Sequence[Value] = ()


class Conflict(NotWritten):
    """The key has siblings. Merge them with update(), or put with replace=True."""


class LockLost(Error):
    """The lease ended before the work did, so somebody else may have held the lock."""

    def __str__(self) -> str:
        return self.message


_CLASSES: dict[str, type[NotWritten]] = {
    "bad_context": InvalidArgument,
    "clock_skew": Unavailable,
    "condition_failed": ConditionFailed,
    "damaged": Unavailable,
    "disk_full": Unavailable,
    "expired": Unavailable,
    "invalid_argument": InvalidArgument,
    "not_ready": Unavailable,
    "overloaded": Overloaded,
    "permission_denied": AccessDenied,
    "sibling_cap": Conflict,
    "stale_copy": Unavailable,
    "too_large": InvalidArgument,
    "unauthenticated": AccessDenied,
    "unavailable": Unavailable,
    "unreachable": Unavailable,
    "wrong_ring": Unavailable,
}


def invalid(message: str) -> InvalidArgument:
    return InvalidArgument("invalid_argument", message)


def conflict(siblings: int) -> Conflict:
    advice = "merge them with update(), or put with replace=True"
    return Conflict("conflict", f"the key has {siblings} siblings: {advice}")


def error_of(verdict: Verdict[Any]) -> Error:
    is_refused = verdict.outcome == "not_written"
    kind = _CLASSES.get(verdict.code, NotWritten) if is_refused else OutcomeUnknown
    error: Error = kind(verdict.code, verdict.message)
    error.retry_after = verdict.retry_after
    return error


def result_of[T](verdict: Verdict[T]) -> T | Error:
    if verdict.outcome == "ok" and verdict.data is not None:
        return verdict.data
    return error_of(verdict)


def or_raise[T](result: T | Error) -> T:
    if isinstance(result, Error):
        raise result
    return result
