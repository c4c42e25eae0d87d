"""Whether a call may ask a further node although that adds to the load.

If every call to a busy cluster asked a second node, the load would double just when it is too high.
So at most one such request follows on five calls, apart from the first hundred. The counts fade.
"""

import math

SHARE, FIRST_FEW, MEMORY = 0.2, 100, 10.0


class RetryBudget:
    def __init__(self) -> None:
        self._calls = self._retries = 0.0
        self._last = -math.inf

    def called(self, now: float) -> None:
        self._fade(now)
        self._calls += 1

    def take(self, now: float) -> bool:
        self._fade(now)
        if self._retries + 1 > FIRST_FEW + SHARE * self._calls:
            return False
        self._retries += 1
        return True

    def give_back(self) -> None:
        """A retry that is served after a refusal shows that the cluster has room."""
        self._retries = max(self._retries - 1, 0)

    def _fade(self, now: float) -> None:
        left = math.exp((self._last - now) / MEMORY)
        self._calls *= left
        self._retries *= left
        self._last = now
