package example.parley;

import static example.parley.Json.list;
import static example.parley.Json.number;
import static example.parley.Json.text;
import static example.parley.Json.utf8;
import static example.parley.Transport.MILLISECOND;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * The name and settings of a keyspace, as {@link Parley#createKeyspace} takes and returns them. An
 * object does not change. A setting that was not named is empty, zero or null, and gets its
 * default.
 */
public final class KeyspaceSettings {
  final JsonObject json;

  KeyspaceSettings(JsonObject json) {
    this.json = json;
  }

  /** Returns the settings of a keyspace that has only a name. */
  public static KeyspaceSettings named(String name) {
    return new KeyspaceSettings(new JsonObject()).set("keyspace", name);
  }

  /** Returns the name by which calls choose the keyspace. */
  public String name() {
    return text(json, "keyspace");
  }

  /** Returns the id, which a truncation changes. */
  public String id() {
    return text(json, "id");
  }

  /** Returns the number of replicas of each key. */
  public int replicas() {
    return (int) number(json, "replication_factor");
  }

  /** Returns these settings with 1 to 7 replicas of each key. */
  public KeyspaceSettings withReplicas(int count) {
    return set("replication_factor", count);
  }

  /** Returns these settings with a number of replicas for each data centre. */
  public KeyspaceSettings withReplicas(Map<String, Integer> byDc) {
    return set("factors", new TreeMap<>(byDc));
  }

  /** Returns the number of replicas in each data centre, if there are any. */
  public Map<String, Integer> replicasByDc() {
    Map<String, Integer> counts = new TreeMap<>();
    if (json.get("factors") instanceof JsonObject factors) {
      factors.asMap().forEach((dc, count) -> counts.put(dc, count.getAsInt()));
    }
    return counts;
  }

  /** Returns the data centres that decide about serial keys. */
  public List<String> homes() {
    return list(json, "homes").stream().map(JsonElement::getAsString).toList();
  }

  /** Returns these settings with other {@link #homes}. */
  public KeyspaceSettings withHomes(String... dcs) {
    return set("homes", dcs);
  }

  /** Returns "siblings" if concurrent writes are all kept, or "lww" if the last writer wins. */
  public String conflicts() {
    return text(json, "conflict_rule");
  }

  /** Returns these settings with another rule for {@link #conflicts}. */
  public KeyspaceSettings withConflicts(String rule) {
    return set("conflict_rule", rule);
  }

  /** Returns the character up to which the keys of a sorted partition are equal, or "". */
  public String separator() {
    return text(json, "separator");
  }

  /** Returns these settings with a {@link #separator}, which ranges need. */
  public KeyspaceSettings withSeparator(String separator) {
    return set("separator", separator);
  }

  /** Returns the expiry of puts that name none, or zero if they stay. */
  public Duration ttl() {
    return Duration.ofMillis(number(json, "ttl_ms"));
  }

  /** Returns these settings with another {@link #ttl}. */
  public KeyspaceSettings withTtl(Duration ttl) {
    return set("ttl_ms", Option.nanos(ttl, ttl.isZero() ? 0 : 1) / MILLISECOND);
  }

  /** Returns the size of the feed from which watches read, or 0 while it is off. */
  public long feedBytes() {
    return number(json, "feed_bytes");
  }

  /** Returns these settings with other {@link #feedBytes}. */
  public KeyspaceSettings withFeedBytes(long bytes) {
    return set("feed_bytes", bytes);
  }

  /** Returns the level of reads that name none. */
  public Level readLevel() {
    return json.has("read") ? new Level(text(json, "read")) : null;
  }

  /** Returns these settings with another {@link #readLevel}. */
  public KeyspaceSettings withReadLevel(Level level) {
    return set("read", level.name());
  }

  /** Returns the level of writes that name none. */
  public Level writeLevel() {
    return json.has("write") ? new Level(text(json, "write")) : null;
  }

  /** Returns these settings with another {@link #writeLevel}. */
  public KeyspaceSettings withWriteLevel(Level level) {
    return set("write", level.name());
  }

  private KeyspaceSettings set(String name, Object value) {
    JsonObject copy = json.deepCopy();
    copy.add(name, new Gson().toJsonTree(Objects.requireNonNull(value)));
    return new KeyspaceSettings(copy);
  }

  /** Leaves out what only describes a keyspace, so that the settings of one can create it again. */
  byte[] toRequest() {
    JsonObject body = json.deepCopy();
    body.keySet().removeAll(Set.of("keyspace", "id", "version", "later_factor"));
    if (body.has("factors")) {
      body.remove("replication_factor");
    }
    return utf8(body.toString());
  }

  @Override
  public String toString() {
    return json.toString();
  }
}
