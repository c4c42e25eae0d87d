package example.parley;

import static example.parley.Transport.now;

import example.parley.Node.Address;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** What all views of one client share. */
final class Engine {
  private static final int MAX_WRITERS_OF_KEY = 8;

  final Transport transport = new Transport();
  // These retries follow `overloaded`, or a refusal that was slow.
  final RetryBudget retries = new RetryBudget(100, 5, 10);
  // A second attempt of a put may bring a third, so silence adds at most a fifth to the requests.
  final RetryBudget hedges = new RetryBudget(10, 10, 0);
  final Cluster cluster;
  final Semaphore inFlight;
  final Consumer<CallReport> observer;
  final Level readLevel;
  final Level writeLevel;
  // This is the duration of the last unmarked put or delete that was served, or 0 if it was quick.
  volatile long slowPut;
  private final Map<String, Writers> writers = new ConcurrentHashMap<>();

  /** The calls that replace the values of one key, or wait to. */
  private record Writers(Semaphore permits, int count) {}

  Engine(Parley.Builder settings, List<Address> endpoints, Tls tls, String dc) {
    int maxConnections = settings.maxConnections;
    boolean discovers = settings.discovers;
    cluster =
        new Cluster(
            transport,
            (address, index) -> new Node(transport, tls, address, index, maxConnections, discovers),
            endpoints,
            discovers,
            dc);
    inFlight = new Semaphore(settings.maxInFlight);
    observer = settings.observer;
    readLevel = settings.readLevel;
    writeLevel = settings.writeLevel;
  }

  /** Keeps a crowd of writers below the maximum of siblings that a key takes. */
  <T> T limitWriters(Call call, byte[] key, Supplier<T> write) {
    String name = call.path(key);
    Semaphore permits =
        writers
            .compute(
                name,
                (_, old) ->
                    old == null
                        ? new Writers(new Semaphore(MAX_WRITERS_OF_KEY, true), 1)
                        : new Writers(old.permits(), old.count() + 1))
            .permits();
    try {
      if (!transport.acquire(permits, now() + call.left() * 3 / 4)) {
        throw ParleyException.refusal(
            "overloaded", "too many calls of this client write the key: give a longer timeout");
      }
      try {
        return write.get();
      } finally {
        permits.release();
      }
    } finally {
      writers.compute(
          name, (_, old) -> old.count() == 1 ? null : new Writers(permits, old.count() - 1));
    }
  }
}
