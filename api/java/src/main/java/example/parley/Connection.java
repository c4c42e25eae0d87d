package example.parley;

import static example.parley.Transport.now;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import org.apache.hc.core5.http.ClassicHttpRequest;
import org.apache.hc.core5.http.ClassicHttpResponse;
import org.apache.hc.core5.http.Header;
import org.apache.hc.core5.http.HttpEntity;
import org.apache.hc.core5.http.HttpException;
import org.apache.hc.core5.http.config.Http1Config;
import org.apache.hc.core5.http.impl.DefaultConnectionReuseStrategy;
import org.apache.hc.core5.http.impl.io.DefaultBHttpClientConnection;
import org.apache.hc.core5.http.io.entity.EntityTemplate;
import org.apache.hc.core5.http.message.MessageSupport;

/**
 * One connection with HTTP/1.1, which one thread uses at a time. It never repeats a request, and
 * follows no redirect or proxy. Its deadline or an interruption closes it.
 */
final class Connection {
  static final int MAX_ANSWER_BYTES = 256 << 20;
  private static final int BUFFER_BYTES = 16 << 10;
  private static final Http1Config CONFIG =
      Http1Config.custom()
          .setBufferSize(BUFFER_BYTES)
          .setChunkSizeHint(BUFFER_BYTES)
          .setMaxLineLength(BUFFER_BYTES)
          .build();

  final String numericHost;
  volatile long idleSince;
  private final Transport transport;
  private final SocketChannel channel = SocketChannel.open();
  private final DefaultBHttpClientConnection http = new DefaultBHttpClientConnection(CONFIG);
  private final byte[] buffer = new byte[BUFFER_BYTES];
  private long deadline = Long.MAX_VALUE;
  private volatile boolean isLate;
  private Head head;
  private InputStream content;
  private ByteArrayOutputStream body;
  private boolean hasNoLength;
  private boolean keepsAlive;
  private boolean isRead;

  /** The head of an answer. The time is that of the cluster, or 0. */
  record Head(int status, long time, long arrivedAt, boolean isProxied) {}

  Connection(Transport transport, InetSocketAddress address, Tls tls, String name, long deadline)
      throws IOException {
    this.transport = transport;
    String withoutZone = address.getAddress().getHostAddress().split("%")[0];
    numericHost = new Node.Address(withoutZone, address.getPort()).toString();
    try {
      transport.add(this);
      setDeadline(deadline);
      channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
      channel.connect(address);
      http.bind(tls == null ? channel.socket() : tls.handshake(channel.socket(), name));
    } catch (IOException | RuntimeException e) {
      close();
      if (isLate) {
        throw new SocketTimeoutException("no connection in time");
      }
      throw e;
    }
  }

  void setDeadline(long time) {
    synchronized (this) {
      deadline = time;
    }
    transport.noteDeadline(time);
  }

  /**
   * Makes reading throw {@link SocketTimeoutException} when nothing has come for so long, or with 0
   * never. It can go on afterwards, also on another thread.
   */
  void limitQuiet(long nanos) throws IOException {
    channel.socket().setSoTimeout(Math.clamp(Math.ceilDiv(nanos, 1_000_000), 0, Integer.MAX_VALUE));
  }

  /** Returns when to ask again. */
  synchronized long closeIfLate() {
    if (now() < deadline) {
      return deadline;
    }
    isLate = true;
    close();
    return Long.MAX_VALUE;
  }

  boolean isLate() {
    return isLate;
  }

  boolean isOpen() {
    return channel.isOpen();
  }

  /** Returns whether an answer has been read to its end, and another request may follow. */
  boolean isReusable() {
    return isRead && keepsAlive && isOpen();
  }

  /** Returns whether the node has not closed this idle connection. It does not block. */
  boolean isAlive() {
    try {
      channel.configureBlocking(false);
      int count = channel.read(ByteBuffer.allocate(1));
      channel.configureBlocking(true);
      return count == 0;
    } catch (IOException _) {
      return false;
    }
  }

  /** The JDK keeps a native buffer as large as a thread's largest write, so this writes pieces. */
  static HttpEntity entity(byte[] bytes) {
    return new EntityTemplate(
        bytes.length,
        null,
        null,
        out -> {
          for (int at = 0; at < bytes.length; at += BUFFER_BYTES) {
            out.write(bytes, at, Math.min(BUFFER_BYTES, bytes.length - at));
          }
        });
  }

  void send(ClassicHttpRequest request) throws IOException {
    head = null;
    isRead = false;
    body = new ByteArrayOutputStream(512);
    limitQuiet(0);
    try {
      http.sendRequestHeader(request);
      http.sendRequestEntity(request);
      http.flush();
    } catch (HttpException e) {
      throw new ProtocolException(e.getMessage());
    }
  }

  /** Returns the head of the final answer, which interim ones may precede. */
  Head head() throws IOException {
    try {
      while (head == null) {
        ClassicHttpResponse response = http.receiveResponseHeader();
        if (response.getCode() >= 200) {
          begin(response);
        }
      }
      return head;
    } catch (HttpException | NumberFormatException _) {
      throw new ProtocolException("the answer is not HTTP: give the port of the HTTP API");
    }
  }

  private void begin(ClassicHttpResponse response) throws IOException, HttpException {
    HttpEntity entity = null;
    if (MessageSupport.canResponseHaveBody(null, response)) {
      http.receiveResponseEntity(response);
      entity = response.getEntity();
    }
    content = entity == null ? InputStream.nullInputStream() : entity.getContent();
    hasNoLength = entity != null && entity.getContentLength() < 0 && !entity.isChunked();
    keepsAlive = DefaultConnectionReuseStrategy.INSTANCE.keepAlive(null, response, null);
    Header time = response.getFirstHeader("Parley-Time");
    long millis = time == null ? 0 : Long.parseLong(time.getValue());
    boolean isProxied = response.containsHeader("Server") || response.containsHeader("Via");
    head = new Head(response.getCode(), millis, now(), isProxied);
  }

  /** Appends the next part of the body, and returns false once the body has ended. */
  boolean read(ByteArrayOutputStream target) throws IOException {
    int count = content.read(buffer);
    if (target.size() + count > MAX_ANSWER_BYTES) {
      throw new ProtocolException("the answer has more than 256 MiB");
    }
    target.write(buffer, 0, Math.max(count, 0));
    return count >= 0;
  }

  /** Returns the whole body. */
  ByteArrayOutputStream body() throws IOException {
    while (!isRead) {
      isRead = !read(body);
    }
    // HttpCore takes the end of the connection for the end of a head that was cut short.
    if (hasNoLength && body.size() == 0) {
      throw new EOFException("the connection was closed");
    }
    ByteArrayOutputStream whole = body;
    body = null;
    return whole;
  }

  void close() {
    try {
      channel.close();
    } catch (IOException _) {
      // The descriptor is freed all the same.
    }
    transport.remove(this);
  }
}
