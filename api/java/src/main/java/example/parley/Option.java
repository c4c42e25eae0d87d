package example.parley;

import static example.parley.ParleyException.require;
import static example.parley.Transport.MILLISECOND;
import static example.parley.Transport.now;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/**
 * An option of a call, such as {@code db.get(key, Option.level(Level.ONE))}. A call that has no use
 * for an option throws {@link InvalidArgumentException}. Of two equal options, the later one holds.
 */
public final class Option {
  enum Name {
    TIMEOUT,
    LEVEL,
    BACKGROUND,
    TRACE,
    AT_LEAST,
    OR_LEVEL,
    DURABILITY,
    CONTEXT,
    OP_ID,
    RETRY_AGE,
    FIRST_SENT,
    REPLACE,
    EXPIRY,
    PAGE_SIZE,
    LIMIT,
    KEYS_ONLY,
    PATTERN,
    REVERSE,
    POSITION,
    MAX_WAIT,
    HOLDER,
    MANUAL_RENEWAL
  }

  static final Option NONE = new Option(Map.of());
  private static final Duration MAX_DURATION = Duration.ofDays(3650);

  private final Map<Name, Object> values;

  private Option(Map<Name, Object> values) {
    this.values = values;
  }

  private static Option of(Name name, Object value) {
    return new Option(Map.of(name, value));
  }

  /** Limits the whole call with its retries, or each page of a listing. It is at least 1 ms. */
  public static Option timeout(Duration timeout) {
    return of(Name.TIMEOUT, nanos(timeout, 1));
  }

  /** Says how many replicas must agree, in place of the client's or the keyspace's level. */
  public static Option level(Level level) {
    return of(Name.LEVEL, level);
  }

  /** Names a lower level that will do for a read. In a session, it allows a degraded result. */
  public static Option orLevel(Level level) {
    return of(Name.OR_LEVEL, level);
  }

  /** Demands a state no older than up to four contexts of the key. A session does this itself. */
  public static Option atLeast(String... contexts) {
    return of(Name.AT_LEAST, Stream.of(contexts).map(one -> one.isEmpty() ? "none" : one).toList());
  }

  /** Lets the call give way to others on a busy node. */
  public static Option background() {
    return of(Name.BACKGROUND, "background");
  }

  /** Asks for {@link Answer#trace}. Only calls on one key take it, apart from those of CRDTs. */
  public static Option trace() {
    return of(Name.TRACE, true);
  }

  /** Acknowledges a put or delete before it is on disk, so a loss of power can undo it. */
  public static Option inMemory() {
    return of(Name.DURABILITY, "memory");
  }

  /** Makes a put or delete replace exactly what a read has seen. The empty context is nothing. */
  public static Option context(String context) {
    return of(Name.CONTEXT, context);
  }

  /** Makes a put without a context replace siblings too, instead of failing. */
  public static Option replace() {
    return of(Name.REPLACE, true);
  }

  /** Lets the value expire after 1 ms to 3,650 days. A put does not keep the old expiry. */
  public static Option expiry(Duration ttl) {
    return of(Name.EXPIRY, Map.entry("ttl", nanos(ttl, 1) / MILLISECOND + "ms"));
  }

  /** Lets the value expire at this time, by the clocks of the nodes. */
  public static Option expiry(Instant time) {
    return of(Name.EXPIRY, Map.entry("expires_at", time.truncatedTo(ChronoUnit.MILLIS).toString()));
  }

  /** Keeps the value for ever, even if the keyspace has a default expiry. */
  public static Option noExpiry() {
    return of(Name.EXPIRY, Map.entry("ttl", "never"));
  }

  /**
   * Names a write, so that it applies once if you repeat it with the same id. A put or delete then
   * needs a {@link #context}. A condition or command needs the id from its first call on.
   */
  public static Option opId(UUID id) {
    return of(Name.OP_ID, id);
  }

  /**
   * Marks a put or delete with an {@link #opId} as the repetition of one that was sent so long ago.
   */
  public static Option retryAge(Duration age) {
    return of(Name.RETRY_AGE, now() - nanos(age, 0));
  }

  /** Dates the first call of a command with an {@link #opId}, which a busy key needs each time. */
  public static Option firstSent(Instant time) {
    return of(Name.FIRST_SENT, time.toEpochMilli());
  }

