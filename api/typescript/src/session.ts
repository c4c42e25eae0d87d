// The contexts that a session keeps, and its token. docs/use/session-tokens.md has the format.
import { createHash } from "node:crypto";
import { littleEndian } from "./data.js";
import type { Data } from "./values.js";
import { inRange, toWord } from "./wire.js";

const [MAX_KEYS, MAX_CONTEXTS_OF_KEY, MAX_CONTEXTS_IN_TOKEN] = [1024, 64, 16];
const [DEFAULT_TOKEN_SIZE, MAX_TOKEN_SIZE] = [2048, 16384];
const [TOKEN_FORMAT, ENVELOPE_FORMAT] = [1, 5];
const [ID_BYTES, CHECKSUM_BYTES, SEAL_BYTES] = [8, 4, 17];

const sha256 = (...parts: Data[]) =>
  parts.reduce((hash, part) => hash.update(part), createHash("sha256")).digest();

const textOf = (body: Buffer) =>
  Buffer.concat([body, sha256(body).subarray(0, CHECKSUM_BYTES)]).toString("base64url");

export const sessionId = (keyspace: string, key: Data): string =>
  sha256(keyspace, "\0", key).toString("hex", 0, ID_BYTES);

/** The context of a CRDT is wrapped with what only a delete needs. */
function innerContext(context: string): string {
  const bytes = Buffer.from(context, "base64url");
  if (bytes.length < 5 || bytes[0] !== ENVELOPE_FORMAT) return context;
  return bytes.toString("base64url", 5, 5 + bytes.readUInt32LE(1));
}

/** It is 0 unless the last writer wins. */
function stampOf(context: string): bigint {
  const bytes = Buffer.from(context, "base64url");
  const isStamped = [1, 2].includes(bytes[0]!) && [2, 3].includes(bytes[SEAL_BYTES]!);
  return isStamped && bytes.length >= SEAL_BYTES + 9 ? bytes.readBigUInt64LE(SEAL_BYTES + 1) : 0n;
}

/** Returns the context with the greatest stamp, if any has one. */
export const latestStamped = (contexts: readonly string[]): string[] =>
  contexts
    .filter(stampOf)
    .sort((a, b) => Number(stampOf(a) - stampOf(b)))
    .slice(-1);

/** Returns the id and context of each entry, or undefined for text that token() has not made. */
function parse(given: string): [string, string][] | undefined {
  if (typeof given !== "string" || given.length > 2 * MAX_TOKEN_SIZE) return undefined;
  const token = /[^ \t\r\n"](.*[^ \t\r\n"])?/s.exec(given)?.[0] ?? "";
  const body = Buffer.from(token, "base64url").subarray(0, -CHECKSUM_BYTES);
  if (token === "") return [];
  if (token.length > MAX_TOKEN_SIZE || body[0] !== TOKEN_FORMAT || textOf(body) !== token) return;
  const entries: [string, string][] = [];
  for (let end = 1; end < body.length;) {
    const [id, count = 0] = [body.toString("hex", end, end + ID_BYTES), body[end + ID_BYTES]];
    if (count < 1 || count > MAX_CONTEXTS_IN_TOKEN) return undefined;
    end += ID_BYTES + 1;
    for (let i = 0; i < count; i++) {
      const start = end + 2;
      end = start > body.length ? Infinity : start + body.readUInt16LE(end);
      if (end > body.length || end <= start + SEAL_BYTES || body[start] === ENVELOPE_FORMAT) return;
      entries.push([id, body.toString("base64url", start, end)]);
    }
  }
  return entries;
}

/**
 * Calls that get it as their option `session` never silently see an older state of a key than
 * earlier ones have written or read. If no replica is fresh enough, the result `isDegraded`. If one
 * is out of reach, they fail as `Unavailable`, unless `orLevel` allows a marked result. A session
 * holds 1,024 keys of any keyspaces, and concurrent calls may share it.
 */
export class Session {
  /** The token was malformed, or the cluster has refused one of its contexts, which was dropped. */
  hasBadToken: boolean;
  /** Some result of this session has been marked. */
  isDegraded = false;
  readonly #held = new Map<string, string[]>(); // The most recently used key is last.

  /** @internal */
  constructor(token?: string | null) {
    const entries = parse(token ?? "");
    this.hasBadToken = !entries;
    for (const [id, context] of entries ?? []) this.replace(id, [], context);
  }

  /**
   * Returns the session as text for a cookie, which every library of Parley can continue.
   * @param maxSize From 256 to 16,384 characters. The least recently used keys are left out.
   */
  token(maxSize: number = DEFAULT_TOKEN_SIZE): string {
    const entries = [...this.#fitting(maxSize).values()].reverse();
    return entries.length > 0 ? textOf(Buffer.concat([Buffer.of(TOKEN_FORMAT), ...entries])) : "";
  }

  /** Returns whether `token(maxSize)` has all that the session holds of the key. */
  tokenHolds(keyspace: string, key: Data, maxSize: number = DEFAULT_TOKEN_SIZE): boolean {
    const id = sessionId(keyspace, toWord(key));
    return this.#fitting(maxSize).has(id) || !this.#held.has(id);
  }

  /** @internal Returns the key's contexts, the oldest first. */
  of(id: string): readonly string[] {
    return this.#held.get(id) ?? [];
  }

  /** @internal Drops `used`, and adds `added` unless that is empty. */
  replace(id: string, used: readonly string[], added = ""): void {
    const context = innerContext(added);
    const [dropped, stamp] = [[context, ...used.map(innerContext)], stampOf(context)];
    const isOlder = (one: string) => stampOf(one) > 0 && stampOf(one) < stamp;
    const contexts = this.of(id).filter((one) => !dropped.includes(one) && !isOlder(one));
    if (context) contexts.push(context);
    this.#held.delete(id);
    if (contexts.length > 0) this.#held.set(id, contexts.slice(-MAX_CONTEXTS_OF_KEY));
    if (this.#held.size > MAX_KEYS) this.#held.delete(this.#held.keys().next().value!);
  }

  #fitting(maxSize: number): Map<string, Buffer> {
    let room = (inRange("maxSize", maxSize, 256, MAX_TOKEN_SIZE) * 3) / 4 - 1 - CHECKSUM_BYTES;
    const entries = new Map<string, Buffer>();
    for (const [id, texts] of [...this.#held].reverse()) {
      const contexts = texts.map((one) => Buffer.from(one, "base64url"));
      const size = contexts.reduce((sum, one) => sum + 2 + one.length, ID_BYTES + 1);
      if (contexts.length > MAX_CONTEXTS_IN_TOKEN || size > room) continue;
      const sized = contexts.flatMap((one) => [littleEndian(one.length, 2), one]);
      entries.set(id, Buffer.concat([Buffer.from(id, "hex"), Buffer.of(texts.length), ...sized]));
      room -= size;
    }
    return entries;
  }
}
