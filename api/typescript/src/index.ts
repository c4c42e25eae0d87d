/**
 * The client of Parley, a distributed key-value store. Begin with {@link Parley}.
 * @packageDocumentation
 */
export type { BatchItem, Change, GetManyOptions } from "./bulk-calls.js";
export type { Condition, FieldChanges, Pairs, Reported } from "./command-calls.js";
export type { Command } from "./commands.js";
export { newBatchId, sortable, Typed, type Codec } from "./data.js";
export { LockLost, NotWritten, OutcomeUnknown, Overloaded } from "./errors.js";
export { ParleyError, Unavailable } from "./errors.js";
export { AccessDenied, ConditionFailed, Conflict, InvalidArgument } from "./errors.js";
export { DELETE, type DeleteOptions, type Merge, type PutOptions } from "./key-calls.js";
export type { KeyspaceInfo, KeyspaceSettings } from "./keyspace-admin.js";
export type { Page, PageOptions, RangeOptions, ScanOptions } from "./listing-calls.js";
export { BulkError } from "./lists.js";
export type { Lock, LockOptions } from "./lock.js";
export type * from "./options.js";
export { Parley, type Keyspace } from "./parley.js";
export type { Level, Receipt, Result } from "./receipts.js";
export { ErrorReply, type Applied, type Read, type Reply, type Row } from "./results.js";
export type { Session } from "./session.js";
export {
  Fields,
  type Content,
  type Data,
  type Expiry,
  type TextOrBytes,
  type Value,
} from "./values.js";
export type { Watch, WatchEvent, WatchOptions } from "./watch.js";
