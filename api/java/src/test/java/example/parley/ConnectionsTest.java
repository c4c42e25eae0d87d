package example.parley;

import static example.parley.FakeNode.BREAK;
import static example.parley.FakeNode.OK;
import static example.parley.FakeNode.SILENCE;
import static example.parley.FakeNode.answer;
import static example.parley.FakeNode.answering;
import static example.parley.FakeNode.header;
import static example.parley.FakeNode.refusal;
import static example.parley.FakeNode.through;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** How a client finds nodes, keeps its connections and streams, and ends. */
@Isolated
@Timeout(60)
class ConnectionsTest {
  private static final String STREAM =
      "HTTP/1.1 200 OK\r\nParley-Time: 1\r\nTransfer-Encoding: chunked\r\n\r\n";

  private static String chunk(String text) {
    return Integer.toHexString(text.length()) + "\r\n" + text + "\r\n";
  }

  private static String put(String key, String position) {
    return "event: put\ndata: {\"event\":\"put\",\"key\":\"%s\",\"values\":[]}\n%s\n"
        .formatted(key, position == null ? "" : "id: " + position + "\n");
  }

  @Test
  @DisplayName("discovery: a learned node gets its id and the centre (the endpoint refuses)")
  void learnedNode() throws IOException {
    try (var learned = answering(OK);
        var given = answering(refusal(503, "not_ready"));
        var db = through(given).discover(true).build()) {
      String list = "{'dc':'west','self':'n2','nodes':[{'id':'n2','host':'%s','port':%s}]}";
      String nodes = answer(200, list.formatted((Object[]) learned.endpoint().split(":")));
      given.greeting = learned.greeting = _ -> nodes;
      db.increment("k", 1);
      assertNull(header(given.requests.getFirst(), "Parley-Node"));
      assertEquals("n2", header(learned.requests.getFirst(), "Parley-Node"));
      assertTrue(learned.requests.getFirst().contains("&dc=west"));
    }
  }

  @Test
  @DisplayName("a connection: calls share it, and no write takes one that the node has closed")
  void closedWhileIdle() throws IOException {
    try (var node = answering(answer(200, "{'replies':[1]}"));
        var db = through(node).build()) {
      db.add("k", 1);
      db.add("k", 1);
      assertEquals(1, node.sockets.size());
      node.sockets.getFirst().shutdownOutput();
      assertEquals(1, db.add("k", 1).value());
      assertEquals(3, node.requests.size());
    }
  }

  @Test
  @DisplayName("a call: it ends at its timeout (the body of the answer never does)")
  void endlessBody() throws IOException {
    try (var node = answering(OK, OK.substring(0, OK.length() - 1));
        var db = through(node).build()) {
      db.get("k");
      Option timeout = Option.timeout(Duration.ofSeconds(1));
      assertThrows(OutcomeUnknownException.class, () -> db.increment("k", 1, timeout));
    }
  }

