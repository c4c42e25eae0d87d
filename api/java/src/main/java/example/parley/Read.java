package example.parley;

import static example.parley.Json.flag;
import static example.parley.Json.number;
import static example.parley.Json.objects;

import com.google.gson.JsonObject;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The values of a key.
 *
 * @param <V> the type of values
 */
public class Read<V> extends Answer {
  private final Codec<V> codec;

  /**
   * How many replicas took part in a get. All are 0 for rows and events.
   *
   * @param asked those that were asked
   * @param answered those that had answered when the read ended
   * @param agreed those that had the result already
   * @param repaired those that the read has brought up to date
   */
  public record Replicas(int asked, int answered, int agreed, int repaired) {}

  Read(JsonObject json, Codec<V> codec) {
    super(json);
    this.codec = codec;
  }

  /**
   * Returns the one plain value, or nothing if the key is absent.
   *
   * @throws ConflictException if the key has siblings
   * @throws InvalidArgumentException if it holds a hash, set or CRDT
   */
  public Optional<V> value() {
    List<V> all = values();
    if (all.size() > 1) {
      throw ParleyException.refusal(
          "conflict",
          "the key has "
              + all.size()
              + " siblings: merge them with update(), or put with Option.replace()");
    }
    return all.isEmpty() ? Optional.empty() : Optional.ofNullable(all.getFirst());
  }

  /**
   * Returns the plain values: none for an absent key, and several after concurrent writes.
   *
   * @throws InvalidArgumentException if the key holds a hash, set or CRDT
   */
  public List<V> values() {
    return siblings().stream().map(Value::get).toList();
  }

  /** Returns the values of any type, each with its version and expiry. */
  public List<Value<V>> siblings() {
    return objects(json, "values").stream().map(one -> new Value<>(one, codec)).toList();
  }

  /** Returns how many replicas took part. */
  public Replicas replicas() {
    return new Replicas(
        (int) number(json, "asked"),
        (int) number(json, "answered"),
        (int) number(json, "agreed"),
        (int) number(json, "repaired"));
  }

  /** Returns whether the values come from a node that keeps them for absent replicas. */
  public boolean isFromHint() {
    return flag(json, "from_hint");
  }

  /** Returns the version of all values together, or "" for an absent key. */
  public String version() {
    return siblings().stream().map(Value::version).collect(Collectors.joining(","));
  }
}
