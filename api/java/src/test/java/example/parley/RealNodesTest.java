package example.parley;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** The calls and options that the conformance suite lacks, on three nodes that it may change. */
@EnabledIfSystemProperty(named = "parley.nodes", matches = ".+")
@Timeout(120)
class RealNodesTest {
  private static final Codec<String> TEXT = Codec.text();
  private static final Option ALL = Option.level(Level.ALL);
  private static final Option BLIND = Option.context("");
  private static final Duration HOUR = Duration.ofHours(1);
  private static Parley client;
  private static Keyspace<String, String> db;

  private final String key = UUID.randomUUID() + "/";

  @BeforeAll
  static void connect() {
    client =
        Parley.builder()
            .endpoints(System.getProperty("parley.nodes"))
            .timeout(Duration.ofSeconds(30))
            .build();
    String name = "java" + System.nanoTime();
    client.createKeyspace(KeyspaceSettings.named(name).withSeparator("/"));
    db = client.keyspace(name).as(TEXT);
  }

  @AfterAll
  static void close() {
    client.close();
  }

  @Test
  @DisplayName("results: they tell their level, replicas, trace and expiry")
  void results() {
    Receipt receipt = db.put(key, "v", ALL, Option.trace(), Option.expiry(HOUR));
    assertEquals(List.of("all", 3), List.of(receipt.level(), receipt.required()));
    assertEquals(List.of(), receipt.hintHolders());
    Read<String> read = db.get(key, ALL, Option.trace(), Option.background());
    assertEquals(new Read.Replicas(3, 3, 3, 0), read.replicas());
    assertEquals(
        receipt.replicas().stream().map(Receipt.Replica::node).sorted().toList(),
        read.trace().stream().map(Answer.Step::node).distinct().sorted().toList());
    assertEquals(3600, read.siblings().getFirst().ttl().orElseThrow().toSeconds(), 120);
    Instant end = Instant.ofEpochSecond(Instant.now().getEpochSecond() + 7200);
    assertTrue(db.expire(key, Option.expiry(end)).value());
    assertEquals(Optional.of(end), db.get(key).siblings().getFirst().expiresAt());
    db.batch(List.of(Write.touch(key, Option.noExpiry())), Option.opId(Parley.newBatchId()));
    assertEquals(Optional.empty(), db.get(key).siblings().getFirst().ttl());
    assertFalse(db.expire(key + "absent", Option.expiry(HOUR)).value());
  }

  @Test
  @DisplayName("atLeast: get and getMany take contexts, and refuse those of another key")
  void atLeast() {
    Option one = Option.level(Level.ONE);
    String context = db.put(key, "v", one, Option.inMemory()).context();
    assertEquals(List.of("v"), db.get(key, one, Option.atLeast(context)).values());
    var demands = Map.of(key, List.of(context), key + "other", List.of(context));
    var error =
        assertThrows(BulkException.class, () -> db.getMany(List.of(key, key + "other"), demands));
    assertEquals(List.of("v"), ((Read<?>) error.results().getFirst()).values());
    assertEquals("bad_context", ((ParleyException) error.results().get(1)).code());
  }

  @Test
  @DisplayName("anyType: an update merges the siblings of a hash")
  void mergedHashes() {
    var any = db.as(Codec.anyType(TEXT));
    Map<String, String> many = new HashMap<>();
    IntStream.range(0, 1000).forEach(n -> many.put("field" + n, "é" + n));
    any.put(key, Value.hash(many, TEXT, TEXT));
    any.put(key, Value.hash(Map.of("name", "Ann"), TEXT, TEXT), BLIND);
    assertThrows(InvalidArgumentException.class, db.get(key)::values);
    any.update(
        key,
        hashes -> {
          Map<String, String> all = new HashMap<>();
          hashes.forEach(one -> one.fields(TEXT).forEach((f, v) -> all.put(f, v.getFirst())));
          return Value.hash(all, TEXT, TEXT);
        });
    assertEquals(List.of(1001L), db.query(key, List.of(List.of("HLEN"))).value());
  }

  @Test
  @DisplayName("anyType: putMany and batch copy values of every type")
  void copies() {
    var any = db.as(Codec.anyType(TEXT));
    any.putIf(key + "0", Value.plain("v", TEXT), Condition.absent());
    any.put(key + "1", Value.set(List.of("a"), TEXT));
    db.add(key + "2", Long.MAX_VALUE);
    db.addMembers(key + "3", List.of("b"));
    db.setFields(key + "4", Map.of("f", "c", "old", "x"));
    assertEquals(2, db.addToField(key + "4", "n", 2).value());
    assertEquals(1, db.removeFields(key + "4", List.of("old")).value());
    for (String to : List.of("many", "batch")) {
      var writes =
          any.range(key).stream().map(row -> Write.put(to + row.key(), row.value().get())).toList();
      if (to.equals("many")) {
        any.putMany(writes);
      } else {
        any.batch(writes);
      }
      var all = any.range(to + key).stream().map(row -> row.value().get()).toList();
      assertEquals(
          List.of("string", "set", "counter", "crdt-set", "crdt-map"),
          all.stream().map(Value::type).toList());
      assertEquals("v", all.getFirst().get());
      assertEquals(List.of("a"), all.get(1).members());
      assertEquals(Long.MAX_VALUE, all.get(2).total());
      assertEquals(List.of("b"), all.get(3).members());
      assertEquals(Map.of("f", List.of("c"), "n", List.of("2")), all.get(4).fields(TEXT));
    }
  }

