// The calls for plain keys. Each further file of calls adds to this class.
import { send } from "./attempts.js";
import type { Call, Client } from "./call.js";
import { now } from "./clock.js";
import { encode, type Codec, type Typed } from "./data.js";
import { invalid } from "./errors.js";
import { ifWritten } from "./messages.js";
import type { Subject } from "./option-names.js";
import type { Replacement, WriteMode } from "./options.js";
import type { CallOptions, Expiring, KeyOptions } from "./options.js";
import type { Receipt } from "./receipts.js";
import * as requests from "./requests.js";
import { receiptOf, type Read } from "./results.js";
import { contextsOf, reading, stepsOf } from "./session-steps.js";
import { latestStamped } from "./session.js";
import { Limiter } from "./task.js";
import type { Data, Expiry, TextOrBytes } from "./values.js";
import { expiryFields, idOf, queryOf, toKey, toKeyspace } from "./wire.js";

const MAX_WRITERS_OF_KEY = 8;

/** The function of `update` returns this to delete the key. */
export const DELETE: unique symbol = Symbol("delete");

/** It makes the new value of a key's values, of which an absent key has none. */
export type Merge<T, In> = (values: T[]) => In | typeof DELETE | Promise<In | typeof DELETE>;

/** The options of `put`. */
export interface PutOptions extends KeyOptions, Replacement, Expiring, WriteMode {}
/** The options of `delete`. */
export type DeleteOptions = Omit<PutOptions, "expiry" | "replace">;

/** The calls of a `Keyspace` for plain keys. */
export class KeyCalls<T, In> {
  /** @internal */
  protected readonly client: Client;
  /** @internal */
  protected readonly codec: Codec<T, In>;
  /** The name of the keyspace. */
  readonly name: string;

  /** @internal */
  constructor(client: Client, name: string, codec: Codec<T, In>) {
    [this.client, this.name, this.codec] = [client, toKeyspace(name), codec];
    // A client that is logged must not show its password.
    Object.defineProperty(this, "client", { enumerable: false });
  }

  /**
   * Reads a key with all its siblings. An absent key is no error: its `value` is undefined.
   * @throws Unavailable Too few replicas have answered in time.
   */
  get(key: Data, options: KeyOptions = {}): Promise<Read<T>> {
    return this.run("get", key, options, (call) => this.read(call, toKey(key), options));
  }

  /**
   * Writes a value, and resolves once the level is met. It replaces what the `context` of a read
   * has seen. Without one it reads the key first, and replaces its value.
   * @throws Conflict The key has siblings, and there is neither `context` nor `replace`.
   * @throws OutcomeUnknown To repeat the call, pass the error's `opId`, `context` and `retryAgeMs`.
   * If the repetition is `NotWritten`, the first call may still take effect.
   */
  put(key: Data, value: In | Typed, options: PutOptions = {}): Promise<Receipt> {
    return this.run("put", key, options, (call) => {
      const data = encode(value, this.codec);
      return write(call, new requests.Write(toKey(key), data, options, options.replace), options);
    });
  }

  /**
   * Deletes what the `context` of a read has seen, or without one, all values that a read finds.
   * What others write meanwhile stays. An absent key is no error.
   * @throws OutcomeUnknown Repeat it as for `put`.
   */
  delete(key: Data, options: DeleteOptions = {}): Promise<Receipt> {
    return this.run("delete", key, options, (call) =>
      write(call, new requests.Write(toKey(key), undefined, options), options),
    );
  }

  /**
   * Reads the key, calls `merge` once, and replaces the values by its result. If that throws,
   * nothing is written. This is no transaction: what others write meanwhile stays as a sibling, or
   * is lost where the last writer wins. A client runs eight updates of a key at a time. The wait
   * for them and the time of `merge` do not count towards the timeout.
   * @throws Conflict Too many others have written since the read, so call it again.
   * @throws InvalidArgument The key holds a hash, set or CRDT, or `merge` has returned undefined.
   * @throws OutcomeUnknown The new value may be written, so another update may be given it.
   */
  update(key: Data, merge: Merge<T, In>, options: KeyOptions & Expiring = {}): Promise<Receipt> {
    return this.run("update", key, options, (call) => {
      const [name, { timeoutMs }] = [toKey(key), call];
      return amongWriters(call, name, timeoutMs, timeoutMs, async () => {
        call.deadline = now() + timeoutMs;
        let atLeast: readonly string[] = [];
        const seen = await reading(call, name, options, (contexts) => {
          const query = `&before_write=update${readBeforeQuery(call, options, contexts)}`;
          return requests.get(call, name, query, (atLeast = contexts), this.codec);
        });
        const { leftMs } = call;
        const value = await merge(seen.siblings);
        call.deadline = now() + leftMs;
        if (value === undefined) throw invalid("the merge must return the new value, or DELETE");
        const stored = seen.values.map((one) => one.data as Buffer);
        const data = value === DELETE ? undefined : encode(value, this.codec, stored);
        const expiry = value === DELETE ? undefined : options.expiry;
        const item = new requests.Write(name, data, { context: seen.context, expiry });
        item.marks = { isDegraded: seen.isDegraded, isPartial: seen.isPartial };
        const steps = stepsOf(call, name, options);
        const written = sendWrite(call, item, options, atLeast);
        return steps?.noteWrite(written, [seen.context]) ?? written;
      });
    });
  }

