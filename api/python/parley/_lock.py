"""A named lock with a lease and a fencing token."""

import asyncio
import inspect
import os
import random
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Self

from . import _commands as commands
from ._arguments import CallOptions, Command, Data, to_bytes
from ._clocks import boot_time
from ._core.lease import Lease
from ._core.verdict import FINAL_CODES, SETUP_CODES
from ._driver import Driver
from ._errors import ConditionFailed, Error, LockLost, OutcomeUnknown, invalid, or_raise
from ._requests import Request
from ._results import Applied
from ._source import DriverSource
from ._thread import inherited, post
from ._timers import sleep, wait_for_any

MIN_PAUSE, MAX_PAUSE = 0.01, 0.5
MAX_SLEEP = 0.25  # A sleep does not count a suspension of the machine, so it is kept short.
MAX_CANCEL_DELAY = 0.5  # After that, a cancelled call leaves it to the client to free the lock.


class LockInUse(RuntimeError):
    pass


def _new_holder() -> str:
    return os.urandom(8).hex()


def _not_held() -> ConditionFailed:
    return ConditionFailed("condition_failed", "the lock is not held: acquire it first")


_listeners: set[asyncio.Future[object]] = set()  # The loop alone would not keep them alive.


def _tell(on_lost: Callable[[LockLost], object], error: LockLost) -> None:
    if inspect.isawaitable(result := on_lost(error)):
        _listeners.add(task := asyncio.ensure_future(result))
        task.add_done_callback(_listeners.discard)


@dataclass
class _Tenure:
    """One use of the lock by one process. Each has its own holder, because the same holder would
    get its token again, which an UNLOCK that arrives late would release.
    """

    unreleased: int = 0  # the token before, until its UNLOCK is confirmed
    pid: int = field(default_factory=os.getpid)
    holder: str = field(default_factory=_new_holder)
    is_in_use: bool = False
    lease: Lease | None = None
    keeper: asyncio.Task[None] | None = None
    renewal_error: Error | None = None
    driver: Driver | None = None  # of the last LOCK or UNLOCK
    locking: tuple[asyncio.Task[int | Error], Request] | None = None  # the last LOCK
    may_hold: bool = False  # A LOCK was sent, and not refused.


