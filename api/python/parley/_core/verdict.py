"""What became of one attempt, or of a whole call."""

from dataclasses import dataclass
from typing import Any, Literal

type Outcome = Literal["ok", "not_written", "unknown"]

# No other node would answer otherwise.
FINAL_CODES = frozenset(
    {
        "bad_context",
        "closed",
        "condition_failed",
        "exists",
        "invalid_argument",
        "not_found",
        "permission_denied",
        "refused",
        "sibling_cap",
        "too_large",
        "wrong_cluster",
    }
)
# Another node may know better, but waiting does not help.
SETUP_CODES = frozenset({"unauthenticated", "unsupported"})


@dataclass(slots=True)  # It is never changed, but a frozen one takes five times as long to make.
class Verdict[T]:
    outcome: Outcome
    code: str = ""
    message: str = ""
    retry_after: float = 0.0
    data: T | None = None
    is_decided: bool = False  # The outcome holds for all attempts.
    age_ms: int = 0  # as in WriteResult of parley.capnp
    maybe_elsewhere: bool = False  # Another attempt may have been carried out too.


def refusal(code: str, message: str) -> Verdict[Any]:
    return Verdict("not_written", code, message)


CLOSED = refusal("closed", "the client was closed")
