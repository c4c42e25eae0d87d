package example.parley;

import static example.parley.FakeNode.BREAK;
import static example.parley.FakeNode.OK;
import static example.parley.FakeNode.TIME;
import static example.parley.FakeNode.answer;
import static example.parley.FakeNode.answering;
import static example.parley.FakeNode.header;
import static example.parley.FakeNode.refusal;
import static example.parley.FakeNode.through;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What the library says of a write, for answers that real nodes seldom give. */
@Timeout(60)
class OutcomesTest {
  private static final byte[] VALUE = {1};
  private static final String FOREIGN_503 = "HTTP/1.1 503 X\r\nContent-Length: 4\r\n\r\nbusy";
  private static final String DENIED = refusal(403, "permission_denied");
  private static final String DECIDED =
      answer(409, "{'error':{'code':'command_failed'},'outcome':'not_written','decided':true}");

  static Stream<Arguments> answers() {
    return Stream.of(
        arguments(BREAK, OK, Outcome.OK),
        arguments(BREAK, DENIED, Outcome.UNKNOWN),
        arguments(BREAK, refusal(412, "condition_failed"), Outcome.NOT_WRITTEN),
        arguments(BREAK, DECIDED, Outcome.NOT_WRITTEN),
        arguments(DENIED, OK, Outcome.NOT_WRITTEN),
        arguments(refusal(408, "expired"), DENIED, Outcome.NOT_WRITTEN),
        arguments(refusal(421, "wrong_node"), OK, Outcome.OK),
        arguments(refusal(503, "not_ready"), DENIED, Outcome.NOT_WRITTEN),
        arguments(refusal(500, "internal"), DENIED, Outcome.UNKNOWN),
        arguments(refusal(504, "unknown"), DENIED, Outcome.UNKNOWN),
        arguments(FOREIGN_503, DENIED, Outcome.UNKNOWN),
        arguments("HTTP/1.1 200 X\r\nContent-Length: 2\r\n\r\n{}", DENIED, Outcome.UNKNOWN),
        arguments(BREAK, FOREIGN_503.replace("503", "412"), Outcome.UNKNOWN),
        arguments(answer(504, "{'error':{'retry_after_ms':'soon'}}"), DENIED, Outcome.UNKNOWN),
        arguments(answer(200, "<html>"), DENIED, Outcome.UNKNOWN),
        arguments(OK.substring(0, OK.length() - 1) + BREAK, DENIED, Outcome.UNKNOWN),
        arguments("HTTP/1.1 200 X\r\nContent-Length: many\r\n\r\n", DENIED, Outcome.UNKNOWN),
        arguments("HTTP/1.1 200 X\r\n" + "A: b\r\n".repeat(200), DENIED, Outcome.UNKNOWN),
        arguments("HTTP/1.1 200 X\r\n" + "A".repeat(20_000), DENIED, Outcome.UNKNOWN),
        arguments(
            "HTTP/1.1 409 X\r\nParley-Time: 1\r\nParley-Out" + BREAK, DENIED, Outcome.UNKNOWN),
        arguments("-ERR unknown command\r\n", DENIED, Outcome.UNKNOWN));
  }

  @ParameterizedTest(name = "{index}")
  @MethodSource("answers")
  @DisplayName("a write: only a result settles an attempt that may be written")
  void outcomeOfTwoAnswers(String first, String second, Outcome expected) throws IOException {
    List<CallReport> reports = new ArrayList<>();
    try (var one = answering(first);
        var two = answering(second);
        var db = through(one, two).observer(reports::add).build()) {
      if (expected == Outcome.OK) {
        assertEquals(7, db.increment("k", 1));
      } else {
        assertEquals(
            expected, assertThrows(ParleyException.class, () -> db.increment("k", 1)).outcome());
      }
      assertEquals(List.of(expected), reports.stream().map(CallReport::outcome).toList());
    }
  }

  @Test
  @DisplayName("a command: it has the cluster's time, and a new op-id after clock_skew")
  void clockSkew() throws IOException {
    String skew = answer(503, "{'error':{'code':'clock_skew'},'first_sent':42}");
    try (var node = answering(skew, OK);
        var db = through(node).build()) {
      db.increment("k", 1);
      String first = node.requests.getFirst();
      String second = node.requests.get(1);
      assertEquals(TIME, Long.parseLong(header(first, "Parley-First-Sent")), 60_000);
      assertEquals("42", header(second, "Parley-First-Sent"));
      assertNotEquals(header(first, "Parley-Op-Id"), header(second, "Parley-Op-Id"));
    }
  }

