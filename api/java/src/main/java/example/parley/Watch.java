package example.parley;

import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;

import com.google.gson.JsonObject;
import example.parley.Node.Health;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The changes of some keys. It reports the latest state of every changed key at least once, and
 * moves to another node when its own fails. It has a connection and a thread until it is closed,
 * and holds at most two pages of events.
 *
 * <p>It outlives a restart of the whole cluster, and skips nothing. The iterator waits meanwhile,
 * and {@link #poll} tells of the outage. A refusal that will not pass, as for a dropped keyspace,
 * ends the watch.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public final class Watch<K, V> implements Iterable<Event<K, V>>, AutoCloseable {
  // An idle node sends a heartbeat every five seconds.
  private static final long MAX_SILENCE = 6 * SECOND;
  private static final long RETRY_PAUSE = SECOND / 4;

  private final Keyspace<K, V> view;
  private final Transport transport;
  private final byte[] prefix;
  private final Option[] options;
  private final ReentrantLock mutex = new ReentrantLock();
  private final java.util.concurrent.locks.Condition changed = mutex.newCondition();
  private final Deque<JsonObject> events = new ArrayDeque<>();
  private RuntimeException failure;
  private boolean hasEnded;
  private volatile boolean isClosed;
  private volatile String position;
  private volatile String received;
  private EventStream stream;
  private long connectedAt;
  private Thread reader;

  Watch(Keyspace<K, V> view, byte[] prefix, Option[] options) {
    this.view = view;
    this.prefix = prefix;
    this.options = options.clone();
    transport = view.scope.engine().transport;
    received =
        (String)
            Option.merge(Verb.WATCH.options, Verb.WATCH, Option.NONE, options)
                .get(Name.POSITION, "now");
    position = received;
  }

  Watch<K, V> open() {
    deliver(connect());
    try {
      reader = transport.start("watch", this::follow);
    } finally {
      if (reader == null) {
        stream.connection.close();
      }
    }
    return this;
  }

  /**
   * Returns where to resume with {@link Option#position}, on the same keyspace and prefix. Save it
   * once you have handled the events that you have taken. Some of them may then come again.
   */
  public String position() {
    return position;
  }

  /**
   * Returns the next event, or nothing if none comes in time or the watch is closed.
   *
   * @throws UnavailableException if no node has served the watch within the timeout. You can go on.
   */
  public Optional<Event<K, V>> poll(Duration maxWait) {
    return Optional.ofNullable(await(Option.nanos(maxWait, 0), true, true));
  }

  /** Returns an iterator that waits for events, and ends when the watch is closed. */
  @Override
  public Iterator<Event<K, V>> iterator() {
    return new Iterator<>() {
      private Event<K, V> peeked;

      @Override
      public boolean hasNext() {
        peeked = await(Long.MAX_VALUE, false, false);
        return peeked != null;
      }

      @Override
      public Event<K, V> next() {
        // Another thread may have closed the watch since hasNext() has promised an event.
        Event<K, V> event =
            Optional.ofNullable(await(Long.MAX_VALUE, true, false))
                .or(() -> Optional.ofNullable(peeked))
                .orElseThrow();
        peeked = null;
        return event;
      }
    };
  }

  /** Ends the watch, and with it a loop on another thread. It may be called again. */
  @Override
  public void close() {
    isClosed = true;
    Transport.stop(List.of(reader));
  }

  private Event<K, V> await(long nanos, boolean takes, boolean tellsOutage) {
    mutex.lock();
    try {
      while (!isClosed
          && !hasEnded
          && events.isEmpty()
          && (failure == null || !tellsOutage)
          && nanos > 0) {
        nanos = changed.awaitNanos(nanos);
      }
      if (isClosed) {
        return null;
      }
      transport.check();
      if (events.isEmpty() && failure != null) {
        RuntimeException error = failure;
        failure = hasEnded ? error : null;
        throw error;
      }
      JsonObject event = takes ? events.poll() : events.peek();
      if (events.isEmpty()) {
        position = received;
        changed.signalAll();
      }
      return event == null ? null : new Event<>(event, view.keys, view.values);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      transport.check();
      return null;
    } finally {
      mutex.unlock();
    }
  }

  /** Returns the first page of a new stream. */
  private EventStream.Page connect() {
    connectedAt = now();
    return view.scope.run(
        Verb.WATCH,
        prefix,
        options,
        call -> {
          Request request = new Request(Kind.READ, "GET", call.path() + ":watch");
          request.isStream = true;
          call.send(request.with("prefix", prefix).with("from", received));
          stream = request.stream;
          // Heartbeats are too rare to show in time that the node is frozen.
          stream.whileQuiet(
              () -> call.scope.engine().cluster.checkRuns(stream.node, call.patience));
          return stream.first;
        });
  }

  private void follow() {
    RuntimeException end = ParleyException.refusal("closed", "the watch has ended");
    try {
      while (!isClosed) {
        transport.check();
        try {
          deliver(stream.connection.isOpen() ? stream.next(MAX_SILENCE) : connect());
        } catch (IOException _) {
          stream.connection.close();
          transport.check();
          stream.node.fail(Health.SILENT);
          transport.pause(connectedAt + RETRY_PAUSE - now());
        } catch (NotWrittenException e) {
          stream.connection.close();
          transport.check();
          if (e instanceof AccessDeniedException || (e.response != null && e.response.isFinal())) {
            throw e;
          }
          handOver(() -> failure = e);
          transport.pause(RETRY_PAUSE);
        }
      }
    } catch (RuntimeException e) {
      end = e;
    } finally {
      stream.connection.close();
      mutex.lock();
      failure = end;
      hasEnded = true;
      changed.signalAll();
      mutex.unlock();
    }
  }

  private void deliver(EventStream.Page page) {
    handOver(() -> {
      failure = null;
      events.addAll(page.events());
      received = page.position();
      position = events.isEmpty() ? received : position;
    });
  }

  /** Waits until the program has taken all earlier events. */
  private void handOver(Runnable change) {
    mutex.lock();
    try {
      while (!events.isEmpty()) {
        changed.await();
      }
      change.run();
      changed.signalAll();
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    } finally {
      mutex.unlock();
    }
  }
}
