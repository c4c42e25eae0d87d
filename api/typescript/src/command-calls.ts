// The calls that run commands on a key: serial keys and CRDTs.
import { BulkCalls } from "./bulk-calls.js";
import { apply, checked, checkType, integerOf } from "./commands.js";
import type { Command, CommandOptions } from "./commands.js";
import { encode, isPlain, storedForm, toInteger, type Typed } from "./data.js";
import { invalid } from "./errors.js";
import { checkOptions, type Subject } from "./option-names.js";
import type { Expiring, KeyOptions, OnceOptions } from "./options.js";
import type { Receipt } from "./receipts.js";
import { receiptOf, type Applied } from "./results.js";
import { Fields, type Data, type Expiry, type TextOrBytes } from "./values.js";
import { millisOf, toKey, toWord } from "./wire.js";

/** What has to hold for a conditional write. Give at least one. */
export interface Condition {
  /** The key has no value. */
  absent?: boolean;
  /** The key has this `version` of a read or receipt. */
  version?: string;
  /** No higher token of a lock than this one has written the key. */
  fence?: bigint;
}

/** The result of a call for a CRDT, whose `value` is what one replica knows. */
export type Reported<V> = Receipt & { value: V };

/** Fields with their values, as an object, a Map or other pairs. */
export type Pairs<V> = Readonly<Record<string, V>> | Iterable<readonly [Data, V]>;

/** The changes of a map that `changeFields` makes, in this order. */
export interface FieldChanges {
  /** The fields to remove. */
  remove?: readonly Data[];
  /** The fields to set. */
  set?: Pairs<Data | number | bigint>;
  /** The amounts to add to fields. */
  add?: Pairs<number | bigint>;
}

const pairsOf = <V>(pairs: Pairs<V> = []): (readonly [Data, V])[] =>
  Symbol.iterator in pairs ? [...pairs] : Object.entries(pairs);

/** Returns the command for these words, or none if there are no words. */
function listed(name: string, words: Command): Command[] {
  if (typeof words === "string" || words instanceof Uint8Array) throw invalid("expected a list");
  const command = [name, ...words];
  return command.length > 1 ? [command] : [];
}

function expiryWords(expiry: Expiry | undefined): Command {
  if (expiry === undefined || expiry === "never") return [];
  return [expiry instanceof Date ? "PXAT" : "PX", millisOf(expiry)];
}

function conditionCommands({ absent, version, fence }: Condition): Command[] {
  const commands: Command[] = [];
  if (fence !== undefined) commands.push(["FENCE", fence]);
  if (absent) commands.push(["IFABSENT"]);
  if (version !== undefined) commands.push(["IFVERSION", version]);
  if (commands.length === 0) throw invalid("give a condition: absent, version or fence");
  return commands;
}

const countOf = (applied: Applied) => (applied.replies.length > 0 ? Number(integerOf(applied)) : 0);

/**
 * The calls of a `Keyspace` that run commands.
 *
 * Those for CRDTs need only their level and no majority, and fail as `InvalidArgument` if the key
 * holds another type. After `OutcomeUnknown` an update of a CRDT counts once or not at all, so a
 * repetition may count twice. An update without members or fields sends nothing.
 */
export class CommandCalls<T, In> extends BulkCalls<T, In> {
  /**
   * Runs commands on a key as one atomic step. One that fails replies with an `ErrorReply`, and the
   * others are still carried out. Commands that write need a majority, unless they update a CRDT.
   * @throws ConditionFailed A condition among the commands does not hold.
   * @throws OutcomeUnknown All commands take effect or none. Repeating is safe only if each call
   * has the same `opId` of your own, from the first on.
   */
  apply(
    key: Data,
    commands: readonly Command[],
    options: KeyOptions & OnceOptions = {},
  ): Promise<Applied> {
    return this.run("apply", key, options, (call) => apply(call, toKey(key), commands, options));
  }

  /**
   * Runs commands that only read. It never fails as `OutcomeUnknown`.
   * @throws InvalidArgument One of the commands would write.
   */
  query(key: Data, commands: readonly Command[], options: KeyOptions = {}): Promise<Applied> {
    return this.run("query", key, options, (call) =>
      apply(call, toKey(key), commands, options, true),
    );
  }