  static Stream<String> lawfulAnswers() {
    String head = "HTTP/1.1 200 OK\r\nParley-Time: 1\r\n";
    String body = "{\"value\":7}";
    return Stream.of(
        "HTTP/1.1 100 Continue\r\n\r\n" + OK,
        "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + OK,
        head + "transfer-encoding:chunked\r\n\r\n" + chunk(body) + "0\r\n\r\n",
        STREAM + "b;a=b\r\n" + body + "\r\n0\r\nTrailer: c\r\n\r\n");
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("lawfulAnswers")
  @DisplayName("a connection: it reads each lawful form of an answer, and stays in use")
  void lawfulAnswer(String answer) throws IOException {
    try (var node = answering(answer);
        var db = through(node).build()) {
      assertEquals(List.of(7L, 7L), List.of(db.increment("k", 1), db.increment("k", 1)));
      assertEquals(1, node.sockets.size());
    }
  }

  @Test
  @DisplayName("a connection: none is used again (a proxy ends each answer by closing)")
  void closingProxy() throws IOException {
    String answer = "HTTP/1.0 200 OK\r\nParley-Time: 1\r\n\r\n{\"value\":7}" + BREAK;
    try (var node = answering(answer);
        var db = through(node).build()) {
      node.greeting = _ -> answer;
      assertEquals(List.of(7L, 7L), List.of(db.increment("k", 1), db.increment("k", 1)));
      assertEquals(2, node.requests.size());
    }
  }

  @ParameterizedTest
  @CsvSource({"true,127.0.0.1", "false,db.example.test"})
  @DisplayName("a request: without TLS, only a proxy gets a name as Host")
  void host(boolean discovers, String host) throws IOException {
    try (var node = answering(OK);
        var db =
            through().endpoints("db.example.test:" + node.port()).discover(discovers).build()) {
      db.get("k");
      assertEquals(host + ":" + node.port(), header(node.requests.getFirst(), "Host"));
    }
  }

  @Test
  @DisplayName("discovery: the refusal of a local node is not followed by that of another centre")
  void cutOffCentre() throws IOException {
    try (var west = answering(refusal(503, "not_ready"), refusal(503, "unavailable"));
        var east = answering(OK);
        var db = through(west, east).dc("west").build()) {
      String list = "{'dc':'west','self':'%s','nodes':[{'id':'w','host':'127.0.0.1','port':%d}]}";
      west.greeting = _ -> answer(200, list.formatted("w", west.port()));
      east.greeting = _ -> answer(200, list.formatted("e", west.port()));
      assertEquals(7, db.increment("k", 1));
      assertThrows(UnavailableException.class, () -> db.increment("k", 1));
      assertEquals(1, east.requests.size());
    }
  }

  @Test
  @DisplayName("a call: its cancellation has the node checked, which may be frozen")
  void cancelledAtFrozenNode() throws IOException {
    Thread caller = Thread.currentThread();
    CompletableFuture<Void> isChecked = new CompletableFuture<>();
    UnaryOperator<String> script =
        _ -> {
          caller.interrupt();
          return SILENCE;
        };
    try (var node = new FakeNode(script);
        var db = through(node).build()) {
      var usual = node.greeting;
      node.greeting =
          request -> {
            if (!node.requests.isEmpty()) {
              isChecked.complete(null);
            }
            return usual.apply(request);
          };
      assertThrows(OutcomeUnknownException.class, () -> db.increment("k", 1));
      assertTrue(Thread.interrupted());
      isChecked.orTimeout(30, TimeUnit.SECONDS).join();
    }
  }

  @Test
  @DisplayName("a call: an interrupted thread sends nothing, and stays interrupted")
  void interrupted() throws IOException {
    try (var node = answering(OK);
        var db = through(node).build()) {
      Thread.currentThread().interrupt();
      var error = assertThrows(NotWrittenException.class, () -> db.increment("k", 1));
      assertTrue(Thread.interrupted());
      assertEquals("cancelled", error.code());
      assertEquals(List.of(), node.requests);
    }
  }

  @Test
  @DisplayName("a watch: it drops a page that is cut short, and resumes before it")
  void cutPage() throws IOException {
    String first = put("a", "p1");
    String cut = chunk(first.substring(0, 20)) + chunk(first.substring(20) + put("lost", null));
    try (var node =
            answering(STREAM + cut + BREAK, STREAM + chunk(put("b", null) + put("c", "p2")));
        var db = through(node).build();
        var watch = db.watch("")) {
      List<String> seen = new ArrayList<>();
      Iterator<Event<String, byte[]>> events = watch.iterator();
      while (seen.size() < 3) {
        seen.add(events.next().key() + " " + watch.position());
      }
      assertEquals(List.of("a p1", "b p1", "c p2"), seen);
      assertTrue(node.requests.get(1).contains("from=p1&"));
      assertEquals(Optional.empty(), watch.poll(Duration.ZERO));
    }
  }

  @Test
  @DisplayName("a watch: it leaves a frozen node, and a refusal for good ends it")
  void frozenNode() throws IOException {
    CompletableFuture<Void> isChecked = new CompletableFuture<>();
    try (var frozen = answering(STREAM + chunk(put("a", "p1")), BREAK);
        var other = answering(STREAM + chunk(put("b", "p2")) + BREAK, refusal(400, "not_found"));
        var db = through(frozen, other).timeout(Duration.ofSeconds(8)).build();
        var watch = db.watch("")) {
      frozen.greeting =
          _ -> {
            isChecked.complete(null);
            return SILENCE;
          };
      Iterator<Event<String, byte[]>> events = watch.iterator();
      assertEquals(List.of("a", "b"), List.of(events.next().key(), events.next().key()));
      assertTrue(isChecked.isDone());
      var error = assertThrows(NotWrittenException.class, events::next);
      assertEquals("not_found", error.code());
      assertSame(error, assertThrows(NotWrittenException.class, events::next));
    }
  }

  @Test
  @DisplayName("a watch: its loop outlives an outage, of which poll tells")
  void outage() throws IOException {
    AtomicReference<String> answer = new AtomicReference<>(STREAM + chunk(put("a", "p1")) + BREAK);
    Semaphore refusals = new Semaphore(0);
    Consumer<CallReport> observer = report -> refusals.release(report.error() == null ? 0 : 1);
    try (var node = new FakeNode(_ -> answer.getAndSet(refusal(503, "not_ready")));
        var db = through(node).observer(observer).build();
        var watch = db.watch("")) {
      Iterator<Event<String, byte[]>> events = watch.iterator();
      assertEquals("a", events.next().key());
      assertThrows(UnavailableException.class, () -> watch.poll(Duration.ofSeconds(30)));
      final var next = CompletableFuture.supplyAsync(events::next);
      refusals.acquireUninterruptibly(3);
      answer.set(STREAM + chunk(put("b", "p2")));
      assertEquals("b", next.join().key());
      assertTrue(node.requests.getLast().contains("from=p1&"));
    }
  }

  @Test
  @DisplayName("a lease: it ends for good (the machine was suspended)")
  void suspension() {
    long[] bootMillis = {0};
    Lease lease = new Lease(Duration.ofHours(1).toNanos(), () -> bootMillis[0]);
    assertTrue(lease.left() > 0);
    bootMillis[0] = Duration.ofHours(1).toMillis();
    lease.extend(lease.present());
    bootMillis[0] = 0;
    assertEquals(0, lease.left());
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  @DisplayName("a lease: its second clock is the time since the boot, which nobody sets")
  void bootClock() throws IOException {
    String uptime = Files.readString(Path.of("/proc/uptime")).split(" ")[0];
    assertEquals(Double.parseDouble(uptime), Lease.bootMillis() / 1000.0, 60);
  }

  @Test
  @DisplayName("a listing: its iterator asks for a failed page again")
  void failedPage() throws IOException {
    try (var node =
            answering(
                answer(200, "{'rows':[{'key':'a'}],'next':'c1'}"),
                refusal(403, "permission_denied"),
                answer(200, "{'rows':[],'next':'c2'}"),
                answer(200, "{'rows':[{'key':'b'}],'next':null}"));
        var db = through(node).build()) {
      Iterator<Row<String, byte[]>> rows = db.range("").iterator();
      assertEquals("a", rows.next().key());
      assertThrows(AccessDeniedException.class, rows::next);
      assertEquals("b", rows.next().key());
      assertFalse(rows.hasNext());
      assertTrue(node.requests.get(2).contains("after=c1&"));
    }
  }

  @Test
  @DisplayName("a lock: it is lost when a renewal is refused")
  void lostLock() throws IOException {
    try (var node = answering(answer(200, "{'token':'5'}"), refusal(412, "condition_failed"));
        var db = through(node).build()) {
      Lock lock = db.lock("l", Duration.ofMinutes(10), Option.manualRenewal());
      assertThrows(LockLostException.class, lock::renew);
      assertFalse(lock.isHeld());
      assertEquals("lock_lost", lock.lost().toCompletableFuture().join().code());
      assertThrows(LockLostException.class, lock::close);
    }
  }

  @Test
  @DisplayName("closing: it waits for the release that an interrupted thread has left to it")
  void gracefulShutdown() throws IOException {
    try (var node = answering(answer(200, "{'token':'5'}"), BREAK, OK)) {
      try (var db = through(node).build();
          var _ = db.lock("l", Duration.ofHours(1))) {
        Thread.currentThread().interrupt();
      }
      assertTrue(Thread.interrupted());
      assertEquals(2, node.requests.stream().filter(one -> one.contains("unlock=5")).count());
    }
  }

  @Test
  @DisplayName("closing: it wakes a call that waits for a permit")
  void closingWakes() {
    Transport transport = new Transport();
    Semaphore permits = new Semaphore(0, true);
    var waiting = CompletableFuture.runAsync(() -> transport.acquire(permits, Long.MAX_VALUE));
    while (!permits.hasQueuedThreads()) {
      Thread.yield();
    }
    transport.close();
    waiting.orTimeout(30, TimeUnit.SECONDS).join();
  }

  @Test
  @DisplayName("closing: it ends calls, watches and locks, and leaves no thread")
  void closing() throws IOException {
    CompletableFuture<Void> isSent = new CompletableFuture<>();
    UnaryOperator<String> script =
        request -> {
          if (request.contains("incr=")) {
            isSent.complete(null);
            return SILENCE;
          }
          return request.contains(":watch")
              ? STREAM + chunk(put("a", "p1"))
              : answer(200, "{'token':'5'}");
        };
    try (var node = new FakeNode(script)) {
      Parley db = through(node).timeout(Duration.ofHours(1)).build();
      final var lock = db.lock("l", Duration.ofHours(1));
      final var watch = db.watch("");
      final var call = CompletableFuture.runAsync(() -> db.increment("k", 1));
      isSent.join();
      assertNotEquals(List.of(), threadsOfClients());
      db.close();
      assertEquals(List.of(), threadsOfClients());
      assertInstanceOf(
          OutcomeUnknownException.class, call.handle((_, error) -> error.getCause()).join());
      assertTrue(lock.lost().toCompletableFuture().isDone() && !lock.isHeld());
      var error = assertThrows(NotWrittenException.class, () -> watch.poll(Duration.ZERO));
      assertEquals("closed", error.code());
    }
  }

  private static List<String> threadsOfClients() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(Thread::getName)
        .filter(name -> name.startsWith("parley-"))
        .toList();
  }
}
