package example.parley;

import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * What the observer learns of a call that has ended, or of one page.
 *
 * @param call the name of the call, such as "put_if"
 * @param keyspace its keyspace
 * @param key its key or prefix, which is empty if it has several
 * @param start when it began
 * @param duration how long it took
 * @param outcome what became of it
 * @param error what it throws, or null
 * @param attempts its requests in the order of their beginning, including the read before a write
 */
public record CallReport(
    String call,
    String keyspace,
    byte[] key,
    Instant start,
    Duration duration,
    Outcome outcome,
    Throwable error,
    List<Attempt> attempts) {
  /**
   * One request to one node.
   *
   * @param node the node as HOST:PORT
   * @param duration how long it took
   * @param status the HTTP status of the answer, or 0 if none came
   */
  public record Attempt(String node, Duration duration, int status) {}
}
