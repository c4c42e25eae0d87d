"""The driver, which moves bytes and time between the deciders in _core and the nodes."""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, Generic

from . import _codec as codec
from ._arguments import Fields
from ._connection import Connection
from ._core.budget import RetryBudget
from ._core.clock import MISDATED, NodeClock, is_misdated
from ._core.plan import MIN_PATIENCE, Attempt, Kind, Phase, Plan
from ._core.ring import Endpoint
from ._core.router import Route, Router
from ._core.verdict import CLOSED, T, Verdict, refusal
from ._errors import error_of
from ._rpc import NO_ANSWER, Reader, Unimplemented
from ._settings import Settings

MAX_BULK_MESSAGES = 3  # Their items fit into the calls that a node takes from one connection.


@dataclass
class Call(Generic[T]):
    kind: Kind
    route: Route
    # This sends an attempt before it first waits, with the options that differ between attempts.
    send: Callable[[Connection, Fields], Awaitable[Verdict[T]]]
    ask_last: Sequence[Endpoint] = ()
    keeps_order: bool = False  # It takes no other node just because that one is connected.


class Driver:
    """A client's connections and calls on one event loop of one process."""

    def __init__(self, settings: Settings, router: Router) -> None:
        self.loop, self.pid = asyncio.get_running_loop(), os.getpid()
        self.router = router
        self.bulk_messages = asyncio.Semaphore(MAX_BULK_MESSAGES)
        self._settings = settings
        self._budget = RetryBudget()
        self._connections: dict[Endpoint, Connection] = {}
        self._in_flight = 0
        self._is_closed = self._has_dial_hung = False
        self._cluster_time_offset = time.time() - time.monotonic()

    def cluster_time_ms(self) -> int:
        """Returns the time that a node told last, plus what has passed since."""
        return int((time.monotonic() + self._cluster_time_offset) * 1000)

    def note_cluster_time(self, now_ms: int) -> None:
        if now_ms > 0:
            self._cluster_time_offset = now_ms / 1000 - time.monotonic()

    def close(self) -> None:
        """Ends every call with what is true of it."""
        self._is_closed = True
        for connection in self._connections.values():
            connection.close()

    def post(self, callback: Callable[[], object]) -> None:
        """Has the loop run a callback, if it is still there. Any thread may call this."""
        if self.pid == os.getpid():
            with suppress(RuntimeError):
                self.loop.call_soon_threadsafe(callback)

    async def run(self, call: Call[T], deadline: float) -> Verdict[T]:
        if self._in_flight >= self._settings.max_in_flight:
            return Verdict("not_written", "overloaded", "too many calls are under way", 0.01)
        now = time.monotonic()
        plan: Plan[T] = Plan(call.kind, now, deadline - now)
        tasks: set[asyncio.Task[None]] = set()
        self._budget.called(now)
        self._in_flight += 1
        try:
            while True:
                if self._is_closed:
                    plan.abandon()
                step = plan.step(now := time.monotonic())
                if isinstance(step, Verdict):
                    if now >= plan.deadline:
                        self._note_silence(call, plan, now)
                    return step
                if step > now:
                    done, tasks = await asyncio.wait(
                        tasks, timeout=step - now, return_when=asyncio.FIRST_COMPLETED
                    )
                    for ended in done:
                        ended.result()
                elif task := self._ask(call, plan, now):
                    tasks.add(task)
        except asyncio.CancelledError:
            # A caller whose own timeout is below our patience would stay with a frozen node.
            for attempt in plan.live():
                if (now := time.monotonic()) - attempt.sent_at >= MIN_PATIENCE:
                    self.router.failed(attempt.node, now)
            raise
        finally:
            self._in_flight -= 1
            for task in tasks:
                task.cancel()

    def _ask(self, call: Call[T], plan: Plan[T], now: float) -> asyncio.Task[None] | None:
        if not plan.is_repeat_due:
            self._note_silence(call, plan, now)
        order = self.router.order(call.route, now)
        for last in call.ask_last:
            order.sort(key=last.__eq__)
        if not all(map(self.router.dc.is_remote, plan.serving_nodes())):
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
        return self.loop.create_task(
            self._attempt(call, plan, attempt, plan.goes_on(order), is_refundable)
        )

    def _avoid_dial(self, plan: Plan[T], order: list[Endpoint], best: Endpoint) -> Endpoint:
        """The ring may name nodes that this client cannot reach, as from behind a forwarded port.

        So once a dial has hung, requests take a connection that is ready, and the better node and
        its machine are dialled in the background.
        """
        if self._connection(best).is_ready:
            return best
        self._connection(best).greet()
        if (machine := self.router.machines.get(best)) and not self._connection(machine).is_ready:
            self._connection(machine).greet()
        local = (n for n in order if not self.router.dc.is_remote(n))
        ready = (n for n in local if n in self._connections and self._connections[n].is_ready)
        return plan.pick(n for n in ready if plan.live() or not self.router.has_failed(n)) or best

    def _note_silence(self, call: Call[T], plan: Plan[T], now: float) -> None:
        for attempt in plan.live():
            self.router.failed(attempt.node, now)
            self._connection(attempt.node).suspect()
            if attempt.phase is Phase.SENT:
                self.router.waited(attempt.node, call.route, now - attempt.sent_at, now)
            else:
                self._has_dial_hung = True

    async def _attempt(
        self,
        call: Call[T],
        plan: Plan[T],
        attempt: Attempt[T],
        others_left: bool,
        is_refundable: bool,
    ) -> None:
        node, to = attempt.node, self._connection(attempt.node)
        was_remote = self.router.dc.is_remote(node)
        since = plan.clock_needed_since(attempt)
        if to.is_ready and self.router.dc.needs_greeting(node):
            since = plan.start  # A node tells no centre while it starts.
        if failure := await to.ready(since):
            self.router.failed(node, time.monotonic())
            plan.not_sent(attempt, failure)
            return
        if to.dc:
            self.router.dc.greeted(node, to.dc)
            if not was_remote and await self._redirect(plan, attempt, to):
                return
        now = time.monotonic()
        if not plan.send(attempt, now):
            return
        if self.router.should_learn(call.route.keyspace, now):
            topology = to.key_value.call("topology", keyspace=call.route.keyspace)
            topology.add_done_callback(partial(self._learn, call.route.keyspace))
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
            self.router.failed(node, time.monotonic())
            plan.broke(attempt, f"{node}: {error}")
            return
        if verdict.outcome == "ok" and is_refundable:
            self._budget.give_back()
        plan.answered(attempt, self._note_answer(call, attempt, verdict))

    async def _redirect(self, plan: Plan[T], attempt: Attempt[T], to: Connection) -> bool:
        """Ends an attempt unsent, unless its node is known to be in the client's data centre."""
        if self.router.dc.needs_topology(to.node):
            try:
                answer = await to.key_value.call("topology")
                failure = codec.refused(answer)
            except NO_ANSWER as error:
                failure = refusal("unreachable", f"{to.node}: {error}")
            if failure:
                self.router.failed(to.node, time.monotonic())
                plan.not_sent(attempt, failure)
                return True
            self.router.learned("default", codec.topology(answer.topology), time.monotonic())
        elif not self.router.dc.is_remote(to.node):
            return False
        plan.withdraw(attempt)
        return True

    def _note_answer(self, call: Call[T], attempt: Attempt[T], verdict: Verdict[T]) -> Verdict[T]:
        now = time.monotonic()
        if verdict.code == "not_ready":
            self.router.failed(attempt.node, now)
        else:
            self.router.answered(attempt.node)
        if verdict.code == "unauthenticated":
            self._connection(attempt.node).log_in_again()
        if is_misdated(verdict.age_ms, now - attempt.sent_at):
            for connection in self._connections.values():
                connection.clock = NodeClock()
            return MISDATED if verdict.outcome == "ok" else verdict
        if verdict.outcome == "ok":
            if not self._connection(attempt.node).dc:
                self.router.dc.served_without_dc(attempt.node)
            self.router.waited(attempt.node, call.route, now - attempt.sent_at, now)
        return verdict

    def _learn(self, keyspace: str, answer: asyncio.Future[Reader]) -> None:
        with suppress(*NO_ANSWER):  # A later call asks again.
            self.router.learned(
                keyspace, codec.topology(answer.result().topology), time.monotonic()
            )
        for node in self._connections.keys() - self.router.endpoints:
            if self._connections[node].is_unused:
                del self._connections[node]

    def _connection(self, node: Endpoint) -> Connection:
        if node not in self._connections:
            self._connections[node] = Connection(node, self._settings)
            if self._is_closed:
                self._connections[node].close()
        return self._connections[node]


inherited: list[Any] = []
"""What a child has of its parent's event loops. Finalising that could disturb the parent."""


class DriverSource:
    """Gives a client its driver, and a new one after a fork or the end of an event loop."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        # The router outlasts drivers, since the given endpoints may be gone by then.
        self._router = Router(settings.endpoints, settings.learn_ring, settings.dc)
        self._driver: Driver | None = None
        self._is_closed = False

    def __call__(self) -> Driver:
        if self._is_closed:
            raise error_of(CLOSED)
        driver = self._driver
        if not driver or driver.pid != os.getpid() or driver.loop.is_closed():
            self._drop_driver()
            driver = self._driver = Driver(self._settings, self._router)
        if driver.loop is not asyncio.get_running_loop():
            raise RuntimeError("an AsyncClient serves one event loop at a time")
        return driver

    def close(self) -> None:
        self._is_closed = True
        self._drop_driver()

    __del__ = close

    def _drop_driver(self) -> None:
        driver, self._driver = self._driver, None
        if driver and driver.pid != os.getpid():
            inherited.append(driver)
        elif driver:
            driver.post(driver.close)
