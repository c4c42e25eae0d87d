package example.parley;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;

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

  /** Returns the error of each item that has failed, by its index in the call. */
  public SortedMap<Integer, ParleyException> errors() {
    return byIndex(ParleyException.class, error -> error);
  }

  /** Returns the receipt of each item that putMany has written, by its index in the call. */
  public SortedMap<Integer, Receipt> receipts() {
    return byIndex(Receipt.class, receipt -> receipt);
  }

  /** Returns the read of each key that getMany has read, by its index in the call. */
  public <V> SortedMap<Integer, Read<V>> reads(Codec<V> codec) {
    return byIndex(Read.class, read -> new Read<>(read.json, codec));
  }

  private <A, B> SortedMap<Integer, B> byIndex(Class<A> type, Function<A, B> convert) {
    SortedMap<Integer, B> found = new TreeMap<>();
    for (int i = 0; i < results.size(); i++) {
      if (type.isInstance(results.get(i))) {
        found.put(i, convert.apply(type.cast(results.get(i))));
      }
    }
    return Collections.unmodifiableSortedMap(found);
  }
}
