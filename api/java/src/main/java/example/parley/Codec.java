package example.parley;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.Strictness;
import com.google.gson.ToNumberPolicy;
import com.google.gson.reflect.TypeToken;
import java.util.Arrays;
import java.util.Objects;
import java.util.function.Function;

/**
 * Turns keys or values into bytes and back. Threads share a codec, and its exceptions reach the
 * caller unchanged. Values are encoded before they are sent.
 *
 * @param <T> the type in the program
 */
public interface Codec<T> {
  /** Returns the bytes to store. */
  byte[] encode(T value);

  /** Returns what stored bytes stand for. */
  T decode(byte[] bytes);

  /** Returns the codec of two functions. */
  static <T> Codec<T> of(Function<T, byte[]> encoder, Function<byte[], T> decoder) {
    return new Codec<>() {
      @Override
      public byte[] encode(T value) {
        return encoder.apply(Objects.requireNonNull(value));
      }

      @Override
      public T decode(byte[] bytes) {
        return decoder.apply(bytes);
      }
    };
  }

  /** Returns the codec that leaves bytes as they are. Do not change an array during its call. */
  static Codec<byte[]> bytes() {
    return of(bytes -> bytes, bytes -> bytes);
  }

  /**
   * Returns the codec of UTF-8, which throws {@link IllegalArgumentException} rather than guess.
   */
  static Codec<String> text() {
    return of(
        text -> {
          byte[] bytes = text.getBytes(UTF_8);
          if (!new String(bytes, UTF_8).equals(text)) {
            throw new IllegalArgumentException("the text has an unpaired surrogate");
          }
          return bytes;
        },
        bytes -> {
          String text = new String(bytes, UTF_8);
          if (!Arrays.equals(text.getBytes(UTF_8), bytes)) {
            throw new IllegalArgumentException("the bytes are not UTF-8: use Codec.bytes()");
          }
          return text;
        });
  }

  /**
   * Returns the codec that keeps the type of each value. With it, reads and the merge of an update
   * get hashes, sets and CRDTs too, and all writes but {@link Keyspace#putIf} take them.
   */
  static <T> Codec<Value<T>> anyType(Codec<T> inner) {
    return new Value.AnyType<>(inner);
  }

  /** Returns the codec of JSON for a class, such as a record. */
  static <T> Codec<T> json(Class<T> type) {
    return json(TypeToken.get(type));
  }

  /**
   * Returns the codec of JSON for a generic type, such as {@code new TypeToken<List<String>>() {}}.
   * Where the type says {@code Object}, a number is a {@link Number} that keeps all its digits.
   * Nulls are written, times are ISO 8601, and what is not strictly JSON is refused.
   */
  static <T> Codec<T> json(TypeToken<T> type) {
    Gson gson =
        new GsonBuilder()
            .disableHtmlEscaping()
            .serializeNulls()
            .setObjectToNumberStrategy(ToNumberPolicy.LAZILY_PARSED_NUMBER)
            .setStrictness(Strictness.STRICT)
            .registerTypeAdapterFactory(new JsonTimes())
            .create();
    return json(gson, type);
  }

  /** Returns the codec of JSON with your own settings and adapters. */
  static <T> Codec<T> json(Gson gson, TypeToken<T> type) {
    Codec<String> text = text();
    return of(
        value -> text.encode(gson.toJson(value, type.getType())),
        bytes -> gson.fromJson(text.decode(bytes), type));
  }
}
