package example.parley;

/** The password is missing or wrong, or its user lacks the right. */
public final class AccessDeniedException extends NotWrittenException {
  private static final long serialVersionUID = 1;

  AccessDeniedException(String code, String reason) {
    super(code, reason);
  }
}
