/**
 * The client of Parley, a distributed key-value store. Begin with {@link Parley}.
 * @packageDocumentation
 */
export type { BatchItem, Change, GetManyOptions } from "./bulk-calls.js";
export type { Condition, FieldChanges, Pairs, Reported } from "./command-calls.js";
export type { Command } from "./commands.js";
export { newBatchId, sortable, Typed, type Codec } from "./data.js";
export { AccessDenied, BulkError, ConditionFailed, Conflict, InvalidArgument } from "./errors.js";
export { LockLost, NotWritten, OutcomeUnknown, Overloaded } from "./errors.js";
export { ParleyError, Unavailable } from "./errors.js";
export { DELETE, type DeleteOptions, type Merge, type PutOptions } from "./key-calls.js";
export type { KeyspaceInfo, KeyspaceSettings } from "./keyspace-admin.js";
export type { Page, PageOptions, RangeOptions, ScanOptions } from "./listing-calls.js";
export type { Lock, LockOptions } from "./lock.js";
export type * from "./options.js";
export { Parley, type Keyspace } from "./parley.js";
export { ErrorReply, Fields } from "./results.js";
export type { Applied, Content, Read, Receipt, Reply, Result, Row } from "./results.js";
export type { TextOrBytes, Value } from "./results.js";
export type { Session } from "./session.js";
export type { Watch, WatchEvent, WatchOptions } from "./watch.js";
