"""What a connection knows of its node's monotonic clock, by which puts tell when they were sent.

A date that is too early could make a write lose to one that had ended before it began. So every
estimate is the latest time that is possible. Only a sender whose clock has stood still breaks that
rule, and it finds that out from the age in the answer.
"""

import math
from typing import Any

from .verdict import Verdict

TOLERANCE, DRIFT, ROUNDING_MS = 0.05, 1 / 200, 3
MAX_AGE = TOLERANCE / DRIFT

MISDATED: Verdict[Any] = Verdict(
    "unknown",
    "unknown",
    "its sender had stood still, or the clocks of two replicas differ, so the write may have lost "
    "to an earlier one: write it again, with a new op-id",
    is_decided=True,
)


def is_misdated(age_ms: int, elapsed: float) -> bool:
    return age_ms / 1000 > elapsed * (1 + DRIFT) + TOLERANCE


def _is_before(one_ms: int, other_ms: int) -> bool:
    return 0 < (other_ms - one_ms) % 2**32 < 2**31


def _latest(node_ms: int, asked: float, now: float) -> int:
    return (node_ms + math.ceil((now - asked) * (1 + DRIFT) * 1000) + ROUNDING_MS) % 2**32


class NodeClock:
    def __init__(self) -> None:
        self._best: tuple[int, float] | None = None  # a reading, and when it was asked for
        self._compared = self._valid_from = self._last_dated = -math.inf
        self._wall = self._round_trip = 0.0
        self._last_date = 0

    def is_current(self, since: float, now: float, wall: float) -> bool:
        """The monotonic clock of a suspended machine stands still, which its wall clock shows."""
        elapsed = now - self._valid_from
        missed = wall - self._wall - elapsed
        return self._compared >= since and elapsed < MAX_AGE and missed < TOLERANCE

    def should_ask(self, now: float) -> bool:
        """A busy connection asks ahead, so that its writes never wait."""
        return now - self._valid_from > MAX_AGE / 2

    def answered(self, node_ms: int, asked: float, now: float, wall: float) -> None:
        self._compared = asked
        new = _latest(node_ms, asked, now)
        old = _latest(*self._best, now) if self._best else None
        if old is None or _is_before(old, node_ms) or not _is_before(old, new):
            self._best = node_ms, asked
        # An answer that took much longer than the one before says little.
        if now - asked <= 2 * (self._round_trip + TOLERANCE):
            self._valid_from, self._wall = now, wall
        self._round_trip = now - asked

    def date_write(self, now: float) -> int:
        """Returns WriteOptions.sentAtMs. The clock has to be current."""
        if not self._best:
            return 0
        date = max(_latest(*self._best, now), 1)
        # A quicker answer lowers the estimate, which must not put a write before one under way.
        if now - self._last_dated >= MAX_AGE or not _is_before(date, self._last_date):
            self._last_dated, self._last_date = now, date
        return self._last_date