  @Test
  @DisplayName("listings: they count, match, leave values out, and go on at a cursor")
  void listings() {
    db.putMany(IntStream.range(0, 7).mapToObj(n -> Write.put(key + n, "v")).toList(), ALL);
    db.delete(key + 0, ALL);
    assertEquals(6, db.range(key, Option.pageSize(4)).count());
    assertEquals(6, db.scan(key).count());
    var matching = db.scan(key, Option.pattern("*/[12]"), Option.keysOnly()).stream().toList();
    assertEquals(List.of(key + 1, key + 2), matching.stream().map(Row::key).sorted().toList());
    assertEquals(List.of(), matching.getFirst().values());
    var first = db.range(key, Option.pageSize(4), ALL).page("");
    assertEquals(List.of("all", 1L), List.of(first.level(), first.skipped()));
    var rest = db.range(key).page(first.next().orElseThrow());
    assertEquals(6, first.rows().size() + rest.rows().size());
    assertEquals(6, db.deleteRange(key, null, null, Option.pageSize(2)).value());
  }

  @Test
  @DisplayName("conditions: compare-and-set goes by a read, also of siblings")
  void compareAndSet() {
    Read<String> absent = db.get(key);
    db.put(key, "a", BLIND);
    db.put(key, "b", BLIND);
    var error =
        assertThrows(
            ConditionFailedException.class, () -> db.putIf(key, "c", Condition.unchanged(absent)));
    db.putIf(key, "c", Condition.unchanged(error.current(TEXT)).and(Condition.fence(1)));
    assertEquals(List.of("c"), db.get(key).values());
  }

  @Test
  @DisplayName("commands: errors are replies, and an op-id with its time applies once")
  void commands() {
    Option[] once = {Option.opId(UUID.randomUUID()), Option.firstSent(Instant.now())};
    assertEquals(List.of(5L, 5L), List.of(db.increment(key, 5, once), db.increment(key, 5, once)));
    Result<List<Object>> failed = db.apply(key, List.of(List.of("HSET", "f", "v")));
    assertInstanceOf(Commands.ErrorReply.class, failed.value().getFirst());
    assertFalse(failed.hasChanged());
  }

  @Test
  @DisplayName("a CRDT: a key of another type is refused with the call that reads it")
  void wrongType() {
    db.increment(key, 1);
    var error = assertThrows(InvalidArgumentException.class, () -> db.total(key));
    assertTrue(error.getMessage().contains("get reads"), error.getMessage());
  }

  @Test
  @DisplayName("a crowd: thousands of virtual threads are all served")
  void crowd() throws InterruptedException, ExecutionException {
    db.put(key, "v", ALL);
    Callable<List<String>> get = () -> db.get(key, Option.level(Level.ONE)).values();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var result : threads.invokeAll(Collections.nCopies(4000, get))) {
        assertEquals(List.of("v"), result.get());
      }
    }
  }

  @Test
  @DisplayName("a lock: it names its holder, and is renewed by hand")
  void locks() {
    try (Lock lock = db.lock(key, HOUR, Option.holder("ann"), Option.manualRenewal())) {
      lock.renew();
      var error =
          assertThrows(
              ConditionFailedException.class,
              () -> db.lock(key, HOUR, Option.maxWait(Duration.ZERO)));
      assertTrue(error.getMessage().contains("ann/"), error.getMessage());
    }
    db.lock(key, HOUR, Option.maxWait(Duration.ZERO)).close();
  }

  @Test
  @DisplayName("a session: it reads the last write (the last writer wins, or contexts are many)")
  void sessions() {
    String name = "lww" + System.nanoTime();
    client.createKeyspace(KeyspaceSettings.named(name).withConflicts("lww"));
    Session session = new Session();
    var lww = client.keyspace(name).as(TEXT).with(Option.level(Level.ONE)).in(session);
    var siblings = db.with(Option.level(Level.ONE)).in(session);
    for (int n = 1; n <= 7; n++) {
      lww.put(key, "v" + n);
      siblings.put(key, "v" + n, BLIND);
      assertEquals(List.of("v" + n), lww.get(key).values());
    }
    assertEquals(7, siblings.getMany(List.of(key)).getFirst().values().size());
    assertTrue(session.tokenHolds(lww, key, 2048) && !session.isDegraded());
  }

  @Test
  @DisplayName("keyspaces: the settings that one returns create it again")
  void keyspaces() {
    var wanted =
        KeyspaceSettings.named("all" + System.nanoTime())
            .withReplicas(2)
            .withTtl(HOUR)
            .withFeedBytes(1 << 20)
            .withReadLevel(Level.ONE)
            .withWriteLevel(Level.of(2));
    KeyspaceSettings made = client.createKeyspace(wanted);
    assertEquals(
        List.of(2, HOUR, 1L << 20, Level.ONE, Level.of(2)),
        List.of(
            made.replicas(), made.ttl(), made.feedBytes(), made.readLevel(), made.writeLevel()));
    assertEquals(made.id(), client.createKeyspace(made).id());
    client.dropKeyspace(made.name());
  }
}
