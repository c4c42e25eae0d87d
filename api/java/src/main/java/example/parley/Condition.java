package example.parley;

import static example.parley.ParleyException.require;

import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/** What a key must be like for {@link Keyspace#putIf} or {@link Keyspace#deleteIf} to write it. */
public final class Condition {
  final Map<String, String> headers;

  private Condition(Map<String, String> headers) {
    this.headers = headers;
  }

  /** Holds if the key has no value. */
  public static Condition absent() {
    return new Condition(Map.of("If-None-Match", "*"));
  }

  /** Holds if the key has this {@link Read#version}. */
  public static Condition version(String version) {
    require(!version.isEmpty() && !version.contains("\""), "the version is not that of a value");
    return new Condition(Map.of("If-Match", '"' + version + '"'));
  }

  /** Holds if the key is as this read has found it, which may be absent. */
  public static Condition unchanged(Read<?> seen) {
    return seen.siblings().isEmpty() ? absent() : version(seen.version());
  }

  /** Holds unless a higher {@link Lock#token} has written the key. */
  public static Condition fence(long token) {
    return new Condition(Map.of("Parley-Fence", Long.toString(token)));
  }

  /** Holds if this condition and one of another kind both do. */
  public Condition and(Condition other) {
    require(
        Collections.disjoint(headers.keySet(), other.headers.keySet()),
        "two conditions are of the same kind");
    Map<String, String> both = new TreeMap<>(headers);
    both.putAll(other.headers);
    return new Condition(both);
  }
}
