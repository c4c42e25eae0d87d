package example.parley;

import static example.parley.Json.keyed;
import static example.parley.Json.text;
import static example.parley.ParleyException.require;

import com.google.gson.JsonObject;
import example.parley.Option.Name;
import example.parley.Request.Kind;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** Reads and writes many independent keys, in lists of a bounded size. */
final class Bulk {
  private static final int MAX_ITEMS = 256;
  private static final int MAX_BYTES = 2 << 20;

  /** One key. Its result is null, the JSON of an answer, or an exception. */
  static final class Item {
    final byte[] key;
    final Payload value;
    final Option options;
    String purpose;
    List<String> atLeast = List.of();
    JsonObject seen;
    Object result;

    Item(byte[] key, Payload value, Option options) {
      this.key = key;
      this.value = value;
      this.options = options;
      try {
        require(key.length > 0, "the key is empty");
        Request.checkSize(key.length, value == null ? 0 : value.jsonSize() * 9 / 8);
      } catch (NotWrittenException e) {
        result = e;
      }
    }
  }

  private Bulk() {}

  static <T> List<T> get(
      Call call,
      List<byte[]> keys,
      Map<ByteBuffer, List<String>> atLeast,
      Function<JsonObject, T> wrap) {
    List<Item> items = keys.stream().map(key -> new Item(key, null, Option.NONE)).toList();
    Session session = call.scope.session();
    for (Item item : items) {
      item.atLeast =
          session == null
              ? atLeast.getOrDefault(ByteBuffer.wrap(item.key), List.of())
              : session.held(call, item.key);
    }
    // A session combines the contexts of a key that has too many, and so reads it by itself.
    List<Item> listed =
        items.stream()
            .filter(one -> one.result == null)
            .filter(one -> session == null || one.atLeast.size() <= Session.MAX_SENT)
            .toList();
    for (List<Item> part : parts(listed)) {
      send(
          call,
          call.request(Kind.READ, "POST", call.path()),
          part,
          item -> {
            JsonObject json = keyed(item.key);
            if (session != null || !item.atLeast.isEmpty()) {
              json.addProperty(
                  "at_least", item.atLeast.isEmpty() ? "none" : String.join(",", item.atLeast));
            }
            if (call.options.has(Name.OR_LEVEL)) {
              json.addProperty("or", call.options.get(Name.OR_LEVEL).toString());
            }
            return operation(Kind.READ, item, json);
          });
    }
    for (Item item : session == null ? List.<Item>of() : items) {
      if (item.result instanceof JsonObject answer) {
        session.noteRead(call, item.key, item.atLeast, answer);
      } else if (item.result == null
          || ((ParleyException) item.result).code().equals("bad_context")) {
        item.result = resultOf(() -> Store.get(call, item.key));
      }
    }
    return allOrThrow(items, wrap);
  }

  static List<Receipt> put(Call call, List<Item> items) {
    // Of the writes of a key that have no context, the last one replaces all, and is sent alone.
    Map<ByteBuffer, Item> last = new HashMap<>();
    List<Item> valid = items.stream().filter(one -> one.result == null).toList();
    for (Item item : valid) {
      item.purpose = Store.purposeOfRead(item.value == null, item.options);
      Item earlier = item.purpose == null ? null : last.put(ByteBuffer.wrap(item.key), item);
      if (earlier != null && item.purpose.equals("put") && !earlier.purpose.equals("put")) {
        item.purpose = "replace";
      }
      require(
          item.options.has(Name.OP_ID) || !item.options.has(Name.RETRY_AGE),
          "retryAge needs an opId");
    }
    UnaryOperator<Item> deciding =
        one -> one.purpose == null ? one : last.get(ByteBuffer.wrap(one.key));
    for (List<Item> part :
        parts(valid.stream().filter(one -> deciding.apply(one) == one).toList())) {
      putPart(call, part);
    }
    return allOrThrow(items.stream().map(deciding).toList(), Receipt::new);
  }

  private static void putPart(Call call, List<Item> part) {
    List<Item> unread = part.stream().filter(item -> item.purpose != null).toList();
    send(
        call,
        call.request(Kind.READ, "POST", call.path()),
        unread,
        item -> {
          JsonObject json = keyed(item.key);
          json.addProperty("before_write", item.purpose);
          return operation(Kind.READ, item, json);
        });
    List<Item> ready =
        part.stream().filter(one -> !(one.result instanceof ParleyException)).toList();
    ready.forEach(
        item -> item.seen = item.result instanceof JsonObject seen ? seen : new JsonObject());
    Request request = call.request(Kind.PUT, "POST", call.path());
    send(
        call,
        request.with("durability", call.options.get(Name.DURABILITY)),
        ready,
        item -> {
          JsonObject json = keyed(item.key);
          json.addProperty("method", item.value == null ? "DELETE" : "PUT");
          if (item.value != null) {
            item.options.addExpiry(item.value.addTo(json)::addProperty);
          }
          Operation operation = operation(Kind.PUT, item, json);
          operation.context = (String) item.options.get(Name.CONTEXT, text(item.seen, "context"));
          json.addProperty("context", operation.context);
          operation.isPlain |= item.purpose != null && item.value != null;
          return operation;
        });
  }

  private static Operation operation(Kind kind, Item item, JsonObject json) {
    Operation operation = new Operation(kind, item.options);
    operation.item = json;
    return operation;
  }

  /** A list of writes has no key twice, since retries could change the order of its items. */
  private static List<List<Item>> parts(List<Item> items) {
    List<List<Item>> parts = new ArrayList<>();
    Set<ByteBuffer> written = new HashSet<>();
    long bytes = 0;
    for (int from = 0, i = 0; i < items.size(); i++) {
      Item item = items.get(i);
      long size =
          item.key.length
              + (item.value == null ? 0 : item.value.jsonSize())
              + item.options.get(Name.CONTEXT, "").toString().length()
              + item.atLeast.stream().mapToLong(String::length).sum();
      boolean isRepeated =
          item.options != Option.NONE && written.contains(ByteBuffer.wrap(item.key));
      if (i == 0 || i - from == MAX_ITEMS || bytes + size > MAX_BYTES || isRepeated) {
        parts.add(new ArrayList<>());
        written.clear();
        bytes = 0;
        from = i;
      }
      parts.getLast().add(item);
      written.add(ByteBuffer.wrap(item.key));
      bytes += size;
    }
    return parts;
  }

  private static void send(
      Call call, Request request, List<Item> items, Function<Item, Operation> encode) {
    List<Operation> operations = items.stream().map(encode).toList();
    request.isList = true;
    new Attempts(call, request, operations).run();
    for (int i = 0; i < items.size(); i++) {
      items.get(i).result = resultOf(operations.get(i)::result);
    }
  }

  private static Object resultOf(Supplier<JsonObject> answer) {
    try {
      return answer.get();
    } catch (ParleyException e) {
      return e;
    }
  }

  private static <T> List<T> allOrThrow(List<Item> items, Function<JsonObject, T> wrap) {
    List<ParleyException> errors =
        items.stream()
            .map(item -> item.result)
            .filter(ParleyException.class::isInstance)
            .map(ParleyException.class::cast)
            .toList();
    if (!errors.isEmpty()) {
      throw new BulkException(
          items.stream()
              .map(item -> item.result instanceof JsonObject json ? wrap.apply(json) : item.result)
              .toList(),
          errors);
    }
    return items.stream().map(item -> wrap.apply((JsonObject) item.result)).toList();
  }
}
