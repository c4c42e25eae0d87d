package example.parley;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Function;

/** What the calls of one view have in common. The session may be null. */
record Scope(Engine engine, String keyspace, Option defaults, Session session) {
  /** Runs one public call, and reports it to the observer. */
  <T> T run(Verb verb, byte[] key, Option[] options, Function<Call, T> body) {
    Call call = new Call(this, verb, Option.merge(verb.options, verb, defaults, options));
    Instant start = engine.observer == null ? null : Instant.now();
    // A crowd of other calls must not cost a lock its lease.
    boolean isCounted = verb != Verb.RENEW && verb != Verb.RELEASE;
    boolean isAdmitted = isCounted && engine.inFlight.tryAcquire();
    Throwable failure = null;
    try {
      engine.transport.check();
      if (isCounted && !isAdmitted) {
        throw ParleyException.refusal(
            "overloaded", "too many calls are under way: see maxInFlight");
      }
      engine.retries.calls.increment();
      return body.apply(call);
    } catch (RuntimeException | Error e) {
      failure = e;
      throw e;
    } finally {
      if (isAdmitted) {
        engine.inFlight.release();
      }
      if (start != null) {
        Duration duration = Duration.ofNanos(call.timeout - call.left());
        report(
            new CallReport(
                verb.toString(),
                keyspace,
                key.clone(),
                start,
                duration,
                outcome(call, failure),
                failure,
                List.copyOf(call.attempts.values())));
      }
    }
  }

  private static Outcome outcome(Call call, Throwable failure) {
    return switch (failure) {
      case null -> Outcome.OK;
      case ParleyException known -> known.outcome();
      default -> call.hasSentWrite ? Outcome.UNKNOWN : Outcome.NOT_WRITTEN;
    };
  }

  /** If the observer's exception reached the caller, a write would seem to have failed. */
  private void report(CallReport report) {
    try {
      engine.observer.accept(report);
    } catch (RuntimeException e) {
      System.getLogger("example.parley").log(System.Logger.Level.WARNING, "the observer threw", e);
    }
  }
}
