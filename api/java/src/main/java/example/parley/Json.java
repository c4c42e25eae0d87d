package example.parley;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import java.util.Base64;
import java.util.List;

/** Reads and writes the fields of the HTTP API. A field that is absent counts as empty. */
final class Json {
  private Json() {}

  /** Returns null for anything but an object. */
  static JsonObject parse(String text) {
    try {
      return JsonParser.parseString(text) instanceof JsonObject object ? object : null;
    } catch (JsonParseException _) {
      return null;
    }
  }

  static String text(JsonObject object, String name) {
    return object.get(name) instanceof JsonPrimitive value ? value.getAsString() : "";
  }

  static long number(JsonObject object, String name) {
    return object.get(name) instanceof JsonPrimitive value ? value.getAsLong() : 0;
  }

  static boolean flag(JsonObject object, String name) {
    return object.get(name) instanceof JsonPrimitive value && value.getAsBoolean();
  }

  static List<JsonElement> list(JsonObject object, String name) {
    return object.get(name) instanceof JsonArray array ? array.asList() : List.of();
  }

  static List<JsonObject> objects(JsonObject object, String name) {
    return list(object, name).stream().map(JsonElement::getAsJsonObject).toList();
  }

  static byte[] utf8(String text) {
    return text.getBytes(UTF_8);
  }

  static byte[] bytes(String text, boolean isBase64) {
    return isBase64 ? Base64.getDecoder().decode(text) : utf8(text);
  }

  static byte[] bytes(JsonObject object, String name) {
    return object.has(name)
        ? utf8(text(object, name))
        : bytes(text(object, name + "_base64"), true);
  }

  static JsonObject withBytes(JsonObject object, String name, byte[] bytes) {
    object.addProperty(name, Base64.getEncoder().encodeToString(bytes));
    return object;
  }

  static JsonObject keyed(byte[] key) {
    return withBytes(new JsonObject(), "key_base64", key);
  }

  /** Marks an answer as the read before it was marked, and returns it. */
  static JsonObject markLike(JsonObject read, JsonObject answer) {
    for (String mark : List.of("degraded", "partial")) {
      if (flag(read, mark)) {
        answer.addProperty(mark, true);
      }
    }
    return answer;
  }
}
