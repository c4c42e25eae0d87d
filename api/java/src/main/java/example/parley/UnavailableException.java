package example.parley;

/** No node answers, or too few replicas can serve. Try later, or at a lower level. */
public class UnavailableException extends NotWrittenException {
  private static final long serialVersionUID = 1;

  UnavailableException(String code, String reason) {
    super(code, reason);
  }
}