  @Test
  @DisplayName("a command: it keeps its op-id after clock_skew (an attempt may be written)")
  void clockSkewOfRetry() throws IOException {
    try (var node = answering(BREAK, refusal(503, "clock_skew"), OK);
        var db = through(node).build()) {
      db.increment("k", 1);
      assertEquals(3, node.requests.size());
      assertEquals(
          1, node.requests.stream().map(one -> header(one, "Parley-Op-Id")).distinct().count());
    }
  }

  @Test
  @DisplayName("repeating: a plain put goes with its op-id, context and age, and reads nothing")
  void repeatingPut() throws IOException {
    try (var node = answering(answer(200, "{'context':'seen'}"), BREAK, DENIED, OK);
        var db = through(node).build()) {
      var error = assertThrows(OutcomeUnknownException.class, () -> db.put("k", VALUE));
      db.put("k", VALUE, Option.repeating(error));
      assertEquals(4, node.requests.size());
      String again = node.requests.get(3);
      assertEquals(header(node.requests.get(1), "Parley-Op-Id"), header(again, "Parley-Op-Id"));
      assertEquals("seen", header(again, "Parley-Context"));
      assertTrue(again.contains("&plain") && again.contains("Parley-Retry-Age"), again);
      assertFalse(again.contains("marks_retries"), again);
    }
  }

  @Test
  @DisplayName("repeating: it is refused for an update of a CRDT, which is sent once")
  void repeatingAdd() throws IOException {
    try (var node = answering(BREAK, OK);
        var db = through(node).build()) {
      var error = assertThrows(OutcomeUnknownException.class, () -> db.add("k", 1));
      assertThrows(IllegalArgumentException.class, () -> Option.repeating(error));
      assertEquals(1, node.requests.size());
    }
  }

  @Test
  @DisplayName("putMany: each item has its own outcome, and only open ones are sent again")
  void itemsOfList() throws IOException {
    String mixed =
        "{'answers':[{'status':200,'body':{}},{'status':504,'body':{'error':{'code':'unknown'}}},"
            + "{'status':413,'body':{'error':{'code':'too_large'}}}]}";
    try (var node = answering(answer(200, mixed), DENIED);
        var db = through(node).build()) {
      var writes = Stream.of("a", "b", "c").map(k -> Write.put(k, VALUE, Option.context("")));
      var error = assertThrows(BulkException.class, () -> db.putMany(writes.toList()));
      assertEquals(
          List.of(Receipt.class, OutcomeUnknownException.class, InvalidArgumentException.class),
          error.results().stream().map(Object::getClass).toList());
      assertEquals(Outcome.UNKNOWN, error.outcome());
      String again = node.requests.get(1);
      assertEquals(2, again.split("key_base64").length, again);
      assertTrue(again.contains("\"Yg==\"") && again.contains("retry_age"), again);
    }
  }

