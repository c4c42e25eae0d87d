package example.parley;

import static example.parley.Json.number;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;

/**
 * One connection with HTTP/1.1, which one thread uses at a time. It never repeats a request, and
 * follows no redirect or proxy. Its deadline or an interruption closes it.
 */
final class Connection {
  private static final int BUFFER_BYTES = 16 << 10;
  private static final int MAX_HEADERS = 100;
  static final int MAX_ANSWER_BYTES = 256 << 20;

  private final Transport transport;
  private final SocketChannel channel = SocketChannel.open();
  private final byte[] buffer = new byte[BUFFER_BYTES];
  private Check whileQuiet;
  private InputStream in;
  private OutputStream out;
  private int start;
  private int end;
  private long deadline = Long.MAX_VALUE;
  private volatile boolean isLate;
  private long bodyLeft;
  private boolean isChunked;
  private boolean isLast;

  /** The head of an answer. The time is that of the cluster, or 0. */
  record Head(int status, long time) {}

  /** A check that throws if waiting for more of an answer is of no use. */
  interface Check {
    void run() throws IOException;
  }

  Connection(Transport transport, InetSocketAddress address, Tls tls, String name, long deadline)
      throws IOException {
    this.transport = transport;
    try {
      transport.add(this);
      setDeadline(deadline);
      channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
      channel.connect(address);
      Socket socket = tls == null ? channel.socket() : tls.handshake(channel.socket(), name);
      in = socket.getInputStream();
      out = socket.getOutputStream();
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

  /** Runs the check on the reading thread, each time that nothing has come for so long. */
  void whileQuiet(int millis, Check check) throws IOException {
    whileQuiet = check;
    channel.socket().setSoTimeout(millis);
  }

  /** Returns when to ask again. */
  synchronized long closeIfLate() {
    if (Transport.now() < deadline) {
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

  /** Sends a request, and reads the head of its answer. */
  Head send(byte[] request) throws IOException {
    // The JDK keeps a native buffer as large as a thread's largest write.
    for (int at = 0; at < request.length; at += BUFFER_BYTES) {
      out.write(request, at, Math.min(BUFFER_BYTES, request.length - at));
    }
    String first = line();
    if (!first.startsWith("HTTP/1.") || first.length() < 12) {
      throw new ProtocolException("the answer is not HTTP: give the port of the HTTP API");
    }
    bodyLeft = -1;
    isChunked = false;
    isLast = first.startsWith("HTTP/1.0");
    long time = 0;
    for (int count = 0; count < MAX_HEADERS; count++) {
      String line = line();
      if (line.isEmpty()) {
        return new Head((int) number(first.substring(9, 12), 10), time);
      } else if (has(line, "Content-Length:")) {
        bodyLeft = number(line.substring(15), 10);
      } else if (has(line, "Parley-Time:")) {
        time = number(line.substring(12), 10);
      }
      isChunked |= has(line, "Transfer-Encoding: chunked");
      isLast |= has(line, "Connection: close");
    }
    throw new ProtocolException("the answer has too many headers");
  }

  /** Appends the next part of the body, and returns false once the body has ended. */
  boolean read(ByteArrayOutputStream body) throws IOException {
    if (isChunked && bodyLeft <= 0) {
      if (bodyLeft == 0) {
        line();
      }
      bodyLeft = number(line(), 16);
      isLast |= bodyLeft == 0; // The trailer stays unread.
    }
    if (bodyLeft == 0 || (start == end && !fill(bodyLeft < 0))) {
      if (isLast || bodyLeft < 0 || start < end) {
        close();
      }
      return false;
    }
    int count = (int) Math.min(end - start, bodyLeft < 0 ? BUFFER_BYTES : bodyLeft);
    if (body.size() + count > MAX_ANSWER_BYTES) {
      throw new ProtocolException("the answer has more than 256 MiB");
    }
    body.write(buffer, start, count);
    start += count;
    bodyLeft -= count;
    return true;
  }

  private String line() throws IOException {
    for (int length = 0; ; length++) {
      if (start + length == end) {
        fill(false);
      }
      if (buffer[start + length] == '\n') {
        start += length + 1;
        return new String(buffer, start - length - 1, Math.max(length - 1, 0), ISO_8859_1);
      }
    }
  }

  private boolean fill(boolean mayEnd) throws IOException {
    System.arraycopy(buffer, start, buffer, 0, end - start);
    end -= start;
    start = 0;
    if (end == BUFFER_BYTES) {
      throw new ProtocolException("a header of the answer is too long");
    }
    int count = receive();
    if (count < 0 && !mayEnd) {
      throw new EOFException("the connection was closed");
    }
    end += Math.max(count, 0);
    return count > 0;
  }

  private int receive() throws IOException {
    while (true) {
      try {
        return in.read(buffer, end, BUFFER_BYTES - end);
      } catch (SocketTimeoutException _) {
        whileQuiet.run();
      }
    }
  }

  private static boolean has(String line, String prefix) {
    return line.regionMatches(true, 0, prefix, 0, prefix.length());
  }

  private static long number(String text, int radix) throws ProtocolException {
    try {
      return Long.parseUnsignedLong(text.strip(), radix);
    } catch (NumberFormatException _) {
      throw new ProtocolException("the answer has a malformed number");
    }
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
