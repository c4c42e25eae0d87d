// What calls return, and how it is made of the JSON of an answer.
import type { Codec } from "./data.js";
import { invalid, refusal } from "./errors.js";
import type { Receipt, Result } from "./receipts.js";
import { Fields, type Content, type TextOrBytes, type Value } from "./values.js";
import { bytesOf, textOf, type Body, type WireReply, type WireValue } from "./wire.js";

/** What a key holds. Its getters decode on each use, so they throw what the codec throws. */
export class Row<T> {
  readonly #codec: Codec<T, never>;
  /** The values as they are stored: none for an absent key, and several for siblings. */
  readonly values: readonly Value[];
  /** A write with it replaces exactly these values. Scans and listings of keys have "". */
  context: string;

  /** @internal */
  constructor(
    /** The key. */
    readonly key: TextOrBytes,
    body: Body,
    codec: Codec<T, never>,
  ) {
    this.#codec = codec;
    this.values = valuesOf(body);
    this.context = body.context ?? "";
  }

  /** All values, decoded. It throws `InvalidArgument` for a hash, set or CRDT: see `values`. */
  get siblings(): T[] {
    return this.values.map((one) => {
      if (one.type === "string") return this.#codec.decode(one.data);
      throw invalid(`the key holds a ${one.type}: read its values, and change it by commands`);
    });
  }

  /** The one value, or undefined for an absent key. It throws `Conflict` for siblings. */
  get value(): T | undefined {
    if (this.values.length <= 1) return this.siblings[0];
    throw refusal("conflict", `the key has ${this.values.length} siblings: merge them with update`);
  }

  /** The version for `putIf` and `deleteIf`, which covers all values. An absent key has none. */
  get version(): string | undefined {
    return this.values.map((one) => one.version).join(",") || undefined;
  }
}

/** The result of a read. */
export interface Read<T> extends Row<T>, Result {
  /** The key has a value. */
  found: boolean;
  /** How many replicas were asked, have answered, had the newest state, and were repaired. */
  replicas: { asked: number; answered: number; agreed: number; repaired: number };
  /** The value comes from a hint, which only the level "any" shows. */
  fromHint: boolean;
}

/** The reply of a command that has failed. The other commands of its list were carried out. */
export class ErrorReply {
  /** @param message The text, which begins with a word such as `ERR` or `WRONGTYPE`. */
  constructor(readonly message: string) {}
}

/** The reply of a command. Every integer is a bigint. */
export type Reply =
  null | bigint | TextOrBytes | ErrorReply | Reply[] | Set<Reply> | Map<Reply, Reply>;

/** The result of commands. */
export interface Applied extends Receipt {
  /** One reply for each command. */
  replies: Reply[];
  /** The commands have changed the key. */
  hasChanged: boolean;
}

export function replyOf(json: WireReply): Reply {
  if (json === null || typeof json === "string") return json;
  if (typeof json === "number") return BigInt(json);
  if (Array.isArray(json)) return json.map(replyOf);
  if ("integer" in json) return BigInt(json.integer);
  if ("base64" in json) return Buffer.from(json.base64, "base64");
  if ("set" in json) return new Set(json.set.map(replyOf));
  if ("map" in json) return new Map(json.map.map(([name, one]) => [replyOf(name), replyOf(one)]));
  return new ErrorReply(json.error);
}

function contentOf(json: WireValue): Content {
  const { type = "string", value_base64: coded } = json;
  const value = coded ?? json.value;
  const word = (text: string) => (coded ? textOf(Buffer.from(text, "base64")) : text);
  if (type === "string") return { type, data: bytesOf(json.value as string, coded as string) };
  if (type === "counter") return { type, data: BigInt(value as string) };
  if (type === "set" || type === "crdt-set") {
    return { type, data: new Set((value as string[]).map(word)) };
  }
  const data = new Fields();
  const siblings = new Map(Object.entries(json.siblings ?? {}));
  for (const [text, one] of Object.entries(value as Record<string, string>)) {
    const [field, all] = [word(text), siblings.get(text)];
    data.set(field, word(one));
    if (all) data.siblings.set(field, all.map(word));
  }
  return { type, data };
}

export function valuesOf(body: Body): Value[] {
  return (body.values ?? []).map((json) => {
    const value = contentOf(json) as Value;
    value.version = json.version;
    if (!json.expires_at) return value;
    return { ...value, expiresAt: new Date(json.expires_at), ttlMs: json.ttl_ms };
  });
}

/** Adds the fields of `Result`. This is quicker than a spread, which shows in the CPU of a get. */
export function withResult<R extends object>(fields: R, body: Body): R & Result {
  const result = fields as R & Result;
  result.context = body.context ?? "";
  result.level = body.level ?? null;
  result.required = body.required ?? 0;
  result.isDegraded = body.degraded === true;
  result.isPartial = body.partial === true;
  if (body.dc) result.dc = body.dc;
  if (body.trace) result.trace = body.trace;
  return result;
}

export function readOf<T>(key: TextOrBytes, body: Body, codec: Codec<T, never>): Read<T> {
  const read = withResult(new Row(key, body, codec), body) as Read<T>;
  const { asked = 0, answered = 0, agreed = 0, repaired = 0 } = body;
  read.found = read.values.length > 0;
  read.replicas = { asked, answered, agreed, repaired };
  read.fromHint = body.from_hint === true;
  return read;
}

export function receiptOf(body: Body): Receipt {
  const replicas = (body.replicas ?? []).map(({ hint_holder: hintHolder, ...replica }) =>
    hintHolder ? { ...replica, hintHolder } : replica,
  );
  const hintHolders = body.hint_holders ?? [];
  return withResult({ version: body.version ?? "", replicas, hintHolders }, body);
}
