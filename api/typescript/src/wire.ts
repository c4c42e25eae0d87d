// The JSON of the HTTP API, as far as the library reads it, and the forms of its bytes.
import { isUtf8 } from "node:buffer";
import { invalid, refusal } from "./errors.js";
import type { Level, Result } from "./receipts.js";
import type { Content, Data, Expiry, TextOrBytes } from "./values.js";

const MAX_UNMEASURED_TEXT = 64;

export interface WireValue {
  type?: Content["type"];
  value?: unknown;
  value_base64?: unknown;
  siblings?: Record<string, string[]>;
  version: string;
  expires_at?: string;
  ttl_ms?: number;
}

export type WireReply =
  | (null | number | string | WireReply[])
  | ({ integer: string } | { base64: string } | { error: string })
  | ({ set: WireReply[] } | { map: [WireReply, WireReply][] });

type Numbers =
  "required" | "asked" | "answered" | "agreed" | "repaired" | "count" | "deleted" | "skipped";
type Flags = "degraded" | "partial" | "from_hint" | "found" | "changed" | "decided" | "will_finish";
type Texts = "outcome" | "context" | "version" | "key" | "key_base64" | "event" | "self";

export interface Body extends Partial<
  Record<Numbers | "first_sent", number> & Record<Flags, boolean> & Record<Texts, string>
> {
  error?: { code: string; message: string; retry_after_ms?: number };
  dc?: string | null;
  next?: string | null;
  level?: Level | null;
  trace?: Result["trace"];
  values?: WireValue[];
  replies?: WireReply[];
  replicas?: { node: string; address: string; state: string; hint_holder?: string; dc?: string }[];
  hint_holders?: string[];
  answers?: { status: number; body: Body }[];
  nodes?: { id: string; host: string; port: number }[];
  keyspaces?: object[];
  erased?: object[];
  keys?: Body[];
  rows?: Body[];
}

export const bytesOf = (text: string | undefined, base64: string | undefined): Buffer =>
  base64 === undefined ? Buffer.from(text ?? "") : Buffer.from(base64, "base64");

export const textOf = (bytes: Buffer): TextOrBytes => (isUtf8(bytes) ? bytes.toString() : bytes);

export const keyOf = (body: Body): TextOrBytes => body.key ?? bytesOf("", body.key_base64);

/** Bytes are copied, since every attempt has to send the same whatever the caller does. */
export function toWord(data: Data): TextOrBytes {
  if (data instanceof Uint8Array) return textOf(Buffer.from(data));
  if (typeof data !== "string") throw invalid(`expected a string or bytes, not ${typeof data}`);
  if (!data.isWellFormed()) throw invalid("a string with a lone surrogate has no UTF-8");
  return data;
}

export function toKey(data: Data): TextOrBytes {
  if (data?.length === 0) throw invalid("the key is empty");
  return toWord(data);
}

/** Returns a string by which equal keys are found in a Map. */
export const idOf = (key: TextOrBytes): string => Buffer.from(key).toString("latin1");

/** JSON takes six bytes for a control character, so a large value may fit only as base64. */
export const isSentAsText = (word: TextOrBytes): word is string =>
  typeof word === "string" &&
  (word.length < MAX_UNMEASURED_TEXT || JSON.stringify(word).length < word.length * 1.3);

export const base64Of = (word: TextOrBytes): string => Buffer.from(word).toString("base64");

export const field = (name: string, word: TextOrBytes): Record<string, string> =>
  isSentAsText(word) ? { [name]: word } : { [`${name}_base64`]: base64Of(word) };

export const percentEncoded = (word: TextOrBytes): string =>
  typeof word === "string" ? encodeURIComponent(word) : word.toString("hex").replace(/../g, "%$&");

export type Parameters = Record<string, TextOrBytes | number | boolean | undefined>;

/** Each parameter follows an "&". Those that are undefined or false are left out. */
export function queryOf(parameters: Parameters): string {
  let query = "";
  for (const name in parameters) {
    const one = parameters[name];
    if (one === undefined || one === false) continue;
    query += `&${name}=${percentEncoded(Buffer.isBuffer(one) ? one : String(one))}`;
  }
  return query;
}

export function inRange(name: string, value: number, min: number, max: number): number {
  if (typeof value === "number" && value >= min && value <= max) return value;
  throw invalid(`${name} must be a number from ${min} to ${max}, not ${value}`);
}

export function matching(name: string, text: string, form: RegExp, code = "invalid_argument") {
  if (typeof text === "string" && form.test(text)) return text;
  throw refusal(code, `'${String(text).slice(0, 80)}' is not ${name}`);
}

export const toKeyspace = (name: string) => matching("the name of a keyspace", name, /^[\w.-]+$/);
export const toContext = (text: string) => matching("a context", text, /^[\w-]*$/, "bad_context");
export const toOpId = (text: string) =>
  matching("a UUID", text, /^[0-9a-f]{8}(-[0-9a-f]{4}){4}[0-9a-f]{8}$/i).toLowerCase();

export function millisOf(expiry: number | Date): number {
  const millis = expiry instanceof Date ? expiry.getTime() : expiry;
  return Math.ceil(inRange("an expiry", millis, 1, Number.MAX_SAFE_INTEGER));
}

export function expiryFields(expiry: Expiry | undefined): { ttl?: string; expires_at?: string } {
  if (expiry === undefined || expiry === "never") return { ttl: expiry };
  const millis = millisOf(expiry);
  return expiry instanceof Date ? { expires_at: expiry.toISOString() } : { ttl: `${millis}ms` };
}
