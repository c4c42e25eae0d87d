package example.parley;

import static example.parley.Json.list;
import static example.parley.Json.objects;
import static example.parley.Json.text;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.util.List;

/** What was known of a write's replicas when the answer left. */
public class Receipt extends Answer {
  /**
   * One replica of the key.
   *
   * @param node its id
   * @param address its address
   * @param state durable, memory, pending, hinted, failed or no_answer
   * @param hintHolder the address of the node that keeps the write for it, or ""
   * @param dc its data centre, or ""
   */
  public record Replica(String node, String address, String state, String hintHolder, String dc) {}

  Receipt(JsonObject json) {
    super(json);
  }

  /** Returns the version of the new value for {@link Condition#version}, or "" if none was made. */
  public String version() {
    return text(json, "version");
  }

  /** Returns the addresses of the nodes that keep the write for absent replicas. */
  public List<String> hintHolders() {
    return list(json, "hint_holders").stream().map(JsonElement::getAsString).toList();
  }

  /** Returns the key's replicas, which are none for a batch. */
  public List<Replica> replicas() {
    return objects(json, "replicas").stream()
        .map(one ->
            new Replica(
                text(one, "node"),
                text(one, "address"),
                text(one, "state"),
                text(one, "hint_holder"),
                text(one, "dc")))
        .toList();
  }
}
