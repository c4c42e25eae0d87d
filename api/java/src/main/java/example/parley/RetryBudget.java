package example.parley;

import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;

import java.util.concurrent.atomic.LongAdder;

/** A bucket of tokens for the attempts that add to the cluster's load. It starts full. */
final class RetryBudget {
  final LongAdder calls = new LongAdder();
  private final double size;
  private final double callsPerToken;
  private final double tokensPerSecond;
  private double saved;
  private long updatedAt = now();

  RetryBudget(int size, int callsPerToken, int tokensPerSecond) {
    this.size = size;
    this.callsPerToken = callsPerToken;
    this.tokensPerSecond = tokensPerSecond;
    saved = size;
  }

  synchronized boolean take() {
    long time = now();
    double gained =
        calls.sumThenReset() / callsPerToken + tokensPerSecond * (time - updatedAt) / SECOND;
    saved = Math.min(size, saved + gained);
    updatedAt = time;
    if (saved < 1) {
      return false;
    }
    saved--;
    return true;
  }
}
