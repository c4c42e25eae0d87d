package example.parley;

import static example.parley.Json.bytes;

import com.google.gson.JsonObject;

/**
 * A key of a scan or range, with its values.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public class Row<K, V> extends Read<V> {
  private final Codec<K> keys;

  Row(JsonObject json, Codec<K> keys, Codec<V> values) {
    super(json, values);
    this.keys = keys;
  }

  /** Returns the whole key. */
  public K key() {
    return keys.decode(bytes(json, "key"));
  }
}
