package example.parley;

import java.util.List;

/** Some items of {@link Store#getMany} or {@link Keyspace#putMany} have failed. */
public final class BulkException extends ParleyException {
  private static final long serialVersionUID = 1;

  private final transient List<Object> results;

  /** Whether an item is written, or may be. */
  private final boolean mayHaveWritten;

  BulkException(List<Object> results, List<ParleyException> errors) {
    super(
        errors.getFirst().code(),
        errors.size()
            + " of "
            + results.size()
            + " items failed; the first: "
            + errors.getFirst().reason());
    initCause(errors.getFirst());
    this.results = List.copyOf(results);
    mayHaveWritten =
        results.stream()
            .anyMatch(one -> one instanceof Receipt || one instanceof OutcomeUnknownException);
  }

  /** Returns {@link Outcome#NOT_WRITTEN} only if no item at all was written. */
  @Override
  public Outcome outcome() {
    return mayHaveWritten ? Outcome.UNKNOWN : Outcome.NOT_WRITTEN;
  }

  /** Returns a {@link Read}, {@link Receipt} or {@link ParleyException} for each item, in order. */
  public List<Object> results() {
    return results;
  }
}
