// The calls for several keys.
import { send } from "./attempts.js";
import type { Call } from "./call.js";
import { MAX_TIMEOUT_WITH_OP_ID_MS } from "./commands.js";
import { encode, newBatchId, valueFields, type Typed } from "./data.js";
import { asResult, invalid, ParleyError } from "./errors.js";
import { KeyCalls, sendable } from "./key-calls.js";
import { allOrThrow, sendItems, writeItem } from "./lists.js";
import { ifWritten, marksRetries } from "./messages.js";
import { checkOptions } from "./option-names.js";
import type { RequestOptions, WriteMode } from "./options.js";
import type { Expiring, KeyOptions, Replacement } from "./options.js";
import type { Receipt } from "./receipts.js";
import { readQuery, Write, writeQuery } from "./requests.js";
import { readOf, receiptOf, type Read } from "./results.js";
import { contextsOf, MAX_SENT_CONTEXTS, stepsOf } from "./session-steps.js";
import type { Data, Expiry } from "./values.js";
import * as wire from "./wire.js";

/** A put or a delete among several. */
export type Change<In> = { key: Data } & (({ value: In | Typed } & Expiring) | { delete: true });

/** A write of a batch, which may name its own keyspace. A touch only sets an expiry. */
export type BatchItem<In> = { keyspace?: string } & (
  Change<In> | { key: Data; touch: true; expiry: Expiry }
);

/** The options of `getMany`. */
export interface GetManyOptions extends Omit<KeyOptions, "atLeast" | "trace"> {
  /** Without a session: the contexts of some keys, as `get` takes them. */
  atLeast?: Iterable<readonly [Data, KeyOptions["atLeast"]]>;
}

interface Slot {
  write: Write;
  result?: Receipt | ParleyError;
}

function listOf<T>(items: Iterable<T>): T[] {
  if (typeof items !== "string" && !(items instanceof Uint8Array)) return [...items];
  throw invalid("expected a list, and not one key");
}

/** The calls of a `Keyspace` for several keys. */
export class BulkCalls<T, In> extends KeyCalls<T, In> {
  /**
   * Reads any number of independent keys, and returns what `get` would for each, in their order.
   * @throws BulkError Some reads have failed. Its `results` has the result or error of each key.
   */
  getMany(keys: Iterable<Data>, options: GetManyOptions = {}): Promise<Read<T>[]> {
    return this.run("get_many", "", options, async (call) => {
      const pairs = [...(options.atLeast ?? [])];
      const given = new Map(pairs.map(([key, one]) => [wire.idOf(wire.toKey(key)), one]));
      const items = listOf(keys).map((data) => {
        const key = wire.toKey(data);
        const each = {
          ...options,
          atLeast: given.size > 0 ? given.get(wire.idOf(key)) : undefined,
        };
        const steps = stepsOf(call, key, each);
        const sent = sendable(
          steps?.held.slice(0, MAX_SENT_CONTEXTS) ?? contextsOf(each.atLeast),
          each,
        );
        const contexts = sent.length > 0 ? sent.map((one) => one || "none") : undefined;
        const fields = { ...wire.field("key", key), at_least: contexts };
        const decode = (body: wire.Body) => body.values && readOf(key, body, this.codec);
        return {
          key,
          each,
          steps,
          sent,
          isWhole: (steps?.held.length ?? 0) <= sent.length,
          fields,
          decode,
        };
      });
      const query = readQuery(call, options) + wire.queryOf({ or: options.orLevel });
      const results = await sendItems(call, query, items);
      for (const [i, { key, each, steps, sent, isWhole }] of items.entries()) {
        const result = results[i]!;
        const isRefused = result instanceof ParleyError && result.code === "bad_context";
        if (steps && (isRefused || !isWhole)) {
          results[i] = await this.read(call, key, each).catch(asResult);
        } else if (!(result instanceof ParleyError)) {
          steps?.noteRead(sent, result);
        }
      }
      return allOrThrow(call, results, false);
    });
  }

