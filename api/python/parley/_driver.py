"""The driver, which moves bytes and time between the deciders in _core and the nodes."""

import asyncio
import math
import os
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from . import _codec as codec
from ._arguments import Fields
from ._attempts import Attempts
from ._cleanup import Cleanups
from ._clocks import monotonic, wall_time
from ._connection import Connection
from ._core.budget import RetryBudget
from ._core.clock import MISDATED, NodeClock, is_misdated
from ._core.plan import MIN_PATIENCE, Attempt, Kind, Phase, Plan
from ._core.ring import Endpoint
from ._core.router import Route, Router
from ._core.verdict import Verdict, refusal
from ._queues import KeyLimiter, Limiter, PacedLimiter
from ._rpc import NO_ANSWER, Reader, Unimplemented
from ._settings import Settings
from ._thread import post
from ._timers import sleep

MAX_BULK_MESSAGES = 3  # Their items fit into the calls that a node takes from one connection.
MAX_WRITERS_OF_KEY = 8  # Each may leave a sibling.
LARGE_WRITE, MAX_LARGE_BYTES = 16 << 10, 16 << 20  # The number of calls bounds smaller writes.
QUEUE_SHARE = 0.9  # of its timeout. A write that began later would mostly end as unknown.
IDLE_POLL, MAX_IDLE_WAIT = 0.005, 10.0
TOO_MANY: Verdict[Any] = Verdict(
    "not_written", "overloaded", "too many calls are under way: see max_in_flight", 0.01
)
QUEUED_TOO_LONG = replace(
    TOO_MANY, message="it waited behind other calls: make fewer at once, or give a longer timeout"
)


@dataclass
class Call[T]:
    kind: Kind
    route: Route
    # This sends an attempt before it first waits, with the options that differ between attempts.
    send: Callable[[Connection, Fields], Awaitable[Verdict[T]]]
    ask_last: Sequence[Endpoint] = ()
    keeps_order: bool = False  # It takes no other node just because that one is connected.
    size: int = 0  # the bytes of a write
    first_sent: float | None = None  # by an earlier call, which this one repeats


