package example.parley;

import static example.parley.Json.text;
import static example.parley.Transport.now;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.gson.JsonObject;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.List;

/** Reads the server-sent events of a watch, a page at a time. */
final class EventStream {
  private static final long CHECK_INTERVAL = 150 * Transport.MILLISECOND;

  final Node node;
  final Connection connection;
  final Page first;
  private Check whileQuiet;
  private final ByteArrayOutputStream part = new ByteArrayOutputStream();
  private StringBuilder text = new StringBuilder();

  /** Only the last event of a page has a position, so a page that is cut short is dropped. */
  record Page(List<JsonObject> events, String position) {}

  /** A check that throws if waiting for more events is of no use. */
  interface Check {
    void run() throws IOException;
  }

  /** Reads the first page, which a node sends at once. */
  EventStream(Node node, Connection connection) throws IOException {
    this.node = node;
    this.connection = connection;
    first = next(0);
    connection.limitQuiet(CHECK_INTERVAL);
  }

  /** Runs the check on the reading thread, each time that nothing has come for a moment. */
  void whileQuiet(Check check) {
    whileQuiet = check;
  }

  /** With the silence 0, the connection keeps its deadline. */
  Page next(long maxSilence) throws IOException {
    List<JsonObject> events = new ArrayList<>();
    for (long size = 0; size < Connection.MAX_ANSWER_BYTES; ) {
      String line = line(maxSilence);
      size += line.length();
      if (line.startsWith("id: ")) {
        connection.setDeadline(Long.MAX_VALUE); // The program may be slow to take the page.
        return new Page(events, line.substring(4));
      } else if (line.startsWith("data: ")) {
        JsonObject event = Json.parse(line.substring(6));
        if (event == null || text(event, "event").equals("end")) {
          throw new ProtocolException("the node has ended the watch");
        } else if (!text(event, "event").equals("heartbeat")) {
          events.add(event);
        }
      }
    }
    throw new ProtocolException("a page of the watch is too large");
  }

  private String line(long maxSilence) throws IOException {
    int end = text.indexOf("\n");
    while (end < 0) {
      if (maxSilence > 0) {
        connection.setDeadline(now() + maxSilence);
      }
      part.reset();
      int searched = text.length();
      if (searched > Connection.MAX_ANSWER_BYTES || !read()) {
        throw new EOFException("the node has ended the watch");
      }
      end = text.append(part.toString(ISO_8859_1)).indexOf("\n", searched); // The data is ASCII.
    }
    String line = text.substring(0, end);
    text = new StringBuilder().append(text, end + 1, text.length());
    return line;
  }

  private boolean read() throws IOException {
    while (true) {
      try {
        return connection.read(part);
      } catch (SocketTimeoutException _) {
        whileQuiet.run();
      }
    }
  }
}