  /**
   * Replaces all that the key holds if the conditions hold. It needs a majority of the replicas.
   * After `seen = await get(key)`, compare-and-set is `{ absent: !seen.found, version: seen.version }`.
   * @throws ConditionFailed Its `values` are what the key holds.
   * @throws OutcomeUnknown `apply` tells how to repeat the call.
   */
  putIf(
    key: Data,
    value: In | Typed,
    options: Condition & Expiring & OnceOptions,
  ): Promise<Receipt> {
    const commands = () => {
      const data = encode(value, this.codec);
      const type = isPlain(data) ? [] : ["TYPE", data.type];
      const put = ["PUT", storedForm(data), ...expiryWords(options.expiry), ...type];
      return [...conditionCommands(options), put];
    };
    return this.#apply("put_if", key, options, commands, checked);
  }

  /** Deletes all that the key holds if the conditions hold. It fails as `putIf` does. */
  deleteIf(key: Data, options: Omit<Condition, "absent"> & OnceOptions): Promise<Receipt> {
    const commands = () => [...conditionCommands(options), ["DELETE"]];
    return this.#apply("delete_if", key, options, commands, checked);
  }

  /**
   * Adds to an exact counter, and returns its new value. An absent key counts as 0, and only then
   * gets the expiry. It needs a majority of the replicas; `add` counts without one.
   * @throws InvalidArgument The value is no integer, or would overflow 64 bits.
   * @throws OutcomeUnknown It counts once or not at all. `apply` tells how to repeat the call.
   */
  increment(
    key: Data,
    by: number | bigint = 1,
    options: Expiring & OnceOptions = {},
  ): Promise<bigint> {
    const commands = () => {
      const [amount, words] = [toInteger(by), expiryWords(options.expiry)];
      if (amount !== BigInt.asIntN(64, amount)) throw invalid(`${by} has over 64 bits`);
      const create: Command[] = words.length > 0 ? [["SET", 0, "NX", ...words]] : [];
      // After a time in the past the key is still absent, and INCRBY would create it for ever.
      if (options.expiry instanceof Date) create.push(["SET", 0, "NX", "PX", 1]);
      return [...create, ["INCRBY", amount]];
    };
    return this.#apply("increment", key, options, commands, integerOf);
  }

