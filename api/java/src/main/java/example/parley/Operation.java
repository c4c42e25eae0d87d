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
import org.apache.hc.core5.http.HttpRequest;

/**
 * One read or write over all its attempts. It alone decides the outcome: an attempt of a write is
 * open from just before it is sent until it is refused. A write with an open attempt never fails as
 * "not written", unless a node has decided that for all attempts.
 *
 * <p>An attempt that follows an open one is marked with its retry age. If the unmarked attempt of a
 * put or delete succeeds after that, its replicas know nothing of the others, which could come back
 * after a delete. So only the success of a marked attempt counts, unless all of them are refused.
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
  private int live;
  private int open;
  private boolean isMarked;
  private boolean isFirstMarked;
  private boolean isRefused;
  private Response decision;
  private Response unmarkedSuccess;
  private Response last;
  private Response unknown;
  private ParleyException stop;
  private boolean willFinish;
  private int skews;
  boolean isPlain;
  String context;
  JsonObject item; // of a list

  /** The part that an operation has in one attempt. */
  record Sending(Operation operation, boolean isMarked) {
    void answered(Response response) {
      operation.answered(response, isMarked);
    }
  }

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
    return open > 0;
  }

  boolean wantsAttempt() {
    return decision == null && !isRefused && !(kind == Kind.ONCE && isOpen());
  }

  /** A write that is refused for good still waits for what its other attempts tell. */
  boolean isOver() {
    return decision != null || (!wantsAttempt() && (live == 0 || kind == Kind.READ));
  }

  /** Returns whether another attempt would keep the success of the first from counting. */
  boolean wouldNeedRepeat() {
    return kind == Kind.PUT && isOpen() && !isFirstMarked;
  }

  /** Adds to the next attempt what lets the nodes recognize a repetition. */
  void mark(Cluster cluster, Node node, StringBuilder target, HttpRequest message) {
    if (kind != Kind.PUT && kind != Kind.COMMAND && kind != Kind.BATCH) {
      return;
    }
    if (opId == null) {
      firstSent = firstSent == null ? cluster.time() : firstSent;
      opId = kind == Kind.BATCH ? batchId(firstSent) : UUID.randomUUID();
      if (isPlain) {
        opId =
            new UUID(
                PLAIN_MARK << 24 | opId.getMostSignificantBits() & 0xffffff,
                opId.getLeastSignificantBits());
      }
    }
    // Without discovery there may be a proxy, which can repeat even the first attempt.
    boolean marksRetries = !hasCallersId && cluster.discovers;
    boolean isRetry = isOpen() || repeatsCall;
    long age = isRetry ? (now() - openSince) / MILLISECOND : 0;
    isMarked = isRetry || (kind == Kind.PUT && (!cluster.discovers || node.isProxy));
    if (item != null) {
      item.addProperty("op_id", opId.toString());
      item.addProperty("marks_retries", marksRetries);
      item.addProperty("plain", isPlain);
      if (isMarked) {
        item.addProperty("retry_age", age);
      } else {
        item.remove("retry_age");
      }
      return;
    }
    target.append(marksRetries ? "&marks_retries" : "").append(isPlain ? "&plain" : "");
    message.addHeader("Parley-Op-Id", opId);
    if (isMarked) {
      message.addHeader("Parley-Retry-Age", age);
    }
    if (kind == Kind.COMMAND && firstSent != null) {
      message.addHeader("Parley-First-Sent", firstSent);
    }
  }

  static UUID batchId(long millis) {
    return new UUID(millis << 16 | 0x8ba7, UUID.randomUUID().getLeastSignificantBits());
  }

  /** Notes that the attempt which was marked last is sent. */
  Sending sending() {
    if (!isOpen()) {
      openSince = repeatsCall ? openSince : now();
      isFirstMarked = isMarked;
    }
    live++;
    open += kind == Kind.READ ? 0 : 1;
    return new Sending(this, isMarked);
  }

  private void answered(Response response, boolean wasMarked) {
    live--;
    if (decision != null) {
      return;
    }
    boolean isKnown = response.isSuccess() || response.isRefusal();
    if (isKnown && isOpen()) {
      open--;
    } else if (!isKnown && !willFinish && (unknown == null || response.status() != 0)) {
      unknown = response;
      willFinish = flag(response.body(), "will_finish");
    }
    if (response.isSuccess() && kind == Kind.PUT && !wasMarked && isOpen()) {
      unmarkedSuccess = response;
    } else if (response.isSuccess() || response.isDecided()) {
      decision = response;
      open = isKnown ? 0 : open;
    } else {
      failed(response);
      decision = isOpen() ? null : unmarkedSuccess;
    }
  }

  /** Notes a failure, which leaves the write as open as it was. */
  void failed(Response response) {
    if (last == null || weight(response) >= weight(last)) {
      last = response;
    }
    isRefused |= response.isFinal();
  }

  /** Returns whether the write begins anew, with another op-id and time. */
  boolean correctsClock(Response response) {
    if (isOpen()
        || !wantsAttempt()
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
    if (decision != null && decision.isSuccess()) {
      return decision.body();
    }
    Response why = decision != null ? decision : last;
    if (stop != null) {
      why = Response.failure(0, stop.code(), stop.reason());
    }
    if (why == null) {
      why = Response.failure(0, "expired", "the timeout was over before this was sent");
    }
    ParleyException error =
        isOpen() || unmarkedSuccess != null ? unknownOutcome(why) : ParleyException.refusal(why);
    if (stop != null && stop.getCause() != null) {
      error.initCause(stop.getCause());
    }
    throw error;
  }

  private OutcomeUnknownException unknownOutcome(Response why) {
    Response said = stop == null && unknown != null ? unknown : why;
    String code = stop != null || said.status() == 504 ? said.code() : "unknown";
    OutcomeUnknownException error = new OutcomeUnknownException(code, said.message());
    error.response = unmarkedSuccess != null ? unmarkedSuccess : unknown;
    // The library's op-id of a command is of no use without its time.
    error.opId = kind == Kind.COMMAND && !hasCallersId ? null : opId;
    error.firstSent = kind == Kind.COMMAND ? firstSent : null;
    error.context = context;
    error.openSince = openSince;
    error.willFinish = willFinish;
    return error;
  }
}
