package example.parley;

import static example.parley.Json.flag;
import static example.parley.Json.number;
import static example.parley.ParleyException.require;
import static example.parley.Transport.MILLISECOND;
import static example.parley.Transport.now;

import com.google.gson.JsonObject;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.util.UUID;

/**
 * One read or write over all its attempts. It alone decides the outcome: a write is open from just
 * before an attempt is sent until that attempt is refused, and an open one never fails as "not
 * written", unless a node has decided that for all attempts.
 */
final class Operation {
  // Nodes derive another op-id for a plain put, so its repetition by the caller has to be plain
  // too. The first five bytes of its op-id, "plain" in ASCII, tell that.
  private static final long PLAIN_MARK = 0x706c61696eL;

  private final Kind kind;
  private final boolean hasCallersId;
  private UUID opId;
  private Long firstSent;
  private long openSince;
  private final boolean repeatsCall;
  private boolean isOpen;
  private boolean wasOpen;
  private Response last;
  private Response unknown;
  private ParleyException stop;
  private boolean willFinish;
  private int skews;
  boolean isDone;
  boolean isPlain;
  String context;
  JsonObject item; // of a list

  Operation(Kind kind, Option options) {
    this.kind = kind;
    opId = kind == Kind.READ ? null : (UUID) options.get(Name.OP_ID);
    firstSent = (Long) options.get(Name.FIRST_SENT);
    hasCallersId = opId != null;
    isPlain =
        kind == Kind.PUT && hasCallersId && opId.getMostSignificantBits() >>> 24 == PLAIN_MARK;
    repeatsCall = kind == Kind.PUT && options.has(Name.RETRY_AGE);
    openSince = repeatsCall ? (Long) options.get(Name.RETRY_AGE) : 0;
    require(
        kind == Kind.READ || hasCallersId || !(repeatsCall || firstSent != null),
        "retryAge and firstSent need an opId");
    require(kind != Kind.ONCE || !hasCallersId, "an update of a CRDT takes no opId");
  }

  boolean isOpen() {
    return isOpen;
  }

  /** Adds to the next attempt what lets the nodes recognize a repetition. */
  void mark(long clusterTime, StringBuilder target, StringBuilder headers) {
    if (kind != Kind.PUT && kind != Kind.COMMAND && kind != Kind.BATCH) {
      return;
    }
    if (opId == null) {
      firstSent = firstSent == null ? clusterTime : firstSent;
      opId = kind == Kind.BATCH ? batchId(firstSent) : UUID.randomUUID();
      if (isPlain) {
        opId =
            new UUID(
                PLAIN_MARK << 24 | opId.getMostSignificantBits() & 0xffffff,
                opId.getLeastSignificantBits());
      }
    }
    Long age = isOpen || repeatsCall ? Long.valueOf((now() - openSince) / MILLISECOND) : null;
    if (item != null) {
      item.addProperty("op_id", opId.toString());
      item.addProperty("marks_retries", !hasCallersId);
      item.addProperty("plain", isPlain);
      if (age != null) {
        item.addProperty("retry_age", age);
      } else {
        item.remove("retry_age");
      }
      return;
    }
    target.append(hasCallersId ? "" : "&marks_retries").append(isPlain ? "&plain" : "");
    headers.append("Parley-Op-Id: ").append(opId).append("\r\n");
    if (age != null) {
      headers.append("Parley-Retry-Age: ").append(age).append("\r\n");
    }
    if (kind == Kind.COMMAND && firstSent != null) {
      headers.append("Parley-First-Sent: ").append(firstSent).append("\r\n");
    }
  }

  static UUID batchId(long millis) {
    return new UUID(millis << 16 | 0x8ba7, UUID.randomUUID().getLeastSignificantBits());
  }

  void sending() {
    wasOpen = isOpen;
    isOpen = kind != Kind.READ;
    if (!wasOpen && !repeatsCall) {
      openSince = now();
    }
  }

  /** Notes what came of the attempt that was being sent. */
  void answered(Response response) {
    boolean isResult = response.isSuccess() || response.isDecided();
    if (response.isSuccess() || response.isRefusal()) {
      isOpen = wasOpen && !isResult;
    } else if (!willFinish && (unknown == null || response.status() != 0)) {
      unknown = response;
      willFinish = flag(response.body(), "will_finish");
    }
    failed(response);
    if (isResult || (kind == Kind.ONCE && isOpen)) {
      last = response;
      isDone = true;
    }
  }

  /** Notes a failure, which leaves the write as open as it was. */
  void failed(Response response) {
    if (last == null || weight(response) >= weight(last)) {
      last = response;
    }
    isDone = response.isFinal();
  }

  /** Returns whether the write begins anew, with another op-id and time. */
  boolean correctsClock(Response response) {
    if (isOpen
        || hasCallersId
        || opId == null
        || !response.code().equals("clock_skew")
        || ++skews > 2) {
      return false;
    }
    opId = null;
    firstSent = response.body().has("first_sent") ? number(response.body(), "first_sent") : null;
    return true;
  }

  /** Of several failures, the caller hears of the one that tells most. */
  private static int weight(Response response) {
    if (response.isFinal() || response.status() == 0) {
      return response.isFinal() ? 5 : 0;
    }
    return switch (response.code()) {
      case "unavailable" -> 4;
      case "overloaded", "disk_full" -> 3;
      case "not_ready", "wrong_node" -> 1;
      default -> 2;
    };
  }

  void stop(ParleyException reason) {
    stop = reason;
  }

  /** Returns the body of the successful answer, or throws. */
  JsonObject result() {
    if (isDone && !isOpen && last.isSuccess()) {
      return last.body();
    }
    Response why = stop != null ? Response.failure(0, stop.code(), stop.reason()) : last;
    if (why == null) {
      why = Response.failure(0, "expired", "the timeout was over before this was sent");
    }
    ParleyException error = isOpen ? unknownOutcome(why) : ParleyException.refusal(why);
    if (stop != null && stop.getCause() != null) {
      error.initCause(stop.getCause());
    }
    throw error;
  }

  private OutcomeUnknownException unknownOutcome(Response why) {
    Response said = stop == null && unknown != null ? unknown : why;
    String code = stop != null || said.status() == 504 ? said.code() : "unknown";
    OutcomeUnknownException error = new OutcomeUnknownException(code, said.message());
    error.response = unknown;
    // The library's op-id of a command is of no use without its time.
    error.opId = kind == Kind.COMMAND && !hasCallersId ? null : opId;
    error.firstSent = kind == Kind.COMMAND ? firstSent : null;
    error.context = context;
    error.openSince = openSince;
    error.willFinish = willFinish;
    return error;
  }
}