class Driver:
    """A client's connections and calls on one event loop of one process."""

    def __init__(self, settings: Settings, router: Router) -> None:
        self.loop, self.pid = asyncio.get_running_loop(), os.getpid()
        self.router = router
        self.bulk_messages = Limiter(MAX_BULK_MESSAGES)
        self.writers = KeyLimiter(MAX_WRITERS_OF_KEY)
        self.cleanups = Cleanups(self._close_if_due)
        self.loop_hook: object = None
        self._settings = settings
        self._budget = RetryBudget()
        self._connections: dict[Endpoint, Connection] = {}
        self._calls = PacedLimiter()
        self._large_bytes = Limiter(MAX_LARGE_BYTES)
        self._is_closing = self._is_closed = self._has_dial_hung = False
        self._cluster_time_offset = wall_time() - monotonic()

    def cluster_time_ms(self) -> int:
        """Returns the time that a node told last, plus what has passed since."""
        return int((monotonic() + self._cluster_time_offset) * 1000)

    def note_cluster_time(self, now_ms: int) -> None:
        if now_ms > 0:
            self._cluster_time_offset = now_ms / 1000 - monotonic()

    @property
    def is_usable(self) -> bool:
        return not self._is_closing and self.pid == os.getpid() and not self.loop.is_closed()

    @property
    def is_open_here(self) -> bool:
        return not self._is_closed and self.loop is asyncio.get_running_loop()

    @property
    def is_full(self) -> bool:
        waiting = self.writers.waiting + self._large_bytes.waiting
        return len(self._calls) + waiting >= self._settings.max_in_flight

    def close(self) -> None:
        """Ends every call with what is true of it, as soon as the cleanups have ended."""
        self._is_closing = True
        self._close_if_due()

    def _close_if_due(self) -> None:
        if self._is_closing and not self._is_closed and not self.cleanups.tasks:
            self._is_closed = True
            self._calls.admit(math.inf)
            self._large_bytes.admit(math.inf)
            self.writers.admit_all()
            for connection in self._connections.values():
                connection.close()

    async def wait_closed(self) -> None:
        await asyncio.sleep(0)  # close() may just have been posted.
        while self.cleanups.tasks:
            await asyncio.wait(list(self.cleanups.tasks))
        for connection in list(self._connections.values()):
            await connection.wait_closed()
        await asyncio.sleep(0)  # A transport closes its socket in the next iteration.

    async def close_when_idle(self) -> None:
        """The generators of the user end at the same time, and may still release their locks."""
        await asyncio.sleep(0)
        until = monotonic() + MAX_IDLE_WAIT
        while self._calls.running and monotonic() < until:
            await sleep(IDLE_POLL)
        self.close()
        await self.wait_closed()

    def post(self, callback: Callable[[], object]) -> None:
        if self.pid == os.getpid():
            post(self.loop, callback)

    async def run[T](self, call: Call[T], deadline: float, is_new: bool = True) -> Verdict[T]:
        """Only new work and large writes queue, so that what has been begun gets done."""
        if is_new and self.is_full:
            return TOO_MANY
        until = deadline - (deadline - monotonic()) * (1 - QUEUE_SHARE)
        is_large = call.size >= LARGE_WRITE
        if is_large and not await self._large_bytes.acquire(until, size=call.size):
            return QUEUED_TOO_LONG
        try:
            if not is_new:
                self._calls.exceed()
            elif not await self._calls.acquire(until):
                return QUEUED_TOO_LONG
            try:
                return await self._run_plan(call, deadline)
            finally:
                self._calls.release()
        finally:
            if is_large:
                self._large_bytes.release(call.size)

    async def _run_plan[T](self, call: Call[T], deadline: float) -> Verdict[T]:
        now = monotonic()
        plan: Plan[T] = Plan(call.kind, now, deadline - now, call.first_sent)
        attempts = Attempts(self.loop)
        self._budget.called(now)
        try:
            while True:
                if self._is_closed:
                    plan.abandon()
                step = plan.step(now := monotonic())
                if isinstance(step, Verdict):
                    if now >= plan.deadline:
                        self._note_silence(call, plan, now)
                    return step
                if step > now:
                    await attempts.wait(step)
                elif asking := self._ask(call, plan, now):
                    attempts.run(asking)
        except asyncio.CancelledError:
            # A caller whose own timeout is below our patience would stay with a frozen node.
            for attempt in plan.live():
                if (now := monotonic()) - attempt.sent_at >= MIN_PATIENCE:
                    self.router.failed(attempt.node, now)
            raise
        finally:
            attempts.cancel()

    async def learn(self, to: Connection) -> Verdict[Any] | None:
        """Asks a node for the topology, and returns why it has not told it."""
        answer = await to.key_value.call("topology")
        self.router.learned("default", codec.topology(answer.topology), monotonic(), to.is_given)
        return codec.refused(answer)

    def _ask[T](self, call: Call[T], plan: Plan[T], now: float) -> Coroutine[Any, Any, None] | None:
        if not plan.is_repeat_due:
            self._note_silence(call, plan, now)
        order = self.router.order(call.route, now)
        for last in call.ask_last:
            order.sort(key=last.__eq__)
        if self.router.dc.name and not all(map(self.router.dc.is_remote, plan.serving_nodes())):
            order = [node for node in order if not self.router.dc.is_remote(node)]
        node = plan.pick(order)
        if not node:
            plan.exhausted()
            return None
        adds_load = plan.adds_load()
        if adds_load and not self._budget.take(now):
            plan.put_off(now)
            return None
        is_refundable = adds_load and not plan.live()
        if self._has_dial_hung and not call.keeps_order:
            node = self._avoid_dial(plan, order, node)
        attempt = plan.begin(node, now)
        return self._attempt(call, plan, attempt, plan.goes_on(order), is_refundable)

    def _avoid_dial[T](self, plan: Plan[T], order: list[Endpoint], best: Endpoint) -> Endpoint:
        """The ring may name nodes that this client cannot reach, as from behind a forwarded port.

        So once a dial has hung, requests take a connection that is ready, and the better node and
        its machine are dialled in the background.
        """
        if self.connection(best).is_ready:
            return best
        self.connection(best).greet()
        if (machine := self.router.machines.get(best)) and not self.connection(machine).is_ready:
            self.connection(machine).greet()
        local = (n for n in order if not self.router.dc.is_remote(n))
        ready = (n for n in local if n in self._connections and self._connections[n].is_ready)
        return plan.pick(n for n in ready if plan.live() or not self.router.has_failed(n)) or best

    def _note_silence[T](self, call: Call[T], plan: Plan[T], now: float) -> None:
        for attempt in plan.live():
            self.router.failed(attempt.node, now)
            self.connection(attempt.node).suspect()
            if attempt.phase is Phase.SENT:
                self.router.waited(attempt.node, call.route, now - attempt.sent_at, now)
            else:
                self._has_dial_hung = True

    async def _attempt[T](
        self,
        call: Call[T],
        plan: Plan[T],
        attempt: Attempt[T],
        others_left: bool,
        is_refundable: bool,
    ) -> None:
        node, to = attempt.node, self.connection(attempt.node)
        was_remote = self.router.dc.is_remote(node)
        since = plan.clock_needed_since(attempt)
        if self.router.dc.needs_greeting(node) and to.is_ready:
            since = plan.start  # A node tells no centre while it starts.
        if failure := await to.ready(since):
            self.router.failed(node, monotonic())
            plan.not_sent(attempt, failure)
            return
        if to.dc:
            self.router.dc.greeted(node, to.dc)
            if not was_remote and await self._redirect(plan, attempt, to):
                return
        now = monotonic()
        if not plan.send(attempt, now):
            return
        if self.router.should_learn(call.route.keyspace, now, to.may_lead_elsewhere):
            to.may_lead_elsewhere = False
            topology = to.key_value.call("topology", keyspace=call.route.keyspace)
            topology.add_done_callback(partial(self._note_topology, to, call.route.keyspace))
        options: Fields = {
            "timeoutMs": max(int(plan.node_timeout(now) * 1000), 1),
            "othersLeft": others_left,
        }
        if self.router.dc.name:
            options["dc"] = self.router.dc.name
        if call.kind is Kind.PUT:
            options["sentAtMs"] = to.clock.date_write(now)
        if attempt.retry_age is not None:
            options["retryAgeMs"] = int(attempt.retry_age * 1000) + 1
        try:
            verdict = await call.send(to, options)
        except Unimplemented:
            verdict = refusal("unsupported", f"{node} is too old to do this: upgrade it")
        except NO_ANSWER as error:
            self.router.failed(node, monotonic())
            plan.broke(attempt, f"{node}: {error}")
            return
        if verdict.outcome == "ok" and is_refundable:
            self._budget.give_back()
        plan.answered(attempt, self._note_answer(call, attempt, verdict))

    async def _redirect[T](self, plan: Plan[T], attempt: Attempt[T], to: Connection) -> bool:
        """Ends an attempt unsent, unless its node is known to be in the client's data centre."""
        if self.router.dc.needs_topology(to.node):
            try:
                failure = await self.learn(to)
            except NO_ANSWER as error:
                failure = refusal("unreachable", f"{to.node}: {error}")
            if not failure and self.router.dc.needs_topology(to.node):
                failure = refusal("unreachable", f"{to.node}: it does not know its cluster yet")
            if failure:
                self.router.failed(to.node, monotonic())
                plan.not_sent(attempt, failure)
                return True
        elif not self.router.dc.is_remote(to.node):
            return False
        plan.withdraw(attempt)
        return True

    def _note_answer[T](
        self, call: Call[T], attempt: Attempt[T], verdict: Verdict[T]
    ) -> Verdict[T]:
        now = monotonic()
        if verdict.code == "not_ready":
            self.router.failed(attempt.node, now)
        else:
            self.router.answered(attempt.node)
        if verdict.code == "unauthenticated":
            self.connection(attempt.node).log_in_again()
        if is_misdated(verdict.age_ms, now - attempt.sent_at):
            for connection in self._connections.values():
                connection.clock = NodeClock()
            return MISDATED if verdict.outcome == "ok" else verdict
        if verdict.outcome == "ok":
            if not self.connection(attempt.node).dc:
                self.router.dc.served_without_dc(attempt.node)
            self.router.waited(attempt.node, call.route, now - attempt.sent_at, now)
        return verdict

    def _note_topology(self, to: Connection, keyspace: str, answer: asyncio.Future[Reader]) -> None:
        with suppress(*NO_ANSWER):  # A later call asks again.
            self.router.learned(
                keyspace, codec.topology(answer.result().topology), monotonic(), to.is_given
            )
        for node in self._connections.keys() - self.router.endpoints:
            if self._connections[node].is_unused:
                del self._connections[node]

    def connection(self, node: Endpoint) -> Connection:
        if not (connection := self._connections.get(node)):
            connection = self._connections[node] = Connection(node, self._settings, self.router)
            if self._is_closed:
                connection.close()
        return connection
