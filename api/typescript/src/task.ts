// Waiting that a timeout, a signal or the closing of the client can end.
import { clearTimeout, now, setImmediate, setTimeout } from "./clock.js";
import type { NotWritten } from "./errors.js";

/** A longer timer would fire at once, so a longer wait has no end. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** All waits of the library belong to a task, so that stopping it leaves no timer behind. */
export class Task {
  stopped: NotWritten | undefined;
  readonly #waits = new Set<() => void>();

  stop(why: NotWritten): void {
    this.stopped ??= why;
    for (const end of this.#waits) end();
  }

  /** Resolves to what `begin` passes to `end`, or to undefined after `ms` or a stop. */
  wait<T>(ms: number, begin?: (end: (value: T) => void) => void): Promise<T | undefined> {
    return new Promise((resolve) => {
      if (this.stopped) return resolve(undefined);
      const end = (value?: T) => {
        clearTimeout(timer);
        resolve(value);
        this.#waits.delete(end);
      };
      // After a stall of the event loop, an answer that has arrived meanwhile is read first.
      const expire = () => void setImmediate(end);
      const timer = ms <= MAX_TIMER_MS ? setTimeout(expire, Math.max(Math.ceil(ms), 1)) : undefined;
      this.#waits.add(end);
      begin?.(end);
    });
  }

  /** Waits for a promise that never rejects, and that goes on if the wait ends first. */
  race<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
    return this.wait<T>(ms, (end) => void promise.then(end));
  }
}

/** A semaphore that is first in, first out. */
export class Limiter {
  running = 0;
  releasedAt = -Infinity;
  readonly #waiters = new Set<() => void>();

  constructor(private readonly limit: number) {}

  get hasRoom(): boolean {
    return this.running < this.limit;
  }

  tryAcquire(): boolean {
    return this.hasRoom && ++this.running > 0;
  }

  /** Waits for `ms`, and then keeps its place for as long as `moreMs` returns a further time. */
  async acquire(task: Task, ms: number, moreMs: () => number): Promise<boolean> {
    if (this.tryAcquire()) return true;
    let wake: (() => void) | undefined;
    let isGranted = false;
    const waiter = () => {
      isGranted = true;
      wake?.();
    };
    this.#waiters.add(waiter);
    for (; ms > 0; ms = isGranted || task.stopped ? 0 : moreMs()) {
      await task.wait<void>(ms, (end) => (wake = end));
    }
    this.#waiters.delete(waiter);
    return isGranted;
  }

  release(): void {
    if (--this.running >= this.limit || this.#waiters.size === 0) return;
    const [waiter] = this.#waiters;
    this.#waiters.delete(waiter!);
    this.running++;
    this.releasedAt = now();
    waiter!();
  }
}
