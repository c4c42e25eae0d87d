package example.parley;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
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
  private final ExecutorService workers =
      Executors.newCachedThreadPool(task -> newThread("worker", task));
  private final Set<Runnable> wakers = ConcurrentHashMap.newKeySet();
  private final Set<CompletableFuture<Void>> cleanups = ConcurrentHashMap.newKeySet();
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

  /**
   * Returns whether a permit was acquired before the deadline. It waits once, and so keeps its
   * place in a fair queue. Closing the client wakes it with a permit.
   */
  boolean acquire(Semaphore permits, long deadline) {
    Runnable waker = permits::release;
    try {
      if (permits.tryAcquire(0, TimeUnit.NANOSECONDS)) {
        return true;
      }
      wakers.add(waker);
      if (!isClosed() && permits.tryAcquire(deadline - now(), TimeUnit.NANOSECONDS)) {
        return true;
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    } finally {
      wakers.remove(waker);
    }
    check();
    return false;
  }

  /** Starts a thread, which has to end when it is interrupted. */
  synchronized Thread start(String name, Runnable task) {
    if (isClosed()) {
      check();
    }
    Thread thread = newThread(name, task);
    thread.start();
    return thread;
  }

  /** Runs a short task as {@link #start} would, but on a thread that later ones use again. */
  synchronized void execute(Runnable task) {
    if (isClosed()) {
      check();
    }
    workers.execute(task);
  }

  /** The virtual threads of a busy program could keep a virtual one from renewing a lock. */
  private synchronized Thread newThread(String name, Runnable task) {
    threads.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
    Thread thread =
        Thread.ofPlatform()
            .name("parley-" + name)
            .daemon()
            .inheritInheritableThreadLocals(false)
            .unstarted(task);
    threads.add(thread);
    return thread;
  }

  /** Makes closing wait until the result is completed, or this time has passed. */
  CompletableFuture<Void> delayClosing(long nanos) {
    CompletableFuture<Void> cleanup = new CompletableFuture<>();
    cleanups.add(cleanup);
    cleanup.thenRun(() -> cleanups.remove(cleanup));
    return cleanup.completeOnTimeout(null, nanos, TimeUnit.NANOSECONDS);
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
    List.copyOf(cleanups).forEach(CompletableFuture::join);
    List<Thread> started;
    synchronized (this) {
      closed.countDown();
      workers.shutdown();
      started = List.copyOf(threads);
    }
    wakers.forEach(Runnable::run);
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
