// How the values of a program become bytes.
import { isUtf8 } from "node:buffer";
import { randomBytes } from "node:crypto";
import { invalid } from "./errors.js";
import type { Content, Data, Fields, TextOrBytes } from "./values.js";
import { field, toWord } from "./wire.js";

/** It turns values into bytes and back. Writes take an `In`, and reads give a `T`. */
export interface Codec<T, In = T> {
  /** It is called once, before anything is sent. What it throws ends the call. */
  encode(value: In): Data;
  /** It is called when the program asks a result for its `value` or `siblings`. */
  decode(bytes: Buffer): T;
}

/** Such a codec gets from `update` the stored values that the new one replaces. */
export interface UpdatingCodec<T, In = T> extends Codec<T, In> {
  encodeOver?(value: In, replaced: readonly Buffer[]): Data;
}

export const BYTES: Codec<Buffer, Data> = { encode: (value) => value, decode: (bytes) => bytes };
export const TEXT: Codec<string> = {
  encode: (value) => value,
  decode(bytes) {
    if (isUtf8(bytes)) return bytes.toString();
    throw invalid("the value is not UTF-8: read it as bytes");
  },
};

/** A value that is written with its type and past the codec, such as a copy of `read.values[0]`. */
export class Typed {
  /** @param content A counter, set or map sets the value, instead of adding to it. */
  constructor(readonly content: Content) {}
}

/** The value of a put, as it is sent. */
export type Encoded = TextOrBytes | Exclude<Content, { type: "string" }>;

export const isPlain = (value: Encoded): value is TextOrBytes =>
  typeof value === "string" || Buffer.isBuffer(value);

export function encode<In>(
  value: In | Typed,
  codec: UpdatingCodec<unknown, In>,
  over?: Buffer[],
): Encoded {
  if (!(value instanceof Typed)) {
    return toWord(over && codec.encodeOver ? codec.encodeOver(value, over) : codec.encode(value));
  }
  return value.content.type === "string" ? toWord(value.content.data) : value.content;
}

/** Returns each member alone, or each field with its values, sorted by their bytes. */
function entriesOf({ data }: { data: Set<TextOrBytes> | Fields }): Buffer[][] {
  const siblings = "siblings" in data ? data.siblings : undefined;
  const entries =
    data instanceof Map
      ? [...data].map(([name, one]) => [name, ...(siblings?.get(name) ?? [one])])
      : [...data].map((member) => [member]);
  const bytes = entries.map((words) => words.map((word) => Buffer.from(toWord(word))));
  return bytes.sort((a, b) => Buffer.compare(a[0]!, b[0]!));
}

/** Returns the fields of JSON for a value. */
export function valueFields(value: Encoded): object {
  if (isPlain(value)) return field("value", value);
  const { type, data } = value;
  if (type === "counter") return { type, value: String(data) };
  const entries = entriesOf(value).map((words) => words.map((one) => one.toString("base64")));
  const fields = entries.map(
    ([name = "", ...all]) => [name, all.length > 1 ? all : all[0]] as const,
  );
  return { type, value_base64: data instanceof Map ? Object.fromEntries(fields) : entries.flat() };
}

/** Returns the form that the command PUT takes: each string after its length. */
export function storedForm(value: Encoded): Data {
  if (isPlain(value)) return value;
  if (value.type === "counter") return String(value.data);
  const words = entriesOf(value).flatMap(([name, ...all]) =>
    all.length > 0 ? all.flatMap((one) => [name!, one]) : [name!],
  );
  return Buffer.concat(words.flatMap((word) => [littleEndian(word.length, 4), word]));
}

export function littleEndian(value: number, size: number): Buffer {
  const bytes = Buffer.alloc(size);
  bytes.writeUIntLE(value, 0, size);
  return bytes;
}

export function toInteger(value: number | bigint): bigint {
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return BigInt(value);
  throw invalid(`${value} is no exact integer: give a bigint or a string`);
}

/**
 * Returns text for a key, which sorts as the integers or times do, and as in the other libraries.
 * @throws InvalidArgument The number is no integer of 64 bits.
 */
export function sortable(value: number | bigint | Date): string {
  if (value instanceof Date) return value.toISOString();
  const number = toInteger(value);
  if (number < -(2n ** 63n) || number >= 2n ** 64n) throw invalid(`${value} has over 64 bits`);
  return (number < 0 ? "-" : "") + String(BigInt.asUintN(64, number)).padStart(20, "0");
}

/**
 * Returns an op-id under which a batch is written at most once, however late it is repeated.
 * @param nowMs The time that the id contains, which has to be close to the cluster's.
 */
export function newBatchId(nowMs: number = Date.now()): string {
  const bytes = randomBytes(16);
  bytes.writeUIntBE(Math.floor(nowMs), 0, 6);
  bytes.set([0x8b, 0xa7, (bytes.readUInt8(8) & 0x3f) | 0x80], 6);
  return bytes.toString("hex").replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}
