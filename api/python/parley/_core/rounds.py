"""How commands and batches are sent again, so that they apply at most once.

A round is one Plan over the nodes. Another follows if the outcome is still open, since the leader
remembers results, or if the client's clock was wrong. While any attempt is open, all further ones
are marked as retries, and carry the same op-id and time.
"""

from .verdict import FINAL_CODES, Verdict

PAUSES = (0.002, 0.05, 0.25)
# Nodes remember a caller's own op-id for ten minutes, so a later attempt would be applied again.
MAX_TIMEOUT_WITH_CALLERS_ID = 300.0


def batch_id(first_sent_ms: int, random: bytes) -> bytes:
    """Puts the time into 16 random bytes, as Batch.opId in parley.capnp describes."""
    mark = bytes([0x8B, 0xA7, random[8] & 0x3F | 0x80])
    return first_sent_ms.to_bytes(6, "big") + mark + random[9:]


class Rounds[T]:
    def __init__(self, start: float, timeout: float) -> None:
        self._deadline, self._timeout = start + timeout, timeout
        self._open_attempts = self._rounds = 0
        self._unknown: Verdict[T] | None = None

    def send(self) -> bool:
        """Returns whether this attempt is a retry."""
        self._open_attempts += 1
        return self._open_attempts > 1

    def answered(self, verdict: Verdict[T]) -> None:
        if verdict.outcome == "not_written":
            self._open_attempts -= 1

    def end_round(self, verdict: Verdict[T], now: float) -> Verdict[T] | float:
        """Returns the call's end, or the pause before the next round."""
        if verdict.outcome == "ok" or verdict.is_decided:
            return verdict
        if verdict.outcome == "unknown":
            self._unknown = self._unknown or verdict
        if self._unknown:
            goes_on = verdict.code not in FINAL_CODES and self._rounds < len(PAUSES)
        else:
            goes_on = verdict.code == "clock_skew" and self._rounds < 2
        # A node that has used up its time answers in the last tenth of ours.
        if not goes_on or self._deadline - now < PAUSES[self._rounds] + self._timeout / 8:
            return self._unknown or verdict
        self._rounds += 1
        return PAUSES[self._rounds - 1]