class AsyncLock:
    """The form of `Lock` for asyncio, which `AsyncClient.lock` makes, and `async with` enters.

    A holder can be paused beyond its lease, so whatever the lock protects must check `token`. Each
    contender needs its own object. A child process does not hold its parent's lock.
    """

    def __init__(
        self,
        source: DriverSource,
        options: CallOptions,
        name: Data,
        ttl: float,
        wait: float,
        holder: str,
        auto_renew: bool,
        on_lost: Callable[[LockLost], object] | None,
    ) -> None:
        if not 0.002 <= ttl < 2**32:
            raise invalid("the ttl of a lock is a finite number of seconds, and at least 0.002")
        self.token = 0
        """The fencing token of the last acquire() that succeeded."""
        self._source = source
        self._options = replace(options, level="serial")  # `all` would lose it with one node.
        self._key = b"lock:" + to_bytes(name)
        self._ttl_ms, self._wait = round(ttl * 1000), wait
        self._holder_prefix = f"{holder}/" if holder else ""
        self._auto_renew, self._on_lost = auto_renew, on_lost
        self._last_tenure = _Tenure()
        self._freeing: asyncio.Task[None] | None = None

    def __getstate__(self) -> object:
        if self._last_tenure.driver or self._freeing:
            raise TypeError("a used lock cannot be pickled: pass the client, and call lock() there")
        return vars(self)

    @property
    def remaining(self) -> float:
        """The seconds that are left of the lease, counted from before its request was sent."""
        lease = self._tenure.lease
        return lease.remaining(boot_time()) if lease else 0.0

    @property
    def is_held(self) -> bool:
        """Whether any of the lease is left, by this machine's clock. It asks no node."""
        return self.remaining > 0

    async def acquire(self, wait: float | None = None) -> int:
        """Tries for `wait` seconds, and at least once. Returns the fencing token.

        By default it waits as long as `lock` was told to. If it is cancelled, the client frees the
        lock.

        Raises:
            ConditionFailed: Somebody else holds the lock, and the message says who.
            OutcomeUnknown: The lock may be taken. Call this again or `release`, or others may have
                to wait for the ttl.
            RuntimeError: This object is being acquired, or has not been released.
        """
        tenure = self._tenure
        if tenure.is_in_use:
            raise LockInUse("this lock object is in use: release it, or call lock() for another")
        tenure.is_in_use = True
        try:
            await self._contend(tenure, boot_time() + (self._wait if wait is None else wait))
        except asyncio.CancelledError:
            await self._abandon(tenure)
            raise
        except BaseException as error:
            tenure.is_in_use = False
            if isinstance(error, OutcomeUnknown) and tenure.driver and not tenure.driver.is_usable:
                await self._abandon(tenure)  # The client was closed under it.
            raise
        tenure.keeper = asyncio.create_task(self._keep(tenure))
        return self.token

    async def renew(self) -> None:
        """Begins the lease anew. After other errors than the following, it goes on as it was.

        Raises:
            ConditionFailed: The lock is not held.
        """
        tenure, asked = self._tenure, boot_time()
        lease = tenure.lease
        if not lease or not (left := lease.remaining(asked)):
            raise _not_held()
        try:
            options = replace(self._options, timeout=min(self._options.timeout, left))
            request = Request(self._source(), options, is_new=False)
            await self._send(request, ["RENEW", self.token, self._ttl_ms])
        except Error as error:
            tenure.renewal_error = error
            lease.renewal_failed(boot_time())
            if isinstance(error, ConditionFailed):
                tenure.lease = None
            raise
        tenure.renewal_error = None
        lease.renewed(asked, boot_time())
        if not self.is_held:
            raise _not_held()

    async def release(self) -> None:
        """Frees the lock, which is not held afterwards, even if this raises.

        After other errors than the following, others may have to wait for the ttl.

        Raises:
            ConditionFailed: The lock was not held, or had been lost.
        """
        if keeper := self._tenure.keeper:
            post(keeper.get_loop(), keeper.cancel)
            self._last_tenure = _Tenure(unreleased=self.token, driver=self._tenure.driver)
        tenure = self._tenure
        is_in_doubt = tenure.may_hold and not tenure.is_in_use
        if not tenure.unreleased and not is_in_doubt:
            raise _not_held()
        with self._source.for_cleanup(self._key, tenure.driver) as driver:
            tenure.driver = driver
            try:
                await (self._unlock_by_holder if is_in_doubt else self._unlock)(driver, tenure)
            except asyncio.CancelledError:
                await self._abandon(tenure)
                raise

    async def __aenter__(self) -> Self:
        await self.acquire()
        return self

    async def __aexit__(self, raised: object, *_: object) -> None:
        tenure, was_held = self._tenure, self.is_held
        if not tenure.keeper:
            return  # The block has released it, or this is a child process.
        try:
            await self.release()
        except ConditionFailed as error:
            was_held, tenure.renewal_error = False, error
        except Error:
            pass  # The work is done, and the lease ends by itself.
        if not was_held and not raised:
            raise self._lost(tenure)

    @property
    def _tenure(self) -> _Tenure:
        if self._last_tenure.pid != os.getpid():
            inherited.append(self._last_tenure)
            self._last_tenure = _Tenure()
        return self._last_tenure

    async def _send(self, request: Request, command: Command) -> Applied:
        return commands.checked(await commands.apply(request, self._key, [command]))

    async def _abandon(self, tenure: _Tenure) -> None:
        """Frees whatever the tenure holds or may hold."""
        if tenure is self._last_tenure:
            self._last_tenure = _Tenure(unreleased=tenure.unreleased)
        if tenure.keeper:
            tenure.keeper.cancel()
        if tenure.locking and not tenure.locking[1].was_sent:
            tenure.locking[0].cancel()
        if tenure.driver:
            with self._source.for_cleanup(self._key, tenure.driver) as driver:
                free = partial(self._free, driver, tenure)
                self._freeing = driver.cleanups.start(self._key, free)
            await wait_for_any([self._freeing], MAX_CANCEL_DELAY)

    async def _after_interrupt(self) -> None:
        if self._tenure.keeper:
            await self._abandon(self._tenure)
        elif self._freeing and not self._freeing.done():
            await wait_for_any([self._freeing], MAX_CANCEL_DELAY)

    async def _free(self, driver: Driver, tenure: _Tenure) -> None:
        if tenure.locking and not tenure.locking[0].done():
            await asyncio.wait([tenure.locking[0]])  # It could arrive after the UNLOCK.
        if tenure.unreleased:
            with suppress(Error):
                await self._unlock(driver, tenure)
        if tenure.may_hold:
            with suppress(Error):
                await self._unlock_by_holder(driver, tenure)

    async def _unlock_by_holder(self, driver: Driver, tenure: _Tenure) -> None:
        """The holder gets its token again, and a lock that is free is taken for a millisecond."""
        request = Request(driver, self._options, is_new=False)
        tenure.unreleased = or_raise(await self._lock(request, tenure, 1))
        tenure.holder, tenure.may_hold = _new_holder(), False
        with suppress(ConditionFailed):
            await self._unlock(driver, tenure)

    async def _lock(self, request: Request, tenure: _Tenure, ttl_ms: int) -> int | Error:
        holder, is_refused = self._holder_prefix + tenure.holder, False
        try:
            return commands.number(await self._send(request, ["LOCK", holder, ttl_ms]))
        except Error as error:
            is_refused = error.outcome == "not_written"
            return error
        finally:
            tenure.may_hold |= request.was_sent and not is_refused

    async def _unlock(self, driver: Driver, tenure: _Tenure) -> None:
        request = Request(driver, self._options, is_new=False)
        try:
            await self._send(request, ["UNLOCK", tenure.unreleased])
        except ConditionFailed:
            tenure.unreleased = 0
            raise
        tenure.unreleased = 0

    async def _contend(self, tenure: _Tenure, until: float) -> None:
        unknown: Error | None = None
        pause = MIN_PAUSE
        while True:
            try:
                return await self._try_lock(tenure)
            except Error as error:
                is_taken = isinstance(error, ConditionFailed)
                unknown = None if is_taken else error if error.outcome == "unknown" else unknown
                left = until - boot_time()
                if left <= 0 or (error.code in FINAL_CODES | SETUP_CODES and not is_taken):
                    raise (unknown or error) from None
            await sleep(min(left, pause * random.SystemRandom().uniform(0.5, 1)))
            pause = min(2 * pause, MAX_PAUSE)

    async def _try_lock(self, tenure: _Tenure) -> None:
        driver = tenure.driver = self._source()
        if tenure.unreleased:
            with suppress(Error):
                await self._unlock(driver, tenure)
        request = Request(driver, self._options)
        if freeing := [task for task, key in driver.cleanups.tasks.items() if key == self._key]:
            await wait_for_any(freeing[:1], self._options.timeout / 2)
        lease = Lease(self._ttl_ms / 1000, boot_time())
        task = asyncio.create_task(self._lock(request, tenure, self._ttl_ms))
        tenure.locking = task, request
        token: int = or_raise(await asyncio.shield(task))
        if not lease.remaining(boot_time()):
            raise OutcomeUnknown("unknown", "the lease ended before the answer: give a longer ttl")
        self.token, tenure.lease = token, lease

    async def _keep(self, tenure: _Tenure) -> None:
        while tenure.lease and (left := tenure.lease.remaining(now := boot_time())):
            due_in = tenure.lease.renew_at - now if self._auto_renew else left
            if due_in > 0:
                await sleep(min(due_in, left, MAX_SLEEP))
            else:
                with suppress(Error):
                    await self.renew()
        if self._on_lost:
            asyncio.get_running_loop().call_soon(_tell, self._on_lost, self._lost(tenure))

    def _lost(self, tenure: _Tenure) -> LockLost:
        why = tenure.renewal_error.message if tenure.renewal_error else "its lease has ended"
        return LockLost("lock_lost", f"{self._key.decode(errors='replace')} was lost: {why}")
