package example.parley;

import java.time.Duration;
import java.util.Optional;

/** The base of the library's exceptions. Each says whether anything may have been written. */
public abstract class ParleyException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The cause as a word. */
  private final String code;

  transient Response response;

  ParleyException(String code, String reason) {
    super(reason);
    this.code = code;
  }

  /** Returns {@link Outcome#NOT_WRITTEN} or {@link Outcome#UNKNOWN}. */
  public abstract Outcome outcome();

  /**
   * Returns the node's code, such as "too_large", or closed, cancelled, conflict or unreachable.
   */
  public String code() {
    return code;
  }

  /** Returns for how long the node asks you to wait, which may be zero. */
  public Duration retryAfter() {
    return response == null ? Duration.ZERO : response.retryAfter();
  }

  /** Returns what a node knew of the replicas, if one has answered the write. */
  public Optional<Receipt> receipt() {
    return Optional.ofNullable(response)
        .map(Response::body)
        .filter(body -> body.has("replicas"))
        .map(Receipt::new);
  }

  /** Returns the cause in words, followed by the code and "written=no" or "written=maybe". */
  @Override
  public String getMessage() {
    return reason()
        + " ("
        + code
        + ", written="
        + (outcome() == Outcome.UNKNOWN ? "maybe)" : "no)");
  }

  String reason() {
    return super.getMessage();
  }

  static void require(boolean condition, String message) {
    if (!condition) {
      throw invalid(message);
    }
  }

  static NotWrittenException invalid(String message) {
    return refusal("invalid_argument", message);
  }

  static NotWrittenException refusal(Response response) {
    NotWrittenException error = refusal(response.code(), response.message());
    error.response = response;
    return error;
  }

  static NotWrittenException refusal(String code, String message) {
    return switch (code) {
      case "bad_context", "command_failed", "invalid_argument", "too_large" ->
          new InvalidArgumentException(code, message);
      case "clock_skew",
          "damaged",
          "disk_full",
          "expired",
          "not_ready",
          "stale_copy",
          "unavailable",
          "unreachable",
          "wrong_node",
          "wrong_ring" ->
          new UnavailableException(code, message);
      case "overloaded" -> new OverloadedException(code, message);
      case "condition_failed" -> new ConditionFailedException(code, message);
      case "conflict", "sibling_cap" -> new ConflictException(code, message);
      case "permission_denied", "unauthenticated" -> new AccessDeniedException(code, message);
      default -> new NotWrittenException(code, message);
    };
  }
}
