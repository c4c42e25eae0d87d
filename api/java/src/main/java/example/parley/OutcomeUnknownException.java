package example.parley;

import static example.parley.Transport.now;

import java.time.Duration;
import java.util.Optional;
import java.util.UUID;

/**
 * The write was sent, but not confirmed. It may be there already, or appear later. Calling again is
 * a second write, unless you pass {@link Option#repeating}.
 */
public final class OutcomeUnknownException extends ParleyException {
  private static final long serialVersionUID = 1;

  transient UUID opId;
  transient String context;
  transient Long firstSent;
  transient long openSince;
  transient boolean willFinish;
  transient long deleted;

  OutcomeUnknownException(String code, String reason) {
    super(code, reason);
  }

  @Override
  public Outcome outcome() {
    return Outcome.UNKNOWN;
  }

  /** Returns the id under which the call can be repeated, if it can. */
  public Optional<UUID> opId() {
    return Optional.ofNullable(opId);
  }

  /** Returns the context with which a put or delete has to be repeated. */
  public Optional<String> context() {
    return Optional.ofNullable(context);
  }

  /** Returns the time since a put or delete was first sent. Ask anew for each repetition. */
  public Duration retryAge() {
    return Duration.ofNanos(context == null ? 0 : now() - openSince);
  }

  /** Returns whether the batch is logged, so that the cluster will write all of it. */
  public boolean willFinish() {
    return willFinish;
  }

  /** Returns how many rows a range delete is known to have deleted. */
  public long deleted() {
    return deleted;
  }
}
