// The forms of keys and values.

/** Keys, values and other words are any bytes. A string stands for its UTF-8. */
export type Data = string | Uint8Array;
/** The milliseconds after which a value expires, the time, or "never" despite a default TTL. */
export type Expiry = number | Date | "never";

/** A key, member or other word from a node: a string if it is UTF-8, and otherwise its bytes. */
export type TextOrBytes = string | Buffer;

/** The fields of a hash or map. */
export class Fields extends Map<TextOrBytes, TextOrBytes> {
  /** All values of each field of a map that has concurrent ones. The first is the one shown. */
  readonly siblings = new Map<TextOrBytes, TextOrBytes[]>();
}

/** A value with its type. The types "counter", "crdt-set" and "crdt-map" merge by themselves. */
export type Content =
  | { type: "string"; data: Buffer }
  | { type: "counter"; data: bigint }
  | { type: "set" | "crdt-set"; data: Set<TextOrBytes> }
  | { type: "hash" | "crdt-map"; data: Fields };

/** A stored value with its version. If it expires, it also has the time and what is left of it. */
export type Value = Content & { version: string; expiresAt?: Date; ttlMs?: number };
