// The calls for scans and ranges.
import { send } from "./attempts.js";
import { CommandCalls } from "./command-calls.js";
import type { Codec } from "./data.js";
import { asResult, invalid, OutcomeUnknown, ParleyError } from "./errors.js";
import { ifWritten, type Request } from "./messages.js";
import { checkOptions, type Subject } from "./option-names.js";
import type { RequestOptions, WriteMode } from "./options.js";
import type { Level } from "./receipts.js";
import { commonQuery, readQuery } from "./requests.js";
import { Row } from "./results.js";
import type { Data } from "./values.js";
import { inRange, keyOf, matching, queryOf, toWord, type Body, type Parameters } from "./wire.js";

/** The options of all listings. */
export interface PageOptions extends RequestOptions {
  /** The most rows of one request, from 1 to 10,000, and by default 1,000. */
  pageSize?: number;
  /** With "keys" the rows have no values, and with "count" a page has only their number. */
  wants?: "values" | "keys" | "count";
  /** The `cursor` of the page before, with the same other options. */
  cursor?: string;
}

/** The options of a scan. */
export interface ScanOptions extends PageOptions {
  /** Only keys that match it are listed, with `*`, `?` and `[...]` as in Redis. */
  pattern?: Data;
}

/** The options of a range, whose bounds are whole keys and hold in either direction. */
export interface RangeOptions extends PageOptions {
  /** The lowest key, which is included. */
  start?: Data;
  /** The key above the range, which is excluded. */
  stop?: Data;
  /** The highest key comes first. */
  reverse?: boolean;
}

/** One page of a listing. It may be short or empty, and still not be the last. */
export interface Page<T> {
  /** The rows, unless only their number is wanted. */
  rows: Row<T>[];
  /** The number of rows. */
  count: number;
  /** Any node serves the next page for it. The last page has none. */
  cursor: string | undefined;
  /** The level at which it was read. */
  level: Level | null;
  /** The deleted and expired rows that a range has passed over. A scan has 0. */
  skipped: number;
  /** Fewer replicas have listed the rows than the call would usually ask. */
  isDegraded: boolean;
}

const limitOf = ({ pageSize = 1000 }: PageOptions) => inRange("pageSize", pageSize, 1, 10_000);

const wantsOf = ({ wants = "values" }: PageOptions) =>
  matching("values, keys or count", wants, /^(values|keys|count)$/);

function rangeOf(prefix: Data, { start, stop, reverse }: RangeOptions): Parameters {
  if (stop?.length === 0) throw invalid("stop is empty: give a key, or leave it out");
  const [from, to] = [start, stop].map((key) => (key === undefined ? key : toWord(key)));
  return { prefix: toWord(prefix), from: from || undefined, to, reverse };
}

function pageOf<T>(body: Body, codec: Codec<T, never>): Page<T> | undefined {
  if (body.count === undefined) return undefined;
  return {
    rows: (body.rows ?? body.keys ?? []).map((row) => new Row(keyOf(row), row, codec)),
    count: body.count,
    cursor: body.next ?? undefined,
    level: body.level ?? null,
    skipped: body.skipped ?? 0,
    isDegraded: body.degraded === true,
  };
}

/** The calls of a `Keyspace` for scans and ranges. Each page has the timeout. */
export class ListingCalls<T, In> extends CommandCalls<T, In> {
  /**
   * Yields the keys that begin with `prefix`, in no useful order. A key that is there all the time
   * comes exactly once, though the level "one" may miss it.
   * @throws Unavailable A page could not be read, which ends the loop. `scanPage` can resume.
   */
  async *scan(prefix: Data = "", options: ScanOptions = {}): AsyncGenerator<Row<T>, void> {
    let { cursor } = checkOptions("scan", options);
    do {
      const page = await this.scanPage(prefix, { ...options, cursor });
      yield* page.rows;
      cursor = page.cursor;
    } while (cursor);
  }

