package adapter;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import example.parley.CallReport;
import example.parley.Codec;
import example.parley.Commands;
import example.parley.Condition;
import example.parley.ConditionFailedException;
import example.parley.Event;
import example.parley.Keyspace;
import example.parley.KeyspaceSettings;
import example.parley.Level;
import example.parley.Lock;
import example.parley.Option;
import example.parley.OutcomeUnknownException;
import example.parley.Parley;
import example.parley.ParleyException;
import example.parley.Read;
import example.parley.Receipt;
import example.parley.Row;
import example.parley.Session;
import example.parley.Store;
import example.parley.Value;
import example.parley.Watch;
import example.parley.Write;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs the JSON lines of the conformance suite on the library, each on a virtual thread. */
final class Adapter {
  private static final Gson GSON = new GsonBuilder().serializeNulls().create();
  private static final HexFormat HEX = HexFormat.of();
  private static final Codec<String> AS_HEX = Codec.of(HEX::parseHex, HEX::formatHex);
  private static final int MAX_REPORTS = 1000;
  private static final Map<String, Object> HANDLES = new ConcurrentHashMap<>();

  private final JsonObject line;

  private record Client(Parley db, Deque<CallReport> reports) {}

  private record InSession(Parley db, Session session) {}

  private Adapter(JsonObject line) {
    this.line = line;
  }

