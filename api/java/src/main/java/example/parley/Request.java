package example.parley;

import static example.parley.Json.utf8;
import static example.parley.ParleyException.require;

import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;

/** What all attempts of one request have in common. */
final class Request {
  static final byte[] EMPTY = {};
  private static final int MAX_HEAD_CHARS = 127 << 10;
  private static final int MAX_BODY_BYTES = 16 << 20;
  private static final HexFormat HEX = HexFormat.of();

  /** What makes it safe to send a request again. */
  enum Kind {
    /** It changes nothing. */
    READ,
    /** A put or delete has an op-id, and a context. */
    PUT,
    /** A command or condition has an op-id, and the time of its first attempt. */
    COMMAND,
    /** A batch has that time within its op-id. */
    BATCH,
    /** It has the same effect however often it is carried out. */
    IDEMPOTENT,
    /** Nothing does. */
    ONCE
  }

  final Kind kind;
  final String method;
  final StringBuilder target;
  final Map<String, String> headers = new LinkedHashMap<>();
  byte[] body = EMPTY;
  boolean isList;
  boolean takesDc = true;
  boolean isStream;
  EventStream stream; // It is set once a node has begun to answer such a request.

  Request(Kind kind, String method, String path) {
    this.kind = kind;
    this.method = method;
    target = new StringBuilder(128).append(path).append('?');
  }

  /** Adds a parameter, unless its value is null. */
  Request with(String name, Object value) {
    if (value != null) {
      target.append(name).append('=');
      target
          .append(escape(value instanceof byte[] bytes ? bytes : utf8(value.toString())))
          .append('&');
    }
    return this;
  }

  /** Adds a header, unless its value is null. */
  Request header(String name, String value) {
    if (value != null) {
      require(
          value.chars().allMatch(c -> c >= ' ' && c <= '~'),
          "a context, version or position is not one that a node has given");
      headers.put(name, value);
    }
    return this;
  }

  Request body(byte[] bytes) {
    body = bytes;
    return this;
  }

  int headChars() {
    int chars = target.length();
    for (String value : headers.values()) {
      chars += value.length();
    }
    return chars;
  }

  /** A node would close the connection on a larger request, which leaves the outcome unknown. */
  static void checkSize(int headChars, long bodyBytes) {
    if (headChars > MAX_HEAD_CHARS || bodyBytes > MAX_BODY_BYTES) {
      throw ParleyException.refusal("too_large", "the request is too large for any node");
    }
  }

  static String escape(byte[] bytes) {
    StringBuilder text = new StringBuilder(bytes.length + 16);
    for (byte one : bytes) {
      if (one > 0 && (Character.isLetterOrDigit(one) || one == '_' || one == '-')) {
        text.append((char) one);
      } else {
        HEX.toHexDigits(text.append('%'), one);
      }
    }
    return text.toString();
  }
}
