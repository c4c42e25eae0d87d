package example.parley;

import static example.parley.ParleyException.require;
import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.cert.CertificateException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.apache.hc.core5.http.ClassicHttpRequest;
import org.apache.hc.core5.http.message.BasicClassicHttpRequest;

/** One address of the cluster, with its pool of connections and what is known of its health. */
final class Node {
  private static final long MAX_IDLE = 60 * SECOND;
  private static final long MAX_CONNECT_TIME = 4 * SECOND;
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
  final int index; // It tells which of the addresses of its host this is.
  final String name;
  final Tls tls;
  final Semaphore permits;
  final AtomicBoolean isBeingProbed = new AtomicBoolean();
  volatile String id; // It stays null for a given endpoint.
  volatile Health health = Health.UNTRIED;
  volatile boolean isGreeted;
  volatile boolean isListed;
  volatile boolean isRemote;
  volatile boolean isProxy; // Its last answer had a header that nodes do not send.
  volatile long listedAt;
  volatile long answeredAt;
  volatile long failedAt;
  volatile long replacedAt; // Another node has answered in its place then.
  volatile long connectTime;

  private final Transport transport;
  private final boolean isAskedByName;
  private final Deque<Connection> idle = new ConcurrentLinkedDeque<>();
  private volatile String acceptedName;

  Node(
      Transport transport,
      Tls tls,
      Address address,
      int index,
      int maxConnections,
      boolean discovers) {
    this.transport = transport;
    this.tls = tls;
    this.address = address;
    this.index = index;
    name = address.toString();
    permits = new Semaphore(maxConnections, true);
    // A proxy goes by the name, but a node without TLS takes it for that of a web page.
    isAskedByName = tls != null || !discovers;
  }

  void fail(Health how) {
    failedAt = now();
    health = how;
  }

  Response busy() {
    return Response.failure(
        0, "overloaded", "all connections to " + name + " are busy: see maxConnections");
  }

  /** Closes the connections that have been idle since before this time. */
  void closeIdle(long time) {
    for (Connection connection : idle) {
      if (connection.idleSince < time && idle.remove(connection)) {
        connection.close();
      }
    }
  }

  /**
   * Returns an idle connection, or null. A write on a connection that the node has closed would
   * have an unknown outcome for nothing.
   */
  Connection take(long deadline, boolean isForWrite) {
    for (Connection connection; (connection = idle.poll()) != null; connection.close()) {
      connection.setDeadline(deadline);
      if (isForWrite ? connection.isAlive() : connection.isOpen()) {
        return connection;
      }
    }
    return null;
  }

  void giveBack(Connection connection) {
    if (connection.isReusable()) {
      connection.idleSince = now();
      connection.setDeadline(now() + MAX_IDLE);
      idle.push(connection);
    } else {
      connection.close();
    }
  }

  Connection connect(InetAddress host, long deadline) throws IOException {
    long start = now();
    try {
      return connect(new InetSocketAddress(host, address.port()), deadline);
    } finally {
      connectTime = Math.min(now() - start, MAX_CONNECT_TIME);
    }
  }

  /** The JDK checks a certificate for one name only, so each name gets its own handshake. */
  private Connection connect(InetSocketAddress target, long deadline) throws IOException {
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

  /** Begins a request for this connection, with the headers that all have. */
  ClassicHttpRequest message(String method, Connection connection) {
    ClassicHttpRequest message = new BasicClassicHttpRequest(method, (String) null, null, "/");
    message.addHeader("Host", isAskedByName ? name : connection.numericHost);
    message.addHeader("Parley-Needs", "0.6");
    if (id != null) {
      message.addHeader("Parley-Node", id);
    }
    if (tls != null) {
      message.addHeader("Authorization", "Bearer " + tls.password());
    }
    return message;
  }
}
