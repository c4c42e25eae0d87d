package example.parley;

import static example.parley.Json.flag;
import static example.parley.Json.keyed;
import static example.parley.Json.number;
import static example.parley.Json.utf8;
import static example.parley.ParleyException.require;

import com.google.gson.JsonObject;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The calls on the keys of one keyspace. It is a cheap view of its client that does not change, and
 * threads may share it. {@link Store} says how calls end.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public class Keyspace<K, V> extends Store<K, V> {
  private static final Set<Name> DEFAULTS =
      Set.of(Name.TIMEOUT, Name.LEVEL, Name.BACKGROUND, Name.DURABILITY);
  private static final Set<Name> OF_DELETE = Set.of(Name.CONTEXT, Name.OP_ID, Name.RETRY_AGE);
  private static final Set<Name> OF_PUT =
      Set.of(Name.CONTEXT, Name.OP_ID, Name.RETRY_AGE, Name.REPLACE, Name.EXPIRY);

  Keyspace(Scope scope, Codec<K> keys, Codec<V> values) {
    super(scope, keys, values);
  }

  /** Returns a view whose values have another type. */
  public <T> Keyspace<K, T> as(Codec<T> values) {
    return as(keys, values);
  }

  /** Returns a view whose keys and values have other types. Prefixes are encoded like keys. */
  public <A, B> Keyspace<A, B> as(Codec<A> keys, Codec<B> values) {
    return new Keyspace<>(scope, keys, values);
  }

  /** Returns a view with a timeout, level, background or inMemory for all calls that take them. */
  public Keyspace<K, V> with(Option... defaults) {
    Option merged = Option.merge(DEFAULTS, "a view", scope.defaults(), defaults);
    return new Keyspace<>(new Scope(scope.engine(), scope.keyspace(), merged, null), keys, values);
  }

  /**
   * Returns a view whose calls belong to the session. It has only the calls that a session covers.
   */
  public Store<K, V> in(Session session) {
    return new Store<>(
        new Scope(
            scope.engine(), scope.keyspace(), scope.defaults(), Objects.requireNonNull(session)),
        keys,
        values);
  }

  /**
   * Reads as {@link Store#getMany} does, and demands of some keys a state no older than up to four
   * contexts each, like {@link Option#atLeast}.
   */
  public List<Read<V>> getMany(
      Collection<? extends K> keys, Map<K, List<String>> atLeast, Option... options) {
    Map<ByteBuffer, List<String>> demanded = new HashMap<>();
    atLeast.forEach((key, contexts) ->
        demanded.put(
            ByteBuffer.wrap(this.keys.encode(key)),
            Option.atLeast(contexts.toArray(String[]::new)).contextsToCover()));
    return readMany(keys, demanded, options);
  }

  /**
   * Gives the key's values another expiry, or with {@link Option#noExpiry} none. It is sent at most
   * once, and a time in the past deletes the values.
   *
   * @return whether the key had a value
   */
  public Result<Boolean> expire(K key, Option expiry, Option... options) {
    byte[] name = keys.encode(key);
    Option[] all = Stream.concat(Stream.of(expiry), Stream.of(options)).toArray(Option[]::new);
    return scope.run(
        Verb.EXPIRE,
        name,
        all,
        call -> {
          Request request = call.request(Kind.ONCE, "PATCH", name, call.options.contextsToCover());
          call.options.addExpiry(request::with);
          JsonObject answer = call.send(request);
          return new Result<>(answer, () -> !answer.has("found") || flag(answer, "found"));
        });
  }

  /**
   * Replaces all that the key holds if the condition holds. This is compare-and-set: it is
   * linearizable, and needs a majority of the replicas.
   *
   * @throws ConditionFailedException if the condition does not hold
   * @throws OutcomeUnknownException if the value may be written; see {@link Option#opId}
   */
  public Receipt putIf(K key, V value, Condition condition, Option... options) {
    return writeIf(Verb.PUT_IF, keys.encode(key), values.encode(value), condition, options);
  }

  /** Deletes all that the key holds if the condition holds, and fails as {@link #putIf} does. */
  public Receipt deleteIf(K key, Condition condition, Option... options) {
    return writeIf(Verb.DELETE_IF, keys.encode(key), Request.EMPTY, condition, options);
  }

  private Receipt writeIf(
      Verb verb, byte[] key, byte[] value, Condition condition, Option[] options) {
    return scope.run(
        verb,
        key,
        options,
        call -> {
          Request request =
              call.request(Kind.COMMAND, verb == Verb.PUT_IF ? "PUT" : "DELETE", call.path(key));
          condition.headers.forEach(request::header);
          call.options.addExpiry(request::with);
          return new Receipt(call.send(request.body(value)));
        });
  }

  /**
   * Adds to an exact counter, and returns its new value. An absent key counts as 0, and only then
   * gets the expiry. The call needs a majority of the replicas, unlike {@link #add}.
   *
   * @throws InvalidArgumentException if the value is no integer, or would overflow
   * @throws OutcomeUnknownException if it has counted once or not at all; see {@link Option#opId}
   */
  public long increment(K key, long by, Option... options) {
    byte[] name = keys.encode(key);
    return scope.run(
        Verb.INCREMENT,
        name,
        options,
        call -> {
          Request request = call.request(Kind.COMMAND, "POST", call.path(name)).with("incr", by);
          call.options.addExpiry(request::with);
          return number(call.send(request), "value");
        });
  }

  /**
   * Returns the first of 1 to 65,536 consecutive ids, which nobody else gets. They come from the
   * key "id:" + {@code sequence}. After any failure another call is safe, but may leave a gap.
   */
  public long ids(K sequence, int count, Option... options) {
    byte[] name = prefixed("id:", sequence);
    return scope.run(
        Verb.IDS,
        name,
        options,
        call ->
            number(
                call.send(call.request(Kind.COMMAND, "POST", call.path(name)).with("ids", count)),
                "id"));
  }

  /**
   * Takes a lock, and by default waits for it without end. The lock renews itself until you close
   * it. If the call fails after it may have taken the lock, the client tries to free it.
   *
   * @param name names the key "lock:" + {@code name}
   * @param ttl is the lease, after which others can take a lock that was not renewed
   * @throws ConditionFailedException if somebody else still holds it after {@link Option#maxWait}
   * @throws OutcomeUnknownException if it may be taken, so that others may have to wait for the ttl
   */
  public Lock lock(K name, Duration ttl, Option... options) {
    return new Lock(scope, prefixed("lock:", name), ttl, options).acquire();
  }

  private byte[] prefixed(String prefix, K name) {
    byte[] bytes = keys.encode(name);
    return ByteBuffer.allocate(prefix.length() + bytes.length).put(utf8(prefix)).put(bytes).array();
  }

  /**
   * Makes any number of puts and deletes within one timeout. Each works like {@link #put} or {@link
   * #delete}, and may fail alone. Those of one key are written in order, but of those without a
   * context only the last is sent, and the others get its result.
   *
   * @return the receipts, in the order of the writes
   * @throws BulkException if some have failed, while others may be written
   */
  public List<Receipt> putMany(List<Write<K, V>> writes, Option... options) {
    return scope.run(
        Verb.PUT_MANY,
        Request.EMPTY,
        options,
        call -> {
          List<Bulk.Item> items = new ArrayList<>();
          for (Write<K, V> one : writes) {
            require(
                !one.isTouch && one.keyspace == null, "only a batch takes a touch or a keyspace");
            Option own =
                Option.merge(
                    one.value == null ? OF_DELETE : OF_PUT,
                    "this write",
                    call.options,
                    one.options);
            items.add(
                new Bulk.Item(
                    keys.encode(one.key),
                    one.value == null ? null : Payload.of(one.value, values),
                    own));
          }
          return Bulk.put(call, items);
        });
  }

  /**
   * Makes up to 5,000 writes, all or none. Each replaces all that its key holds, and needs a
   * majority of its replicas. There is no isolation, so readers may see a part of the batch for a
   * while.
   *
   * @throws OutcomeUnknownException if all will be written or none; see {@link Option#repeating}
   */
  public Receipt batch(List<Write<K, V>> writes, Option... options) {
    return scope.run(
        Verb.BATCH,
        Request.EMPTY,
        options,
        call -> {
          StringBuilder lines = new StringBuilder();
          for (Write<K, V> one : writes) {
            JsonObject line = keyed(keys.encode(one.key));
            if (one.value == null) {
              line.addProperty(one.isTouch ? "touch" : "delete", true);
            } else {
              Payload.of(one.value, values).addTo(line);
            }
            if (one.keyspace != null) {
              line.addProperty("keyspace", one.keyspace);
            }
            Option.merge(Set.of(Name.EXPIRY), "a write of a batch", Option.NONE, one.options)
                .addExpiry(line::addProperty);
            lines.append(line).append('\n');
          }
          return new Receipt(
              call.send(
                  call.request(Kind.BATCH, "POST", call.path() + ":batch")
                      .body(utf8(lines.toString()))));
        });
  }

  /**
   * Lists the keys that begin with the prefix, in no useful order. A key that is there all the time
   * comes exactly once, though the level ONE may miss it.
   */
  public Listing<K, V> scan(K prefix, Option... options) {
    return new Listing<>(this, Verb.SCAN, prefix, null, null, options);
  }

  /**
   * Lists the rows of a sorted partition in order. The prefix includes the separator, as in "ann/".
   */
  public Listing<K, V> range(K prefix, Option... options) {
    return range(prefix, null, null, options);
  }

  /** Lists the rows with {@code start <= key < stop}. The bounds are whole keys, or null. */
  public Listing<K, V> range(K prefix, K start, K stop, Option... options) {
    return new Listing<>(this, Verb.RANGE, prefix, start, stop, options);
  }

  /**
   * Deletes the rows that {@link #range} would list. It is not atomic, each page has the timeout,
   * and no page is sent twice. It ignores a client's write level of one replica, which may lack
   * rows.
   *
   * @return their number, which is degraded if only one replica has listed them
   * @throws OutcomeUnknownException if some rows are deleted, or may be; call it again
   */
  public Result<Long> deleteRange(K prefix, K start, K stop, Option... options) {
    return new Listing<>(this, Verb.DELETE_RANGE, prefix, start, stop, options).delete();
  }

  /**
   * Opens a watch of the keys that begin with the prefix. It reports the writes that begin after
   * this call has returned, or those after its {@link Option#position}.
   */
  public Watch<K, V> watch(K prefix, Option... options) {
    return new Watch<>(this, keys.encode(prefix), options).open();
  }
}
