package example.parley;

import static example.parley.Json.withBytes;

import com.google.gson.JsonObject;

/** A value on its way to a node: its bytes if it is plain, and otherwise its fields in JSON. */
record Payload(byte[] bytes, JsonObject typed) {
  static <V> Payload of(V value, Codec<V> codec) {
    return codec instanceof Value.AnyType<?> && value instanceof Value<?> any
        ? any.toPayload()
        : new Payload(codec.encode(value), null);
  }

  JsonObject addTo(JsonObject json) {
    if (typed == null) {
      return withBytes(json, "value_base64", bytes);
    }
    json.asMap().putAll(typed.asMap());
    return json;
  }

  /** Returns about how many bytes {@link #addTo} adds. */
  long jsonSize() {
    return typed == null ? bytes.length * 4L / 3 : Json.utf8(typed.toString()).length;
  }
}
