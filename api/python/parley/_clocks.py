"""The real time in seconds, also while freezegun or time-machine fakes that of the program."""

import sys
import time
from functools import partial

# Linux's CLOCK_REALTIME_COARSE has no name in Python, and time-machine fakes CLOCK_REALTIME.
_WALL = 5 if sys.platform == "linux" else time.CLOCK_REALTIME

wall_time = partial(time.clock_gettime, _WALL)
monotonic = partial(time.clock_gettime, getattr(time, "CLOCK_UPTIME_RAW", time.CLOCK_MONOTONIC))
"""The clock of time.monotonic(), which has the first of these names on macOS."""
boot_time = partial(time.clock_gettime, getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))
"""Unlike monotonic(), this clock goes on while the machine is suspended."""


class Stopwatch:
    """A pickled copy goes on from the same reading, since other machines have other clocks."""

    def __init__(self, elapsed: float) -> None:
        self._start = monotonic() - elapsed

    def elapsed(self) -> float:
        return monotonic() - self._start

    def __reduce__(self) -> tuple[type[Stopwatch], tuple[float]]:
        return Stopwatch, (self.elapsed(),)
