package example.parley;

import static example.parley.Json.bytes;
import static example.parley.Json.number;
import static example.parley.Json.text;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * One value of a key. A method that does not suit its type throws {@link InvalidArgumentException}.
 * A view with {@link Codec#anyType} writes such values, without their version and expiry.
 *
 * @param <V> the type of plain values, of members, and of the values of fields
 */
public final class Value<V> {
  private final JsonObject json;
  private final Codec<V> codec;
  private final boolean isBase64;

  /** The codec of {@link Codec#anyType}. Its own two methods only see plain values. */
  record AnyType<V>(Codec<V> inner) implements Codec<Value<V>> {
    @Override
    public byte[] encode(Value<V> value) {
      return value.plainBytes();
    }

    @Override
    public Value<V> decode(byte[] bytes) {
      return new Value<>(Json.withBytes(new JsonObject(), "value_base64", bytes), inner);
    }
  }

  Value(JsonObject json, Codec<V> codec) {
    this.json = json;
    this.codec = codec;
    isBase64 = json.has("value_base64");
  }

  /** Returns a plain value. */
  public static <V> Value<V> plain(V value, Codec<V> codec) {
    return new AnyType<>(codec).decode(codec.encode(value));
  }

  /** Returns a hash, which has at least one field. */
  public static <F, V> Value<V> hash(Map<F, V> fields, Codec<F> names, Codec<V> codec) {
    JsonObject all = new JsonObject();
    fields.forEach((name, value) -> all.addProperty(base64(name, names), base64(value, codec)));
    return typed("hash", all, codec);
  }

  /** Returns a set for commands such as SADD, which has at least one member. */
  public static <V> Value<V> set(Collection<V> members, Codec<V> codec) {
    JsonArray all = new JsonArray();
    members.forEach(member -> all.add(base64(member, codec)));
    return typed("set", all, codec);
  }

  private static <V> Value<V> typed(String type, JsonElement content, Codec<V> codec) {
    JsonObject json = new JsonObject();
    json.addProperty("type", type);
    json.add("value_base64", content);
    return new Value<>(json, codec);
  }

  private static <T> String base64(T value, Codec<T> codec) {
    return Base64.getEncoder().encodeToString(codec.encode(value));
  }

  /** Returns "string" for a plain value, or hash, set, counter, crdt-set or crdt-map. */
  public String type() {
    return json.has("type") ? text(json, "type") : "string";
  }

  /** Returns the version, which changes with each write. */
  public String version() {
    return text(json, "version");
  }

  /** Returns when the value expires, if it does. */
  public Optional<Instant> expiresAt() {
    return Optional.of(text(json, "expires_at"))
        .filter(time -> !time.isEmpty())
        .map(Instant::parse);
  }

  /** Returns how long the value had left when it was read, if it expires. */
  public Optional<Duration> ttl() {
    return expiresAt().map(_ -> Duration.ofMillis(number(json, "ttl_ms")));
  }

  /** Returns a plain value, or with {@link Codec#anyType} any value. */
  @SuppressWarnings("unchecked") // With that codec, V is a Value of what its inner codec decodes.
  public V get() {
    return codec instanceof AnyType<?> any
        ? (V) new Value<>(json, any.inner())
        : codec.decode(plainBytes());
  }

  /** Returns the total of a counter. */
  public long total() {
    return content("counter").getAsLong();
  }

  /** Returns the members of either kind of set. */
  public List<V> members() {
    return decodeAll(content("set"));
  }

  /** Returns the fields of a hash or map. Each has one value, or several concurrent ones. */
  public <F> Map<F, List<V>> fields(Codec<F> names) {
    JsonObject siblings = json.get("siblings") instanceof JsonObject some ? some : new JsonObject();
    Map<F, List<V>> fields = new LinkedHashMap<>();
    content(type().equals("hash") ? "hash" : "map")
        .getAsJsonObject()
        .asMap()
        .forEach((name, value) ->
            fields.put(
                names.decode(bytes(name, isBase64)),
                siblings.has(name) ? decodeAll(siblings.get(name)) : List.of(decode(value))));
    return fields;
  }

  Payload toPayload() {
    if (type().equals("string")) {
      return new Payload(plainBytes(), null);
    }
    JsonObject fields = new JsonObject();
    fields.asMap().putAll(json.asMap());
    fields.keySet().retainAll(List.of("type", "value", "value_base64", "siblings"));
    return new Payload(null, fields);
  }

  private byte[] plainBytes() {
    return bytes(content("string").getAsString(), isBase64);
  }

  private JsonElement content(String wanted) {
    if (!type().endsWith(wanted)) {
      throw ParleyException.invalid("the value is a " + type() + ", not a " + wanted);
    }
    return json.get(isBase64 ? "value_base64" : "value");
  }

  private V decode(JsonElement text) {
    return codec.decode(bytes(text.getAsString(), isBase64));
  }

  private List<V> decodeAll(JsonElement list) {
    return list.getAsJsonArray().asList().stream().map(this::decode).toList();
  }
}
