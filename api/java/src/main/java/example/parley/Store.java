package example.parley;

import static example.parley.Json.markLike;
import static example.parley.Json.text;
import static example.parley.Json.utf8;
import static example.parley.ParleyException.require;

import com.google.gson.JsonObject;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The calls on keys that a {@link Keyspace} has in common with its view in a {@link Session}.
 *
 * <p>Every call blocks until it ends, at the latest at its timeout. A write that returns has met
 * its level. One that fails throws {@link NotWrittenException} or {@link OutcomeUnknownException},
 * and a read only the former. An interruption ends a call with one of these and the code
 * "cancelled", and leaves the thread interrupted. No argument may be null unless its method says
 * so.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public class Store<K, V> extends Commands<K, V> {
  private static final int MAX_CONTEXT_IN_HEADER = 8 << 10;

  Store(Scope scope, Codec<K> keys, Codec<V> values) {
    super(scope, keys, values);
  }

  /** Reads the values of a key with their context. An absent key is no error. */
  public Read<V> get(K key, Option... options) {
    byte[] name = keys.encode(key);
    return scope.run(Verb.GET, name, options, call -> new Read<>(get(call, name), values));
  }

  static JsonObject get(Call call, byte[] key) {
    return call.read(
        key,
        atLeast -> call.send(call.request(Kind.READ, "GET", key, atLeast).with("format", "json")));
  }

  /**
   * Reads any number of keys independently, within one timeout.
   *
   * @return what {@link #get} would for each key, in their order
   * @throws BulkException if some reads have failed
   */
  public List<Read<V>> getMany(Collection<? extends K> keys, Option... options) {
    return readMany(keys, Map.of(), options);
  }

  List<Read<V>> readMany(
      Collection<? extends K> keys, Map<ByteBuffer, List<String>> atLeast, Option[] options) {
    List<byte[]> names = keys.stream().map(this.keys::encode).toList();
    return scope.run(
        Verb.GET_MANY,
        Request.EMPTY,
        options,
        call -> Bulk.get(call, names, atLeast, json -> new Read<>(json, values)));
  }

  /**
   * Writes a value, which replaces what its {@link Option#context} has seen. Without a context it
   * reads the key first, and replaces the value that is there.
   *
   * @throws ConflictException if the key has siblings, and there is neither a context nor {@link
   *     Option#replace}
   * @throws OutcomeUnknownException if the value may be written; see {@link Option#repeating}
   */
  public Receipt put(K key, V value, Option... options) {
    return write(Verb.PUT, keys.encode(key), Payload.of(value, values), options);
  }

  /**
   * Deletes what the {@link Option#context} has seen, or else all values that a read finds. What
   * others write meanwhile stays. An absent key is no error.
   *
   * @throws OutcomeUnknownException if the values may be deleted; see {@link Option#repeating}
   */
  public Receipt delete(K key, Option... options) {
    return write(Verb.DELETE, keys.encode(key), null, options);
  }

  /**
   * Reads a key, and replaces its values by what {@code merge} makes of them. This is no
   * transaction: what others write meanwhile stays as a sibling, or is lost where the last writer
   * wins. A client runs eight updates of a key at a time, and the others wait within their timeout.
   *
   * @param merge is called once, on this thread, with no values for an absent key. It returns the
   *     new value, or null to delete. If it throws, nothing is written.
   * @throws ConflictException if too many others have written since the read; call it again
   * @throws OutcomeUnknownException if the value may be written, so that another update may get it
   */
  public Receipt update(K key, Function<List<V>, ? extends V> merge, Option... options) {
    byte[] name = keys.encode(key);
    return scope.run(
        Verb.UPDATE,
        name,
        options,
        call ->
            scope
                .engine()
                .limitWriters(
                    call,
                    name,
                    () -> {
                      JsonObject seen =
                          call.read(name, atLeast -> readBefore(call, name, "update", atLeast));
                      V value = merge.apply(new Read<>(seen, values).values());
                      Payload merged = value == null ? null : Payload.of(value, values);
                      return new Receipt(
                          markLike(seen, send(call, name, merged, text(seen, "context"), false)));
                    }));
  }

  private Receipt write(Verb verb, byte[] key, Payload value, Option[] options) {
    return scope.run(
        verb,
        key,
        options,
        call -> {
          Session session = scope.session();
          String purpose = purposeOfRead(value == null, call.options);
          Supplier<JsonObject> steps = () -> write(call, key, value, purpose);
          Supplier<JsonObject> guarded =
              session == null ? steps : () -> session.guard(call, key, steps);
          boolean replacesSiblings = purpose != null && !purpose.equals("put");
          return new Receipt(
              replacesSiblings ? scope.engine().limitWriters(call, key, guarded) : guarded.get());
        });
  }

  private JsonObject write(Call call, byte[] key, Payload value, String purpose) {
    // Where the last writer wins, a write needs no read, but has to get a greater stamp.
    if (purpose == null || !latestStamped(call, key).isEmpty()) {
      return send(call, key, value, (String) call.options.get(Name.CONTEXT, ""), purpose != null);
    }
    Function<List<String>, JsonObject> read = atLeast -> readBefore(call, key, purpose, atLeast);
    Session session = scope.session();
    JsonObject seen =
        session == null
            ? read.apply(call.options.contextsToCover())
            : session.read(call, key, true, read);
    return markLike(seen, send(call, key, value, text(seen, "context"), true));
  }

  /** Returns what the read before a write is for, or null if the write has a context. */
  static String purposeOfRead(boolean isDelete, Option options) {
    if (options.has(Name.CONTEXT)) {
      return null;
    }
    require(
        !options.has(Name.OP_ID),
        "a put or delete with an opId needs the context of its first call,"
            + " or it would replace what others have written since");
    return isDelete ? "delete" : options.has(Name.REPLACE) ? "replace" : "put";
  }

  private static JsonObject readBefore(
      Call call, byte[] key, String purpose, List<String> atLeast) {
    return call.send(call.request(Kind.READ, "GET", key, atLeast).with("before_write", purpose));
  }

  private List<String> latestStamped(Call call, byte[] key) {
    Session session = scope.session();
    return SessionTokens.latestStamped(
        session == null ? call.options.contextsToCover() : session.held(call, key));
  }

  private JsonObject send(Call call, byte[] key, Payload value, String context, boolean isPlain) {
    Request request =
        call.request(Kind.PUT, value == null ? "DELETE" : "PUT", key, latestStamped(call, key));
    request.with("durability", call.options.get(Name.DURABILITY));
    if (value != null) {
      call.options.addExpiry(request::with);
    }
    if (context.length() <= MAX_CONTEXT_IN_HEADER && (value == null || value.typed() == null)) {
      request.header("Parley-Context", context.isEmpty() ? "none" : context);
      request.body(value == null ? Request.EMPTY : value.bytes());
    } else {
      JsonObject body = value == null ? new JsonObject() : value.addTo(new JsonObject());
      body.addProperty("context", context);
      request.with("format", "json").body(utf8(body.toString()));
    }
    Operation operation = new Operation(Kind.PUT, call.options);
    operation.context = context;
    operation.isPlain |= isPlain && value != null;
    Session session = scope.session();
    return session == null
        ? call.send(request, operation)
        : session.write(call, key, context, () -> call.send(request, operation));
  }
}
