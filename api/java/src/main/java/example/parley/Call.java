package example.parley;

import static example.parley.Json.utf8;
import static example.parley.ParleyException.require;
import static example.parley.Transport.MILLISECOND;
import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;

import com.google.gson.JsonObject;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;

/** One public call, whose requests share its options and its deadline. */
final class Call {
  // Nodes remember a caller's op-id for ten minutes, so a later attempt would be applied again.
  private static final long MAX_TIMEOUT_WITH_OP_ID = 300 * SECOND;
  private static final long MIN_PATIENCE = 250 * MILLISECOND;

  final Scope scope;
  final Option options;
  final long timeout;
  final long patience; // A silent node is waited for so long before another is asked too.
  final long deadline;
  final SortedMap<Long, CallReport.Attempt> attempts = new TreeMap<>();
  boolean hasSentWrite;
  private final Level level;

  Call(Scope scope, Verb verb, Option options) {
    this.scope = scope;
    this.options = options;
    long wanted = (Long) options.get(Name.TIMEOUT);
    timeout = options.has(Name.OP_ID) ? Math.min(wanted, MAX_TIMEOUT_WITH_OP_ID) : wanted;
    patience = Math.max(timeout / 4, MIN_PATIENCE);
    deadline = now() + timeout;
    Level usual = verb.writes ? scope.engine().writeLevel : scope.engine().readLevel;
    // One replica may lack rows, so a range delete takes such a level only from the call itself.
    boolean isTooLow = verb == Verb.DELETE_RANGE && usual != null && usual.isSingle();
    level = options.has(Name.LEVEL) ? (Level) options.get(Name.LEVEL) : isTooLow ? null : usual;
  }

  long left() {
    return deadline - now();
  }

  String path() {
    return "/v1/" + Request.escape(utf8(scope.keyspace()));
  }

  String path(byte[] key) {
    require(key.length > 0, "the key is empty");
    return path() + "/" + Request.escape(key);
  }

  /** Begins a request with the parameters that all reads and writes take. */
  Request request(Kind kind, String method, String path) {
    return new Request(kind, method, path)
        .with("level", level)
        .with("priority", options.get(Name.BACKGROUND))
        .with("trace", options.get(Name.TRACE));
  }

  /** Begins a request that may demand a state of its key. */
  Request request(Kind kind, String method, byte[] key, List<String> atLeast) {
    Request request = request(kind, method, path(key));
    // Even without a context, `or` then means what it does once the key has one.
    if (!atLeast.isEmpty() || (options.has(Name.OR_LEVEL) && scope.session() != null)) {
      request.header("Parley-At-Least", atLeast.isEmpty() ? "none" : String.join(",", atLeast));
    }
    boolean takesOr = method.equals("GET") || !request.headers.isEmpty();
    return request.with("or", takesOr ? options.get(Name.OR_LEVEL) : null);
  }

  JsonObject send(Request request) {
    return send(request, new Operation(request.kind, options));
  }

  JsonObject send(Request request, Operation operation) {
    Request.checkSize(request.headChars(), request.body.length);
    new Attempts(this, request, List.of(operation)).run();
    return operation.result();
  }

  /** Makes a request that reads the key, no older than the session or the options demand. */
  JsonObject read(byte[] key, Function<List<String>, JsonObject> request) {
    Session session = scope.session();
    return session == null
        ? request.apply(options.contextsToCover())
        : session.guard(this, key, () -> session.read(this, key, true, request));
  }

  /** Attempts end in any order, and are reported in that of their beginning. */
  void note(Attempt attempt, CallReport.Attempt report) {
    if (scope.engine().observer != null) {
      attempts.put(attempt.start, report);
    }
  }
}
