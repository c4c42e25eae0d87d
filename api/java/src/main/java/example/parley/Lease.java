package example.parley;

import static example.parley.Transport.MILLISECOND;
import static example.parley.Transport.now;
import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.LongSupplier;

/**
 * What is left of a lock's lease. It goes by the faster of two clocks, since the monotonic one
 * stands still while the machine is suspended. Once it has ended, nothing extends it.
 */
final class Lease {
  private static final File UPTIME = new File("/proc/uptime");
  private static final boolean HAS_UPTIME = UPTIME.canRead();
  private static final long TICK_MILLIS = 10;
  private static volatile long bootOffset;

  private final LongSupplier bootMillis;
  private final long length;
  private Start start;

  /** The moment before a request was sent, by both clocks. */
  record Start(long nanos, long bootMillis) {}

  /** Begins a lease now. */
  Lease(long ttl, LongSupplier bootMillis) {
    this.bootMillis = bootMillis;
    // The margin is for clocks that run at different rates, and for rounding.
    length = ttl / 100 * 99 - MILLISECOND;
    start = present();
  }

  /**
   * Reads a clock that counts suspensions. Outside Linux, Java has only the wall clock for that.
   */
  static long bootMillis() {
    if (!HAS_UPTIME) {
      return System.currentTimeMillis();
    }
    try (InputStream in = new FileInputStream(UPTIME)) {
      double seconds = Double.parseDouble(new String(in.readAllBytes(), US_ASCII).split(" ")[0]);
      bootOffset = Math.round(seconds * 1000) - now() / MILLISECOND;
    } catch (IOException _) {
      // The process has no descriptor left, so the last reading has to do.
    }
    return bootOffset + now() / MILLISECOND;
  }

  Start present() {
    return new Start(now(), bootMillis.getAsLong());
  }

  synchronized long left() {
    if (start != null) {
      long sinceBoot = (bootMillis.getAsLong() - start.bootMillis() - TICK_MILLIS) * MILLISECOND;
      long left = length - Math.max(now() - start.nanos(), sinceBoot);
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
