package example.parley;

import static example.parley.ParleyException.require;
import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.security.cert.CertificateException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;

/** One address of the cluster, with its pool of connections and what is known of its health. */
final class Node {
  private static final long MAX_IDLE = 60 * SECOND;
  private static final Pattern NUMERIC = Pattern.compile("[0-9.]+|.*:.*");
  private static final Pattern ENDPOINT =
      Pattern.compile("(?:\\[([0-9a-fA-F:.]+(?:%\\w+)?)]|([\\w.-]+))(?::([0-9]{1,5}))?");

  enum Health {
    UNTRIED,
    SERVING,
    REFUSING,
    SILENT
  }

  /** A host and the port of its HTTP API. */
  record Address(String host, int port) {
    static final int DEFAULT_PORT = 7404;

    static Address parse(String text) {
      Matcher found = ENDPOINT.matcher(text.matches("[^\\[]*:.*:.*") ? "[" + text + "]" : text);
      int port =
          !found.matches()
              ? 0
              : found.group(3) == null ? DEFAULT_PORT : Integer.parseInt(found.group(3));
      require(port > 0 && port < 65536, "the endpoint '" + text + "' is not HOST or HOST:PORT");
      return new Address(found.group(found.group(1) == null ? 2 : 1), port);
    }

    @Override
    public String toString() {
      return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
  }

  final Address address;
  final String name;
  final Semaphore permits;
  final AtomicBoolean isBeingProbed = new AtomicBoolean();
  volatile String id; // It stays null for a given endpoint.
  volatile Health health = Health.UNTRIED;
  volatile boolean isGreeted;
  volatile boolean isListed;
  volatile boolean isRemote;
  volatile long listedAt;
  volatile long answeredAt;
  volatile long failedAt;

  private final Transport transport;
  private final Tls tls;
  private final Deque<Connection> idle = new ConcurrentLinkedDeque<>();
  private FutureTask<InetAddress[]> lookup;
  private volatile String acceptedName;

  Node(Transport transport, Tls tls, Address address, int maxConnections) {
    this.transport = transport;
    this.tls = tls;
    this.address = address;
    name = address.toString();
    permits = new Semaphore(maxConnections, true);
  }

  void fail(Health how) {
    failedAt = now();
    health = how;
    if (how == Health.SILENT) {
      for (Connection connection; (connection = idle.poll()) != null; ) {
        connection.close();
      }
    }
  }

  /** A write on a connection that the node has closed would have an unknown outcome for nothing. */
  Connection take(long deadline, boolean isForWrite) throws IOException {
    for (Connection connection; (connection = idle.poll()) != null; connection.close()) {
      connection.setDeadline(deadline);
      if (isForWrite ? connection.isAlive() : connection.isOpen()) {
        return connection;
      }
    }
    return connect(deadline);
  }

  void giveBack(Connection connection) {
    if (connection.isOpen()) {
      connection.setDeadline(now() + MAX_IDLE);
      idle.push(connection);
    }
  }

  Connection connect(long deadline) throws IOException {
    InetAddress[] all = resolve(deadline);
    for (int i = 0; ; i++) {
      try {
        return connect(all[i], now() + (deadline - now()) / (all.length - i));
      } catch (IOException e) {
        if (i + 1 == all.length) {
          throw e;
        }
      }
    }
  }

  /** The JDK checks a certificate for one name only, so each name gets its own handshake. */
  private Connection connect(InetAddress host, long deadline) throws IOException {
    InetSocketAddress target = new InetSocketAddress(host, address.port());
    if (tls == null) {
      return new Connection(transport, target, null, null, deadline);
    }
    List<String> names = new ArrayList<>(tls.namesOf(address.host()));
    names.sort(Comparator.comparing(one -> !one.equals(acceptedName)));
    for (int i = 0; ; i++) {
      try {
        Connection connection = new Connection(transport, target, tls, names.get(i), deadline);
        acceptedName = names.get(i);
        return connection;
      } catch (SSLException e) {
        if (i + 1 == names.size() || !(e.getCause() instanceof CertificateException)) {
          throw new SSLException(
              "TLS failed ("
                  + e.getMessage()
                  + "): check caFile and serverName, and that the cluster is secured",
              e);
        }
      }
    }
  }

  /**
   * A lookup has no timeout and cannot be interrupted, so it gets a thread, which callers share.
   */
  private InetAddress[] resolve(long deadline) throws IOException {
    if (NUMERIC.matcher(address.host()).matches()) {
      return InetAddress.getAllByName(address.host());
    }
    FutureTask<InetAddress[]> task;
    synchronized (this) {
      if (lookup == null || lookup.isDone()) {
        lookup = new FutureTask<>(() -> InetAddress.getAllByName(address.host()));
        transport.start("lookup", lookup);
      }
      task = lookup;
    }
    try {
      return task.get(deadline - now(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException();
    } catch (ExecutionException | TimeoutException _) {
      throw new UnknownHostException("the name could not be resolved in time");
    }
  }

  byte[] encode(String method, CharSequence target, CharSequence headers, byte[] body) {
    StringBuilder text = new StringBuilder(512).append(method).append(' ').append(target);
    text.append(" HTTP/1.1\r\nHost: ").append(name).append("\r\nParley-Needs: 0.6\r\n");
    if (id != null) {
      text.append("Parley-Node: ").append(id).append("\r\n");
    }
    if (tls != null) {
      text.append("Authorization: Bearer ").append(tls.password).append("\r\n");
    }
    if (!method.equals("GET")) {
      text.append("Content-Length: ").append(body.length).append("\r\n");
    }
    byte[] head = text.append(headers).append("\r\n").toString().getBytes(ISO_8859_1);
    return ByteBuffer.allocate(head.length + body.length).put(head).put(body).array();
  }
}
