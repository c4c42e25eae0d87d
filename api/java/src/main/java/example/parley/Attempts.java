package example.parley;

import static example.parley.Json.list;
import static example.parley.Json.number;
import static example.parley.Json.utf8;
import static example.parley.Transport.MILLISECOND;
import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import example.parley.Node.Health;
import example.parley.Request.Kind;
import java.io.IOException;
import java.net.ProtocolException;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;

/** Sends a request to one node after the other, until its operations are done or time is up. */
final class Attempts {
  private static final long MIN_ATTEMPT_TIMEOUT = 250 * MILLISECOND;
  private static final long MIN_CHECK_TIMEOUT = 200 * MILLISECOND;
  private static final long[] PAUSES = {2 * MILLISECOND, 50 * MILLISECOND, 250 * MILLISECOND};
  // After these refusals, other nodes will most likely say the same.
  private static final Set<String> ALIKE_CODES = Set.of("unavailable", "unauthenticated");
  private static final int MAX_ALIKE = 3;

  private final Call call;
  private final Engine engine;
  private final Request request;
  private final List<Operation> pending;
  private final Set<Node> tried = new HashSet<>();
  private boolean isFirst = true;
  private boolean wasSilent;
  private boolean addsLoad;
  private boolean meritsRound;
  private int round;
  private int alike;
  private int slowRefusals;
  private long retryAt;

  Attempts(Call call, Request request, List<Operation> operations) {
    this.call = call;
    this.engine = call.scope.engine();
    this.request = request;
    pending = new ArrayList<>(operations);
  }

  void run() {
    try {
      while (!pending.isEmpty()) {
        engine.transport.check();
        if (call.left() < MILLISECOND) {
          return;
        }
        Node node = alike < MAX_ALIKE ? engine.cluster.pick(tried) : null;
        if (node == null) {
          if (round == PAUSES.length || !beginRound(Math.max(PAUSES[round++], retryAt - now()))) {
            return;
          }
        } else if (addsLoad && !engine.budget.take()) {
          engine.transport.pause(Math.min(SECOND / 10, call.left()));
        } else {
          ask(node);
        }
      }
    } catch (NotWrittenException reason) {
      pending.forEach(one -> one.stop(reason));
    } catch (NumberFormatException _) {
      var reason = ParleyException.refusal("unavailable", "an answer has a malformed number");
      pending.forEach(one -> one.stop(reason));
    }
  }

  /** Nodes are asked again if one may only have been slow, or to settle an open write. */
  private boolean beginRound(long pause) {
    if (!(meritsRound || pending.stream().anyMatch(Operation::isOpen))
        || pause + call.timeout / 8 > call.left()) {
      return false;
    }
    engine.transport.pause(pause);
    tried.clear();
    meritsRound = false;
    alike = 0;
    return true;
  }

  /**
   * The first attempt gets a quarter of the timeout. After silence, half of the rest is kept for a
   * further node. One cut-off node can cause two slow refusals: that of a node that waits for it,
   * and its own. After these the work itself may be slow, so the next attempt gets all.
   */
  private long attemptTimeout() {
    boolean hasOther = !isFirst && engine.cluster.hasOtherThan(tried);
    long share = call.left();
    if (hasOther && wasSilent) {
      share /= 2;
    } else if (isFirst || (hasOther && slowRefusals == 1)) {
      share = firstTimeout(call.timeout);
    }
    return Math.min(Math.max(share, MIN_ATTEMPT_TIMEOUT), call.left());
  }

  static long firstTimeout(long timeout) {
    return Math.max(timeout / 4, MIN_ATTEMPT_TIMEOUT);
  }

  private void ask(Node node) {
    tried.add(node);
    addsLoad = false;
    boolean isPooled = request.stream == null;
    if (isPooled && !engine.transport.acquire(node.permits, now() + attemptTimeout())) {
      Response busy =
          Response.failure(
              0, "overloaded", "all connections to " + node.name + " are busy: see maxConnections");
      pending.forEach(one -> one.failed(busy));
      wasSilent = meritsRound = true;
      isFirst = false;
      return;
    }
    long start = now();
    try {
      boolean isDoubted = isDoubted(node);
      long wait = isDoubted ? Math.max(call.timeout / 10, MIN_CHECK_TIMEOUT) : attemptTimeout();
      if ((node.isGreeted && !isDoubted) || greet(node, Math.min(wait, call.left()))) {
        long deadline = now() + attemptTimeout();
        send(
            node,
            isPooled ? node.take(deadline, request.kind != Kind.READ) : node.connect(deadline));
      }
    } catch (IOException e) {
      call.noteAttempt(node, start, 0);
      Response failure = silence(node, e, "unreachable");
      pending.forEach(one -> one.failed(failure));
    } finally {
      if (isPooled) {
        node.permits.release();
      }
    }
  }

  /**
   * A slow refusal may come from waiting for a frozen node, which must not get the rest of the
   * time. So the next node first has to show that it runs.
   */
  private boolean isDoubted(Node node) {
    return !isFirst && !wasSilent && round == 0 && now() - node.answeredAt > SECOND / 10;
  }

