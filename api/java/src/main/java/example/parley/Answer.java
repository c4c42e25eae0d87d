package example.parley;

import static example.parley.Json.flag;
import static example.parley.Json.number;
import static example.parley.Json.objects;
import static example.parley.Json.text;

import com.google.gson.JsonObject;
import java.util.List;

/** What every result of a node tells. Results do not change, and threads may share them. */
public abstract class Answer {
  final JsonObject json;

  /**
   * One step of a call with {@link Option#trace}.
   *
   * @param node the id of the node that was asked
   * @param address its address
   * @param what what it was asked for, such as "read", "write" or "repair"
   * @param sentMicros when it was asked, since the request began
   * @param answeredMicros when it answered, or 0 if it had not yet
   * @param outcome "ok", the code of an error, or "" without an answer
   */
  public record Step(
      String node,
      String address,
      String what,
      long sentMicros,
      long answeredMicros,
      String outcome) {}

  Answer(JsonObject json) {
    this.json = json;
  }

  /**
   * Returns what was seen or written of the key, for {@link Option#context} and {@link
   * Option#atLeast}. It is empty for a key that was never written, for pages and batches, and for
   * the rows of a scan.
   */
  public String context() {
    return text(json, "context");
  }

  /** Returns the name or number of the level that was met, or "" for rows and events. */
  public String level() {
    return text(json, "level");
  }

  /** Returns how many replicas the level needed for a call on one key, or else 0. */
  public int required() {
    return (int) number(json, "required");
  }

  /** Returns the data centre of the node that has answered a call on one key, or "". */
  public String dc() {
    return text(json, "dc");
  }

  /** Returns whether a lower level was taken, or the state may be older than was demanded. */
  public boolean isDegraded() {
    return flag(json, "degraded");
  }

  /** Returns whether a node out of reach may have the state that was demanded and not found. */
  public boolean isPartial() {
    return flag(json, "partial");
  }

  /** Returns which nodes were asked and when, if the call had {@link Option#trace}. */
  public List<Step> trace() {
    return objects(json, "trace").stream()
        .map(one ->
            new Step(
                text(one, "node"),
                text(one, "address"),
                text(one, "what"),
                number(one, "sent_us"),
                number(one, "answered_us"),
                text(one, "outcome")))
        .toList();
  }

  /** Returns the node's answer as JSON, for people. It may contain values. */
  @Override
  public String toString() {
    return json.toString();
  }
}
