package example.parley;

/** A queue or limit of the client or a node is full. Wait for {@link #retryAfter}. */
public final class OverloadedException extends UnavailableException {
  private static final long serialVersionUID = 1;

  OverloadedException(String code, String reason) {
    super(code, reason);
  }
}