  static void main() throws IOException, InterruptedException {
    Map<String, Thread> running = new ConcurrentHashMap<>();
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String text; (text = input.readLine()) != null; ) {
      Adapter one = new Adapter(JsonParser.parseString(text).getAsJsonObject());
      if (one.text("call").equals("cancel")) {
        Optional.ofNullable(running.get(one.text("target"))).ifPresent(Thread::interrupt);
      }
      Thread thread =
          Thread.ofVirtual()
              .unstarted(() -> {
                one.answer();
                running.remove(one.text("id"));
              });
      running.put(one.text("id"), thread);
      thread.start();
    }
    for (Object handle : HANDLES.values()) {
      if (handle instanceof Client client) {
        client.db().close();
      }
    }
    // The JVM does not wait for virtual threads, and each call still has to give its answer.
    for (Thread thread : running.values()) {
      thread.join();
    }
  }

  private void answer() {
    Map<String, Object> answer = new HashMap<>(Map.of("id", line.get("id")));
    try {
      answer.put("ok", run(text("call")));
    } catch (RuntimeException e) {
      answer.put("error", describe(e));
    }
    byte[] bytes = (GSON.toJson(answer) + "\n").getBytes(UTF_8);
    System.out.write(bytes, 0, bytes.length);
    System.out.flush();
  }

  private Object run(String call) {
    if (call.equals("open") || call.equals("cancel")) {
      return call.equals("open") ? keep(open()) : Map.of();
    }
    return switch (HANDLES.get(text("on"))) {
      case Client client -> onClient(call, client);
      case InSession(Parley db, Session session) ->
          call.equals("token")
              ? Map.of("token", session.token(), "has_bad_token", session.hasBadToken())
              : onStore(call, view(db).in(session));
      case Lock lock ->
          call.equals("release") ? done(lock::close) : Map.of("is_held", lock.isHeld());
      case Watch<?, ?> watch -> call.equals("close") ? done(watch::close) : next(watch);
      default -> throw new IllegalArgumentException("there is no handle " + text("on"));
    };
  }

  private static Object next(Watch<?, ?> watch) {
    Event<?, ?> event = watch.iterator().next();
    return Map.of(
        "kind",
        lower(event.kind()),
        "key",
        event.key(),
        "values",
        event.values(),
        "position",
        watch.position());
  }

  private Client open() {
    Parley.Builder settings = Parley.builder();
    given("endpoints", name -> settings.endpoints(texts(name).toArray(String[]::new)));
    given("timeout_ms", name -> settings.timeout(millis(name)));
    given("keyspace", name -> settings.keyspace(text(name)));
    given("discover", name -> settings.discover(flag(name)));
    given("dc", name -> settings.dc(text(name)));
    given("password", name -> settings.password(text(name)));
    given("ca_file", name -> settings.caFile(Path.of(text(name))));
    given("server_name", name -> settings.serverName(text(name)));
    given("max_in_flight", name -> settings.maxInFlight((int) number(name)));
    Deque<CallReport> reports = new ArrayDeque<>();
    settings.observer(report -> {
      synchronized (reports) {
        reports.add(report);
        if (reports.size() > MAX_REPORTS) {
          reports.remove();
        }
      }
    });
    return new Client(settings.build(), reports);
  }

  private Object onClient(String call, Client client) {
    Parley db = client.db();
    return switch (call) {
      case "close" -> done(db::close);
      case "observed" -> observed(client.reports());
      case "session" -> keep(new InSession(db, new Session(text("token"))));
      case "create_keyspace" -> done(() -> db.createKeyspace(settings(), options()));
      case "drop_keyspace" -> done(() -> db.dropKeyspace(text("name"), options()));
      case "keyspaces" ->
          Map.of("names", db.keyspaces(options()).stream().map(KeyspaceSettings::name).toList());
      default -> onKeyspace(call, view(db));
    };
  }

  private Object onKeyspace(String call, Keyspace<String, String> db) {
    String key = text("key");
    Option[] options = options();
    return switch (call) {
      case "expire" -> receipt(db.expire(key, Option.expiry(millis("expiry_ms")), options));
      case "put_if" -> receipt(db.putIf(key, text("value"), condition(), options));
      case "delete_if" -> receipt(db.deleteIf(key, condition(), options));
      case "increment" -> integer(db.increment(key, has("by") ? number("by") : 1, options));
      case "ids" -> integer(db.ids(key, has("count") ? (int) number("count") : 1, options));
      case "put_many" -> done(() -> db.putMany(writes(), options));
      case "batch" -> receipt(db.batch(writes(), options));
      case "range" -> rows(db.range(text("prefix"), text("start"), text("stop"), options).stream());
      case "scan" -> rows(db.scan(prefix(), options).stream());
      case "delete_range" ->
          integer(db.deleteRange(text("prefix"), text("start"), text("stop"), options).value());
      case "watch" -> keep(db.watch(prefix(), options));
      case "lock" -> {
        Lock lock =
            db.lock(key, has("ttl_ms") ? millis("ttl_ms") : Duration.ofSeconds(30), options);
        keep(lock);
        yield integer(lock.token());
      }
      default -> onStore(call, db);
    };
  }

  private Object onStore(String call, Store<String, String> db) {
    String key = text("key");
    Option[] options = options();
    return switch (call) {
      case "get" -> read(db.get(key, options));
      case "get_many" ->
          Map.of("reads", db.getMany(texts("keys"), options).stream().map(Adapter::read).toList());
      case "put" -> receipt(db.put(key, text("value"), options));
      case "delete" -> receipt(db.delete(key, options));
      case "update" -> receipt(db.update(key, this::merge, options));
      case "apply" -> Map.of("replies", reply(db.apply(key, commands(), options).value()));
      case "query" -> Map.of("replies", reply(db.query(key, commands(), options).value()));
      case "add" -> integer(db.add(key, has("by") ? number("by") : 1, options).value());
      case "total" -> integer(db.total(key, options).value());
      case "add_members" -> receipt(db.addMembers(key, texts("members"), options));
      case "remove_members" -> receipt(db.removeMembers(key, texts("members"), options));
      case "members" -> Map.of("members", db.members(key, options).value());
      case "change_fields" ->
          receipt(
              db.changeFields(
                  key,
                  texts("remove"),
                  map("set", JsonElement::getAsString),
                  map("add", JsonElement::getAsLong),
                  options));
      case "fields" ->
          Map.of(
              "fields",
              db.fields(key, options).value().entrySet().stream()
                  .collect(Collectors.toMap(Map.Entry::getKey, one -> one.getValue().getFirst())));
      default -> throw new IllegalArgumentException("there is no call " + call);
    };
  }

  private String merge(List<String> values) {
    return has("value")
        ? values.stream().sorted().collect(Collectors.joining()) + text("value")
        : null;
  }

  private Keyspace<String, String> view(Parley db) {
    return (has("keyspace") ? db.keyspace(text("keyspace")) : db).as(AS_HEX, AS_HEX);
  }

  private Option[] options() {
    List<Option> all = new ArrayList<>();
    given("timeout_ms", name -> all.add(Option.timeout(millis(name))));
    given("level", name -> all.add(Option.level(new Level(text(name)))));
    given("or_level", name -> all.add(Option.orLevel(new Level(text(name)))));
    given("context", name -> all.add(Option.context(text(name))));
    given("op_id", name -> all.add(Option.opId(UUID.fromString(text(name)))));
    given("retry_age_ms", name -> all.add(Option.retryAge(millis(name))));
    given("expiry_ms", name -> all.add(Option.expiry(millis(name))));
    given("limit", name -> all.add(Option.limit(number(name))));
    given("page_size", name -> all.add(Option.pageSize((int) number(name))));
    given("position", name -> all.add(Option.position(text(name))));
    given("wait_ms", name -> all.add(Option.maxWait(millis(name))));
    if (flag("replace")) {
      all.add(Option.replace());
    }
    if (flag("reverse")) {
      all.add(Option.reverse());
    }
    return all.toArray(Option[]::new);
  }

  private Condition condition() {
    List<Condition> all = new ArrayList<>(flag("absent") ? List.of(Condition.absent()) : List.of());
    given("version", name -> all.add(Condition.version(text(name))));
    given("fence", name -> all.add(Condition.fence(number(name))));
    return all.stream().reduce(Condition::and).orElseThrow();
  }

  private KeyspaceSettings settings() {
    KeyspaceSettings all = KeyspaceSettings.named(text("name"));
    all = has("rf") ? all.withReplicas((int) number("rf")) : all;
    all = has("conflicts") ? all.withConflicts(text("conflicts")) : all;
    return has("separator") ? all.withSeparator(text("separator")) : all;
  }

  private List<Write<String, String>> writes() {
    return list("items").stream().map(one -> new Adapter(one.getAsJsonObject()).write()).toList();
  }

  private Write<String, String> write() {
    Write<String, String> write =
        has("value")
            ? Write.put(text("key"), text("value"), options())
            : Write.delete(text("key"), options());
    return has("keyspace") ? write.in(text("keyspace")) : write;
  }

  private List<List<byte[]>> commands() {
    return list("commands").stream()
        .map(words ->
            words.getAsJsonArray().asList().stream()
                .map(word -> HEX.parseHex(word.getAsString()))
                .toList())
        .toList();
  }

  private Object keep(Object handle) {
    return done(() -> HANDLES.put(text("as"), handle));
  }

  private static Object done(Runnable call) {
    call.run();
    return Map.of();
  }

  private static Object observed(Deque<CallReport> reports) {
    synchronized (reports) {
      List<?> calls =
          reports.stream()
              .map(one ->
                  Map.of(
                      "call",
                      one.call(),
                      "keyspace",
                      one.keyspace(),
                      "key",
                      HEX.formatHex(one.key()),
                      "outcome",
                      lower(one.outcome()),
                      "nodes",
                      one.attempts().stream().map(CallReport.Attempt::node).toList()))
              .toList();
      reports.clear();
      return Map.of("calls", calls);
    }
  }

  private static Object read(Read<String> read) {
    return Map.of(
        "values",
        read.values(),
        "versions",
        read.siblings().stream().map(Value::version).toList(),
        "context",
        read.context(),
        "is_degraded",
        read.isDegraded(),
        "dc",
        read.dc());
  }

  private static Object receipt(Receipt receipt) {
    return Map.of(
        "version",
        receipt.version(),
        "context",
        receipt.context(),
        "is_degraded",
        receipt.isDegraded(),
        "dc",
        receipt.dc(),
        "replicas",
        receipt.replicas().stream().map(Receipt.Replica::state).toList());
  }

  private static Object rows(Stream<Row<String, String>> rows) {
    return Map.of(
        "rows", rows.map(row -> Map.of("key", row.key(), "values", row.values())).toList());
  }

  private static Object integer(long number) {
    return Map.of("number", Long.toString(number));
  }

  private static Object reply(Object reply) {
    return switch (reply) {
      case null -> null;
      case Long number -> integer(number);
      case byte[] bytes -> Map.of("bytes", HEX.formatHex(bytes));
      case Commands.ErrorReply error -> Map.of("error", error.message());
      default -> ((List<?>) reply).stream().map(Adapter::reply).toList();
    };
  }

  private static Object describe(RuntimeException thrown) {
    if (!(thrown instanceof ParleyException error)) {
      return Map.of("kind", "Other", "message", thrown.toString());
    }
    String kind =
        error.getClass().getSimpleName().replace("Exception", "").replace("Bulk", "BulkError");
    Map<String, Object> all =
        new HashMap<>(
            Map.of(
                "kind",
                kind,
                "outcome",
                lower(error.outcome()),
                "code",
                error.code(),
                "message",
                error.getMessage()));
    if (error instanceof ConditionFailedException failed) {
      // The key of a lock holds a hash.
      var plain = failed.current(AS_HEX).siblings().stream().filter(v -> v.type().equals("string"));
      all.put("values", plain.map(Value::get).toList());
    } else if (error instanceof OutcomeUnknownException unknown) {
      unknown.opId().ifPresent(id -> all.put("op_id", id.toString()));
      unknown.context().ifPresent(context -> all.put("context", context));
    }
    return all;
  }

  private static String lower(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  private boolean has(String name) {
    return line.has(name) && !line.get(name).isJsonNull();
  }

  private void given(String name, Consumer<String> action) {
    if (has(name)) {
      action.accept(name);
    }
  }

  private String text(String name) {
    return has(name) ? line.get(name).getAsString() : null;
  }

  private String prefix() {
    return Objects.toString(text("prefix"), "");
  }

  private long number(String name) {
    return line.get(name).getAsLong();
  }

  private boolean flag(String name) {
    return has(name) && line.get(name).getAsBoolean();
  }

  private Duration millis(String name) {
    return Duration.ofMillis(number(name));
  }

  private List<JsonElement> list(String name) {
    return has(name) ? line.getAsJsonArray(name).asList() : List.of();
  }

  private List<String> texts(String name) {
    return list(name).stream().map(JsonElement::getAsString).toList();
  }

  private <T> Map<String, T> map(String name, Function<JsonElement, T> decode) {
    Map<String, T> all = new LinkedHashMap<>();
    given(
        name,
        _ ->
            line.getAsJsonObject(name)
                .asMap()
                .forEach((field, value) -> all.put(field, decode.apply(value))));
    return all;
  }
}
