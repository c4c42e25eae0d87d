"""One call over its attempts: when to ask another node, when to stop, and what to say in the end.

A read may fail over freely. A write may go to another node when nothing of it was sent, when it was
refused, or, under the same op-id, when its node is silent or its connection broke. An attempt is
open from when it is sent until it is refused. While one is open, only `ok` and `unknown` remain,
unless an answer is decided for all attempts.

Attempts of a put or delete that follow an open one are marked as retries. If the unmarked one
succeeds after that, its replicas know nothing of the others. So its node is sent a retry too, and
only the `ok` of a marked attempt counts, unless all of them are refused. If the call repeats an
earlier one, all its attempts are marked.

A node that is slow to connect has been sent nothing, so any call may dial another. The first one
that is ready gets the request, and the other attempts are withdrawn.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import Enum, auto

from .ring import Endpoint
from .verdict import CLOSED, FINAL_CODES, SETUP_CODES, Verdict, refusal

PATIENCE_SHARE, MIN_PATIENCE, DIAL_PATIENCE = 1 / 4, 0.25, 0.2
# After these refusals other nodes will most likely say the same.
ALIKE_CODES, MAX_AFTER_ALIKE = SETUP_CODES | {"unavailable"}, 2
# Of several refusals the heaviest is reported. Other codes weigh 1.
WEIGHTS = dict.fromkeys(FINAL_CODES, 4) | {
    "unavailable": 3,
    "overloaded": 2,
    "disk_full": 2,
    "not_ready": 0,
}


class Kind(Enum):
    READ = auto()
    PUT = auto()  # or a delete
    SERIAL = auto()  # A leader remembers its op-id.
    ONCE = auto()  # Nothing makes it harmless to repeat.


class Phase(Enum):
    DIALLING = auto()
    NOT_SENT = auto()
    SENT = auto()
    BROKEN = auto()
    ANSWERED = auto()


_LIVE = Phase.DIALLING, Phase.SENT


@dataclass(eq=False, slots=True)
class Attempt[T]:
    node: Endpoint
    verdict: Verdict[T]  # what is true of it so far
    phase: Phase = Phase.DIALLING
    sent_at: float = math.inf
    retry_age: float | None = None  # of a marked attempt: the time since the first open one

    @property
    def is_live(self) -> bool:
        return self.phase in _LIVE


class Plan[T]:
    def __init__(
        self, kind: Kind, start: float, timeout: float, first_sent: float | None = None
    ) -> None:
        self.start, self.deadline = start, start + timeout
        self._kind, self._first_sent = kind, first_sent
        self._patience = (
            math.inf if kind is Kind.ONCE else max(MIN_PATIENCE, timeout * PATIENCE_SHARE)
        )
        self._silence = f"no answer within {max(timeout, 0) * 1000:.0f} ms"
        self._attempts: list[Attempt[T]] = []
        self._ask_at = start
        self._is_settled = False  # No further node would change the answer.
        self._is_abandoned = False
        self._alike = 0
        self._winner: Attempt[T] | None = None
        self._unmarked_ok: Attempt[T] | None = None
        self._repeat: Attempt[T] | None = None

    def step(self, now: float) -> Verdict[T] | float:
        """Returns the call's end, or the time of the next step unless an event comes before.

        If that time has come, pick() a node, and then call begin(), put_off() or exhausted().
        """
        if self._unmarked_ok and not self._winner and not self._open(but=self._unmarked_ok):
            self._winner = self._unmarked_ok
        if self._winner or self._is_abandoned or now >= self.deadline:
            return self._end()
        ask_at = now if self.is_repeat_due else math.inf if self._is_settled else self._ask_at
        if ask_at > now and not self.live():
            return self._end()
        # send() is no event, so this looks again before the patience that it begins can end.
        return min(ask_at, now + self._patience, self.deadline)

    def live(self) -> list[Attempt[T]]:
        return [one for one in self._attempts if one.phase in _LIVE]

    def serving_nodes(self) -> list[Endpoint]:
        answered = (one for one in self._attempts if one.phase is Phase.ANSWERED)
        return [one.node for one in answered if one.verdict.code != "not_ready"]

    @property
    def is_repeat_due(self) -> bool:
        return self._unmarked_ok is not None and self._repeat is None

    def pick(self, order: Iterable[Endpoint]) -> Endpoint | None:
        """A node is asked once, or twice if its connection broke, which may just have been old."""
        if self._unmarked_ok and self.is_repeat_due:
            return self._unmarked_ok.node
        again = None
        for node in order:
            phases = [one.phase for one in self._attempts if one.node == node]
            if not phases:
                return node
            if phases == [Phase.BROKEN]:
                again = again or node
        return again

    def goes_on(self, order: Iterable[Endpoint]) -> bool:
        """Whether another node would be asked if all attempts were refused now."""
        return not self._is_settled and self._alike < MAX_AFTER_ALIKE and bool(self.pick(order))

    def adds_load(self) -> bool:
        """Whether the next node is asked because the last is too busy or silent."""
        if self.is_repeat_due or not self._attempts or self._attempts[-1].sent_at == math.inf:
            return False
        is_hedge = any(one.phase is Phase.SENT for one in self._attempts)
        return is_hedge or self._attempts[-1].verdict.code == "overloaded"

    def clock_needed_since(self, attempt: Attempt[T]) -> float | None:
        """Puts are dated, and a retry needs clocks that were compared during this call."""
        if self._kind is not Kind.PUT:
            return None
        is_retry = self._first_sent is not None or bool(self._open())
        return self.start if is_retry and attempt is not self._repeat else -math.inf

    def node_timeout(self, now: float) -> float:
        """The node has to answer a little before the deadline, so that its receipt arrives."""
        left = self.deadline - now
        return left - min(0.1, left / 10)

    def exhausted(self) -> None:
        self._ask_at = math.inf

    def put_off(self, now: float) -> None:
        self._ask_at = now + self._patience

    def abandon(self) -> None:
        self._is_abandoned = True

    def begin(self, node: Endpoint, now: float) -> Attempt[T]:
        attempt: Attempt[T] = Attempt(node, refusal("unreachable", f"{node}: {self._silence}"))
        if self.is_repeat_due:
            self._repeat = attempt
        self._attempts.append(attempt)
        self._ask_at = now + DIAL_PATIENCE
        return attempt

    def send(self, attempt: Attempt[T], now: float) -> bool:
        """Returns whether the attempt is to leave now that its connection is ready."""
        if not attempt.is_live or self._winner or now >= self.deadline:
            return False
        if self._first_sent is not None:
            attempt.retry_age = now - self._first_sent
        elif self._kind is Kind.PUT and (earlier := self._open()):
            attempt.retry_age = now - min(one.sent_at for one in earlier)
        attempt.phase, attempt.sent_at = Phase.SENT, now
        attempt.verdict = Verdict("unknown", "unknown", attempt.verdict.message)
        for other in self.live():
            if other.phase is Phase.DIALLING and other is not self._repeat:
                other.phase = Phase.NOT_SENT
                self._attempts.remove(other)
        self.put_off(now)
        return True

    def not_sent(self, attempt: Attempt[T], verdict: Verdict[T]) -> None:
        if verdict.code != "unreachable":  # The login was refused.
            self.answered(attempt, verdict)
        elif attempt.is_live:
            attempt.phase, attempt.verdict = Phase.NOT_SENT, verdict
            self._ask_at = self.start

    def withdraw(self, attempt: Attempt[T]) -> None:
        """Another node may be better. That of this attempt may still be picked again."""
        if attempt.is_live:
            attempt.phase, self._ask_at = Phase.NOT_SENT, self.start
            self._attempts.remove(attempt)

    def broke(self, attempt: Attempt[T], why: str) -> None:
        attempt.phase, attempt.verdict = Phase.BROKEN, Verdict("unknown", "unknown", why)
        self._ask_at = self.start
        self._is_settled |= self._kind is Kind.ONCE

    def answered(self, attempt: Attempt[T], verdict: Verdict[T]) -> None:
        if not attempt.is_live or self._winner:
            return
        attempt.phase, attempt.verdict = Phase.ANSWERED, verdict
        is_unmarked = self._kind is Kind.PUT and attempt.retry_age is None
        if verdict.outcome == "ok" and is_unmarked and self._open(but=attempt):
            self._unmarked_ok = attempt
        elif verdict.outcome == "ok" or verdict.is_decided:
            self._winner = attempt
        elif verdict.outcome == "unknown" and self._kind is not Kind.READ:
            self._is_settled = True  # That node has spent the timeout on it.
        else:
            self._alike += verdict.code in ALIKE_CODES
            self._is_settled |= verdict.code in FINAL_CODES or self._alike > MAX_AFTER_ALIKE
            self._ask_at = self.start

    def _open(self, but: Attempt[T] | None = None) -> list[Attempt[T]]:
        return [a for a in self._attempts if a is not but and a.verdict.outcome != "not_written"]

    def _end(self) -> Verdict[T]:
        is_open = self._kind is not Kind.READ and bool(self._open(but=self._winner))
        if self._winner:
            verdict = self._winner.verdict
            return replace(verdict, maybe_elsewhere=True) if is_open else verdict
        answers = [one.verdict for one in self._attempts if one.phase is Phase.ANSWERED]
        silent = [one.verdict.message for one in self._attempts if one.phase is not Phase.ANSWERED]
        why = CLOSED.message if self._is_abandoned else "; ".join(silent[:5])
        if is_open:
            said = [one for one in answers if one.outcome == "unknown"]
            return said[-1] if said else Verdict("unknown", "unknown", why)
        if self._is_abandoned:
            return CLOSED
        if answers:
            heaviest = max(answers, key=lambda one: WEIGHTS.get(one.code, 1))
            return replace(heaviest, outcome="not_written")
        if self._open():
            return refusal("unavailable", why)
        if self._attempts:
            return refusal("unreachable", f"cannot connect: {why}")
        return refusal("expired", "the timeout was over before this was sent")
