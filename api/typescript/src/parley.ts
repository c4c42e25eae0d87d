// The client and its views of keyspaces.
import { send } from "./attempts.js";
import { Client } from "./call.js";
import { prefixed } from "./command-calls.js";
import { BYTES, TEXT, type Codec } from "./data.js";
import { jsonCodec } from "./json.js";
import {
  infoOf,
  settingsJson,
  type KeyspaceInfo,
  type KeyspaceSettings,
} from "./keyspace-admin.js";
import { ListingCalls } from "./listing-calls.js";
import { acquire, type Lock, type LockOptions } from "./lock.js";
import { ifWritten, type Request } from "./messages.js";
import type { Subject } from "./option-names.js";
import type { CallOptions, ClientOptions } from "./options.js";
import { Session } from "./session.js";
import { settingsOf } from "./settings.js";
import type { Data } from "./values.js";
import { Watch, type WatchOptions } from "./watch.js";
import { toKeyspace, toWord } from "./wire.js";

/**
 * A view of a keyspace, whose reads give a `T` and whose writes take an `In`. Views cost nothing,
 * and share the connections of their client.
 */
export class Keyspace<T, In = T> extends ListingCalls<T, In> {
  /** Returns a view whose values go through this codec. */
  as<U, UIn = U>(codec: Codec<U, UIn>): Keyspace<U, UIn> {
    return new Keyspace(this.client, this.name, codec);
  }

  /** Returns a view whose values are strings in UTF-8. Other bytes throw `InvalidArgument`. */
  text(): Keyspace<string> {
    return this.as(TEXT);
  }

  /**
   * Returns a view whose values are JSON. An integer from 2^53 on is a `bigint`, and a decimal that
   * a `number` cannot hold is a `Number` object that keeps its digits. Writes refuse what JSON
   * would lose, such as `NaN`, a `Set` or a `Map`.
   * @param check It checks or converts each parsed value, as a schema does. Without it, nothing does.
   */
  json<U>(check: (parsed: unknown) => U = (parsed) => parsed as U): Keyspace<U> {
    return this.as(jsonCodec(check));
  }

  /**
   * Takes the lock with this name, which is kept in the key "lock:" + `name`. If the call fails or
   * is cancelled, the client frees what it may have taken, provided that a majority answers.
   * @throws ConditionFailed Somebody else still holds it after `waitMs`, and the message says who.
   * @throws OutcomeUnknown It may be taken, so others may have to wait for its lease.
   */
  async lock(name: Data, options: LockOptions = {}): Promise<Lock> {
    const key = prefixed("lock:", name);
    return this.run("lock", key, options, (call) => acquire(call, key, options));
  }

  /**
   * Takes a lock as `lock` does, runs `work`, releases the lock, and returns the result of `work`.
   * @throws LockLost The lock was lost before `work` ended. An error of `work` takes precedence.
   */
  async withLock<R>(
    name: Data,
    options: LockOptions,
    work: (lock: Lock) => R,
  ): Promise<Awaited<R>> {
    const lock = await this.lock(name, options);
    let result: Awaited<R>;
    try {
      result = await work(lock);
    } catch (error) {
      await lock.release().catch(() => undefined);
      throw error;
    }
    await lock[Symbol.asyncDispose]();
    return result;
  }

  /**
   * Opens a watch of the keys that begin with `prefix`. It reports all writes that begin after this
   * has resolved, or those after its `position`.
   * @throws Unavailable No node has served the watch within the timeout.
   */
  watch(prefix: Data = "", options: WatchOptions = {}): Promise<Watch<T>> {
    return this.run("watch", "", options, async ({ attempts }) => {
      const word = toWord(prefix);
      const watch = new Watch(this.client.begin(this.name, options), word, this.codec, options);
      return watch.open(attempts).catch((error: unknown) => {
        watch.close();
        throw error;
      });
    });
  }
}

/**
 * The client, which is also a view of its default keyspace with bytes as values. Make one, and keep
 * it. It finds all nodes, and asks another one when a node fails.
 */
export class Parley extends Keyspace<Buffer, Data> {
  /**
   * It sends nothing yet.
   * @throws InvalidArgument An option is unknown or malformed, or its file cannot be read.
   */
  constructor(options: ClientOptions = {}) {
    super(new Client(settingsOf(options)), options.keyspace ?? "default", BYTES);
  }

  /** Returns a view of a keyspace with bytes as values. It does not check that the keyspace exists. */
  keyspace(name: string): Keyspace<Buffer, Data> {
    return new Keyspace(this.client, name, BYTES);
  }

  /**
   * Returns a session for the option `session` of calls, which continues the one that has made
   * `token`. That may come from a browser: a bad one gives an empty session with `hasBadToken`.
   */
  session(token?: string | null): Session {
    return new Session(token);
  }

  /**
   * Creates a keyspace unless it exists, and returns it. It can be used at once.
   * @throws NotWritten With the code "exists", it has another conflict rule or separator, or
   * differs in a setting that the call names.
   * @throws OutcomeUnknown It may have been created. It is safe to call this again.
   */
  createKeyspace(
    name: string,
    options: KeyspaceSettings & CallOptions = {},
  ): Promise<KeyspaceInfo> {
    return this.#manage("create_keyspace", name, options, () => ({
      kind: "write",
      method: "PUT",
      body: settingsJson(options),
      decode: ({ status, body }) => (status === 200 && "id" in body ? infoOf(body) : undefined),
    }));
  }

  /** Returns the keyspaces as one node knows them, sorted by name. */
  keyspaces(options: CallOptions = {}): Promise<KeyspaceInfo[]> {
    return this.client.run("keyspaces", "", "", options, (call) =>
      send(call, {
        kind: "read",
        method: "GET",
        route: "keyspaces",
        path: ":keyspaces",
        query: "",
        decode: ({ body }) => body.keyspaces?.map(infoOf),
      }),
    );
  }

  /**
   * Moves a keyspace to the trash, and returns those that were erased there to make room.
   * @throws NotWritten With the code "not_found", there is no such keyspace.
   * @throws OutcomeUnknown It may be dropped. Look at `keyspaces` before you repeat the call.
   */
  dropKeyspace(name: string, options: CallOptions = {}): Promise<KeyspaceInfo[]> {
    return this.#manage("drop_keyspace", name, options, () => ({
      kind: "once",
      method: "DELETE",
      decode: ifWritten((body) => (body.erased ?? []).map(infoOf)),
    }));
  }

  /**
   * Ends all calls, watches and renewals, and closes the connections, so that the process can exit.
   * A call whose write was sent fails as `OutcomeUnknown`, and all others and later ones as
   * `NotWritten`, with the code "closed". Locks that are held stay taken until their leases end.
   * It waits up to the client's timeout for releases, and to free locks that were being taken.
   */
  close(): Promise<void> {
    return this.client.close();
  }

  /** Closes the client at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #manage<R>(
    name: Subject,
    keyspace: string,
    options: CallOptions,
    request: () => Omit<Request<R>, "path" | "query">,
  ) {
    return this.client.run(name, keyspace, "", options, (call) =>
      send(call, {
        ...request(),
        route: "keyspaces",
        path: `${toKeyspace(keyspace)}:keyspace`,
        query: "",
      }),
    );
  }
}
