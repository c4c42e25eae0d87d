"""The connection to one node: the login, the check of its cluster, and the comparison of clocks.

A stopped process still accepts connections. So no request leaves before the node has answered a
greeting, and what fails until then has certainly not been sent. A node that has kept silent is
greeted again, and its connection is dropped if it does not answer that either.
"""

import asyncio
from dataclasses import replace
from typing import Any

from . import _codec as codec
from ._clocks import monotonic, wall_time
from ._core.clock import NodeClock
from ._core.ring import Endpoint
from ._core.router import Router
from ._core.verdict import CLOSED, Verdict, refusal
from ._dial import dial, explain
from ._rpc import NO_ANSWER, Broken, Capability, Reader, Session
from ._settings import Settings
from ._timers import cancel_all, wait_for_any

ANSWER_TIMEOUT = 10.0
MIN_BACK_OFF, MAX_BACK_OFF = 0.05, 1.0
OTHER_CLUSTER = "a node of another cluster answers at this advertised address"


class Connection:
    # These two are valid while the connection is ready.
    key_value: Capability
    admin: Capability

    def __init__(self, node: Endpoint, settings: Settings, router: Router) -> None:
        self.node, self.is_given = node, node in router.given
        self.dc = ""  # as the last greeting told
        self.may_lead_elsewhere = False  # It is given, and has been connected anew.
        self._router = router
        self._checked_for: int | None = None  # a generation of the router
        self.clock = NodeClock()
        self._settings = settings
        self._session: Session | None = None
        self._greeting: asyncio.Task[Verdict[Any] | None] | None = None
        self._has_answered = self._is_logged_in = self._is_closed = False
        self._back_off = self._not_before = 0.0

    @property
    def is_ready(self) -> bool:
        return self._has_answered and self._is_connected and self._is_trusted

    @property
    def _is_trusted(self) -> bool:
        return self.is_given or self._checked_for == self._router.generation

    @property
    def is_unused(self) -> bool:
        return not self._is_connected and (not self._greeting or self._greeting.done())

    @property
    def _is_connected(self) -> bool:
        return self._session is not None and not self._session.why_closed

    async def ready(self, clock_since: float | None) -> Verdict[Any] | None:
        """Waits until a request may leave, or returns why none can."""
        while not self._is_closed:
            now = monotonic()
            has_clock = clock_since is None or self.clock.is_current(clock_since, now, wall_time())
            if self.is_ready and has_clock:
                if clock_since is not None and self.clock.should_ask(now):
                    self.greet()
                if self.key_value.session.is_congested:
                    return refusal("overloaded", f"{self.node}: too much waits to be sent to it")
                return None
            greeting = self.greet()
            await asyncio.wait([greeting])
            if not greeting.cancelled() and (failure := greeting.result()):
                return replace(failure, message=f"{self.node}: {failure.message}")
        return CLOSED

    def greet(self) -> asyncio.Task[Verdict[Any] | None]:
        """Begins a greeting, unless one is under way or has just failed."""
        if not self._greeting or (self._greeting.done() and monotonic() >= self._not_before):
            self._greeting = asyncio.create_task(self._greet())
        return self._greeting

    def suspect(self) -> None:
        if self.is_ready:
            self._has_answered = False
            self.greet()

    def log_in_again(self) -> None:
        self._is_logged_in = False
        self.suspect()

    def close(self) -> None:
        self._is_closed = True
        if self._greeting:
            self._greeting.cancel()
        if self._session:
            self._session.close(CLOSED.message)

    async def wait_closed(self) -> None:
        if self._greeting:
            await asyncio.wait([self._greeting])

    async def _greet(self) -> Verdict[Any] | None:
        was_connected = self._is_connected
        try:
            if not was_connected:
                await self._connect()
            failure = await self._log_in() or await self._check_cluster()
            if not failure:
                asked = monotonic()
                answer = await self._ask(self._parley, "keyValue")
                self.dc = answer.dc
                self.clock.answered(answer.clockMs, asked, monotonic(), wall_time())
                self._has_answered, self._back_off = True, 0.0
                return None
        except (OSError, UnicodeError) as error:
            if isinstance(error, ConnectionRefusedError):
                # A longer pause would hide a node that has restarted, while the next one stops.
                self._back_off = 0.0
            failure = refusal("unreachable", explain(error))
        except NO_ANSWER as error:
            failure = refusal("unreachable", str(error))
        if self._session:
            self._session.close(failure.message)
        if was_connected and failure.code == "unreachable":
            return None  # The connection may just have been old.
        self._back_off = min(max(2 * self._back_off, MIN_BACK_OFF), MAX_BACK_OFF)
        self._not_before = monotonic() + self._back_off
        return failure

    async def _connect(self) -> None:
        self._has_answered = self._is_logged_in = False
        self._checked_for, self.may_lead_elsewhere = None, self.is_given
        dialling = asyncio.create_task(self._dial())
        try:
            await wait_for_any([dialling], ANSWER_TIMEOUT)
        finally:
            await cancel_all([dialling])
        if dialling.cancelled():
            raise TimeoutError
        dialling.result()

    async def _dial(self) -> None:
        self._session = await dial(self.node, self._settings)
        if self._is_closed:
            self._session.close(CLOSED.message)
        self.clock = NodeClock()
        self._parley = self._session.bootstrap()
        self.key_value, _ = self._parley.open("keyValue", "KeyValue")
        self.admin, _ = self._parley.open("admin", "Admin")

    async def _check_cluster(self) -> Verdict[Any] | None:
        if self._is_trusted:
            return None
        answer = await self._ask(self.key_value, "topology")
        if failure := codec.refused(answer):
            return refusal("unreachable", f"it does not tell its cluster: {failure.message}")
        generation = self._router.generation
        if not self._router.is_own(codec.topology(answer.topology)):
            self._back_off = MAX_BACK_OFF
            return refusal("unreachable", OTHER_CLUSTER)
        self._checked_for = generation
        return None

    async def _log_in(self) -> Verdict[Any] | None:
        if self._is_logged_in or not self._settings.password:
            return None
        failure = codec.refused(
            await self._ask(self._parley, "login", password=self._settings.password)
        )
        self._is_logged_in = not failure
        if failure and not self._is_trusted:  # It may be a node of another cluster.
            return refusal("unreachable", f"it refuses the login: {failure.message}")
        return failure

    async def _ask(self, target: Capability, method: str, **params: Any) -> Reader:
        session, answer = target.session, target.call(method, **params)
        received = None
        while not answer.done():
            if received == session.bytes_received:
                raise Broken("it accepts connections, but does not answer")
            received = session.bytes_received
            await wait_for_any([answer], ANSWER_TIMEOUT)
        return answer.result()
