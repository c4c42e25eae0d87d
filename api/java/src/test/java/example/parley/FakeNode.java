package example.parley;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ServerSocketFactory;

/** A server on loopback whose answers a test dictates. */
final class FakeNode implements AutoCloseable {
  static final long TIME = 1_000_000_000_000L;
  static final String OK = answer(200, "{'outcome':'ok','value':7,'found':false,'values':[]}");
  static final String SILENCE = "";

  static final String NO_NODES = answer(200, "{'dc':null,'nodes':[]}");

  /** An answer that ends with this is followed by the end of its connection. */
  static final String BREAK = "<break>";

  /** These are all requests apart from those for the list of nodes. */
  final List<String> requests = new CopyOnWriteArrayList<>();

  final List<Socket> sockets = new CopyOnWriteArrayList<>();
  volatile Function<String, String> greeting = _ -> NO_NODES;
  private final ServerSocket listener;
  private final Function<String, String> script;

  FakeNode(Function<String, String> script) {
    this(ServerSocketFactory.getDefault(), "127.0.0.1", 0, script);
  }

  FakeNode(ServerSocketFactory factory, String host, int port, Function<String, String> script) {
    this.script = script;
    try {
      listener = factory.createServerSocket(port, 100, InetAddress.getByName(host));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    start(this::accept);
  }

  /** Gives these answers in turn, and the last one from then on. */
  static FakeNode answering(String... answers) {
    AtomicInteger next = new AtomicInteger();
    return new FakeNode(_ -> answers[Math.min(next.getAndIncrement(), answers.length - 1)]);
  }

  /** Returns the settings of a client that asks these nodes in their order. */
  static Parley.Builder through(FakeNode... nodes) {
    return Parley.builder()
        .endpoints(Stream.of(nodes).map(FakeNode::endpoint).toArray(String[]::new))
        .discover(false)
        .timeout(Duration.ofSeconds(30));
  }

  /** Single quotes in the JSON stand for double ones. */
  static String answer(int status, String json) {
    return "HTTP/1.1 %d X\r\nParley-Time: %d\r\nContent-Length: %d\r\n\r\n%s"
        .formatted(status, TIME, json.length(), json.replace('\'', '"'));
  }

  static String refusal(int status, String code) {
    return answer(status, "{'error':{'code':'" + code + "','message':'it says so'}}");
  }

  /** Returns null if the request lacks the header. */
  static String header(String request, String name) {
    Matcher found = Pattern.compile("\r\n" + name + ": (.*)").matcher(request);
    return found.find() ? found.group(1) : null;
  }

  int port() {
    return listener.getLocalPort();
  }

  String endpoint() {
    return "127.0.0.1:" + port();
  }

  void closeConnections() throws IOException {
    for (Socket socket : sockets) {
      socket.close();
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
    closeConnections();
  }

  private void accept() {
    try {
      while (true) {
        Socket socket = listener.accept();
        sockets.add(socket);
        start(() -> serve(socket));
      }
    } catch (IOException _) {
      // The test has ended.
    }
  }

  private void serve(Socket socket) {
    try (socket) {
      InputStream in = new BufferedInputStream(socket.getInputStream());
      for (String answer = ""; !answer.endsWith(BREAK); ) {
        String request = read(in);
        boolean isGreeting = request.contains(":nodes?");
        if (!isGreeting) {
          requests.add(request);
        }
        answer = (isGreeting ? greeting : script).apply(request);
        socket.getOutputStream().write(answer.replace(BREAK, "").getBytes(ISO_8859_1));
      }
    } catch (IOException _) {
      // The client has left.
    }
  }

  private static String read(InputStream in) throws IOException {
    StringBuilder head = new StringBuilder();
    while (head.indexOf("\r\n\r\n", head.length() - 4) < 0) {
      int next = in.read();
      if (next < 0) {
        throw new EOFException();
      }
      head.append((char) next);
    }
    String length = header(head.toString(), "Content-Length");
    return head
        + new String(in.readNBytes(length == null ? 0 : Integer.parseInt(length)), ISO_8859_1);
  }

  private static void start(Runnable task) {
    Thread.ofPlatform().daemon().start(task);
  }
}
