// The options that the client, each call and each item take. All others are refused.
import { invalid } from "./errors.js";

const CALL = ["timeoutMs", "signal"];
const REQUEST = [...CALL, "level", "background"];
const KEY = [...REQUEST, "session", "atLeast", "orLevel", "trace"];
const ONCE = [...KEY, "opId", "firstSentMs"];
const PAGE = [...REQUEST, "pageSize", "wants", "cursor"];
const RANGE = [...PAGE, "start", "stop", "reverse"];
const REPLACEMENT = ["context", "opId", "retryAgeMs"];
const CHANGE = ["key", "value", "expiry", "delete"];
const LEVELS = ["readLevel", "writeLevel"];
const LOGIN = ["password", "caFile", "serverName", "tls"];
const LIMITS = ["timeoutMs", "maxInFlight", "maxConnections"];
const SETTINGS = ["rf", "homes", "conflicts", "separator", "ttlMs", "feedBytes", ...LEVELS];

const NAMES = {
  "a client": ["endpoints", "keyspace", "dc", "discover", "observer", LEVELS, LOGIN, LIMITS].flat(),
  get: KEY,
  put: [...KEY, ...REPLACEMENT, "expiry", "replace", "durability"],
  delete: [...KEY, ...REPLACEMENT, "durability"],
  update: [...KEY, "expiry"],
  expire: KEY,
  get_many: [...REQUEST, "session", "atLeast", "orLevel"],
  put_many: [...REQUEST, "replace", "durability"],
  "an item of put_many": [...CHANGE, ...REPLACEMENT],
  batch: [...REQUEST, "opId"],
  "an item of a batch": [...CHANGE, "keyspace", "touch"],
  apply: ONCE,
  query: KEY,
  put_if: [...ONCE, "absent", "version", "fence", "expiry"],
  delete_if: [...ONCE, "version", "fence"],
  increment: [...ONCE, "expiry"],
  ids: ONCE,
  add: KEY,
  total: KEY,
  add_members: KEY,
  remove_members: KEY,
  members: KEY,
  set_fields: KEY,
  add_to_field: KEY,
  remove_fields: KEY,
  change_fields: KEY,
  "a change of fields": ["remove", "set", "add"],
  fields: KEY,
  scan: [...PAGE, "pattern"],
  scan_page: [...PAGE, "pattern"],
  range: [...RANGE, "limit"],
  range_page: RANGE,
  delete_range: [...REQUEST, "pageSize", "start", "stop", "durability"],
  lock: [...CALL, "ttlMs", "waitMs", "holder", "autoRenew"],
  renew: CALL,
  release: CALL,
  watch: [...CALL, "position"],
  create_keyspace: [...CALL, ...SETTINGS],
  keyspaces: CALL,
  drop_keyspace: CALL,
};

/** No later step would notice another type in these, and the text "false" would count as true. */
const TYPES: Record<string, string> = {
  absent: "boolean",
  autoRenew: "boolean",
  background: "boolean",
  discover: "boolean",
  replace: "boolean",
  reverse: "boolean",
  touch: "boolean",
  observer: "function",
  tls: "function",
  session: "object",
  signal: "object",
};

export type Subject = keyof typeof NAMES;

/** It is false for a list, a Date, a Map, a Promise and the like. */
export const isRecord = (value: unknown): value is Record<string, unknown> =>
  Object.prototype.toString.call(value) === "[object Object]";

/** An option that is undefined counts as absent. */
export function checkOptions<T>(subject: Subject, options: T): T {
  const names = NAMES[subject];
  const refuse = (what: string) => {
    const spelled = subject.replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
    return invalid(`${spelled} ${what}; its options are ${names.join(", ")}`);
  };
  if (!isRecord(options)) throw refuse("takes its options as an object");
  for (const name in options) {
    const [value, type] = [options[name], TYPES[name]];
    if (value !== undefined && !names.includes(name)) throw refuse(`has no option '${name}'`);
    if (value && type && typeof value !== type) throw invalid(`${name} must be of type ${type}`);
  }
  return options;
}
