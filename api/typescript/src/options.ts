// The options of a client and of its calls. All durations are milliseconds.
import type { ConnectionOptions } from "node:tls";
import type { ParleyError } from "./errors.js";
import type { Level } from "./receipts.js";
import type { Session } from "./session.js";
import type { Data, Expiry } from "./values.js";

/** The options of a client. It and all calls refuse options that they do not have. */
export interface ClientOptions {
  /**
   * `HOST` or `HOST:PORT` of HTTP ports, as a list or with commas. One that answers is enough.
   * Without it, the client takes the hosts in `PARLEY_ENDPOINTS`, or 127.0.0.1, and also reads
   * `PARLEY_DC`, `PARLEY_PASSWORD_FILE`, `PARLEY_PASSWORD` and `PARLEY_CA_FILE`.
   */
  endpoints?: string | readonly string[];
  /** The keyspace of the client's own calls, by default "default". */
  keyspace?: string;
  /** The timeout of calls that name none, by default 2,000. */
  timeoutMs?: number;
  /** The level of reads that name none, by default that of the keyspace. */
  readLevel?: Level;
  /** The level of writes that name none, by default that of the keyspace. */
  writeLevel?: Level;
  /**
   * What `parley user add` has printed. With it, the client speaks TLS 1.3 and logs in. A function
   * is called for each request, so it should keep what it has fetched.
   */
  password?: string | (() => string | Promise<string>);
  /** A file with the root certificate to trust, in place of the roots of Node.js. */
  caFile?: string;
  /** A name that the nodes' own certificates list, if they list no address and no endpoint. */
  serverName?: string;
  /**
   * It is called for each new connection, and returns options of `tls.connect`. Its `ca` and
   * `servername` take the place of `caFile` and `serverName`.
   */
  tls?: () => ConnectionOptions;
  /** The data centre to which the client keeps, by default that of the first endpoint. */
  dc?: string;
  /** With false, the client asks only its endpoints, in their order. Use that behind a proxy. */
  discover?: boolean;
  /** The calls that may run or wait, by default 4,096. Further ones fail as `Overloaded`. */
  maxInFlight?: number;
  /** The requests under way at each node, by default 64. Watches and probes do not count. */
  maxConnections?: number;
  /** It is called when a call or a page has ended. What it throws becomes a process warning. */
  observer?: (report: CallReport) => unknown;
}

/** What the observer learns of a call. It runs in the caller's asynchronous context. */
export interface CallReport {
  /** The name that all libraries give the call, such as "put_if". */
  call: string;
  /** The keyspace that the call was made on. */
  keyspace: string;
  /** The key, which is empty if the call has several. */
  key: Data;
  /** When the call began, in milliseconds since 1970. */
  startMs: number;
  /** How long it took. */
  durationMs: number;
  /** A read that has failed is "not_written". */
  outcome: "ok" | ParleyError["outcome"];
  /** Why it has failed. */
  error?: unknown;
  /** Its last 256 requests, with `HOST:PORT`, and the HTTP status or 0 without an answer. */
  attempts: { node: string; durationMs: number; status: number }[];
}

/** The options of every call. */
export interface CallOptions {
  /** The time for the whole call with all its attempts, or for each page of a listing. */
  timeoutMs?: number;
  /** It ends the call with the code `cancelled`, as `OutcomeUnknown` if a write was sent. */
  signal?: AbortSignal;
}

/** The options of reads and writes. */
export interface RequestOptions extends CallOptions {
  /** The level, in place of the client's. */
  level?: Level;
  /** The request gives way to others, as a bulk job should. */
  background?: boolean;
}

/** The options of calls that a session can make. */
export interface KeyOptions extends RequestOptions {
  /** The call never silently sees an older state than this session has written or read. */
  session?: Session;
  /** Without a session: up to four contexts of the key, than which the state may be no older. */
  atLeast?: string | readonly string[];
  /** A lower level that will do for a read. In a session, any level allows a marked result. */
  orLevel?: Level;
  /** The result has a `trace` of the replicas. Updates of CRDTs refuse this. */
  trace?: boolean;
}

/** What a put or delete replaces, and how it is repeated after `OutcomeUnknown`. */
export interface Replacement {
  /** The write replaces what the read with this context saw, which is nothing for "". */
  context?: string;
  /** A UUID under which the write applies once. It needs a `context`. */
  opId?: string;
  /** It marks a repetition with the time since the first call, as `OutcomeUnknown` tells it. */
  retryAgeMs?: number;
}

/** The expiry of a write. */
export interface Expiring {
  /** Without it, a new value gets the keyspace's default, and does not keep the old expiry. */
  expiry?: Expiry;
}

/** How puts and deletes are carried out. */
export interface WriteMode {
  /** A put without a context replaces siblings too, instead of failing with `Conflict`. */
  replace?: boolean;
  /** With "memory", the write does not wait for the disks. */
  durability?: "fsync" | "memory";
}

/** What lets you repeat a condition, counter or other command after `OutcomeUnknown`. */
export interface OnceOptions extends RequestOptions, Pick<KeyOptions, "trace"> {
  /** A UUID of your own, the same from the first call on. Nodes remember it for ten minutes. */
  opId?: string;
  /** For a busy key: the time of the first call under `opId`, in milliseconds since 1970. */
  firstSentMs?: number;
}
