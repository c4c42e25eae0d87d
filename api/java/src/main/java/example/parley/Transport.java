package example.parley;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Owns every socket and thread of a client, so that closing ends them all. The JDK's HTTP clients
 * would not do, since they hide whether a request was sent.
 */
final class Transport {
  static final long MILLISECOND = 1_000_000;
  static final long SECOND = 1000 * MILLISECOND;
  private static final long ORIGIN = System.nanoTime();

  private final Set<Connection> connections = ConcurrentHashMap.newKeySet();
  private final List<Thread> threads = new ArrayList<>();
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile Thread watchdog;
  private volatile long wakeAt;

  /** Returns the nanoseconds of a monotonic clock, in which all deadlines are given. */
  static long now() {
    return System.nanoTime() - ORIGIN;
  }

  boolean isClosed() {
    return closed.getCount() == 0;
  }

  /** Throws if the client is closed, or the calling thread is interrupted. */
  void check() {
    if (isClosed()) {
      throw ParleyException.refusal("closed", "the client was closed");
    }
    if (Thread.currentThread().isInterrupted()) {
      NotWrittenException error =
          ParleyException.refusal("cancelled", "the thread was interrupted");
      error.initCause(new InterruptedException());
      throw error;
    }
  }

  /** Sleeps, and throws as {@link #check} does if there is a reason to. */
  void pause(long nanos) {
    try {
      closed.await(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    check();
  }

  /** Returns whether a permit was acquired before the deadline. */
  boolean acquire(Semaphore permits, long deadline) {
    do {
      check();
      try {
        if (permits.tryAcquire(Math.min(deadline - now(), SECOND / 10), TimeUnit.NANOSECONDS)) {
          return true;
        }
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
        check();
      }
    } while (now() < deadline);
    return false;
  }

  /**
   * Starts a thread, which has to end when it is interrupted. It is not a virtual one, since those
   * of a busy program could keep it from renewing a lock or enforcing a deadline.
   */
  synchronized Thread start(String name, Runnable task) {
    if (isClosed()) {
      check();
    }
    threads.removeIf(thread -> !thread.isAlive());
    Thread thread =
        Thread.ofPlatform()
            .name("parley-" + name)
            .daemon()
            .inheritInheritableThreadLocals(false)
            .start(task);
    threads.add(thread);
    return thread;
  }

  synchronized void add(Connection connection) {
    check();
    if (watchdog == null) {
      watchdog = start("watchdog", this::closeLateConnections);
    }
    connections.add(connection);
  }

  void remove(Connection connection) {
    connections.remove(connection);
  }

  void noteDeadline(long deadline) {
    if (deadline < wakeAt) {
      LockSupport.unpark(watchdog);
    }
  }

  /** A socket's own timeout covers no write, and begins anew with each byte that arrives. */
  private void closeLateConnections() {
    while (!isClosed()) {
      wakeAt = Long.MAX_VALUE;
      long next = Long.MAX_VALUE;
      for (Connection connection : connections) {
        next = Math.min(next, connection.closeIfLate());
      }
      wakeAt = next;
      LockSupport.parkNanos(next - now());
    }
  }

  void close() {
    List<Thread> started;
    synchronized (this) {
      closed.countDown();
      started = List.copyOf(threads);
    }
    connections.forEach(Connection::close);
    stop(started);
  }

  /** Waits at most five seconds, since a lookup of a name cannot be interrupted. */
  static void stop(List<Thread> threads) {
    List<Thread> others = threads.stream().filter(one -> one != Thread.currentThread()).toList();
    others.forEach(Thread::interrupt);
    long deadline = now() + 5 * SECOND;
    boolean wasInterrupted = false;
    for (Thread thread : others) {
      while (thread.isAlive() && now() < deadline) {
        try {
          thread.join(Duration.ofNanos(deadline - now()));
        } catch (InterruptedException _) {
          wasInterrupted = true;
        }
      }
    }
    if (wasInterrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
