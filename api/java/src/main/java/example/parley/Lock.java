package example.parley;

import static example.parley.Json.number;
import static example.parley.Transport.MILLISECOND;
import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A lock that {@link Keyspace#lock} has taken, with a thread that renews it. A holder can be paused
 * beyond its lease, so whatever the lock protects has to check the {@link #token}. Closing the
 * client loses the lock, but does not release it, since the holder may still be at work.
 */
public final class Lock implements AutoCloseable {
  private static final long MIN_PAUSE = 10 * MILLISECOND;
  private static final long MAX_PAUSE = 500 * MILLISECOND;

  private final Scope scope;
  private final Transport transport;
  private final byte[] key;
  private final long ttl;
  private final Option options;
  private final long timeout;
  private final String holder;
  private final CompletableFuture<LockLostException> lost = new CompletableFuture<>();
  private final AtomicBoolean isClosed = new AtomicBoolean();
  private volatile String whyLost = "its lease has ended";
  private Lease lease;
  private long token;
  private Thread keeper;

  Lock(Scope scope, byte[] key, Duration ttl, Option[] options) {
    this.scope = scope;
    this.key = key;
    this.ttl = Option.nanos(ttl, 2);
    this.options = Option.merge(Verb.LOCK.options, Verb.LOCK, scope.defaults(), options);
    transport = scope.engine().transport;
    timeout = (Long) this.options.get(Name.TIMEOUT);
    // Each use has its own holder, since the same one would get its token again.
    holder =
        (this.options.has(Name.HOLDER) ? this.options.get(Name.HOLDER) + "/" : "")
            + UUID.randomUUID();
  }

  Lock acquire() {
    long until = now() + (Long) options.get(Name.MAX_WAIT, Long.MAX_VALUE / 2);
    OutcomeUnknownException unknown = null;
    ParleyException error;
    for (long pause = 0; ; pause = Math.clamp(2 * pause, MIN_PAUSE, MAX_PAUSE)) {
      try {
        transport.pause(
            Math.min(until - now(), ThreadLocalRandom.current().nextLong(pause / 2, pause + 1)));
        tryLock();
        return this;
      } catch (ParleyException e) {
        error = e;
      }
      // A later refusal does not keep an earlier request from taking the lock.
      unknown = error instanceof OutcomeUnknownException open ? open : unknown;
      boolean mayPass =
          error == unknown
              || error instanceof ConditionFailedException
              || error instanceof UnavailableException;
      if (!mayPass || now() >= until) {
        break;
      }
    }
    if (unknown == null) {
      throw error;
    }
    freeInBackground(true, transport.delayClosing(timeout));
    if (error instanceof ConditionFailedException) {
      throw error; // Somebody else holds it.
    }
    if (error != unknown && (error.code().equals("cancelled") || error.code().equals("closed"))) {
      unknown = new OutcomeUnknownException(error.code(), error.reason());
      unknown.initCause(error.getCause());
    }
    throw unknown;
  }

  private void tryLock() {
    final long asked = now();
    lease = new Lease(ttl, Lease::bootMillis);
    token = number(send(Verb.LOCK, "lock", holder, ttl, timeout), "token");
    if (!isHeld()) {
      throw new OutcomeUnknownException(
          "unknown", "the lease ended before the answer: give a longer ttl");
    }
    try {
      keeper = transport.start("lock", () -> keep(asked + ttl / 3));
    } catch (NotWrittenException e) {
      throw new OutcomeUnknownException(e.code(), "the client was closed as the lock was taken");
    }
  }

  /** Returns the fencing token, which is higher than that of every earlier holder. */
  public long token() {
    return token;
  }

  /**
   * Returns what is left of the lease by this machine's clocks, from before its request was sent.
   */
  public Duration remaining() {
    return Duration.ofNanos(lease.left());
  }

  /** Returns whether any of the lease is left. It asks no node, and once false it stays so. */
  public boolean isHeld() {
    return lease.left() > 0;
  }

  /**
   * Returns a stage that completes if the lock is lost, or its client is closed, before you close
   * it. Actions that are not asynchronous run on the lock's own thread.
   */
  public CompletionStage<LockLostException> lost() {
    return lost.minimalCompletionStage();
  }

  /**
   * Begins the lease anew. After other errors than the following, it goes on as it was.
   *
   * @throws LockLostException if the lock is not held
   */
  public void renew() {
    Lease.Start asked = lease.present();
    if (isHeld()) {
      try {
        send(Verb.RENEW, "renew", token, ttl, Math.min(timeout, remaining().toNanos()));
        lease.extend(asked);
      } catch (ConditionFailedException e) {
        whyLost = e.reason();
        lease.end();
      }
    }
    if (!isHeld()) {
      throw lostError();
    }
  }

  /**
   * Releases the lock. If no majority answers, the lease ends by itself. An interrupted thread
   * leaves the release to the client, whose closing waits for it. Further calls do nothing.
   *
   * @throws LockLostException if the lock was lost before this call
   */
  @Override
  public void close() {
    if (isClosed.getAndSet(true)) {
      return;
    }
    final CompletableFuture<Void> cleanup = transport.delayClosing(timeout);
    boolean wasHeld = isHeld();
    boolean isCancelled = false;
    lease.end();
    Transport.stop(lost.isDone() ? List.of() : List.of(keeper));
    try {
      send(Verb.RELEASE, "unlock", token, 0, timeout);
    } catch (ConditionFailedException _) {
      wasHeld = false;
    } catch (ParleyException e) {
      isCancelled = e.code().equals("cancelled");
    }
    if (isCancelled) {
      freeInBackground(false, cleanup);
    } else {
      cleanup.complete(null);
    }
    if (!wasHeld) {
      throw lostError();
    }
  }

  private void keep(long renewAt) {
    boolean renews = !options.has(Name.MANUAL_RENEWAL);
    try {
      while (isHeld()) {
        // The pauses are short, so that the end of a suspension is noticed.
        long pause = Math.min(MAX_PAUSE, lease.left());
        transport.pause(renews ? Math.min(renewAt - now(), pause) : pause);
        if (renews && now() >= renewAt) {
          long asked = now();
          try {
            renew();
            renewAt = asked + ttl / 3;
          } catch (ParleyException _) {
            renewAt = now() + Math.min(ttl / 20, SECOND);
          }
        }
      }
    } catch (NotWrittenException e) {
      whyLost = transport.isClosed() ? e.reason() : whyLost;
    } finally {
      lease.end();
      if (!isClosed.get()) {
        lost.complete(lostError());
      }
    }
  }

  /** The holder gets its token again, and a lock that is free is taken for a millisecond. */
  private void freeInBackground(boolean needsToken, CompletableFuture<Void> cleanup) {
    Runnable free =
        () -> {
          try {
            long held =
                needsToken
                    ? number(send(Verb.RELEASE, "lock", holder, MILLISECOND, timeout), "token")
                    : token;
            send(Verb.RELEASE, "unlock", held, 0, timeout);
          } catch (ParleyException _) {
            // The lease ends by itself.
          } finally {
            cleanup.complete(null);
          }
        };
    try {
      transport.execute(free);
    } catch (NotWrittenException _) {
      cleanup.complete(null); // The client is closed, and the lease ends by itself.
    }
  }

  private LockLostException lostError() {
    return new LockLostException("lock_lost", new String(key, UTF_8) + " was lost: " + whyLost);
  }

  private JsonObject send(Verb verb, String action, Object argument, long length, long wait) {
    Option[] limit = {Option.timeout(Duration.ofNanos(Math.max(wait, MILLISECOND)))};
    // With the keyspace's level `all`, the failure of one node would lose the lock.
    return scope.run(
        verb,
        key,
        limit,
        call ->
            call.send(
                new Request(Kind.COMMAND, "POST", call.path(key))
                    .with("level", Level.SERIAL)
                    .with(action, argument)
                    .with("ttl", length == 0 ? null : length / MILLISECOND + "ms")));
  }
}