  /**
   * Makes any number of puts and deletes, and returns their receipts in the same order. Each works
   * like `put` or `delete`, and may fail alone. Those of one key are made in order, but of several
   * in a row without a context only the last is sent, and the others get its result.
   * @throws BulkError Some items have failed. Its `results` tell which are or may be written.
   */
  putMany(
    items: Iterable<Change<In> & Replacement>,
    options: RequestOptions & WriteMode = {},
  ): Promise<Receipt[]> {
    return this.run("put_many", "", options, async (call) => {
      const ofKey = new Map<string, Slot[]>();
      const rounds: Slot[][] = [];
      const slots = listOf(items).map((item) => {
        checkOptions("an item of put_many", item);
        const replaces = options.replace && item.context === undefined;
        const write = new Write(wire.toKey(item.key), this.#valueOf(item), item, replaces);
        const earlier = ofKey.get(wire.idOf(write.key)) ?? [];
        ofKey.set(wire.idOf(write.key), earlier);
        const last = earlier.at(-1);
        if (last && last.write.context === undefined && write.context === undefined) {
          write.replaces ||= last.write.replaces;
          return Object.assign(last, { write });
        }
        const slot: Slot = { write };
        (rounds[earlier.push(slot) - 1] ??= []).push(slot);
        return slot;
      });
      for (const round of rounds) await writeRound(call, round, options);
      return allOrThrow(
        call,
        slots.map((slot) => slot.result!),
        true,
      );
    });
  }

  /**
   * Makes up to 5,000 writes, all or none, and resolves when all are made. Each replaces all that
   * its key holds, and needs a majority of its replicas. Readers may see a part for a while.
   * @throws OutcomeUnknown All of it will be written or none, and all if `willFinish` is set. To
   * repeat the call, pass the error's `opId`, or the same one of `newBatchId` each time.
   */
  batch(
    items: Iterable<BatchItem<In>>,
    options: RequestOptions & { opId?: string } = {},
  ): Promise<Receipt> {
    return this.run("batch", "", options, (call) => {
      const lines = listOf(items).map((item) => {
        const given: Partial<Record<"touch" | "value" | "delete", unknown>> = item;
        const { touch, value: put, delete: deletes } = checkOptions("an item of a batch", given);
        if (touch && (put !== undefined || deletes)) throw invalid("a touch only sets an expiry");
        const value = touch ? undefined : this.#valueOf(item as Change<In>);
        const action = touch ? { touch } : { delete: true };
        return JSON.stringify({
          keyspace: item.keyspace,
          ...wire.field("key", wire.toKey(item.key)),
          ...(value === undefined ? action : valueFields(value)),
          ...wire.expiryFields("expiry" in item ? item.expiry : undefined),
        });
      });
      const opId = options.opId === undefined ? undefined : wire.toOpId(options.opId);
      if (opId) call.deadline -= Math.max(call.timeoutMs - MAX_TIMEOUT_WITH_OP_ID_MS, 0);
      return send(call, {
        kind: "write",
        method: "POST",
        path: `${call.keyspace}:batch`,
        opId,
        query:
          writeQuery(call, options) + wire.queryOf({ marks_retries: marksRetries(call, !opId) }),
        body: lines.join("\n"),
        drawOpId: opId ? undefined : newBatchId,
        decode: ifWritten(receiptOf),
      });
    });
  }

  /** A value that is missing by mistake must not turn a put into a delete. */
  #valueOf(item: Change<In>) {
    const { value, delete: deletes } = item as { value?: In | Typed; delete?: boolean };
    if ((value === undefined) !== (deletes === true)) throw invalid("give a value or delete: true");
    return value === undefined ? undefined : encode(value, this.codec);
  }
}

async function writeRound(
  call: Call,
  slots: Slot[],
  options: RequestOptions & WriteMode,
): Promise<void> {
  const unread = slots.filter(({ write }) => write.context === undefined);
  const reads = unread.map(({ write }) => ({
    fields: { ...wire.field("key", write.key), before_write: write.beforeWrite },
    decode: (body: wire.Body) => write.take(body) || undefined,
  }));
  for (const [i, read] of (await sendItems(call, writeQuery(call, options), reads)).entries()) {
    if (read instanceof ParleyError) unread[i]!.result = read;
  }
  const ready = slots.filter(({ result }) => !result);
  const query = writeQuery(call, options) + wire.queryOf({ durability: options.durability });
  const results = await sendItems(
    call,
    query,
    ready.map(({ write }) => writeItem(call, write)),
  );
  for (const [i, result] of results.entries()) ready[i]!.result = result;
}
