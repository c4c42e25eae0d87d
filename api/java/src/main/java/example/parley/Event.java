package example.parley;

import static example.parley.Json.text;

import com.google.gson.JsonObject;
import java.util.Locale;

/**
 * What a watch reports. Only a put or delete has a key, and only a put has values.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public final class Event<K, V> extends Row<K, V> {
  /** What has happened. */
  public enum Kind {
    /** The key now has these values. */
    PUT,
    /** The key was deleted, or has expired. */
    DELETE,
    /** Changes may have been missed, so all keys follow. */
    RESET,
    /** All keys have been reported, and one without a put since the reset is gone. */
    SYNCED
  }

  Event(JsonObject json, Codec<K> keys, Codec<V> values) {
    super(json, keys, values);
  }

  /** Returns what has happened. */
  public Kind kind() {
    return Kind.valueOf(text(json, "event").toUpperCase(Locale.ROOT));
  }
}
