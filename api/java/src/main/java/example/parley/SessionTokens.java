package example.parley;

import static example.parley.Json.utf8;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;

/**
 * The contexts that a session holds of its keys, and their form as a token. The rules and the
 * format are those of docs/use/session-tokens.md. Contexts are unpadded URL-safe base64, as in
 * HTTP.
 */
final class SessionTokens {
  static final int MAX_TOKEN_SIZE = 16384;
  private static final int MAX_KEYS = 1024;
  private static final int MAX_CONTEXTS_OF_KEY = 64;
  private static final int MAX_CONTEXTS_IN_TOKEN = 16;
  private static final byte TOKEN_FORMAT = 1;
  private static final byte ENVELOPE_FORMAT = 5;
  private static final int CHECKSUM_BYTES = 4;
  private static final int SEAL_BYTES = 17;

  private final SequencedMap<Long, List<String>> held =
      new LinkedHashMap<>(); // The last used is at the end.

  static long idOf(String keyspace, byte[] key) {
    MessageDigest digest = sha256();
    digest.update(utf8(keyspace + "\0"));
    return littleEndian(digest.digest(key)).getLong();
  }

  /** Returns null for text that {@link #token} has not made. */
  static SessionTokens parse(String given) {
    SessionTokens session = new SessionTokens();
    int from = 0;
    int to = given.length();
    while (from < to && " \t\r\n\"".indexOf(given.charAt(from)) >= 0) {
      from++;
    }
    while (from < to && " \t\r\n\"".indexOf(given.charAt(to - 1)) >= 0) {
      to--;
    }
    if (from == to || to - from > MAX_TOKEN_SIZE) {
      return from == to ? session : null;
    }
    byte[] all = decode(given.substring(from, to));
    ByteBuffer body = littleEndian(Arrays.copyOf(all, Math.max(all.length - CHECKSUM_BYTES, 0)));
    try {
      boolean isValid =
          sealed(body.array()).equals(given.substring(from, to)) && body.get() == TOKEN_FORMAT;
      while (isValid && body.hasRemaining()) {
        long id = body.getLong();
        int count = body.get();
        isValid = count > 0 && count <= MAX_CONTEXTS_IN_TOKEN;
        for (; isValid && count > 0; count--) {
          byte[] context = new byte[body.getChar()];
          body.get(context);
          isValid = context.length > SEAL_BYTES && context[0] != ENVELOPE_FORMAT;
          session.replace(id, List.of(), isValid ? encode(context) : "");
        }
      }
      return isValid ? session : null;
    } catch (BufferUnderflowException _) {
      return null;
    }
  }

  /** Returns the most recently used keys that fit into so many characters. */
  synchronized String token(int maxSize) {
    int room = maxSize * 3 / 4 - 1 - CHECKSUM_BYTES;
    Deque<Long> taken = new ArrayDeque<>();
    for (Long id : held.sequencedKeySet().reversed()) {
      int size =
          Long.BYTES + 1 + held.get(id).stream().mapToInt(one -> 2 + decode(one).length).sum();
      if (held.get(id).size() <= MAX_CONTEXTS_IN_TOKEN && size <= room) {
        room -= size;
        taken.push(id);
      }
    }
    ByteBuffer body = littleEndian(new byte[maxSize]).put(TOKEN_FORMAT);
    for (Long id : taken) {
      body.putLong(id).put((byte) held.get(id).size());
      held.get(id).stream()
          .map(SessionTokens::decode)
          .forEach(one -> body.putChar((char) one.length).put(one));
    }
    return taken.isEmpty() ? "" : sealed(Arrays.copyOf(body.array(), body.position()));
  }

  /** Returns the contexts of a key, the oldest first. */
  synchronized List<String> of(long id) {
    return held.getOrDefault(id, List.of());
  }

  /** Drops {@code used}, and adds the context unless it is empty. */
  synchronized void replace(long id, List<String> used, String context) {
    String added = inner(context);
    long stamp = stampOf(added);
    List<String> contexts = new ArrayList<>(of(id));
    contexts.removeAll(used.stream().map(SessionTokens::inner).toList());
    contexts.removeIf(one ->
        one.equals(added) || (stampOf(one) != 0 && Long.compareUnsigned(stampOf(one), stamp) < 0));
    if (!added.isEmpty()) {
      contexts.add(added);
    }
    held.remove(id);
    if (!contexts.isEmpty()) {
      held.put(
          id,
          List.copyOf(
              contexts.subList(
                  Math.max(contexts.size() - MAX_CONTEXTS_OF_KEY, 0), contexts.size())));
    }
    if (held.size() > MAX_KEYS) {
      held.pollFirstEntry();
    }
  }

  /** Returns the context with the greatest stamp, if one has a stamp. */
  static List<String> latestStamped(List<String> contexts) {
    return contexts.stream()
        .filter(one -> stampOf(one) != 0)
        .reduce((a, b) -> Long.compareUnsigned(stampOf(a), stampOf(b)) > 0 ? a : b)
        .stream()
        .toList();
  }

  /** The context of a CRDT is wrapped with what only a delete needs. */
  private static String inner(String context) {
    byte[] bytes = decode(context);
    if (bytes.length < 5 || bytes[0] != ENVELOPE_FORMAT) {
      return context;
    }
    long end = 5 + Integer.toUnsignedLong(littleEndian(bytes).getInt(1));
    return encode(Arrays.copyOfRange(bytes, 5, (int) Math.min(end, bytes.length)));
  }

  private static long stampOf(String context) {
    byte[] bytes = decode(context);
    boolean hasStamp =
        bytes.length > SEAL_BYTES + Long.BYTES
            && (bytes[0] == 1 || bytes[0] == 2)
            && (bytes[SEAL_BYTES] == 2 || bytes[SEAL_BYTES] == 3);
    return hasStamp ? littleEndian(bytes).getLong(SEAL_BYTES + 1) : 0;
  }

  private static String sealed(byte[] body) {
    return encode(
        ByteBuffer.allocate(body.length + CHECKSUM_BYTES)
            .put(body)
            .put(sha256().digest(body), 0, CHECKSUM_BYTES)
            .array());
  }

  private static String encode(byte[] bytes) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  /** Returns no bytes for malformed text. */
  private static byte[] decode(String text) {
    try {
      return Base64.getUrlDecoder().decode(text);
    } catch (IllegalArgumentException _) {
      return Request.EMPTY;
    }
  }

  private static ByteBuffer littleEndian(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform has SHA-256", e);
    }
  }
}
