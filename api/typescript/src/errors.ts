// The errors. Each says whether anything was written.
import { now } from "./clock.js";
import type { Receipt } from "./receipts.js";
import type { Value } from "./values.js";

/** The base of all errors of the library. Its message ends with `(CODE, written=no|maybe)`. */
export class ParleyError extends Error {
  /** How long the node asks you to wait before the next call, or 0. */
  retryAfterMs = 0;
  /** What a node knew of the replicas, if one has answered the write. */
  declare receipt?: Receipt;

  constructor(
    /** Whether this call has written nothing and never will, or may have written. */
    readonly outcome: "not_written" | "unknown",
    /** The cause: a node's code such as `too_large`, or `cancelled`, `closed` or `unreachable`. */
    readonly code: string,
    /** The cause in words. */
    readonly reason: string,
    options?: ErrorOptions,
  ) {
    super(`${reason} (${code}, written=${outcome === "unknown" ? "maybe" : "no"})`, options);
    this.name = new.target.name;
  }
}

/** The write was sent, but not confirmed. It may be there already, or appear later. */
export class OutcomeUnknown extends ParleyError {
  /** The id under which a put, delete or batch can be repeated, or your own id of a command. */
  declare opId?: string;
  /** The context with which a put or delete has to be repeated. */
  declare context?: string;
  /** The batch is logged, so the cluster will write all of it. */
  declare willFinish?: boolean;
  /** The rows of a range whose deletion was acknowledged. */
  declare deleted?: number;
  /** @internal */
  declare sentAt?: number;

  constructor(code: string, reason: string, options?: ErrorOptions) {
    super("unknown", code, reason, options);
  }

  /** The time since the write was first sent. Read it anew for each repetition. */
  get retryAgeMs(): number | undefined {
    return this.sentAt === undefined ? undefined : now() - this.sentAt;
  }
}

/** This call has written nothing, and never will. A read that fails gives it too. */
export class NotWritten extends ParleyError {
  constructor(code: string, reason: string, options?: ErrorOptions) {
    super("not_written", code, reason, options);
  }
}

/** No node answers, or too few replicas can serve. Try later, or at a lower level. */
export class Unavailable extends NotWritten {}
/** A queue or limit of the client or of a node is full. Wait for `retryAfterMs`. */
export class Overloaded extends Unavailable {}
/** The request is malformed or too large, or does not suit the key's value. */
export class InvalidArgument extends NotWritten {}
/** The login is missing or wrong, or its user lacks the right. */
export class AccessDenied extends NotWritten {}
/** The key has siblings. Merge them with `update`, or put with `replace`. */
export class Conflict extends NotWritten {}

/** The key is not as the condition demands, or the lock is not yours. */
export class ConditionFailed extends NotWritten {
  /** What the key holds. */
  values: readonly Value[] = [];
}

/** The lease ended before the work did, so somebody else may have held the lock. */
export class LockLost extends ParleyError {}

/** A minifier renames classes, but not the keys of an object. */
export function keepNames(classes: Record<string, object>): void {
  for (const [value, one] of Object.entries(classes)) Object.defineProperty(one, "name", { value });
}

keepNames({ ParleyError, OutcomeUnknown, NotWritten, Unavailable, Overloaded, InvalidArgument });
keepNames({ AccessDenied, Conflict, ConditionFailed, LockLost });

const KINDS: [typeof NotWritten, RegExp][] = [
  [InvalidArgument, /^(invalid_argument|bad_context|too_large)$/],
  [Unavailable, /^(unavailable|unreachable|expired|not_ready|clock_skew|wrong_node|wrong_ring)$/],
  [Unavailable, /^(damaged|disk_full|stale_copy)$/],
  [Overloaded, /^overloaded$/],
  [AccessDenied, /^(unauthenticated|permission_denied)$/],
  [Conflict, /^(conflict|sibling_cap)$/],
  [ConditionFailed, /^condition_failed$/],
];

export function refusal(code: string, reason: string, options?: ErrorOptions): NotWritten {
  const Kind = KINDS.find(([, codes]) => codes.test(code))?.[0] ?? NotWritten;
  return new Kind(code, reason, options);
}

export const invalid = (reason: string): NotWritten => refusal("invalid_argument", reason);

/** Turns a rejection into a result, unless it is no error of the library. */
export function asResult(error: unknown): ParleyError {
  if (error instanceof ParleyError) return error;
  throw error;
}