  /**
   * Gives the key's values another expiry. A time in the past deletes them. If there is no value,
   * `found` is false, and nothing is written.
   * @throws OutcomeUnknown The expiry may have changed. A repetition is a second write.
   */
  expire(
    key: Data,
    expiry: Expiry,
    options: KeyOptions = {},
  ): Promise<Receipt & { found: boolean }> {
    return this.run("expire", key, options, (call) => {
      if (expiry === undefined) throw invalid('give an expiry, which may be "never"');
      const [name, query] = [toKey(key), queryOf(expiryFields(expiry))];
      const step = (atLeast: readonly string[]) =>
        send(call, {
          kind: "once",
          method: "PATCH",
          path: requests.pathOf(call, name),
          query:
            query +
            requests.writeQuery(call, options) +
            requests.keyQuery(options, !!atLeast.length),
          headers: requests.atLeastHeader(atLeast),
          decode: ifWritten((body) => ({ ...receiptOf(body), found: body.found !== false })),
        });
      return reading(call, name, options, step, true);
    });
  }

  /** @internal */
  protected run<R>(
    name: Subject,
    key: Data,
    options: CallOptions,
    body: (call: Call) => Promise<R>,
  ) {
    return this.client.run(name, this.name, key, options, body);
  }

  /** @internal */
  protected read(call: Call, key: TextOrBytes, options: KeyOptions): Promise<Read<T>> {
    const query = requests.readQuery(call, options) + requests.keyQuery(options, true);
    return reading(call, key, options, (atLeast) =>
      requests.get(call, key, query, sendable(atLeast, options), this.codec),
    );
  }
}

/** With an empty context, a node takes `orLevel` as it will once the session has one. */
export const sendable = (atLeast: readonly string[], { session, orLevel }: KeyOptions) =>
  atLeast.length === 0 && session && orLevel !== undefined ? [""] : atLeast;

const readBeforeQuery = (call: Call, options: KeyOptions, atLeast: readonly string[]) =>
  requests.writeQuery(call, options) + queryOf({ or: atLeast.length > 0 && options.orLevel });

/**
 * Keeps a crowd of writers below the limit of siblings. A writer goes on anyway after its wait,
 * since the merges of the others may be waiting for it.
 */
async function amongWriters<R>(
  call: Call,
  key: TextOrBytes,
  waitMs: number,
  extensionMs: number,
  body: () => Promise<R>,
): Promise<R> {
  const [{ writers }, id] = [call.client, `${call.keyspace}/${idOf(key)}`];
  let limiter = writers.get(id) ?? new Limiter(MAX_WRITERS_OF_KEY);
  writers.set(id, limiter);
  if (!(await limiter.acquire(call, waitMs, () => limiter.releasedAt + extensionMs - now()))) {
    writers.set(id, (limiter = writers.get(id) ?? limiter));
    limiter.running++;
  }
  try {
    return await body();
  } finally {
    limiter.release();
    if (limiter.running === 0) writers.delete(id);
  }
}

function write(call: Call, item: requests.Write, options: PutOptions): Promise<Receipt> {
  const { key, context } = item;
  if (context !== undefined) {
    const steps = stepsOf(call, key, options);
    if (!steps) return sendWrite(call, item, options, contextsOf(options.atLeast));
    // The answer to a repeated write may name that write alone.
    const replaced = item.isDrawn ? [context] : [];
    return steps.run(() => steps.noteWrite(sendWrite(call, item, options, steps.held), replaced));
  }
  const replace = () =>
    reading(call, key, options, async (atLeast) => {
      // Where the last writer wins, a write needs no read, but has to get a greater stamp.
      if (latestStamped(atLeast).length > 0) item.context = "";
      else await requests.readContext(call, item, readBeforeQuery(call, options, atLeast), atLeast);
      return sendWrite(call, item, options, atLeast);
    });
  return item.replaces ? amongWriters(call, key, call.timeoutMs * 0.75, 0, replace) : replace();
}

function sendWrite(
  call: Call,
  item: requests.Write,
  options: PutOptions,
  contexts: readonly string[],
): Promise<Receipt> {
  const { durability, trace } = options;
  const query = requests.writeQuery(call, options) + queryOf({ durability, trace });
  return requests.sendWrite(call, item, query, latestStamped(contexts));
}