  /** Returns whether the request is to go to this node now. */
  private boolean greet(Node node, long wait) throws IOException {
    Response response = engine.cluster.greet(node, now() + wait);
    if (response.status() != 200) {
      pending.forEach(one ->
          one.failed(
              response.isSuccess()
                  ? Response.failure(0, "unreachable", node.name + " is no node")
                  : response));
      pending.removeIf(one -> one.isDone);
      alike += ALIKE_CODES.contains(response.code()) ? 1 : 0;
    } else if (node.isRemote) {
      tried.remove(node);
    }
    return response.status() == 200 && !node.isRemote;
  }

  private void send(Node node, Connection connection) {
    long wait = request.kind == Kind.ONCE ? call.left() : attemptTimeout();
    byte[] bytes;
    try {
      engine.transport.check();
      connection.setDeadline(now() + wait);
      bytes = encode(node, wait);
    } catch (RuntimeException e) {
      connection.close();
      throw e;
    }
    if (wait < MILLISECOND || !connection.isOpen()) {
      node.giveBack(connection);
      meritsRound = true;
      return;
    }
    long start = now();
    call.hasSentWrite |= request.kind != Kind.READ;
    pending.forEach(Operation::sending);
    List<Response> responses;
    try {
      Response response = engine.cluster.exchange(node, connection, bytes, request.stream);
      responses = split(response);
      call.noteAttempt(node, start, response.status());
      wasSilent = false;
    } catch (IOException e) {
      call.noteAttempt(node, start, 0);
      responses = Collections.nCopies(pending.size(), silence(node, e, "unavailable"));
      addsLoad = e instanceof SocketTimeoutException;
      meritsRound = true;
    }
    note(node, responses, now() - start > wait * 3 / 4);
  }

  private byte[] encode(Node node, long wait) {
    StringBuilder target = new StringBuilder(request.target);
    if (request.stream == null) {
      // The node has to answer a little before the wait ends, so that its receipt arrives.
      long millis = Math.max((wait - Math.min(wait / 10, SECOND / 10)) / MILLISECOND, 1);
      target.append(request.isList ? "total_timeout=" : "timeout=").append(millis).append("ms");
    }
    if (request.takesDc && engine.cluster.dc != null) {
      target.append("&dc=").append(engine.cluster.dc);
    }
    StringBuilder headers = new StringBuilder(request.headers);
    pending.forEach(one -> one.mark(engine.cluster.time(), target, headers));
    byte[] body = request.body;
    if (request.isList) {
      body =
          utf8(
              pending.stream()
                  .map(one -> one.item.toString())
                  .collect(Collectors.joining(",", "{\"requests\":[", "]}")));
    }
    return node.encode(request.method, target, headers, body);
  }

  private List<Response> split(Response whole) throws ProtocolException {
    if (!request.isList || whole.status() != 200) {
      return Collections.nCopies(pending.size(), whole);
    }
    List<Response> parts = new ArrayList<>();
    for (JsonElement part : list(whole.body(), "answers")) {
      if (part instanceof JsonObject one && one.get("body") instanceof JsonObject body) {
        parts.add(new Response((int) number(one, "status"), body));
      }
    }
    if (parts.size() != pending.size()) {
      throw new ProtocolException("the answer does not match the list of requests");
    }
    return parts;
  }

  private Response silence(Node node, IOException cause, String code) {
    if (Thread.currentThread().isInterrupted()) {
      // It is not the node's fault, but callers that all give up early would never find it frozen.
      engine.cluster.probe(node);
    }
    engine.transport.check();
    node.fail(Health.SILENT);
    wasSilent = true;
    if (cause instanceof SocketTimeoutException) {
      isFirst = false;
      meritsRound = true;
    }
    return Response.failure(
        0, code, node.name + ": " + Objects.toString(cause.getMessage(), cause.toString()));
  }

  private void note(Node node, List<Response> responses, boolean hasUsedUpTime) {
    Response failure = null;
    boolean beginsAnew = false;
    for (int i = 0; i < responses.size(); i++) {
      Operation operation = pending.get(i);
      operation.answered(responses.get(i));
      beginsAnew |= operation.correctsClock(responses.get(i));
      failure = operation.isDone ? failure : responses.get(i);
    }
    // A list whose answer was full has served some of its items, and has room for more.
    beginsAnew |=
        pending.removeIf(one -> one.isDone)
            && failure != null
            && failure.code().equals("overloaded");
    if (responses.getFirst().status() == 0) {
      return;
    }
    if (failure == null || beginsAnew) {
      node.health = Health.SERVING;
      tried.remove(node);
      return;
    }
    node.fail(failure.status() == 421 ? Health.SILENT : Health.REFUSING);
    addsLoad = failure.code().equals("overloaded");
    alike += ALIKE_CODES.contains(failure.code()) ? 1 : 0;
    // After a slow refusal, the next attempt gets more time, and may go to the same node.
    isFirst &= call.left() > call.timeout * 7 / 8;
    meritsRound |= hasUsedUpTime;
    slowRefusals += hasUsedUpTime ? 1 : 0;
    if (!hasUsedUpTime) {
      retryAt = Math.max(retryAt, now() + failure.retryAfter().toNanos());
    }
  }
}
