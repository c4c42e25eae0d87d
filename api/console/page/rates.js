// Rates and latencies, from the differences between answers.

const WINDOW_MS = 10000;
const NODE_WINDOW_MS = 4000;
const MIN_GAP_MS = 50;
export const HISTORY = 60;

export class Rates {
  history = []; // requests a second
  #samples = [];

  add(cluster, at) {
    const { generation, work } = cluster;
    const total = work.reduce((sum, row) => sum + row.ok + row.refused + row.unknown, 0);
    // The totals begin anew after a restart, and when another node of the machine answers.
    const isComparable = (one) => one.generation === generation && one.total <= total;
    if (!this.#samples.every(isComparable)) this.#samples = [];
    const last = this.#samples.at(-1);
    if (last && at - last.at < MIN_GAP_MS) return;
    if (last) this.history.push(((total - last.total) * 1000) / (at - last.at));
    this.history = this.history.slice(-HISTORY);
    const answering = cluster.members.filter((node) => node.answers);
    const requests = new Map(answering.map((node) => [node.node, node.requests]));
    this.#samples = this.#samples.filter((one) => at - one.at <= WINDOW_MS);
    this.#samples.push({ at, generation, work, total, requests });
  }

  #window(ms) {
    const last = this.#samples.at(-1);
    const first = this.#samples.find((one) => last.at - one.at <= ms);
    return { first, last, seconds: (last.at - first.at) / 1000 };
  }

  // One row for each operation and level that had requests.
  get byLevel() {
    const { first, last, seconds } = this.#window(WINDOW_MS);
    const rows = last.work.map((row) => {
      const before = first.work.find((one) => one.op === row.op && one.level === row.level);
      const gain = (name) => row[name] - (before?.[name] ?? 0);
      const failed = gain("refused") + gain("unknown");
      const buckets = (row.buckets ?? []).map((n, i) => n - (before?.buckets?.[i] ?? 0));
      return {
        op: row.op,
        level: row.level,
        rate: (gain("ok") + failed) / seconds,
        failed,
        buckets,
      };
    });
    return rows.filter((row) => row.rate > 0);
  }

  of(machine) {
    const { first, last, seconds } = this.#window(NODE_WINDOW_MS);
    const gainOf = ({ node }) =>
      Math.max(0, last.requests.get(node) - first.requests.get(node)) || 0;
    const nodes = machine.seats.length ? machine.seats : [machine];
    return nodes.reduce((sum, node) => sum + gainOf(node), 0) / seconds || 0;
  }
}

// In milliseconds, or -1 if the buckets are empty. The bounds are in seconds.
export function quantile(buckets, bounds, share) {
  let rank = share * buckets.reduce((sum, n) => sum + n, 0);
  for (const [i, count] of buckets.entries()) {
    if (count > 0 && rank <= count) {
      const low = bounds[i - 1] ?? 0;
      return 1000 * (low + (((bounds[i] ?? low) - low) * rank) / count);
    }
    rank -= count;
  }
  return -1;
}
