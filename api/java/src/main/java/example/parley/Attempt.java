package example.parley;

import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;

import com.google.gson.JsonObject;
import example.parley.Request.Kind;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import org.apache.hc.core5.http.ClassicHttpRequest;

/**
 * The I/O of one request to one node, in two steps: connecting, and the exchange. A step that may
 * take long runs on a thread of the client, so that the caller can ask another node meanwhile. The
 * caller reads the results of a step once {@link #hasNews} is true.
 */
final class Attempt {
  // A node expels a connection that has not logged in by then.
  private static final long CONNECT_TIMEOUT = 10 * SECOND;
  // A socket's buffer takes this much, even if the node is frozen.
  private static final int MAX_UNBLOCKED_BYTES = 8 << 10;
  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  final Node node;
  final long start = now();
  boolean isSent;
  boolean hasGreeted;
  Response response;
  IOException failure;

  private final Call call;
  private final Engine engine;
  private final Request request;
  private final Semaphore news;
  private CompletableFuture<Void> step = DONE;
  private boolean hasPermit;
  private Connection connection;
  private EventStream stream;
  private volatile long end;

  private interface Step {
    void run() throws IOException;
  }

  /** Each step that ends on another thread releases {@code news}. */
  Attempt(Call call, Request request, Node node, Semaphore news) {
    this.call = call;
    this.engine = call.scope.engine();
    this.request = request;
    this.node = node;
    this.news = news;
  }

  boolean hasNews() {
    if (step.isCompletedExceptionally()) {
      if (step.exceptionNow() instanceof RuntimeException thrown) {
        throw thrown;
      }
      step.join();
    }
    return step.isDone();
  }

  void connect(boolean isPermitted) {
    hasPermit = isPermitted;
    connection = hasPermit && node.isGreeted ? node.take(call.deadline, isWrite()) : null;
    if (connection == null) {
      inBackground(this::dial);
    }
  }

  /** This outlives its call, so that a slow connection serves a later one. */
  private void dial() throws IOException {
    hasPermit = hasPermit || engine.transport.acquire(node.permits, call.deadline);
    if (!hasPermit || end != 0) {
      response = node.busy();
      return;
    }
    connection = engine.cluster.connection(node, now() + CONNECT_TIMEOUT, isWrite());
    // A connection that may stay unused has to log in, or the node would count it as denied.
    hasGreeted = !node.isGreeted || end != 0 || now() - start > call.patience;
    if (hasGreeted) {
      Response greeting = engine.cluster.greet(node, connection);
      if (greeting.status() != 200) {
        response =
            greeting.isSuccess()
                ? Response.failure(0, "unreachable", node.name + " is no node")
                : greeting;
      }
    }
  }

  private boolean isWrite() {
    return request.kind != Kind.READ;
  }

  /** Returns the connection for the exchange, which ends with the call. */
  Connection connection() {
    connection.setDeadline(call.deadline);
    return connection;
  }

  /** A short exchange begins on the caller's thread, which it keeps for at most {@code wait}. */
  void send(ClassicHttpRequest message, long size, long wait) {
    isSent = true;
    if (wait <= 0 || size > MAX_UNBLOCKED_BYTES || request.isStream) {
      inBackground(() -> {
        connection.send(message);
        receive(0);
      });
      return;
    }
    try {
      connection.send(message);
      receive(wait);
    } catch (SocketTimeoutException _) {
      inBackground(() -> receive(0));
    } catch (IOException e) {
      fail(e);
    }
  }

  private void receive(long maxQuiet) throws IOException {
    connection.limitQuiet(maxQuiet);
    Connection.Head head = engine.cluster.head(node, connection);
    if (request.isStream && head.status() == 200) {
      stream = new EventStream(node, connection);
      response = new Response(200, new JsonObject());
    } else {
      response = Response.read(node, head, connection.body());
      if (head.isProxied() && (request.method.equals("PUT") || request.method.equals("DELETE"))) {
        response = response.afterHiddenRepeat();
      }
    }
  }

  /** Gives the connection of a successful watch to its request. */
  void handOverStream() {
    if (stream != null) {
      request.stream = stream;
      connection = null;
    }
  }

  private void inBackground(Step work) {
    Runnable task =
        () -> {
          try {
            work.run();
          } catch (IOException e) {
            fail(e);
          }
        };
    step = CompletableFuture.runAsync(task, engine.transport::execute);
    step.whenComplete((_, _) -> news.release());
  }

  private void fail(IOException cause) {
    boolean isLate = connection != null && connection.isLate();
    failure = isLate ? new SocketTimeoutException("no answer in time") : cause;
  }

  /** Breaks off an exchange, and frees the connection once no step uses it. */
  CallReport.Attempt end(int status) {
    end = now();
    if (isSent && !step.isDone()) {
      connection.close();
    }
    step.whenComplete((_, _) -> {
      if (connection != null) {
        node.giveBack(connection);
      }
      if (hasPermit) {
        node.permits.release();
      }
    });
    return new CallReport.Attempt(node.name, Duration.ofNanos(end - start), status);
  }
}
