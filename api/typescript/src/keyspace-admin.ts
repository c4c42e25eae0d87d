// The settings of keyspaces, and their JSON.
import type { Level } from "./receipts.js";

/** The settings of a new keyspace, which are the flags of `parley keyspace create`. */
export interface KeyspaceSettings {
  /** The number of replicas of each key, or a number for each data centre. */
  rf?: number | Readonly<Record<string, number>>;
  /** The data centres that decide about serial keys. */
  homes?: readonly string[];
  /** Concurrent writes are kept as "siblings", or the last writer wins with "lww". */
  conflicts?: "siblings" | "lww";
  /** Keys that are equal up to it form a sorted partition. */
  separator?: string;
  /** The expiry of puts that name none. */
  ttlMs?: number;
  /** The size of the change feed, from which watches read. */
  feedBytes?: number;
  /** The level of reads that name none. */
  readLevel?: Level;
  /** The level of writes that name none. */
  writeLevel?: Level;
}

/** A keyspace as a node knows it. Settings that it does not have are left out. */
export interface KeyspaceInfo extends KeyspaceSettings {
  /** Its name. */
  name: string;
  /** It differs from that of every earlier keyspace with this name. */
  id: string;
}

const FIELDS = Object.entries({
  name: "keyspace",
  id: "id",
  homes: "homes",
  conflicts: "conflict_rule",
  separator: "separator",
  ttlMs: "ttl_ms",
  feedBytes: "feed_bytes",
  readLevel: "read",
  writeLevel: "write",
});

export function settingsJson(settings: KeyspaceSettings): string {
  const given = settings as Record<string, unknown>;
  const fields = FIELDS.slice(2).map(([name, field]) => [field, given[name]] as const);
  const rf = typeof settings.rf === "object" ? "factors" : "replication_factor";
  return JSON.stringify({ ...Object.fromEntries(fields), [rf]: settings.rf });
}

export function infoOf(json: object): KeyspaceInfo {
  const given = json as Record<string, unknown>;
  const fields = FIELDS.map(([name, field]) => [name, given[field]] as const);
  const rf = given.factors ?? given.replication_factor;
  return { ...Object.fromEntries(fields.filter(([, one]) => one != null)), rf } as KeyspaceInfo;
}
