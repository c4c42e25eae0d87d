package example.parley;

import com.google.gson.JsonObject;

/** The key is not as the condition demands, or the lock is not yours. */
public final class ConditionFailedException extends NotWrittenException {
  private static final long serialVersionUID = 1;

  ConditionFailedException(String code, String reason) {
    super(code, reason);
  }

  /** Returns the values and version that the key has. The result has no context. */
  public <V> Read<V> current(Codec<V> codec) {
    return new Read<>(response == null ? new JsonObject() : response.body(), codec);
  }
}
