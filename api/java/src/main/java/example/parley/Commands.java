package example.parley;

import static example.parley.Json.bytes;
import static example.parley.Json.flag;
import static example.parley.Json.list;
import static example.parley.Json.number;
import static example.parley.Json.text;
import static example.parley.Json.utf8;
import static example.parley.Json.withBytes;
import static example.parley.ParleyException.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import example.parley.Request.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The calls that run commands on a key, and those for the CRDTs: counters, sets and maps that merge
 * by themselves and need no majority. Members and the values of fields have the codec of values,
 * and the names of fields that of keys.
 *
 * <p>An update of a CRDT is sent at most once. After {@link OutcomeUnknownException} it has counted
 * once or not at all, so a repetition may count twice. Its result is what one replica sees. A key
 * of another type gives {@link InvalidArgumentException}. An update without members or fields sends
 * nothing.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public abstract class Commands<K, V> {
  private static final Set<String> CRDT_UPDATES =
      Set.of("ADD", "ADDMEMBER", "REMOVEMEMBER", "SETFIELD", "ADDTOFIELD", "REMOVEFIELD");

  final Scope scope;
  final Codec<K> keys;
  final Codec<V> values;

  /**
   * The reply of a command that has failed.
   *
   * @param message why it has
   */
  public record ErrorReply(String message) {}

  Commands(Scope scope, Codec<K> keys, Codec<V> values) {
    this.scope = scope;
    this.keys = keys;
    this.values = values;
  }

  /**
   * Runs commands such as {@code List.of("HSET", "name", "Ann")} on a key, as one atomic step. A
   * word is a String, byte[], Integer or Long. Commands that write need a majority, unless they
   * update a CRDT. A command that fails throws nothing, and the others are still carried out.
   *
   * @return a reply for each command: null, a Long, a byte[], an {@link ErrorReply} or a list of
   *     these. A map is a list of pairs.
   * @throws ConditionFailedException if a condition among the commands does not hold
   * @throws OutcomeUnknownException if all commands may have taken effect. Repeating is safe only
   *     with the same {@link Option#opId} from the first call on.
   */
  public Result<List<Object>> apply(K key, List<? extends List<?>> commands, Option... options) {
    return run(Verb.APPLY, key, commands, options, replies -> replies);
  }

  /** Runs commands as {@link #apply} does, but refuses them if one may write. */
  public Result<List<Object>> query(K key, List<? extends List<?>> commands, Option... options) {
    return run(Verb.QUERY, key, commands, options, replies -> replies);
  }

  /** Adds to a counter, which begins at 0, and returns its total. */
  public Result<Long> add(K key, long by, Option... options) {
    return count(Verb.ADD, key, List.of("ADD", by), options);
  }

  /** Returns the total of a counter, which is 0 for an absent key. */
  public Result<Long> total(K key, Option... options) {
    return count(Verb.TOTAL, key, List.of("TOTAL"), options);
  }

  /** Adds to a set, and returns how many members were new. */
  public Result<Long> addMembers(K key, Collection<? extends V> members, Option... options) {
    return count(Verb.ADD_MEMBERS, key, command("ADDMEMBER", members, values), options);
  }

  /**
   * Removes from a set, and returns how many members it had of these. A concurrent addition wins.
   */
  public Result<Long> removeMembers(K key, Collection<? extends V> members, Option... options) {
    return count(Verb.REMOVE_MEMBERS, key, command("REMOVEMEMBER", members, values), options);
  }

  /** Returns the members of a set, each once. An absent key has none. */
  public Result<List<V>> members(K key, Option... options) {
    return run(
        Verb.MEMBERS,
        key,
        List.of(List.of("MEMBERS")),
        options,
        replies -> decodeAll(replies.getFirst()));
  }

  /** Sets fields of a map, and returns how many were new. Concurrent values stay as siblings. */
  public Result<Long> setFields(K key, Map<K, ? extends V> fields, Option... options) {
    return count(Verb.SET_FIELDS, key, setCommand(fields), options);
  }

  /** Adds to a field of a map, which begins at 0, and returns its total. */
  public Result<Long> addToField(K key, K field, long by, Option... options) {
    return count(Verb.ADD_TO_FIELD, key, List.of("ADDTOFIELD", keys.encode(field), by), options);
  }

  /** Removes fields of a map, and returns how many it had. What others write meanwhile stays. */
  public Result<Long> removeFields(K key, Collection<K> fields, Option... options) {
    return count(Verb.REMOVE_FIELDS, key, command("REMOVEFIELD", fields, keys), options);
  }

  /**
   * Removes, sets and adds to fields of a map, in this order and as one update.
   *
   * @return the totals of the fields in {@code add}
   */
  public Result<Map<K, Long>> changeFields(
      K key, Collection<K> remove, Map<K, ? extends V> set, Map<K, Long> add, Option... options) {
    List<List<?>> commands =
        new ArrayList<>(List.of(command("REMOVEFIELD", remove, keys), setCommand(set)));
    commands.removeIf(words -> words.size() == 1);
    int first = commands.size();
    List<K> added = List.copyOf(add.keySet());
    added.forEach(name -> commands.add(List.of("ADDTOFIELD", keys.encode(name), add.get(name))));
    return run(
        Verb.CHANGE_FIELDS,
        key,
        commands,
        options,
        replies -> {
          Map<K, Long> totals = new LinkedHashMap<>();
          added.forEach(name -> totals.put(name, (Long) replies.get(first + totals.size())));
          return totals;
        });
  }

  /** Returns the fields of a map. Each has one value, or several concurrent ones. */
  public Result<Map<K, List<V>>> fields(K key, Option... options) {
    return run(
        Verb.FIELDS,
        key,
        List.of(List.of("FIELDS", "SIBLINGS")),
        options,
        replies -> {
          Map<K, List<V>> fields = new LinkedHashMap<>();
          for (Object entry : (List<?>) replies.getFirst()) {
            List<?> pair = (List<?>) entry;
            fields.put(keys.decode((byte[]) pair.get(0)), decodeAll(pair.get(1)));
          }
          return fields;
        });
  }

  private List<V> decodeAll(Object reply) {
    return ((List<?>) reply).stream().map(one -> values.decode((byte[]) one)).toList();
  }

  private static <T> List<Object> command(
      String name, Collection<? extends T> words, Codec<T> codec) {
    return Stream.<Object>concat(Stream.of(name), words.stream().map(codec::encode)).toList();
  }

  private List<Object> setCommand(Map<K, ? extends V> fields) {
    List<Object> words = new ArrayList<>(List.of("SETFIELD"));
    fields.forEach(
        (name, value) -> Collections.addAll(words, keys.encode(name), values.encode(value)));
    return words;
  }

  private Result<Long> count(Verb verb, K key, List<?> command, Option[] options) {
    return run(verb, key, List.of(command), options, replies -> (Long) replies.getFirst());
  }

  private <T> Result<T> run(
      Verb verb,
      K key,
      List<? extends List<?>> commands,
      Option[] options,
      Function<List<Object>, T> decode) {
    byte[] name = keys.encode(key);
    return scope.run(
        verb,
        name,
        options,
        call -> {
          require(name.length > 0, "the key is empty");
          // Without members or fields, an update is only the name of its command.
          if (verb.writes
              && verb != Verb.APPLY
              && commands.stream().allMatch(words -> words.size() == 1)) {
            return new Result<>(new JsonObject(), () -> decode.apply(List.of(0L)));
          }
          require(
              !commands.isEmpty() && commands.stream().noneMatch(List::isEmpty),
              "there is no command, or a command is empty");
          boolean updatesCrdt =
              commands.stream()
                  .anyMatch(words ->
                      CRDT_UPDATES.contains(
                          new String(word(words.getFirst()), UTF_8).toUpperCase(Locale.ROOT)));
          Kind kind = !verb.writes ? Kind.READ : updatesCrdt ? Kind.ONCE : Kind.COMMAND;
          JsonObject answer = sendInSession(call, kind, name, encode(commands));
          Supplier<List<Object>> replies =
              () -> list(answer, "replies").stream().map(Commands::reply).toList();
          if (verb != Verb.APPLY && verb != Verb.QUERY && !flag(answer, "changed")) {
            replies.get().forEach(Commands::throwIfError);
          }
          return new Result<>(answer, () -> decode.apply(replies.get()));
        });
  }

  private static JsonObject sendInSession(Call call, Kind kind, byte[] key, byte[] body) {
    Session session = call.scope.session();
    if (session == null) {
      return send(call, kind, key, body, call.options.contextsToCover());
    }
    // An empty context makes an update that changes nothing tell what it has found. The context of
    // a serial key may not cover those that the call was sent with.
    return session.guard(
        call,
        key,
        () ->
            session.read(
                call,
                key,
                kind != Kind.COMMAND,
                held ->
                    send(
                        call,
                        kind,
                        key,
                        body,
                        held.isEmpty() && kind != Kind.READ ? List.of("none") : held)));
  }

  private static JsonObject send(
      Call call, Kind kind, byte[] key, byte[] body, List<String> atLeast) {
    Request request = call.request(kind, "POST", key, atLeast).with("tagged", true).body(body);
    try {
      return call.send(request.with("read_only", kind == Kind.READ ? true : null));
    } catch (NotWrittenException e) {
      if (e.response != null && e.response.status() == 409 && e.response.body().has("replies")) {
        return e.response.body(); // All commands have replied with errors.
      }
      throw e;
    }
  }

  private static void throwIfError(Object reply) {
    if (reply instanceof ErrorReply error) {
      require(
          !error.message().startsWith("WRONGTYPE Operation"),
          "the key holds another type: get reads plain values and the counts of increment, total"
              + " those of add, members a set, fields a map, and query a hash");
      String code = error.message().startsWith("CONFLICT ") ? "conflict" : "invalid_argument";
      throw ParleyException.refusal(code, error.message().replaceFirst("^(CONFLICT|ERR) ", ""));
    }
  }

  private static byte[] encode(List<? extends List<?>> commands) {
    JsonArray all = new JsonArray();
    for (List<?> command : commands) {
      JsonArray words = new JsonArray();
      command.forEach(one -> words.add(withBytes(new JsonObject(), "base64", word(one))));
      all.add(words);
    }
    return utf8("{\"commands\":" + all + "}");
  }

  private static byte[] word(Object word) {
    require(
        word instanceof byte[]
            || word instanceof String
            || word instanceof Integer
            || word instanceof Long,
        "a word of a command is a String, byte[], Integer or Long");
    return word instanceof byte[] bytes ? bytes : Codec.text().encode(word.toString());
  }

  private static Object reply(JsonElement json) {
    return switch (json) {
      case JsonPrimitive one when one.isNumber() -> one.getAsLong();
      case JsonPrimitive one -> utf8(one.getAsString());
      case JsonArray list -> list.asList().stream().map(Commands::reply).toList();
      case JsonObject tagged -> {
        String tag = tagged.keySet().iterator().next();
        yield switch (tag) {
          case "integer" -> number(tagged, tag);
          case "base64" -> bytes(text(tagged, tag), true);
          case "error" -> new ErrorReply(text(tagged, tag));
          default -> reply(tagged.get(tag));
        };
      }
      default -> null;
    };
  }
}
