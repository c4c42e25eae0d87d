// A named lock with a lease and a fencing token.
import { randomUUID } from "node:crypto";
import { uptime } from "node:os";
import type { Call } from "./call.js";
import { now } from "./clock.js";
import { apply, checked, integerOf, type Command } from "./commands.js";
import { asResult, ConditionFailed, LockLost, OutcomeUnknown, ParleyError } from "./errors.js";
import type { CallOptions } from "./options.js";
import { isFinal } from "./tally.js";
import type { TextOrBytes } from "./values.js";
import { inRange } from "./wire.js";

const [MIN_PAUSE_MS, MAX_PAUSE_MS] = [10, 500];
const MAX_SLEEP_MS = 250; // A timer does not count a suspension of the machine.

/** The options of a lock. Its `signal` only ends the wait, and `timeoutMs` is for each request. */
export interface LockOptions extends CallOptions {
  /** The lease, after which others can take a lock that was not renewed. The default is 30,000. */
  ttlMs?: number;
  /** How long to wait for another holder, by default for ever. With 0 it tries once. */
  waitMs?: number;
  /** A name that is shown to those who are refused. */
  holder?: string;
  /** With false, the lock does not renew itself. */
  autoRenew?: boolean;
}

/** Returns a function that tells the time since now, including a suspension of the machine. */
function stopwatch(): () => number {
  const [start, booted] = [now(), uptime()];
  return () => Math.max(now() - start, (uptime() - booted - 1) * 1000);
}

// The level "all" would lose the lock with one node.
const run = async (call: Call, key: TextOrBytes, command: Command) =>
  checked(await apply(call, key, [command], { level: "serial" }));

const notHeld = () => new ConditionFailed("condition_failed", "the lock is not held");

/** A lock that has been taken. Whatever it protects must check `token`, since a holder can pause. */
export class Lock {
  /** The fencing token, which is higher than that of every earlier holder. */
  readonly token: bigint;
  readonly #key: TextOrBytes;
  readonly #ttlMs: number;
  readonly #keeper: Call;
  readonly #loss = new AbortController();
  #leaseAge: () => number;
  #failure: ParleyError | undefined;
  #release: Promise<void> | undefined;

