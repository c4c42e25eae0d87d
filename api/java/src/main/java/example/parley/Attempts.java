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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;
import org.apache.hc.core5.http.ClassicHttpRequest;

/**
 * Decides when to ask which node, until the operations of a request are done or time is up. Each
 * attempt gets all the time that is left. A silent one stays open beside the next, and the first
 * decisive answer wins. All of this runs on the caller's thread.
 */
final class Attempts {
  private static final long NEVER = Long.MAX_VALUE;
  private static final long BUDGET_PAUSE = 50 * MILLISECOND;
  private static final long[] PAUSES = {2 * MILLISECOND, 50 * MILLISECOND, 250 * MILLISECOND};
  // After these refusals, other nodes will most likely say the same.
  private static final Set<String> ALIKE_CODES = Set.of("unavailable", "unauthenticated");
  private static final Set<String> ABSENT_CODES = Set.of("not_ready", "wrong_node");
  private static final int MAX_ALIKE = 3;

  private final Call call;
  private final Engine engine;
  private final Request request;
  private final List<Operation> pending;
  private final Set<Node> tried = new HashSet<>();
  private final List<Attempt> live = new ArrayList<>();
  private final Map<Attempt, List<Operation.Sending>> sent = new LinkedHashMap<>();
  private final Semaphore news = new Semaphore(0);
  private long askAt;
  private long retryAt;
  private Node repeatAt;
  private boolean mayOverlap; // The next attempt is paid for, or takes the place of a failed one.
  private boolean wasOverloaded;
  private boolean hasLocalAnswer;
  private boolean meritsRound;
  private int round;
  private int alike;

  Attempts(Call call, Request request, List<Operation> operations) {
    this.call = call;
    this.engine = call.scope.engine();
    this.request = request;
    pending = new ArrayList<>(operations);
  }

  void run() {
    engine.hedges.calls.increment();
    try {
      while (!pending.isEmpty() && step()) {
        pending.removeIf(Operation::isOver);
      }
    } catch (NotWrittenException reason) {
      // It is not the nodes' fault, but callers that all give up early would never find one frozen.
      live.forEach(one -> engine.cluster.probe(one.node));
      pending.forEach(one -> one.stop(reason));
    } catch (NumberFormatException _) {
      var reason = ParleyException.refusal("unavailable", "an answer has a malformed number");
      pending.forEach(one -> one.stop(reason));
    } finally {
      live.forEach(one -> call.note(one, one.end(0)));
    }
  }

  /** Returns false if the request has to end. */
  private boolean step() {
    for (Attempt attempt : live) {
      if (attempt.hasNews()) {
        advance(attempt);
        return true;
      }
    }
    engine.transport.check();
    if (call.left() < MILLISECOND) {
      List.copyOf(live).forEach(one -> fail(one, new SocketTimeoutException("no answer in time")));
      return false;
    }
    long next = wantsAttempt() ? askAt : NEVER;
    if (next <= now()) {
      ask();
    } else if (live.isEmpty() && next >= call.deadline) {
      return false;
    } else {
      engine.transport.acquire(news, Math.min(next, call.deadline));
    }
    return true;
  }

  private boolean wantsAttempt() {
    return pending.stream().anyMatch(Operation::wantsAttempt);
  }

  private void ask() {
    Node node = repeatAt;
    repeatAt = null;
    if (node == null && alike < MAX_ALIKE) {
      node = engine.cluster.pick(tried, hasLocalAnswer);
    }
    if (node == null && live.isEmpty()) {
      beginRound();
    } else if (node == null) {
      beginRoundBesideSilence();
    } else if (!pay(node)) {
      askAt = now() + BUDGET_PAUSE;
    } else {
      begin(node);
    }
  }

  /** Nodes are asked again if a connection may only have been old, or to settle an open write. */
  private void beginRound() {
    askAt = NEVER;
    if (round < PAUSES.length && (meritsRound || pending.stream().anyMatch(Operation::isOpen))) {
      long pause = Math.max(PAUSES[round++], retryAt - now());
      askAt = pause + call.timeout / 8 > call.left() ? NEVER : now() + pause;
    }
    tried.clear();
    meritsRound = false;
    alike = 0;
  }

  /**
   * Nodes that have failed get another chance. Without any, the first silent one is asked on a
   * second connection, since a gateway may have forgotten the first, or a proxy has other nodes.
   */
  private void beginRoundBesideSilence() {
    boolean asksTwice =
        !tried.retainAll(live.stream().map(one -> one.node).toList())
            && tried.size() == live.size()
            && pending.stream().noneMatch(Operation::wouldNeedRepeat)
            && tried.remove(live.getFirst().node);
    askAt = asksTwice && !mayOverlap ? 0 : Math.max(now() + call.patience, retryAt);
    alike = 0;
  }

