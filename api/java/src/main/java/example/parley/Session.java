package example.parley;

import static example.parley.Json.flag;
import static example.parley.Json.markLike;
import static example.parley.Json.text;
import static example.parley.ParleyException.require;

import com.google.gson.JsonObject;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * What a user has written and read, so that the calls of {@link Keyspace#in} never silently show a
 * key in an older state. If no replica is fresh enough, the result {@link Answer#isDegraded}. If
 * one is out of reach, the call throws {@link UnavailableException}, unless it has {@link
 * Option#orLevel}.
 *
 * <p>A session holds the last 1,024 keys that it has used, of any keyspaces, and needs no closing.
 * Threads may share it, and each call builds on those that had ended when it began.
 */
public final class Session {
  static final int MAX_SENT = 4;
  private static final int DEFAULT_TOKEN_SIZE = 2048;

  private final SessionTokens tokens;
  private volatile boolean hasBadToken;
  private volatile boolean isDegraded;

  /** Begins an empty session. */
  public Session() {
    this(null);
  }

  /**
   * Continues the session that has made a token, in any of Parley's libraries. The token may be
   * null or whatever a browser sends; a bad one gives an empty session with {@link #hasBadToken}.
   */
  public Session(String token) {
    SessionTokens parsed = SessionTokens.parse(token == null ? "" : token);
    hasBadToken = parsed == null;
    tokens = parsed == null ? new SessionTokens() : parsed;
  }

  /**
   * Returns the session as at most 2,048 characters that are safe in a cookie, or "" if it is
   * empty.
   */
  public String token() {
    return token(DEFAULT_TOKEN_SIZE);
  }

  /** Returns a token of at most 256 to 16,384 characters, without the least recently used keys. */
  public String token(int maxSize) {
    require(
        maxSize >= 256 && maxSize <= SessionTokens.MAX_TOKEN_SIZE,
        "the size of a token is 256 to 16,384");
    return tokens.token(maxSize);
  }

  /** Returns whether a token of this size has room for what the session holds of a key. */
  public <K> boolean tokenHolds(Store<K, ?> view, K key, int maxSize) {
    long id = SessionTokens.idOf(view.scope.keyspace(), view.keys.encode(key));
    return tokens.of(id).isEmpty() || !SessionTokens.parse(token(maxSize)).of(id).isEmpty();
  }

  /** Returns whether the token was malformed, or the cluster has refused one of its contexts. */
  public boolean hasBadToken() {
    return hasBadToken;
  }

  /** Returns whether any result in this session has been degraded. */
  public boolean isDegraded() {
    return isDegraded;
  }

  List<String> held(Call call, byte[] key) {
    return tokens.of(idOf(call, key));
  }

  /** Runs the requests of a call, and again without those contexts that the cluster refuses. */
  JsonObject guard(Call call, byte[] key, Supplier<JsonObject> requests) {
    require(!call.options.has(Name.AT_LEAST), "a session sets atLeast itself");
    JsonObject answer = null;
    for (boolean hasDropped = false; answer == null; hasDropped = true) {
      List<String> held = held(call, key);
      try {
        answer = requests.get();
        if (hasDropped) { // A node that has missed a truncation refuses the newer context.
          answer.addProperty("degraded", true);
        }
      } catch (NotWrittenException e) {
        if (!e.code().equals("bad_context") || !dropRefused(call, key, held)) {
          throw e;
        }
      }
    }
    if (flag(answer, "degraded")) {
      isDegraded = true;
    } else {
      try {
        combine(call, key, null);
      } catch (NotWrittenException _) {
        // This only keeps the token small, which the next call does too.
      }
    }
    return answer;
  }

  /** Makes a request that reads the key, and may write it. */
  JsonObject read(
      Call call, byte[] key, boolean coversSent, Function<List<String>, JsonObject> request) {
    JsonObject marks = new JsonObject();
    List<String> sent = combine(call, key, marks);
    JsonObject answer = noteIfUnknown(call, key, () -> request.apply(sent));
    noteRead(call, key, coversSent ? sent : List.of(), answer);
    return markLike(marks, answer);
  }

  /** Makes a put or delete with a context. */
  JsonObject write(Call call, byte[] key, String context, Supplier<JsonObject> request) {
    JsonObject answer = noteIfUnknown(call, key, request);
    // The answer to a repeated write may name that write alone.
    List<String> used =
        call.options.has(Name.OP_ID) || text(answer, "context").isEmpty()
            ? List.of()
            : List.of(context);
    tokens.replace(idOf(call, key), used, text(answer, "context"));
    return answer;
  }

  void noteRead(Call call, byte[] key, List<String> sent, JsonObject answer) {
    String context = text(answer, "context");
    boolean keepsSent = flag(answer, "partial") || (context.isEmpty() && !flag(answer, "degraded"));
    tokens.replace(idOf(call, key), keepsSent ? List.of() : sent, context);
    if (flag(answer, "degraded")) {
      isDegraded = true;
    }
  }

  /**
   * If a write has a context despite its unknown outcome, later calls see it where it has arrived.
   */
  private JsonObject noteIfUnknown(Call call, byte[] key, Supplier<JsonObject> request) {
    try {
      return request.get();
    } catch (OutcomeUnknownException e) {
      e.receipt().ifPresent(one -> tokens.replace(idOf(call, key), List.of(), one.context()));
      throw e;
    }
  }

  /**
   * Reads until the key has as many contexts as a request takes, and returns those. Without {@code
   * marks}, it stops at a degraded read, which is for the next call to report.
   */
  private List<String> combine(Call call, byte[] key, JsonObject marks) {
    List<String> contexts = new ArrayList<>(held(call, key));
    while (contexts.size() > MAX_SENT) {
      List<String> newest = contexts.subList(contexts.size() - MAX_SENT, contexts.size());
      JsonObject seen =
          get(call, key, newest, marks == null ? null : call.options.get(Name.OR_LEVEL));
      if (marks == null && flag(seen, "degraded")) {
        break;
      }
      if (!flag(seen, "partial")) {
        noteRead(call, key, newest, seen);
      }
      markLike(seen, marks);
      newest.clear();
      if (!text(seen, "context").isEmpty()) {
        contexts.add(text(seen, "context"));
      }
    }
    return contexts;
  }

  /** Returns whether any was refused. The others may be newer than a truncation, and stay. */
  private boolean dropRefused(Call call, byte[] key, List<String> contexts) {
    List<String> refused = new ArrayList<>();
    for (String context : contexts) {
      try {
        get(call, key, List.of(context), Level.ONE);
      } catch (NotWrittenException e) {
        if (e.code().equals("bad_context")) {
          refused.add(context);
          hasBadToken = true;
        }
      }
    }
    tokens.replace(idOf(call, key), refused, "");
    return !refused.isEmpty();
  }

  private static JsonObject get(Call call, byte[] key, List<String> atLeast, Object orLevel) {
    Request request = new Request(Kind.READ, "GET", call.path(key)).with("format", "json");
    return call.send(
        request
            .with("level", Level.ONE)
            .with("or", orLevel)
            .header("Parley-At-Least", String.join(",", atLeast)));
  }

  private static long idOf(Call call, byte[] key) {
    return SessionTokens.idOf(call.scope.keyspace(), key);
  }
}
