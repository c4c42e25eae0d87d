package example.parley;

import static example.parley.Json.bytes;
import static example.parley.Json.text;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * One value of a key. A method that does not suit its type throws {@link InvalidArgumentException}.
 *
 * @param <V> the type of plain values, of members, and of the values of fields
 */
public final class Value<V> {
  private final JsonObject json;
  private final Codec<V> codec;
  private final boolean isBase64;

  Value(JsonObject json, Codec<V> codec) {
    this.json = json;
    this.codec = codec;
    isBase64 = json.has("value_base64");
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

  /** Returns a plain value. */
  public V get() {
    return decode(content("string"));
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
        .forEach(
            (name, value) ->
                fields.put(
                    names.decode(bytes(name, isBase64)),
                    siblings.has(name) ? decodeAll(siblings.get(name)) : List.of(decode(value))));
    return fields;
  }

  private JsonElement content(String wanted) {
    if (!type().endsWith(wanted)) {
      throw ParleyException.invalid("the key holds a " + type() + ", not a " + wanted);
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