  /** Silence costs nothing once another node has answered in the place of the silent one. */
  private boolean pay(Node node) {
    if (wasOverloaded && !engine.retries.take()) {
      return false;
    }
    wasOverloaded = false;
    if (mayOverlap || live.isEmpty()) {
      return true;
    }
    boolean addsLoad =
        live.stream()
            .anyMatch(one -> one.node == node || (one.isSent && one.node.replacedAt < one.start));
    if (addsLoad && !engine.hedges.take()) {
      return false;
    }
    mayOverlap = !sent.isEmpty();
    return true;
  }

  private void begin(Node node) {
    tried.add(node);
    boolean isAlone = live.isEmpty();
    if (isAlone && !acquire(node)) {
      return;
    }
    sent.keySet().stream().filter(one -> one.node == node).forEach(this::distrustIdle);
    Attempt attempt = new Attempt(call, request, node, news);
    live.add(attempt);
    askAt = now() + call.patience;
    attempt.connect(isAlone);
  }

  /** A call keeps its place in a node's queue, unless it has another node to turn to. */
  private boolean acquire(Node node) {
    long start = now();
    long until = engine.cluster.hasSoundBesides(tried) ? start + call.patience : NEVER;
    if (!engine.transport.acquire(node.permits, Math.min(until, call.deadline))) {
      pending.forEach(one -> one.failed(node.busy()));
      meritsRound = true;
      return false;
    }
    if (node.health == Health.SILENT
        && node.failedAt > start
        && engine.cluster.hasSoundBesides(Set.of(node))) {
      node.permits.release();
      tried.retainAll(Set.of(node));
      return false;
    }
    return true;
  }

  private void advance(Attempt attempt) {
    if (attempt.failure != null) {
      engine.transport.check();
      fail(attempt, attempt.failure);
    } else if (attempt.isSent) {
      try {
        note(attempt, split(attempt.response, sent.get(attempt).size()));
      } catch (ProtocolException e) {
        fail(attempt, e);
      }
    } else if (attempt.response != null) {
      end(attempt, attempt.response.status());
      pending.forEach(one -> one.failed(attempt.response));
      alike += ALIKE_CODES.contains(attempt.response.code()) ? 1 : 0;
    } else if (!send(attempt)) {
      live.remove(attempt);
      attempt.end(0);
      tried.remove(attempt.node);
      askAt = sent.isEmpty() || mayOverlap ? 0 : askAt;
    }
  }

  /** Returns false if the node is to be picked anew, as when its greeting has told its centre. */
  private boolean send(Attempt attempt) {
    engine.transport.check();
    Connection connection = attempt.connection();
    if (attempt.hasGreeted
        || !connection.isOpen()
        || call.left() < MILLISECOND
        || !wantsAttempt()
        || !(sent.isEmpty() || mayOverlap)) {
      return false;
    }
    List<Operation> operations = pending.stream().filter(Operation::wantsAttempt).toList();
    ClassicHttpRequest message = attempt.node.message(request.method, connection);
    final long size = encode(attempt.node, message, operations);
    call.hasSentWrite |= request.kind != Kind.READ;
    sent.put(attempt, operations.stream().map(Operation::sending).toList());
    mayOverlap = false;
    // A second attempt makes the call wait for a marked one, and would spoil a put that is just
    // slow.
    long patience = Math.max(call.patience, lacksMark(attempt) ? engine.slowPut * 3 / 2 : 0);
    askAt = now() + patience;
    attempt.send(message, size, live.size() == 1 ? patience : 0);
    return true;
  }

  private boolean lacksMark(Attempt attempt) {
    return request.kind == Kind.PUT && sent.get(attempt).stream().anyMatch(one -> !one.isMarked());
  }

  /** Returns about how many bytes the message has. */
  private long encode(Node node, ClassicHttpRequest message, List<Operation> operations) {
    StringBuilder target = new StringBuilder(request.target);
    if (!request.isStream) {
      // The node has to answer a little before the wait ends, so that its receipt arrives.
      long wait = call.left();
      long millis = Math.max((wait - Math.min(wait / 10, SECOND / 10)) / MILLISECOND, 1);
      target.append(request.isList ? "total_timeout=" : "timeout=").append(millis).append("ms");
    }
    if (request.takesDc && engine.cluster.dc != null) {
      target.append("&dc=").append(engine.cluster.dc);
    }
    request.headers.forEach(message::addHeader);
    operations.forEach(one -> one.mark(engine.cluster, node, target, message));
    message.setPath(target.toString());
    byte[] body = request.body;
    if (request.isList) {
      body =
          utf8(
              operations.stream()
                  .map(one -> one.item.toString())
                  .collect(Collectors.joining(",", "{\"requests\":[", "]}")));
    }
    if (!request.method.equals("GET")) {
      message.addHeader("Content-Length", body.length);
      message.setEntity(Connection.entity(body));
    }
    return request.headChars() + body.length;
  }

