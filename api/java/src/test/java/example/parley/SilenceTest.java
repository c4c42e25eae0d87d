package example.parley;

import static example.parley.FakeNode.BREAK;
import static example.parley.FakeNode.NO_NODES;
import static example.parley.FakeNode.OK;
import static example.parley.FakeNode.SILENCE;
import static example.parley.FakeNode.answering;
import static example.parley.FakeNode.header;
import static example.parley.FakeNode.refusal;
import static example.parley.FakeNode.through;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.function.Function;
import java.util.stream.Stream;
import javax.net.ServerSocketFactory;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Nodes are slow or frozen. These tests mostly wait, so they run side by side. */
@Execution(ExecutionMode.CONCURRENT)
@Timeout(60)
class SilenceTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final String DENIED = refusal(403, "permission_denied");
  private static final byte[] VALUE = {1};
  private static final int CALLS = 40;

  private final CompletableFuture<Void> isSecondAsked = new CompletableFuture<>();

  private FakeNode slowNode(String answer) {
    return new FakeNode(_ -> isSecondAsked.thenApply(_ -> answer).join());
  }

  private FakeNode secondNode(String answer) {
    return new FakeNode(_ -> {
      isSecondAsked.complete(null);
      return answer;
    });
  }

  /** Returns how many of the calls have succeeded. */
  private static long atOnce(int count, Callable<Object> call) throws InterruptedException {
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      return threads.invokeAll(Collections.nCopies(count, call)).stream()
          .filter(one -> one.state() == Future.State.SUCCESS)
          .count();
    }
  }

  static Stream<Arguments> answers() {
    return Stream.of(
        arguments(OK, SILENCE, Outcome.OK),
        arguments(OK, DENIED, Outcome.OK),
        arguments(SILENCE, OK, Outcome.OK),
        arguments(DENIED, DENIED, Outcome.NOT_WRITTEN),
        arguments(SILENCE, refusal(412, "condition_failed"), Outcome.NOT_WRITTEN),
        arguments(DENIED, BREAK, Outcome.UNKNOWN),
        arguments(DENIED, SILENCE, Outcome.UNKNOWN),
        arguments(SILENCE, DENIED, Outcome.UNKNOWN));
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("answers")
  @DisplayName("a write: its first attempt has the whole timeout, and stays open beside the second")
  void twoAttempts(String first, String second, Outcome expected) throws IOException {
    try (var one = slowNode(first);
        var two = secondNode(second);
        var db = through(one, two).timeout(TIMEOUT).build()) {
      if (expected == Outcome.OK) {
        assertEquals(7, db.increment("k", 1));
      } else {
        assertEquals(
            expected, assertThrows(ParleyException.class, () -> db.increment("k", 1)).outcome());
      }
      String millis = one.requests.getFirst().replaceAll("(?s).*timeout=(\\d+)ms.*", "$1");
      assertTrue(Long.parseLong(millis) > TIMEOUT.toMillis() / 2, millis);
    }
  }

  @Test
  @DisplayName(
      "a put: a marked attempt confirms the slow unmarked one, and the next put has no mark")
  void unmarkedSuccess() throws IOException {
    try (var one = slowNode(OK);
        var two = secondNode(SILENCE);
        var db = through(one, two).discover(true).timeout(TIMEOUT).build()) {
      db.put("k", VALUE, Option.context(""));
      assertEquals(2, one.requests.size());
      assertNull(header(one.requests.get(0), "Parley-Retry-Age"));
      assertNotNull(header(one.requests.get(1), "Parley-Retry-Age"));
      db.put("k", VALUE, Option.context(""));
      assertNull(header(one.requests.get(2), "Parley-Retry-Age"));
    }
  }

  @Test
  @DisplayName("a put: the unmarked success does not count while a marked attempt may be written")
  void unconfirmedSuccess() throws IOException {
    Function<String, String> script =
        request -> request.contains("Retry-Age") ? DENIED : isSecondAsked.thenApply(_ -> OK).join();
    try (var one = new FakeNode(script);
        var two = secondNode(BREAK);
        var db = through(one, two).discover(true).timeout(TIMEOUT).build()) {
      assertThrows(OutcomeUnknownException.class, () -> db.put("k", VALUE, Option.context("")));
    }
  }

  @Test
  @DisplayName("an update of a CRDT: no other node gets it")
  void sentOnce() throws IOException {
    try (var one = answering(OK, SILENCE);
        var two = answering(OK);
        var db = through(one, two).build()) {
      db.get("k");
      Option timeout = Option.timeout(TIMEOUT.dividedBy(2));
      assertThrows(OutcomeUnknownException.class, () -> db.add("k", 1, timeout));
      assertEquals(List.of(), two.requests);
    }
  }

  @Test
  @DisplayName("the budget: the silence of all nodes adds ten requests, and a tenth of the calls")
  void allSilent() throws IOException, InterruptedException {
    try (var one = answering(SILENCE);
        var two = answering(SILENCE);
        var db = through(one, two).timeout(TIMEOUT).build()) {
      assertEquals(0, atOnce(CALLS, () -> db.get("k")));
      int added = one.requests.size() + two.requests.size() - CALLS;
      assertTrue(added > 0 && added <= 10 + CALLS / 10, added + " requests were added");
    }
  }

  @Test
  @DisplayName("the budget: all calls leave one frozen node, and later ones avoid it")
  void oneFrozen() throws IOException, InterruptedException {
    try (var frozen = answering(OK, SILENCE);
        var other = answering(OK);
        var db = through(frozen, other).maxConnections(CALLS / 2).timeout(TIMEOUT).build()) {
      db.get("k");
      frozen.greeting = _ -> SILENCE;
      assertEquals(CALLS, atOnce(CALLS, () -> db.increment("k", 1)));
      int asked = frozen.requests.size();
      db.get("k");
      assertEquals(asked, frozen.requests.size());
    }
  }

  @Test
  @DisplayName("a pool: no call fails after a gateway has forgotten its connections")
  void forgottenConnections() throws IOException, InterruptedException {
    Phaser burst = new Phaser(8);
    Set<Thread> forgotten = ConcurrentHashMap.newKeySet();
    Function<String, String> script =
        request -> {
          if (request.contains("/burst")) {
            forgotten.add(Thread.currentThread());
            burst.arriveAndAwaitAdvance();
            return OK;
          }
          return forgotten.contains(Thread.currentThread()) ? SILENCE : OK;
        };
    try (var node = new FakeNode(script);
        var db = through(node).build()) {
      node.greeting = _ -> forgotten.contains(Thread.currentThread()) ? SILENCE : NO_NODES;
      assertEquals(8, atOnce(8, () -> db.get("burst")));
      for (int n = 0; n < 10; n++) {
        db.get("k", Option.timeout(TIMEOUT));
      }
      assertEquals(8 + 10 + 1, node.requests.size());
    }
  }

  @Test
  @DisplayName("a pool: a connection that was too slow for its call serves a later one")
  void slowConnection() throws IOException {
    CompletableFuture<String> greeting = new CompletableFuture<>();
    try (var node = answering(OK);
        var db = through(node).maxConnections(1).build()) {
      node.greeting = _ -> greeting.join();
      while (node.sockets.isEmpty()) {
        Option timeout = Option.timeout(Duration.ofMillis(100));
        assertThrows(NotWrittenException.class, () -> db.get("k", timeout));
      }
      greeting.complete(NO_NODES);
      db.get("k");
      assertEquals(1, node.sockets.size());
    }
  }

  @Test
  @DisplayName("a name: its third address is asked (the first is frozen, and the second not ready)")
  void severalAddresses() throws IOException {
    var plain = ServerSocketFactory.getDefault();
    try (var frozen = answering(SILENCE);
        var _ = new FakeNode(plain, "127.0.0.2", frozen.port(), _ -> refusal(503, "not_ready"));
        var third = new FakeNode(plain, "127.0.0.3", frozen.port(), _ -> OK);
        var db =
            through().endpoints("all.example.test:" + frozen.port()).timeout(TIMEOUT).build()) {
      frozen.greeting = _ -> SILENCE;
      db.get("k");
      assertEquals(1, third.requests.size());
    }
  }
}
