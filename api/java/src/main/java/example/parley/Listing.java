package example.parley;

import static example.parley.Json.flag;
import static example.parley.Json.markLike;
import static example.parley.Json.number;
import static example.parley.Json.objects;
import static example.parley.Json.text;
import static example.parley.ParleyException.require;

import com.google.gson.JsonObject;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The rows of a scan or range. Nothing is sent until you iterate, and each iteration reads anew,
 * one page at a time. Each page has the timeout. If one fails, the iterator throws {@link
 * NotWrittenException}, and its next use asks for the same page again.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public final class Listing<K, V> implements Iterable<Row<K, V>> {
  private final Keyspace<K, V> view;
  private final Verb verb;
  private final byte[] prefix;
  private final byte[] start;
  private final byte[] stop;
  private final Option options;
  private final int pageSize;

  /**
   * One page, which may be short or empty and still not be the last.
   *
   * @param <K> the type of keys
   * @param <V> the type of values
   * @param rows its rows
   * @param next the cursor of the next page, which any client can use, or nothing at the end
   * @param level the name or number of the level that was met
   * @param isDegraded whether no majority has answered, so that rows may be missing
   * @param skipped how many deleted or expired rows a range has passed over
   */
  public record Page<K, V>(
      List<Row<K, V>> rows,
      Optional<String> next,
      String level,
      boolean isDegraded,
      long skipped) {}

  Listing(Keyspace<K, V> view, Verb verb, K prefix, K start, K stop, Option[] options) {
    this.view = view;
    this.verb = verb;
    this.prefix = view.keys.encode(prefix);
    this.start = start == null ? null : view.keys.encode(start);
    this.stop = stop == null ? null : view.keys.encode(stop);
    this.options = Option.merge(verb.options, verb, Option.NONE, options);
    pageSize = (Integer) this.options.get(Name.PAGE_SIZE, 1000);
    require(this.stop == null || this.stop.length > 0, "stop is empty: give a key, or null");
  }

  /** Reads the page at a cursor, which is "" for the first one. It ignores {@link Option#limit}. */
  public Page<K, V> page(String cursor) {
    return page(cursor, pageSize);
  }

  private Page<K, V> page(String cursor, long size) {
    boolean hasValues = !options.has(Name.KEYS_ONLY);
    JsonObject page =
        send(
            cursor,
            request ->
                request
                    .with("limit", size)
                    .with("values", hasValues)
                    .with("with_versions", verb == Verb.SCAN && hasValues ? true : null));
    List<Row<K, V>> rows =
        objects(page, verb == Verb.SCAN ? "keys" : "rows").stream()
            .map(row -> new Row<>(markLike(page, row), view.keys, view.values))
            .toList();
    return new Page<>(
        rows,
        Optional.of(text(page, "next")).filter(next -> !next.isEmpty()),
        text(page, "level"),
        flag(page, "degraded"),
        number(page, "skipped"));
  }

  /** Counts the rows without fetching them. It ignores {@link Option#limit}. */
  public long count() {
    long count = 0;
    String cursor = "";
    do {
      JsonObject page =
          send(
              cursor,
              request -> request.with("count", true).with("limit", options.get(Name.PAGE_SIZE)));
      count += number(page, "count");
      cursor = text(page, "next");
    } while (!cursor.isEmpty());
    return count;
  }

  /** Returns the rows as a sequential stream, which reads pages as it needs them. */
  public Stream<Row<K, V>> stream() {
    return StreamSupport.stream(
        Spliterators.spliteratorUnknownSize(iterator(), Spliterator.ORDERED), false);
  }

  @Override
  public Iterator<Row<K, V>> iterator() {
    return new Iterator<>() {
      private Iterator<Row<K, V>> rows = Collections.emptyIterator();
      private Optional<String> cursor = Optional.of("");
      private long left = (Long) options.get(Name.LIMIT, Long.MAX_VALUE);

      @Override
      public boolean hasNext() {
        while (left > 0 && !rows.hasNext() && cursor.isPresent()) {
          Page<K, V> page =
              page(cursor.get(), verb == Verb.SCAN ? pageSize : Math.min(pageSize, left));
          rows = page.rows().iterator();
          cursor = page.next();
        }
        return left > 0 && rows.hasNext();
      }

      @Override
      public Row<K, V> next() {
        if (!hasNext()) {
          throw new NoSuchElementException();
        }
        left--;
        return rows.next();
      }
    };
  }

  Result<Long> delete() {
    JsonObject all = new JsonObject();
    String cursor = "";
    do {
      long deleted = number(all, "deleted");
      JsonObject page;
      try {
        page = send(cursor, request -> request.with("limit", pageSize));
      } catch (ParleyException e) {
        throw e instanceof NotWrittenException && deleted == 0 ? e : partlyDeleted(e, deleted);
      }
      all = markLike(all, page);
      all.addProperty("deleted", deleted + number(page, "deleted"));
      cursor = text(page, "next");
    } while (!cursor.isEmpty());
    long total = number(all, "deleted");
    return new Result<>(all, () -> total);
  }

  private static OutcomeUnknownException partlyDeleted(ParleyException cause, long before) {
    long deleted = before + (cause.response == null ? 0 : number(cause.response.body(), "deleted"));
    var error =
        new OutcomeUnknownException(
            cause.code(),
            cause.reason() + "; " + deleted + " rows are known to be deleted: repeat the call");
    error.initCause(cause.getCause());
    error.deleted = deleted;
    return error;
  }

  private JsonObject send(String cursor, UnaryOperator<Request> finish) {
    return view.scope.run(
        verb,
        prefix,
        new Option[] {options},
        call -> {
          boolean isScan = verb == Verb.SCAN;
          Request request =
              call.request(
                  verb.writes ? Kind.ONCE : Kind.READ,
                  verb.writes ? "DELETE" : "GET",
                  call.path() + (isScan ? "" : ":range"));
          request.with("prefix", prefix).with("from", start).with("to", stop);
          request
              .with("match", options.get(Name.PATTERN))
              .with("reverse", options.get(Name.REVERSE));
          request.with("durability", call.options.get(Name.DURABILITY));
          return call.send(
              finish.apply(
                  request.with(isScan ? "from" : "after", cursor.isEmpty() ? null : cursor)));
        });
  }
}