  private List<Response> split(Response whole, int count) throws ProtocolException {
    if (!request.isList || whole.status() != 200) {
      return Collections.nCopies(count, whole);
    }
    List<Response> parts = new ArrayList<>();
    for (JsonElement part : list(whole.body(), "answers")) {
      if (part instanceof JsonObject one && one.get("body") instanceof JsonObject body) {
        parts.add(new Response((int) number(one, "status"), body));
      }
    }
    if (parts.size() != count) {
      throw new ProtocolException("the answer does not match the list of requests");
    }
    return parts;
  }

  /** The next attempt is due at once. It returns what this one has carried, if it was sent. */
  private List<Operation.Sending> end(Attempt attempt, int status) {
    live.remove(attempt);
    call.note(attempt, attempt.end(status));
    askAt = 0;
    mayOverlap |= attempt.isSent;
    return sent.remove(attempt);
  }

  private void fail(Attempt attempt, IOException cause) {
    Node node = attempt.node;
    boolean isLate = cause instanceof SocketTimeoutException;
    if (!isLate || node.answeredAt < attempt.start) {
      node.fail(Health.SILENT);
    }
    distrustIdle(attempt);
    meritsRound |= isLate || attempt.isSent;
    String why = node.name + ": " + Objects.toString(cause.getMessage(), cause.toString());
    List<Operation.Sending> carried = end(attempt, 0);
    if (carried == null) {
      pending.forEach(one -> one.failed(Response.failure(0, "unreachable", why)));
    } else {
      carried.forEach(one -> one.answered(Response.failure(0, "unavailable", why)));
    }
  }

  /** Whatever has cut one connection has most likely cut those that were idle meanwhile. */
  private void distrustIdle(Attempt attempt) {
    if (attempt.isSent) {
      attempt.node.closeIdle(attempt.start);
    }
  }

  private void note(Attempt attempt, List<Response> responses) {
    Node node = attempt.node;
    attempt.handOverStream();
    if (attempt.response.status() == 200 && lacksMark(attempt)) {
      long duration = now() - attempt.start;
      engine.slowPut = duration > call.patience ? duration : 0;
    }
    List<Operation.Sending> carried = end(attempt, attempt.response.status());
    Response failure = null;
    boolean beginsAnew = false;
    boolean hasServed = false;
    for (int i = 0; i < responses.size(); i++) {
      Response response = responses.get(i);
      Operation operation = carried.get(i).operation();
      carried.get(i).answered(response);
      beginsAnew |= operation.correctsClock(response);
      if (!operation.wantsAttempt()) {
        hasServed = true;
      } else if (response.isSuccess()) {
        repeatAt = node;
      } else {
        failure = response;
      }
    }
    hasLocalAnswer |= !node.isRemote && !ABSENT_CODES.contains(attempt.response.code());
    // A list whose answer was full has served some of its items, and has room for more.
    if (failure == null || beginsAnew || (hasServed && failure.code().equals("overloaded"))) {
      node.health = Health.SERVING;
      tried.remove(node);
      live.forEach(one -> noteReplaced(one, attempt));
      return;
    }
    node.fail(failure.status() == 421 ? Health.SILENT : Health.REFUSING);
    wasOverloaded = failure.code().equals("overloaded") || now() - attempt.start > call.patience;
    alike += ALIKE_CODES.contains(failure.code()) ? 1 : 0;
    retryAt = Math.max(retryAt, now() + failure.retryAfter().toNanos());
    // A node that has used up the time shows that the next one would not finish either.
    askAt = call.left() < call.timeout / 8 && repeatAt == null ? NEVER : 0;
  }

  /** A node is not to blame if it answers other calls, and the winner was slow too. */
  private void noteReplaced(Attempt silent, Attempt winner) {
    if (winner.start - silent.start < call.patience) {
      return;
    }
    distrustIdle(silent);
    if (now() - winner.start < call.patience || silent.node.answeredAt < silent.start) {
      silent.node.fail(Health.SILENT);
      silent.node.replacedAt = now();
    }
  }
}
