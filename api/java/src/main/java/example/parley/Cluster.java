package example.parley;

import static example.parley.Json.number;
import static example.parley.Json.objects;
import static example.parley.Json.text;
import static example.parley.Json.utf8;
import static example.parley.Transport.MILLISECOND;
import static example.parley.Transport.SECOND;
import static example.parley.Transport.now;

import com.google.gson.JsonObject;
import example.parley.Node.Address;
import example.parley.Node.Health;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import org.apache.hc.core5.http.ClassicHttpRequest;

/** Finds the nodes of the client's data centre, tells which one to ask, and keeps their time. */
final class Cluster {
  private static final long REFRESH_INTERVAL = 5 * SECOND;
  private static final long PROBE_INTERVAL = 2 * SECOND;
  private static final long MAX_QUIET = 300 * MILLISECOND;
  private static final long FORGET_AFTER = 600 * SECOND;
  private static final int MAX_ADDRESSES = 16;

  final boolean discovers;
  private final Transport transport;
  private final BiFunction<Address, Integer, Node> newNode;
  private final List<Node> nodes = new CopyOnWriteArrayList<>();
  private final AtomicInteger turn = new AtomicInteger();
  private volatile long refreshAt;
  private volatile long clockOffset;
  volatile String dc;

  Cluster(
      Transport transport,
      BiFunction<Address, Integer, Node> newNode,
      List<Address> endpoints,
      boolean discovers,
      String dc) {
    this.transport = transport;
    this.newNode = newNode;
    this.discovers = discovers;
    this.dc = dc;
    endpoints.stream().distinct().forEach(address -> nodes.add(newNode.apply(address, 0)));
  }

  /**
   * Returns the cluster's time in milliseconds since 1970. It is known after the first greeting.
   */
  long time() {
    return clockOffset + now() / MILLISECOND;
  }

  /** Returns the best node that is not among {@code tried}, or null. */
  Node pick(Set<Node> tried, boolean staysLocal) {
    List<Node> best = new ArrayList<>();
    int bestRank = Integer.MAX_VALUE;
    for (Node node : nodes) {
      if (node.health == Health.UNTRIED
          ? node.isListed
          : node.health != Health.SERVING && now() - node.failedAt > PROBE_INTERVAL) {
        probe(node);
      }
      int rank = rank(node);
      if (rank <= bestRank && !tried.contains(node) && !(staysLocal && node.isRemote)) {
        if (rank < bestRank) {
          best.clear();
        }
        best.add(node);
        bestRank = rank;
      }
    }
    if (best.isEmpty()) {
      return null;
    }
    boolean takesTurns = discovers && bestRank == 0;
    Node node;
    if (!takesTurns) {
      node =
          Collections.min(
              best, Comparator.comparing(one -> one.health == Health.SERVING ? 0 : one.failedAt));
    } else if (tried.isEmpty()) {
      node = best.get(Math.floorMod(turn.getAndIncrement(), best.size()));
    } else { // The node that has answered last is least likely to be frozen.
      node = Collections.max(best, Comparator.comparing(one -> one.answeredAt));
    }
    if (node.health == Health.SERVING && now() > refreshAt) {
      probe(node);
    }
    return node;
  }

  /** Returns whether another local node has not failed of late. */
  boolean hasSoundBesides(Set<Node> tried) {
    return nodes.stream().anyMatch(node -> rank(node) < 3 && !tried.contains(node));
  }

  private int rank(Node node) {
    Health health = node.health;
    if (health == Health.SILENT) {
      return 5;
    } else if (node.isRemote) {
      return 4;
    } else if (health == Health.REFUSING) {
      return 3;
    }
    return !discovers ? 0 : health == Health.UNTRIED ? 2 : node.isListed ? 0 : 1;
  }

  /** Greets a node in the background, so that no call has to find out whether it answers. */
  void probe(Node node) {
    if (!node.isBeingProbed.compareAndSet(false, true)) {
      return;
    }
    if (node.health == Health.SERVING) {
      refreshAt = now() + REFRESH_INTERVAL;
    }
    Runnable task =
        () -> {
          try {
            if (transport.acquire(node.permits, now() + PROBE_INTERVAL)) {
              greetAndRelease(node, PROBE_INTERVAL);
            }
          } catch (IOException _) {
            node.fail(Health.SILENT);
          } catch (ParleyException _) {
            // The client is closed or has no password, which calls report.
          } finally {
            node.isBeingProbed.set(false);
          }
        };
    try {
      transport.execute(task);
    } catch (NotWrittenException _) {
      // The client is closed.
    }
  }

