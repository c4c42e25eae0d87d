package example.parley;

/** The key has siblings, or cannot take another one. Merge them with {@link Store#update}. */
public final class ConflictException extends NotWrittenException {
  private static final long serialVersionUID = 1;

  ConflictException(String code, String reason) {
    super(code, reason);
  }
}