  /** @internal */
  constructor(call: Call, key: TextOrBytes, token: bigint, lease: Lease) {
    [this.token, this.#key, this.#ttlMs, this.#leaseAge] = [token, key, lease.ttlMs, lease.age];
    this.#keeper = call.client.begin(call.keyspace, { timeoutMs: call.timeoutMs });
    void this.#keep(lease.autoRenew);
  }

  /** It aborts with `LockLost` if the lease ends, the lock is gone, or the client is closed. */
  get signal(): AbortSignal {
    return this.#loss.signal;
  }

  /** What is left of the lease, counted from before its request was sent. */
  get remainingMs(): number {
    return this.#keeper.stopped ? 0 : leftOf(this.#ttlMs, this.#leaseAge);
  }

  /** Whether any of the lease is left, by this machine's clock. It asks no node. */
  get isHeld(): boolean {
    return this.remainingMs > 0;
  }

  /**
   * Begins the lease anew. After other errors than the following, it goes on as it was.
   * @throws ConditionFailed The lock is not held.
   */
  async renew(): Promise<void> {
    const [age, { remainingMs }] = [stopwatch(), this];
    if (remainingMs < 1) throw notHeld();
    const renewal = (call: Call) => run(call, this.#key, ["RENEW", this.token, this.#ttlMs]);
    const result = await this.#run("renew", remainingMs, renewal).catch(asResult);
    this.#failure = result instanceof ParleyError ? result : undefined;
    if (result instanceof ConditionFailed) this.#keeper.stop(result);
    if (result instanceof ParleyError) throw result;
    // A lease that has ended stays so, because its holder may have seen that.
    if (!this.isHeld)
      throw new LockLost("unknown", "lock_lost", "the lease ended before the answer");
    if (age() < this.#leaseAge()) this.#leaseAge = age;
  }

  /**
   * Frees the lock, which is not held afterwards even if this fails. Others may then have to wait
   * for the lease. A further call has the result of the first. Closing the client waits for it.
   * @throws ConditionFailed The lock had been lost.
   */
  release(): Promise<void> {
    this.#keeper.stop(notHeld());
    return (this.#release ??= this.#run("release", Infinity, async (call) => {
      const freeing = call.client.detach(call, (own) =>
        run(own, this.#key, ["UNLOCK", this.token]),
      );
      call.client.cleanUp(freeing);
      await freeing;
    }));
  }

  /**
   * Releases the lock at the end of an `await using` block, unless that has been done.
   * @throws LockLost The lock was lost before, so somebody else may have held it.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#release) return;
    const wasHeld = this.isHeld;
    if (!wasHeld) this.#lose();
    const error = await this.release().catch(asResult);
    // After any other error the work is done, and the lease ends by itself.
    if (error instanceof ConditionFailed) this.#lose(error);
    this.signal.throwIfAborted();
  }

  #run<R>(name: "renew" | "release", maxMs: number, body: (call: Call) => Promise<R>) {
    const { client, keyspace, timeoutMs } = this.#keeper;
    const options = { timeoutMs: Math.min(timeoutMs, maxMs) };
    return client.run(name, keyspace, this.#key, options, body);
  }

  async #keep(renews: boolean): Promise<void> {
    const keeper = this.#keeper;
    while (this.isHeld) {
      const dueMs = renews ? this.#ttlMs / 3 - this.#leaseAge() : Infinity;
      if (dueMs <= 0 && !(await this.renew().catch(asResult))) continue;
      const pauseMs = dueMs > 0 ? dueMs : this.#ttlMs / 20;
      await keeper.wait(Math.min(pauseMs, this.remainingMs, MAX_SLEEP_MS));
    }
    keeper.client.end(keeper);
    if (!this.#release) this.#lose();
  }

  #lose(cause = this.#keeper.stopped ?? this.#failure): void {
    const reason = `${String(this.#key)} was lost: ${cause?.reason ?? "its lease has ended"}`;
    this.#loss.abort(new LockLost("unknown", "lock_lost", reason, { cause }));
  }
}

interface Lease {
  ttlMs: number;
  age: () => number;
  autoRenew: boolean;
}

/** The margin is for clocks that run at different rates. */
const leftOf = (ttlMs: number, age: () => number) => Math.max(ttlMs * 0.99 - 1 - age(), 0);

export async function acquire(call: Call, key: TextOrBytes, options: LockOptions): Promise<Lock> {
  const { client } = call;
  const ttlMs = Math.ceil(inRange("ttlMs", options.ttlMs ?? 30_000, 2, 2 ** 32));
  const until = now() + inRange("waitMs", options.waitMs ?? Infinity, 0, Infinity);
  const holder = (options.holder ? `${options.holder}/` : "") + randomUUID();
  // The signal does not stop these, since a LOCK that was given up could arrive after its UNLOCK.
  const send = (command: Command) => client.detach(call, (own) => run(own, key, command));
  let taking: Promise<bigint | ParleyError> | undefined;
  let [error, unknown]: (ParleyError | undefined)[] = [];
  for (let pause = MIN_PAUSE_MS; !call.stopped; pause = Math.min(2 * pause, MAX_PAUSE_MS)) {
    const age = stopwatch();
    taking = send(["LOCK", holder, ttlMs]).then(integerOf).catch(asError);
    const result = await call.race(Infinity, taking);
    if (typeof result === "bigint" && leftOf(ttlMs, age) > 0) {
      return new Lock(call, key, result, { ttlMs, age, autoRenew: options.autoRenew ?? true });
    }
    const why = "the lease ended before the answer: give a longer ttlMs";
    error = result instanceof ParleyError ? result : new OutcomeUnknown("unknown", why);
    const isTaken = error instanceof ConditionFailed;
    unknown = isTaken ? undefined : error instanceof OutcomeUnknown ? error : unknown;
    const isHopeless =
      !isTaken && (isFinal(error.code) || /^(unauthenticated|unsupported)$/.test(error.code));
    if (isHopeless || now() >= until) break;
    await call.wait(Math.min(until - now(), (pause * (1 + Math.random())) / 2));
  }
  if (!unknown) throw call.stopped ?? error!;
  // The same holder gets its token again, and a lock that is free is taken for a millisecond.
  const freeing = taking!.then(async (last) => {
    if (last instanceof ConditionFailed) return;
    const token = typeof last === "bigint" ? last : integerOf(await send(["LOCK", holder, 1]));
    await send(["UNLOCK", token]);
  });
  client.cleanUp(freeing);
  const { stopped } = call;
  throw stopped
    ? new OutcomeUnknown(stopped.code, stopped.reason, { cause: stopped.cause })
    : unknown;
}

const asError = (error: unknown): ParleyError =>
  error instanceof ParleyError ? error : new OutcomeUnknown("internal", String(error));
