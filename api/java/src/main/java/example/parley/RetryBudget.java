package example.parley;

import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;

import java.util.concurrent.atomic.LongAdder;

/** Limits the retries that add to an overload to a fifth of the calls, plus ten a second. */
final class RetryBudget {
  private static final double MAX_SAVED = 100;

  final LongAdder calls = new LongAdder();
  private double saved = MAX_SAVED;
  private long updatedAt = now();

  synchronized boolean take() {
    long time = now();
    saved =
        Math.min(
            MAX_SAVED, saved + calls.sumThenReset() / 5.0 + 10.0 * (time - updatedAt) / SECOND);
    updatedAt = time;
    if (saved < 1) {
      return false;
    }
    saved--;
    return true;
  }
}
