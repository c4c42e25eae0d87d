"""Which replicas are so slow that they are better asked last.

A node lags if its answers have been late for a while, and another answers four times as quickly.
Now and then one request still goes to it, so that it can show that it is quick again.
"""

import math
from dataclasses import dataclass

from .ring import Endpoint

LATE, LATE_ANSWERS, LATE_FOR = 0.05, 16, 0.25
PROBE_PAUSE, REMEMBERED = 2.0, 60.0


@dataclass
class _Record:
    mean: float = LATE
    heard: float = -math.inf
    probed: float = -math.inf
    late_answers: int = 0
    late_since: float = 0.0


class Laggards:
    def __init__(self) -> None:
        self._records: dict[Endpoint, _Record] = {}
        self._has_been_late = False

    def answered(self, node: Endpoint, took: float, now: float) -> None:
        record = self._records.get(node) or self._records.setdefault(node, _Record())
        record.mean += (took - record.mean) / (8 if now - record.heard < PROBE_PAUSE else 1)
        record.heard = now
        record.late_answers = record.late_answers + 1 if record.mean >= LATE else 0
        if record.late_answers == 1:
            record.late_since, self._has_been_late = now, True

    def forget_old(self, now: float) -> None:
        records = self._records.copy()
        self._records = {n: r for n, r in records.items() if now - r.heard < REMEMBERED}

    def put_last(self, order: list[Endpoint], now: float, may_probe: bool) -> list[Endpoint]:
        if not self._has_been_late:
            return order

        def lags(node: Endpoint) -> bool:
            record = self._records.get(node)
            if not record or record.late_answers < LATE_ANSWERS:
                return False
            quickest = min(self._records.get(other, _Record()).mean for other in order)
            if record.heard - record.late_since < LATE_FOR or record.mean < 4 * quickest:
                return False
            is_probe_due = now - max(record.heard, record.probed) >= PROBE_PAUSE
            if may_probe and is_probe_due and node == order[0]:
                record.probed = now
                return False
            return True

        return sorted(order, key=lags)
