package example.parley;

import static example.parley.Json.flag;

import com.google.gson.JsonObject;
import java.util.function.Supplier;

/**
 * A receipt with what the call has computed.
 *
 * @param <T> the type of that
 */
public final class Result<T> extends Receipt {
  private final Supplier<T> value;

  Result(JsonObject json, Supplier<T> value) {
    super(json);
    this.value = value;
  }

  /** Returns what the call's documentation names. It is decoded anew each time. */
  public T value() {
    return value.get();
  }

  /** Returns whether commands have changed the key. */
  public boolean hasChanged() {
    return flag(json, "changed");
  }
}
