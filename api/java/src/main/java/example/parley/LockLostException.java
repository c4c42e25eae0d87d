package example.parley;

/** The lease ended before the work did, so somebody else may have held the lock meanwhile. */
public final class LockLostException extends ParleyException {
  private static final long serialVersionUID = 1;

  LockLostException(String code, String reason) {
    super(code, reason);
  }

  @Override
  public Outcome outcome() {
    return Outcome.UNKNOWN;
  }
}
