package example.parley;

/** The request is malformed or too large, or does not suit the key's value. */
public final class InvalidArgumentException extends NotWrittenException {
  private static final long serialVersionUID = 1;

  InvalidArgumentException(String code, String reason) {
    super(code, reason);
  }
}