  /** Returns one page of a scan. After a failure, its cursor stays valid. */
  scanPage(prefix: Data = "", options: ScanOptions = {}): Promise<Page<T>> {
    return this.#page("scan_page", "", options, () => {
      const [{ cursor, pattern }, values] = [options, wantsOf(options) === "values"];
      const [match, from] = [pattern && toWord(pattern), cursor || undefined];
      return { prefix: toWord(prefix), match, from, values, with_versions: values };
    });
  }

  /**
   * Yields up to `limit` rows of one partition, in the order of their keys. The prefix includes the
   * keyspace's separator, as in "ann/".
   * @throws Unavailable A page could not be read, which ends the loop. `rangePage` can resume.
   */
  async *range(
    prefix: Data,
    options: RangeOptions & { limit?: number } = {},
  ): AsyncGenerator<Row<T>, void> {
    const { limit, ...ofPage } = checkOptions("range", options);
    let { cursor } = options;
    for (let left = inRange("limit", limit ?? Infinity, 0, Infinity); left > 0;) {
      const pageSize = Math.min(left, limitOf(options));
      const page = await this.rangePage(prefix, { ...ofPage, cursor, pageSize });
      yield* page.rows;
      [cursor, left] = [page.cursor, page.cursor ? left - page.rows.length : 0];
    }
  }

  /** Returns one page of a range. After a failure, its cursor stays valid. */
  rangePage(prefix: Data, options: RangeOptions = {}): Promise<Page<T>> {
    return this.#page("range_page", ":range", options, () => ({
      ...rangeOf(prefix, options),
      after: options.cursor,
      values: options.wants === "keys" ? "false" : undefined,
    }));
  }

  /**
   * Deletes the rows that `range` would list, and returns their number. It is not atomic. It
   * ignores a client's `writeLevel` of one replica, since that replica may lack rows.
   * @throws OutcomeUnknown Some rows may be deleted, and at least `deleted` are. Call it again.
   */
  async deleteRange(
    prefix: Data,
    options: Omit<RangeOptions, "wants" | "cursor" | "reverse"> & Omit<WriteMode, "replace"> = {},
  ): Promise<{ deleted: number; isDegraded: boolean }> {
    checkOptions("delete_range", options);
    const { writeLevel = "one" } = this.client.settings;
    const level = ["any", "one", 1].includes(writeLevel) ? undefined : writeLevel;
    const parameters = { ...rangeOf(prefix, options), limit: limitOf(options) };
    const query =
      commonQuery(options, level) + queryOf({ ...parameters, durability: options.durability });
    const total = { deleted: 0, isDegraded: false };
    for (let after: string | null | undefined = undefined; after !== null;) {
      const request: Pick<Request<Body>, "method" | "path" | "query"> = {
        method: "DELETE",
        path: `${this.name}:range`,
        query: query + queryOf({ after }),
      };
      // No page is sent twice, since a late copy would delete rows that were written afterwards.
      const page: Body | ParleyError = await this.run("delete_range", "", options, (call) =>
        send(call, { kind: "once", ...request, decode: ifWritten((body) => body) }),
      ).catch(asResult);
      total.deleted += (page as { deleted?: number }).deleted ?? 0;
      if (page instanceof ParleyError) {
        if (total.deleted === 0 && !(page instanceof OutcomeUnknown)) throw page;
        const reason = `${page.reason}; ${total.deleted} rows are known to be deleted: repeat the call`;
        const error = new OutcomeUnknown(page.code, reason, { cause: page.cause });
        throw Object.assign(error, { deleted: total.deleted, retryAfterMs: page.retryAfterMs });
      }
      total.isDegraded ||= page.degraded === true;
      after = page.next ?? null;
    }
    return total;
  }

  #page(name: Subject, suffix: string, options: PageOptions, parameters: () => Parameters) {
    return this.run(name, "", options, (call) => {
      const paging = { limit: limitOf(options), count: wantsOf(options) === "count" };
      return send<Page<T>>(call, {
        kind: "read",
        method: "GET",
        path: this.name + suffix,
        query: readQuery(call, options) + queryOf({ ...parameters(), ...paging }),
        decode: ({ body }) => pageOf(body, this.codec),
      });
    });
  }
}