  /**
   * Makes a call the repetition of one whose outcome is unknown, so that both apply at most once.
   * Give it the same key, value and expiry.
   *
   * @throws IllegalArgumentException if the error has no op-id, so that nothing makes this safe
   */
  public static Option repeating(OutcomeUnknownException error) {
    Map<Name, Object> values = new EnumMap<>(Name.class);
    values.put(
        Name.OP_ID,
        error
            .opId()
            .orElseThrow(
                () -> new IllegalArgumentException("the call cannot be repeated safely", error)));
    if (error.context != null) {
      values.putAll(Map.of(Name.CONTEXT, error.context, Name.RETRY_AGE, error.openSince));
    } else if (error.firstSent != null) {
      values.put(Name.FIRST_SENT, error.firstSent);
    }
    return new Option(values);
  }

  /**
   * Limits each request of a scan, range or range delete to 1 to 10,000 rows, in place of 1,000.
   */
  public static Option pageSize(int rows) {
    require(rows >= 1 && rows <= 10_000, "a page has 1 to 10,000 rows");
    return of(Name.PAGE_SIZE, rows);
  }

  /** Ends the iteration over a scan or range after so many rows. */
  public static Option limit(long rows) {
    require(rows >= 0, "the limit is negative");
    return of(Name.LIMIT, rows);
  }

  /** Leaves the values and contexts out of the rows of a scan or range. */
  public static Option keysOnly() {
    return of(Name.KEYS_ONLY, true);
  }

  /**
   * Limits a scan to the keys that match, with {@code *}, {@code ?} and {@code [...]} as in Redis.
   */
  public static Option pattern(String pattern) {
    return of(Name.PATTERN, pattern);
  }

  /** Makes a range begin with its highest key. */
  public static Option reverse() {
    return of(Name.REVERSE, true);
  }

  /** Resumes a watch at a {@link Watch#position}, or with "start" lists all keys first. */
  public static Option position(String position) {
    return of(Name.POSITION, position);
  }

  /** Limits the wait for a lock, which otherwise has no end. With zero, there is one try. */
  public static Option maxWait(Duration wait) {
    return of(Name.MAX_WAIT, nanos(wait, 0));
  }

  /** Names the holder of a lock to those who are refused. */
  public static Option holder(String name) {
    return of(Name.HOLDER, name);
  }

  /** Leaves it to you to call {@link Lock#renew}. */
  public static Option manualRenewal() {
    return of(Name.MANUAL_RENEWAL, true);
  }

  static long nanos(Duration duration, int minMillis) {
    require(
        duration.compareTo(Duration.ofMillis(minMillis)) >= 0
            && duration.compareTo(MAX_DURATION) <= 0,
        "the duration " + duration + " is not between " + minMillis + " ms and 3,650 days");
    return duration.toNanos();
  }

  /** Keeps those defaults that are allowed, and refuses given options that are not. */
  static Option merge(Set<Name> allowed, Object user, Option defaults, Option... given) {
    Map<Name, Object> all = new EnumMap<>(Name.class);
    all.putAll(defaults.values);
    all.keySet().retainAll(allowed);
    for (Option option : given) {
      for (Name name : option.values.keySet()) {
        if (!allowed.contains(name)) {
          throw ParleyException.invalid(
              user + " takes no option " + name.name().toLowerCase(Locale.ROOT));
        }
      }
      all.putAll(option.values);
    }
    return new Option(all);
  }

  Object get(Name name) {
    return values.get(name);
  }

  Object get(Name name, Object otherwise) {
    return values.getOrDefault(name, otherwise);
  }

  boolean has(Name name) {
    return values.containsKey(name);
  }

  List<String> contextsToCover() {
    return get(Name.AT_LEAST) instanceof List<?> list
        ? list.stream().map(String::valueOf).toList()
        : List.of();
  }

  /** Gives the expiry, if there is one, as the name and value of a parameter or field. */
  void addExpiry(BiConsumer<String, String> target) {
    if (get(Name.EXPIRY) instanceof Map.Entry<?, ?> entry) {
      target.accept((String) entry.getKey(), (String) entry.getValue());
    }
  }
}
