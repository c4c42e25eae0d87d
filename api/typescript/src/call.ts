// The calls of a client: their bounds, how they are stopped, and what the observer learns.
import { HedgeBudget, RetryBudget } from "./budgets.js";
import { now, setImmediate } from "./clock.js";
import { NotWritten, ParleyError, refusal } from "./errors.js";
import { checkOptions, type Subject } from "./option-names.js";
import type { CallOptions, CallReport } from "./options.js";
import { Router } from "./router.js";
import { toTimeout, type Settings } from "./settings.js";
import { Task, type Limiter } from "./task.js";
import type { Data } from "./values.js";

/** A client that is at its limit of calls still keeps and frees its locks. */
const EXEMPT_CALLS = new Set(["renew", "release"]);

export class Call extends Task {
  deadline: number;
  attempts: CallReport["attempts"] = [];

  constructor(
    readonly client: Client,
    readonly keyspace: string,
    readonly timeoutMs: number,
  ) {
    super();
    this.deadline = now() + timeoutMs;
  }

  get leftMs(): number {
    return this.deadline - now();
  }

  get canGoOn(): boolean {
    return !this.stopped && this.leftMs > 1;
  }
}

// All calls share one listener on a signal, since Node.js warns of a leak at the eleventh.
const callsOfSignal = new WeakMap<AbortSignal, Set<Call>>();

function cancel(this: AbortSignal): void {
  const why = new NotWritten("cancelled", "the call was cancelled", { cause: this.reason });
  for (const call of callsOfSignal.get(this) ?? []) call.stop(why);
}

/** What all views of a client share. */
export class Client {
  readonly router: Router;
  readonly hedges = new HedgeBudget();
  readonly retries = new RetryBudget();
  /** The duration of the last unmarked put or delete that was served, or 0 if it was quick. */
  slowPutMs = 0;
  /** The writers of each key that replace what they have read. */
  readonly writers = new Map<string, Limiter>();
  readonly #cleanups = new Set<Promise<unknown>>();
  readonly #calls = new Set<Call>();
  readonly #detached = new Set<Call>();
  #isClosed = false;
  #inFlight = 0;
  #closing: Promise<void> | undefined;

  constructor(readonly settings: Settings) {
    this.router = new Router(settings);
  }

  /** Returns a call that its signal or the closing of the client stops, until end() has it. */
  begin(keyspace: string, { timeoutMs, signal }: CallOptions): Call {
    const call = new Call(this, keyspace, toTimeout(timeoutMs ?? this.settings.timeoutMs));
    if (signal) {
      const calls = callsOfSignal.get(signal) ?? new Set();
      if (calls.size === 0) signal.addEventListener("abort", cancel);
      callsOfSignal.set(signal, calls.add(call));
      if (signal.aborted) cancel.call(signal);
    }
    if (this.#closing) call.stop(closed());
    this.#calls.add(call);
    return call;
  }

  end(call: Call, signal?: AbortSignal): void {
    this.#calls.delete(call);
    const calls = signal && callsOfSignal.get(signal);
    if (calls?.delete(call) && calls.size === 0) signal?.removeEventListener("abort", cancel);
  }

  /** Runs a call of the program. */
  async run<T>(
    name: Subject,
    keyspace: string,
    key: Data,
    options: CallOptions,
    body: (call: Call) => Promise<T>,
  ): Promise<T> {
    const [start, { signal }] = [now(), checkOptions(name, options)];
    const call = this.begin(keyspace, options);
    let failure: { error: unknown } | undefined;
    try {
      if (++this.#inFlight > this.settings.maxInFlight && !EXEMPT_CALLS.has(name)) {
        throw refusal("overloaded", "too many calls are under way: wait, or raise maxInFlight");
      }
      this.retries.add(0.2);
      return await body(call);
    } catch (error) {
      failure = { error };
      throw error;
    } finally {
      this.#inFlight--;
      this.end(call, signal);
      if (this.settings.observer) {
        const [durationMs, { attempts }] = [now() - start, call];
        this.#report({ call: name, keyspace, key, durationMs, attempts, ...failure });
      }
    }
  }

  /** Runs a request of `parent` that goes on when that is stopped, until the client has closed. */
  async detach<T>(parent: Call, body: (call: Call) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw closed();
    const call = new Call(this, parent.keyspace, parent.timeoutMs);
    if (!parent.stopped) call.attempts = parent.attempts;
    this.#detached.add(call);
    return body(call).finally(() => this.#detached.delete(call));
  }

  /** Makes closing wait for the freeing of a lock, up to the timeout, and ignores its failure. */
  cleanUp(freeing: Promise<unknown>): void {
    const ended: Promise<unknown> = Promise.allSettled([freeing]).then(() =>
      this.#cleanups.delete(ended),
    );
    this.#cleanups.add(ended);
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    for (const call of this.#calls) call.stop(closed());
    await new Promise(setImmediate); // A call that was taking a lock begins to free it.
    await new Task().race(this.settings.timeoutMs, Promise.all(this.#cleanups));
    this.#isClosed = true;
    for (const call of this.#detached) call.stop(closed());
    this.router.close();
    await new Promise(setImmediate); // The sockets close.
  }

  #report(report: Omit<CallReport, "startMs" | "outcome">): void {
    const { error, durationMs } = report;
    const failure = error instanceof ParleyError ? error.outcome : "not_written";
    const outcome = "error" in report ? failure : "ok";
    const whole = { ...report, outcome, startMs: Date.now() - durationMs } as const;
    Promise.try(() => this.settings.observer?.(whole)).catch((thrown: unknown) => {
      process.emitWarning(`the observer of a Parley client has thrown ${String(thrown)}`);
    });
  }
}

const closed = () => new NotWritten("closed", "the client was closed");
