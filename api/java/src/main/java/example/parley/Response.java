package example.parley;

import static example.parley.Json.flag;
import static example.parley.Json.number;
import static example.parley.Json.text;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import java.io.ByteArrayOutputStream;
import java.net.ProtocolException;
import java.time.Duration;
import java.util.Set;

/** What a node has answered to a request, or to one item of a list. The status 0 means nothing. */
record Response(int status, JsonObject body) {
  /** Makes up the answer for a failure that no node has put into words. */
  static Response failure(int status, String code, String message) {
    JsonObject error = new JsonObject();
    error.addProperty("code", code);
    error.addProperty("message", message);
    JsonObject body = new JsonObject();
    body.add("error", error);
    return new Response(status, body);
  }

  static Response read(Node node, Connection.Head head, ByteArrayOutputStream bytes)
      throws ProtocolException {
    int status = head.status();
    JsonObject body = Json.parse(bytes.toString(UTF_8));
    if (body == null && status == 200) {
      throw new ProtocolException("the answer is not JSON");
    }
    if (body == null || (status != 200 && !body.has("error") && !isResult(body))) {
      String code = status == 408 || status >= 500 ? "unavailable" : "invalid_argument";
      // Only a node's 412 tells the outcome of earlier attempts.
      Response foreign =
          failure(
              status == 412 ? 400 : status,
              code,
              node.name + " has answered with the status " + status);
      if (status == 503) { // A proxy may say so after it has passed the request on.
        foreign.body.addProperty("outcome", "unknown");
      }
      return foreign;
    }
    if ((status == 400 || status == 405) && head.time() == 0) {
      return failure(
          400, "unsupported", "the node at " + node.name + " is older than 0.6: upgrade it");
    }
    if (status == 401 && node.tls == null) { // The node's own advice is for the command line.
      return failure(
          401,
          "unauthenticated",
          node.name
              + " needs TLS and a login: give the client a password and a caFile, or without"
              + " endpoints set PARLEY_PASSWORD_FILE and PARLEY_CA_FILE");
    }
    return new Response(status, body);
  }

  /**
   * HTTP lets a proxy repeat a PUT or DELETE, so a refusal may speak only of the repetition. But no
   * node takes an invalid or forbidden request.
   */
  Response afterHiddenRepeat() {
    boolean holdsEverywhere =
        Set.of(400, 401, 403, 413).contains(status) && !code().equals("not_found");
    if (holdsEverywhere || isSuccess() || !isRefusal() || isDecided()) {
      return this;
    }
    Response doubt = failure(status, code(), message() + "; a proxy may have sent it before");
    doubt.error().addProperty("retry_after_ms", retryAfter().toMillis());
    doubt.body.addProperty("outcome", "unknown");
    return doubt;
  }

  private static boolean isResult(JsonObject body) {
    return body.has("found") || body.has("values");
  }

  /** An absent key, siblings and the errors of commands come with 404 or 409, but are results. */
  boolean isSuccess() {
    return status == 200
        || ((status == 404 || status == 409) && isResult(body) && !body.has("error"));
  }

  /** Returns whether this attempt has certainly written nothing. */
  boolean isRefusal() {
    return (status / 100 == 4 || status == 503) && !text(body, "outcome").equals("unknown");
  }

  /** Returns whether the outcome holds for all attempts under the op-id. */
  boolean isDecided() {
    return status == 412 || flag(body, "decided");
  }

  /** Returns whether every other node would refuse the request too. */
  boolean isFinal() {
    return status / 100 == 4
        && status != 401
        && status != 408
        && status != 421
        && status != 429
        && !code().equals("unsupported");
  }

  String code() {
    return text(error(), "code");
  }

  String message() {
    return text(error(), "message");
  }

  Duration retryAfter() {
    return Duration.ofMillis(number(error(), "retry_after_ms"));
  }

  private JsonObject error() {
    return body.get("error") instanceof JsonObject error ? error : new JsonObject();
  }
}
