// JSON that keeps the digits of what a program has not changed, and refuses what it cannot hold.
import { TEXT, type UpdatingCodec } from "./data.js";
import { invalid } from "./errors.js";
import { isRecord } from "./option-names.js";

type Holder = Record<string, unknown>;

// TypeScript does not declare these parts of JSON yet.
const json = JSON as unknown as {
  rawJSON: (text: string) => object;
  parse: (text: string, reviver: typeof revive) => unknown;
};

/** It finds all numbers, and also some words within strings. */
const NUMBERS = /(?<![^\s:,[])-?\d[\d.eE+-]*/g;

/** For an object or list that was read, it has the text of each number, such as "12.50". */
const spellings = new WeakMap<object, Map<string, string>>();

const isLargeInteger = (text: string) => /^-?\d{16,}$/.test(text) && !Number.isSafeInteger(+text);
const isUsual = (text: string) => String(+text) === text && !isLargeInteger(text);
const digitsOf = (text: string) => /[1-9](\d*[1-9])?/.exec(text.replace(/e.*|\./gi, ""))?.[0];

/** The numbers of a list may move, so they are also found by their values. */
const placesOf = (holder: object, key: string, value: number | bigint) =>
  Array.isArray(holder) ? [key, `=${value}`] : [key];

function revive(this: Holder, key: string, value: unknown, { source }: { source: string }) {
  if (typeof value !== "number") return value;
  const exact = isLargeInteger(source) ? BigInt(source) : value;
  if (digitsOf(source) !== digitsOf(String(exact))) {
    return Object.assign(new Number(value), { toJSON: () => json.rawJSON(source) });
  }
  const texts = spellings.get(this) ?? new Map<string, string>();
  for (const place of placesOf(this, key, exact)) texts.set(place, source);
  spellings.set(this, texts);
  return exact;
}

/** A reviver takes several times as long, so only text that needs it gets one. */
const parse = (text: string): unknown =>
  (text.match(NUMBERS) ?? []).every(isUsual) ? JSON.parse(text) : json.parse(text, revive);

/** Returns the text that one of the holders had for this number at its place. */
function spellingOf(value: number | bigint, key: string, holders: Holder[]): string | undefined {
  for (const holder of holders) {
    const texts = spellings.get(holder);
    for (const place of texts ? placesOf(holder, key, value) : []) {
      const text = texts?.get(place);
      if (text && (text === String(value) || Object.is(+text, value))) return text;
    }
  }
  return undefined;
}

/** Whether JSON.stringify would write null or {} in its place. */
function isLost(holder: Holder, key: string, value: unknown): boolean {
  if (value === null) return holder[key] instanceof Date;
  if (typeof value === "number") return !Number.isFinite(value);
  if (typeof value === "object") return !Array.isArray(value) && !isRecord(value);
  return Array.isArray(holder) && ["undefined", "function", "symbol"].includes(typeof value);
}

/** A copy of an object has no spellings, so it takes those at its place in the replaced values. */
function stringify(value: unknown, replaced: readonly Buffer[] = []): string {
  const root = [value];
  const originals = new Map<unknown, Holder[]>();
  originals.set(root, replaced.map((bytes) => parse(`[${String(bytes)}]`)) as Holder[]);
  const text = JSON.stringify(root, function (this: Holder, key, one: unknown) {
    if (isLost(this, key, one)) {
      const what = typeof one === "number" ? one : Object.prototype.toString.call(this[key]);
      throw invalid(`JSON cannot hold ${what} at '${key}': convert it, or use your own codec`);
    }
    const [before, own] = [originals.get(this) ?? [], this[key]];
    if (typeof own === "number" || typeof own === "bigint") {
      const text = spellingOf(own, key, [this, ...before]);
      if (text) return json.rawJSON(text);
    }
    if (typeof one === "bigint") return json.rawJSON(String(one));
    if (typeof one === "object" && before.length > 0) {
      originals.set(one, before.map((holder) => holder[key]).filter(Boolean) as Holder[]);
    }
    return one;
  });
  return text.slice(1, -1);
}

export const jsonCodec = <T>(check: (parsed: unknown) => T): UpdatingCodec<T> => ({
  encode: stringify,
  encodeOver: stringify,
  decode: (bytes) => check(parse(TEXT.decode(bytes))),
});