  /**
   * Returns the first of up to 65,536 consecutive ids, which nobody else gets. It needs a majority
   * of the replicas of the key "id:" + `sequence`.
   * @throws OutcomeUnknown The ids may be used up. Another call is safe, but may leave a gap.
   */
  async ids(count = 1, sequence: Data = "default", options: OnceOptions = {}): Promise<bigint> {
    return this.#apply(
      "ids",
      prefixed("id:", sequence),
      options,
      () => [["IDS", count]],
      integerOf,
    );
  }

  /** Adds to a counter that merges by itself, and reports the total. An absent key counts as 0. */
  add(key: Data, by: number | bigint = 1, options: KeyOptions = {}): Promise<Reported<bigint>> {
    return this.#report("add", key, options, () => [["ADD", by]], integerOf);
  }

  /** Reports the total of a counter that merges by itself, which is 0 for an absent key. */
  total(key: Data, options: KeyOptions = {}): Promise<Reported<bigint>> {
    return this.#report("total", key, options, () => [["TOTAL"]], integerOf, true);
  }

  /** Adds to a set that merges by itself, and reports how many members were new. */
  addMembers(
    key: Data,
    members: readonly Data[],
    options: KeyOptions = {},
  ): Promise<Reported<number>> {
    return this.#report("add_members", key, options, () => listed("ADDMEMBER", members), countOf);
  }

  /** Removes from such a set, and reports how many it had. A concurrent addition wins. */
  removeMembers(
    key: Data,
    members: readonly Data[],
    options: KeyOptions = {},
  ): Promise<Reported<number>> {
    const commands = () => listed("REMOVEMEMBER", members);
    return this.#report("remove_members", key, options, commands, countOf);
  }

  /** Reports the members of such a set, which are none for an absent key. */
  members(key: Data, options: KeyOptions = {}): Promise<Reported<Set<TextOrBytes>>> {
    const decode = ({ replies }: Applied) => new Set(replies[0] as Iterable<TextOrBytes>);
    return this.#report("members", key, options, () => [["MEMBERS"]], decode, true);
  }

  /** Sets fields of a map that merges by itself, and reports how many were new. */
  setFields(
    key: Data,
    fields: Pairs<Data | number | bigint>,
    options: KeyOptions = {},
  ): Promise<Reported<number>> {
    const commands = () => listed("SETFIELD", pairsOf(fields).flat());
    return this.#report("set_fields", key, options, commands, countOf);
  }

  /** Adds to a field of such a map, and reports its total. Concurrent additions add up. */
  addToField(
    key: Data,
    field: Data,
    by: number | bigint = 1,
    options: KeyOptions = {},
  ): Promise<Reported<bigint>> {
    return this.#report("add_to_field", key, options, () => [["ADDTOFIELD", field, by]], integerOf);
  }

  /** Removes fields of such a map, and reports how many it had. What others set meanwhile stays. */
  removeFields(
    key: Data,
    fields: readonly Data[],
    options: KeyOptions = {},
  ): Promise<Reported<number>> {
    const commands = () => listed("REMOVEFIELD", fields);
    return this.#report("remove_fields", key, options, commands, countOf);
  }

  /** Makes several changes of such a map, all or none, and reports the totals of those in `add`. */
  changeFields(
    key: Data,
    changes: FieldChanges,
    options: KeyOptions = {},
  ): Promise<Reported<Map<Data, bigint>>> {
    let added: (readonly [Data, number | bigint])[] = [];
    const commands = () => {
      const { remove, set, add } = checkOptions("a change of fields", changes);
      if (!(remove ?? set ?? add)) throw invalid("there is no change: give remove, set or add");
      return [
        ...listed("REMOVEFIELD", remove ?? []),
        ...listed("SETFIELD", pairsOf(set).flat()),
        ...(added = pairsOf(add)).map((pair) => ["ADDTOFIELD", ...pair]),
      ];
    };
    const decode = ({ replies }: Applied) =>
      new Map(added.map(([field], i) => [field, replies.at(i - added.length) as bigint]));
    return this.#report("change_fields", key, options, commands, decode);
  }

  /** Reports the fields of such a map with their siblings, which are none for an absent key. */
  fields(key: Data, options: KeyOptions = {}): Promise<Reported<Fields>> {
    const decode = ({ replies }: Applied) => {
      const fields = new Fields();
      for (const [field, values] of replies[0] as Map<TextOrBytes, TextOrBytes[]>) {
        fields.set(field, values[0]!);
        if (values.length > 1) fields.siblings.set(field, values);
      }
      return fields;
    };
    return this.#report("fields", key, options, () => [["FIELDS", "SIBLINGS"]], decode, true);
  }

  /** The commands are made within the call, so that a wrong argument rejects it like any error. */
  #apply<R>(
    name: Subject,
    key: Data,
    options: CommandOptions,
    commands: () => readonly Command[],
    decode: (applied: Applied) => R,
    isQuery = false,
  ): Promise<R> {
    return this.run(name, key, options, async (call) => {
      const [word, all] = [toKey(key), commands()];
      if (all.length === 0) return decode({ ...receiptOf({}), replies: [], hasChanged: false });
      const applied = await apply(call, word, all, options, isQuery);
      await checkType(call, word, applied);
      return decode(applied);
    });
  }

  #report<V>(
    name: Subject,
    key: Data,
    options: CommandOptions,
    commands: () => readonly Command[],
    decode: (applied: Applied) => V,
    isQuery = false,
  ): Promise<Reported<V>> {
    const report = (applied: Applied) => ({ ...applied, value: decode(checked(applied)) });
    return this.#apply(name, key, options, commands, report, isQuery);
  }
}

export const prefixed = (prefix: string, name: Data): TextOrBytes =>
  toWord(Buffer.concat([Buffer.from(prefix), Buffer.from(toWord(name))]));
