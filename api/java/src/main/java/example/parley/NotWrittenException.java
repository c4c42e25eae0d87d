package example.parley;

/** The call has written nothing, and never will. A read that fails throws it too. */
public class NotWrittenException extends ParleyException {
  private static final long serialVersionUID = 1;

  NotWrittenException(String code, String reason) {
    super(code, reason);
  }

  @Override
  public final Outcome outcome() {
    return Outcome.NOT_WRITTEN;
  }
}
