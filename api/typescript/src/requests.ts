// The requests for one key that calls are made of.
import { randomUUID } from "node:crypto";
import { send } from "./attempts.js";
import type { Call } from "./call.js";
import { now } from "./clock.js";
import { BYTES, isPlain, valueFields, type Codec, type Encoded } from "./data.js";
import { invalid, OutcomeUnknown } from "./errors.js";
import { ifWritten, marksRetries, type Request } from "./messages.js";
import type { Expiring, KeyOptions, Replacement, RequestOptions } from "./options.js";
import type { Level, Receipt } from "./receipts.js";
import { readOf, receiptOf, type Read } from "./results.js";
import type { TextOrBytes } from "./values.js";
import * as wire from "./wire.js";

const MAX_RETRY_AGE_MS = 14 * 86_400_000;
const MAX_CONTEXT_IN_HEADER = 3072;
const MAX_REMEMBERED_WRITES = 10_000;
// A repetition of a plain put has to be plain too, or it is another write. So its op-id tells that.
const PLAIN_PREFIX = "706c6169-6e";

/** When the writes were first sent whose op-ids this process has drawn and told in errors. */
const sentAtOfOpId = new Map<string, number>();

export const pathOf = (call: Call, key: TextOrBytes): string =>
  `${call.keyspace}/${wire.percentEncoded(key)}`;

export const commonQuery = (options: RequestOptions, level: Level | undefined): string =>
  wire.queryOf({ level: options.level ?? level, priority: options.background && "background" });

export const readQuery = (call: Call, options: RequestOptions): string =>
  commonQuery(options, call.client.settings.readLevel);

export const writeQuery = (call: Call, options: RequestOptions): string =>
  commonQuery(options, call.client.settings.writeLevel);

export const atLeastHeader = (contexts: readonly string[]): Record<string, string> =>
  contexts.length > 0 ? { "Parley-At-Least": contexts.map((one) => one || "none").join(",") } : {};

/** Only a get can fall back to `orLevel`. For other calls it allows a mark in a session. */
export const keyQuery = ({ orLevel, trace }: KeyOptions, takesOr: boolean): string =>
  wire.queryOf({ or: takesOr ? orLevel : undefined, trace });

export function get<T>(
  call: Call,
  key: TextOrBytes,
  query: string,
  atLeast: readonly string[],
  codec: Codec<T, never>,
): Promise<Read<T>> {
  return send(call, {
    kind: "read",
    method: "GET",
    path: pathOf(call, key),
    query: `&format=json${query}`,
    headers: atLeastHeader(atLeast),
    decode: ({ body }) => (body.values ? readOf(key, body, codec) : undefined),
  });
}

export const getAtOne = (call: Call, key: TextOrBytes, atLeast: readonly string[], or?: Level) =>
  get(call, key, wire.queryOf({ level: "one", or }), atLeast, BYTES);

/** A put or delete, which keeps its op-id and context over all attempts. */
export class Write {
  readonly opId: string;
  readonly isDrawn: boolean;
  /** The library reads the context, so equal concurrent puts may leave one value. */
  readonly isPlain: boolean;
  readonly firstSentAt: number | undefined;
  readonly expiry: ReturnType<typeof wire.expiryFields>;
  context: string | undefined;
  /** The marks of the read before it. */
  marks = { isDegraded: false, isPartial: false };

  /** Without a value, it is a delete. */
  constructor(
    readonly key: TextOrBytes,
    readonly value: Encoded | undefined,
    { context, opId, retryAgeMs, expiry }: Replacement & Expiring,
    public replaces = false,
  ) {
    if (opId !== undefined && context === undefined) {
      throw invalid("an opId needs a context, or each repetition would replace other values");
    }
    if (retryAgeMs !== undefined && opId === undefined) throw invalid("retryAgeMs needs an opId");
    if (replaces && context !== undefined) throw invalid("give a context or replace, not both");
    this.context = context === undefined ? undefined : wire.toContext(context);
    const prefix = context === undefined && value !== undefined ? PLAIN_PREFIX : "";
    this.isDrawn = opId === undefined;
    this.opId = opId === undefined ? prefix + randomUUID().slice(prefix.length) : wire.toOpId(opId);
    this.isPlain = this.opId.startsWith(PLAIN_PREFIX);
    this.expiry = wire.expiryFields(expiry);
    this.replaces ||= value === undefined;
    this.firstSentAt =
      retryAgeMs === undefined
        ? sentAtOfOpId.get(this.opId)
        : now() - wire.inRange("retryAgeMs", retryAgeMs, 0, MAX_RETRY_AGE_MS);
  }

  get beforeWrite(): string {
    return this.value === undefined ? "delete" : this.replaces ? "replace" : "put";
  }

  /** Takes the answer of the read before it, and returns whether that had a context. */
  take({ context, error, degraded = false, partial = false }: wire.Body): boolean {
    if (error || typeof context !== "string") return false;
    [this.context, this.marks] = [
      wire.toContext(context),
      { isDegraded: degraded, isPartial: partial },
    ];
    return true;
  }

  receipt(body: wire.Body): Receipt {
    return Object.assign(receiptOf(body), this.marks.isDegraded ? this.marks : {});
  }

  /** Gives an error all that a repetition needs. */
  explain<E>(error: E): E {
    if (!(error instanceof OutcomeUnknown)) return error;
    [error.opId, error.context] = [this.opId, this.context];
    error.sentAt = this.firstSentAt ?? error.sentAt;
    if (this.isDrawn && error.sentAt !== undefined) sentAtOfOpId.set(this.opId, error.sentAt);
    if (sentAtOfOpId.size > MAX_REMEMBERED_WRITES) {
      sentAtOfOpId.delete(sentAtOfOpId.keys().next().value!);
    }
    return error;
  }
}

/** The node could make this read itself, but each retry would then replace newer values. */
export function readContext(call: Call, write: Write, query: string, atLeast: readonly string[]) {
  return send(call, {
    kind: "read",
    method: "GET",
    path: pathOf(call, write.key),
    query: `&before_write=${write.beforeWrite}${query}`,
    headers: atLeastHeader(atLeast),
    decode: ({ body }) => write.take(body) || undefined,
  });
}

type Payload = Pick<Request<Receipt>, "headers" | "body"> & { format?: string };

/** Only a body in JSON has room for a type, or for the long context of a CRDT. */
function payloadOf({ value, context = "" }: Write): Payload {
  if ((value === undefined || isPlain(value)) && context.length <= MAX_CONTEXT_IN_HEADER) {
    return { headers: { "Parley-Context": context || "none" }, body: value };
  }
  const fields = value === undefined ? {} : valueFields(value);
  return { body: JSON.stringify({ ...fields, context }), format: "json" };
}

export async function sendWrite(
  call: Call,
  write: Write,
  query: string,
  atLeast: readonly string[],
): Promise<Receipt> {
  const { opId, firstSentAt, expiry, isPlain: plain, isDrawn } = write;
  const { headers, body, format } = payloadOf(write);
  const parameters = { ...expiry, format, plain, marks_retries: marksRetries(call, isDrawn) };
  try {
    return await send(call, {
      kind: "write",
      method: write.value === undefined ? "DELETE" : "PUT",
      path: pathOf(call, write.key),
      query: query + wire.queryOf(parameters),
      headers: { ...headers, ...atLeastHeader(atLeast) },
      body,
      opId,
      needsMarks: true,
      firstSentAt,
      decode: ifWritten((receipt) => write.receipt(receipt)),
    });
  } catch (error) {
    throw write.explain(error);
  }
}