  @Test
  @DisplayName("putMany and getMany: an item that no node would take fails alone")
  void badItems() throws IOException {
    String one = "{'answers':[{'status':200,'body':{'version':'v1','values':[{'value':'tea'}]}}]}";
    try (var node = answering(answer(200, one));
        var db = through(node).build()) {
      var writes =
          List.of(Write.put("a", VALUE), Write.put("a", new byte[20 << 20]), Write.put("", VALUE));
      var error = assertThrows(BulkException.class, () -> db.putMany(writes));
      assertEquals("v1", error.receipts().get(0).version());
      assertEquals(Set.of(1, 2), error.errors().keySet());
      assertEquals("too_large", error.errors().get(1).code());
      error = assertThrows(BulkException.class, () -> db.getMany(List.of("", "a")));
      assertEquals("the key is empty", error.errors().get(0).reason());
      assertEquals(List.of("tea"), error.reads(Codec.text()).get(1).values());
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @DisplayName("a put: without discovery it is marked at once, since a proxy may repeat it")
  void behindProxy(boolean discovers) throws IOException {
    try (var node = answering(OK, answer(200, "{'answers':[{'status':200,'body':{}}]}"));
        var db = through(node).discover(discovers).build()) {
      db.put("k", VALUE, Option.context(""));
      db.putMany(List.of(Write.delete("k", Option.context(""))));
      assertEquals(discovers ? null : "0", header(node.requests.get(0), "Parley-Retry-Age"));
      assertEquals(discovers, node.requests.get(0).contains("marks_retries"));
      assertEquals(discovers, !node.requests.get(1).contains("\"retry_age\":0"));
      assertTrue(node.requests.get(1).contains("\"marks_retries\":" + discovers));
    }
  }

  @Test
  @DisplayName("a CRDT: an update without members or fields is no error, and sends nothing")
  void emptyUpdates() throws IOException {
    try (var node = answering(OK);
        var db = through(node).build()) {
      assertEquals(0, db.addMembers("k", List.of()).value());
      assertEquals(0, db.removeMembers("k", List.of()).value());
      assertEquals(0, db.setFields("k", Map.of()).value());
      assertEquals(0, db.removeFields("k", List.of()).value());
      assertEquals(Map.of(), db.changeFields("k", List.of(), Map.of(), Map.of()).value());
      assertEquals(List.of(), node.requests);
    }
  }

  @Test
  @DisplayName("the observer: its spans of OpenTelemetry have the caller's as their parent")
  void openTelemetry() throws IOException {
    var exporter = InMemorySpanExporter.create();
    try (var provider =
            SdkTracerProvider.builder()
                .addSpanProcessor(SimpleSpanProcessor.create(exporter))
                .build();
        var node = answering(BREAK, OK)) {
      Tracer tracer = provider.get("shop");
      Span checkout = tracer.spanBuilder("checkout").startSpan();
      Consumer<CallReport> observer =
          report ->
              tracer.spanBuilder(report.call()).setStartTimestamp(report.start()).startSpan().end();
      try (var db = through(node).observer(observer).build();
          var _ = checkout.makeCurrent()) {
        assertEquals(7, db.increment("k", 1));
      }
      assertEquals(
          List.of(checkout.getSpanContext()),
          exporter.getFinishedSpanItems().stream().map(SpanData::getParentSpanContext).toList());
    }
  }

  @Test
  @DisplayName("deleteRange: a refusal is an unknown outcome (a page was deleted before)")
  void partOfRange() throws IOException {
    try (var node = answering(answer(200, "{'deleted':3,'next':'more'}"), DENIED);
        var db = through(node).build()) {
      var error =
          assertThrows(OutcomeUnknownException.class, () -> db.deleteRange("a/", null, null));
      assertEquals(3, error.deleted());
    }
  }

  @Test
  @DisplayName("update: the exception of a merge reaches the caller, and nothing is written")
  void mergeThatThrows() throws IOException {
    List<CallReport> reports = new ArrayList<>();
    try (var node = answering(OK);
        var db = through(node).observer(reports::add).build()) {
      assertThrows(IndexOutOfBoundsException.class, () -> db.update("k", none -> none.get(0)));
      assertEquals(1, node.requests.size());
      assertEquals(Outcome.NOT_WRITTEN, reports.getFirst().outcome());
    }
  }

  @Test
  @DisplayName("the observer: its exception does not fail a write")
  void observerThatThrows() throws IOException {
    try (var node = answering(OK);
        var db = through(node).observer(report -> report.attempts().get(99)).build()) {
      assertEquals(7, db.increment("k", 1));
    }
  }

  @Test
  @DisplayName("a call: bad arguments are refused before anything is sent")
  void badArguments() throws IOException {
    try (var node = answering(OK);
        var db = through(node).build()) {
      List<Executable> calls =
          List.of(
              () -> db.get(""),
              () -> db.get("k", Option.replace()),
              () -> db.get("k", Option.timeout(Duration.ZERO)),
              () -> db.put("k", VALUE, Option.context("two\r\nlines")),
              () -> db.put("k", VALUE, Option.opId(UUID.randomUUID())),
              () -> db.put("k", new byte[17 << 20], Option.context("")),
              () -> db.apply("k", List.of(List.of("ADD", 1)), Option.opId(UUID.randomUUID())),
              () -> db.apply("k", List.of(List.of("SET", 1.5))),
              () -> db.in(new Session()).get("k", Option.atLeast("seen")),
              () -> db.putMany(List.of(Write.touch("k", Option.noExpiry()))),
              () -> db.deleteRange("a/", null, ""));
      calls.forEach(call -> assertThrows(InvalidArgumentException.class, call));
      assertEquals(List.of(), node.requests);
    }
  }
}
