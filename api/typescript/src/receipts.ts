// Levels, and what an answer tells of the replicas.

/** How many replicas have to answer. */
export type Level =
  "any" | "one" | "quorum" | "all" | "serial" | "local_quorum" | "each_quorum" | number;

/** What reads and receipts have in common. */
export interface Result {
  /** It stands for what the call has seen or written. Pass it as `context` or `atLeast`. */
  context: string;
  /** The level that was met. */
  level: Level | null;
  /** The replicas that the level needs. */
  required: number;
  /** The call has fallen back to `orLevel`, or may have seen an older state than it asked for. */
  isDegraded: boolean;
  /** The state that was asked for may still turn up, so keep your earlier contexts too. */
  isPartial: boolean;
  /** The data centre that has answered, if the cluster has centres. */
  dc?: string;
  /** With the option `trace`: whom the node asked and when, as the HTTP API tells it. */
  trace?: readonly Record<string, string | number | null>[];
}

/** The result of a write. */
export interface Receipt extends Result {
  /** The version that was written, if the call made one. */
  version: string;
  /** The state of each replica when the node answered, such as "durable" or "hinted". */
  replicas: { node: string; address: string; state: string; hintHolder?: string; dc?: string }[];
  /** The nodes that keep hints of the write. */
  hintHolders: string[];
}
