package example.parley;

import java.util.Objects;

/**
 * One item of {@link Keyspace#putMany} or {@link Keyspace#batch}.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public final class Write<K, V> {
  final K key;
  final V value; // It is null for a delete or touch.
  final boolean isTouch;
  final String keyspace;
  final Option[] options;

  private Write(K key, V value, boolean isTouch, String keyspace, Option... options) {
    this.key = key;
    this.value = value;
    this.isTouch = isTouch;
    this.keyspace = keyspace;
    this.options = options.clone();
  }

  /** Writes a value. It takes an expiry, and outside a batch a context and what repeats a write. */
  public static <K, V> Write<K, V> put(K key, V value, Option... options) {
    return new Write<>(key, Objects.requireNonNull(value), false, null, options);
  }

  /** Deletes a key. Outside a batch it takes a context and what repeats a write. */
  public static <K, V> Write<K, V> delete(K key, Option... options) {
    return new Write<>(key, null, false, null, options);
  }

  /** Changes only the expiry of a key, in a batch. */
  public static <K, V> Write<K, V> touch(K key, Option expiry) {
    return new Write<>(key, null, true, null, expiry);
  }

  /** Returns this write for another keyspace than that of its batch. */
  public Write<K, V> in(String keyspace) {
    return new Write<>(key, value, isTouch, keyspace, options);
  }
}
