"""Until when the holder of a lock may rely on it, and when to renew it."""


class Lease:
    def __init__(self, ttl: float, asked: float) -> None:
        """`asked` is a time before the request that was granted had been sent."""
        self._ttl, self._asked = ttl, asked
        self.renew_at = asked + ttl / 3

    def remaining(self, now: float) -> float:
        """The margin is for clocks that run at different rates, and for rounding."""
        return max(self._asked + self._ttl * 0.99 - 0.001 - now, 0.0)

    def renewed(self, asked: float, now: float) -> None:
        """A lease that has ended stays so, because its holder may have seen that."""
        if self.remaining(now) > 0 and asked > self._asked:
            self._asked, self.renew_at = asked, asked + self._ttl / 3

    def renewal_failed(self, now: float) -> None:
        self.renew_at = max(self.renew_at, now + min(self._ttl / 20, 1.0))