  /** Throws if a node that has been quiet for a while gives no sign of running. */
  void checkRuns(Node node, long timeout) throws IOException {
    if (now() - node.answeredAt >= MAX_QUIET && node.permits.tryAcquire()) {
      greetAndRelease(node, timeout);
    }
  }

  private void greetAndRelease(Node node, long timeout) throws IOException {
    long start = now();
    Connection connection = null;
    try {
      connection = connection(node, start + timeout + 2 * node.connectTime, true);
      connection.setDeadline(now() + timeout);
      greet(node, connection);
    } catch (IOException e) {
      if (connection != null) {
        node.closeIdle(start);
      }
      throw e;
    } finally {
      if (connection != null) {
        node.giveBack(connection);
      }
      node.permits.release();
    }
  }

  /** Returns an idle connection or a new one. The deadline does not cover the lookup of a name. */
  Connection connection(Node node, long deadline, boolean isForWrite) throws IOException {
    Connection idle = node.take(deadline, isForWrite);
    if (idle != null) {
      return idle;
    }
    InetAddress[] all = InetAddress.getAllByName(node.address.host());
    if (all.length > 1) {
      addAddresses(node, Math.min(all.length, MAX_ADDRESSES));
    }
    return node.connect(all[node.index % all.length], deadline);
  }

  /** Each address of a name is a node of its own, since one may fail while the others serve. */
  private synchronized void addAddresses(Node named, int count) {
    List<Node> known = nodes.stream().filter(one -> one.address.equals(named.address)).toList();
    for (int index = count - 1; !known.isEmpty() && index >= known.size(); index--) {
      Node node = newNode.apply(named.address, index);
      node.id = named.id;
      node.listedAt = named.listedAt;
      nodes.add(nodes.indexOf(known.getLast()) + 1, node);
    }
  }

  /** Asks a node for the nodes of the centre, which also shows that it is recent enough. */
  Response greet(Node node, Connection connection) throws IOException {
    String where = dc == null ? "near=" + Request.escape(utf8(nodes.getFirst().name)) : "dc=" + dc;
    ClassicHttpRequest message = node.message("GET", connection);
    message.setPath("/v1/default:nodes?" + where);
    connection.send(message);
    Response response = Response.read(node, head(node, connection), connection.body());
    if (response.status() == 200) {
      try {
        learn(node, response.body());
      } catch (NumberFormatException | IllegalStateException _) {
        throw new ProtocolException("the list of nodes is malformed");
      }
      node.isGreeted = true;
      node.health = Health.SERVING;
    } else {
      node.fail(Health.REFUSING);
    }
    return response;
  }

  /** Reads the head of an answer, and takes the cluster's time from it. */
  Connection.Head head(Node node, Connection connection) throws IOException {
    Connection.Head head = connection.head();
    node.isProxy = head.isProxied();
    if (head.time() == 0 && head.status() == 200) {
      throw new ProtocolException("the answer lacks Parley-Time, so it is not that of a node");
    }
    if (head.time() != 0 && head.status() != 421) {
      node.answeredAt = head.arrivedAt();
      clockOffset = head.time() - head.arrivedAt() / MILLISECOND;
    }
    return head;
  }

  private synchronized void learn(Node from, JsonObject answer) {
    if (dc == null && !text(answer, "dc").isEmpty()) {
      dc = text(answer, "dc");
    }
    Map<Address, String> ids = new LinkedHashMap<>();
    for (JsonObject one : objects(answer, "nodes")) {
      ids.put(new Address(text(one, "host"), (int) number(one, "port")), text(one, "id"));
    }
    from.isRemote =
        from.id == null
            && answer.has("dc")
            && !text(answer, "dc").isEmpty()
            && !ids.containsValue(text(answer, "self"))
            && !ids.containsKey(from.address);
    // A node that has just failed may be cut off, and know too few of the others.
    boolean isTrusted =
        from.health == Health.SERVING
            || nodes.stream().noneMatch(one -> one.isListed && one.health != Health.SILENT);
    if (!isTrusted
        || (dc != null && !text(answer, "dc").isEmpty() && !dc.equals(text(answer, "dc")))) {
      return;
    }
    refreshAt = now() + REFRESH_INTERVAL;
    if (!discovers) {
      return;
    }
    for (Node node : nodes) {
      String id = ids.get(node.address);
      node.isListed = id != null;
      if (id != null) {
        node.listedAt = now();
        node.id = node.id == null ? null : id;
      }
    }
    nodes.removeIf(node -> node.id != null && now() - node.listedAt > FORGET_AFTER);
    nodes.forEach(node -> ids.remove(node.address));
    ids.forEach((address, id) -> {
      Node node = newNode.apply(address, 0);
      node.id = id;
      node.isListed = true;
      node.listedAt = now();
      nodes.add(node);
    });
  }
}
