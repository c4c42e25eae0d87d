package example.parley;

import static example.parley.Transport.MILLISECOND;
import static example.parley.Transport.now;

import java.util.function.LongSupplier;

/**
 * What is left of a lock's lease. It goes by the faster of two clocks, since the monotonic one
 * stands still while the machine is suspended. Once it has ended, nothing extends it.
 */
final class Lease {
  private final LongSupplier wallMillis;
  private final long length;
  private Start start;

  /** The moment before a request was sent, by both clocks. */
  record Start(long nanos, long wallMillis) {}

  /** Begins a lease now. */
  Lease(long ttl, LongSupplier wallMillis) {
    this.wallMillis = wallMillis;
    // The margin is for clocks that run at different rates, and for rounding.
    length = ttl / 100 * 99 - MILLISECOND;
    start = present();
  }

  Start present() {
    return new Start(now(), wallMillis.getAsLong());
  }

  synchronized long left() {
    if (start != null) {
      long byWall = (wallMillis.getAsLong() - start.wallMillis()) * MILLISECOND;
      long left = length - Math.max(now() - start.nanos(), byWall);
      if (left > 0) {
        return left;
      }
    }
    end();
    return 0;
  }

  synchronized void extend(Start asked) {
    if (left() > 0 && asked.nanos() > start.nanos()) {
      start = asked;
    }
  }

  synchronized void end() {
    start = null;
  }
}
