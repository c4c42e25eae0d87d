import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Histogram;
import site.ycsb.measurements.Measurements;

/**
 * Generator parley|cassandra HOST,... PID,... runs YCSB's CoreWorkload once for each line of input,
 * and answers with a line of JSON. A line has YCSB's properties. One with `insertcount` inserts
 * that many keys, and any other runs for `maxexecutiontime`. A line `nodetool=COMMAND` goes to
 * Cassandra's {@link Maintenance} instead.
 *
 * <p>YCSB's own launcher needs a new JVM for each load. Compiling the driver again would then take
 * processors from the nodes, and most from Cassandra's, whose driver is the larger.
 */
public final class Generator {
  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.err.println(error);
      System.exit(1);
    });
    Measurements.setProperties(new Properties());
    String[] hosts = args[1].split(",");
    CassandraSession cassandra = args[0].equals("cassandra") ? new CassandraSession(hosts) : null;
    Maintenance maintenance = cassandra != null ? new Maintenance(args[2].split(",")) : null;
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      Properties properties = new Properties();
      properties.load(new StringReader(line.replace(' ', '\n')));
      if (properties.containsKey("nodetool")) {
        maintenance.run(properties.getProperty("nodetool"));
        System.out.println("{}");
        continue;
      }
      Load load = new Load(properties);
      List<Store> stores = new ArrayList<>();
      for (int i = 0; i < load.number("threadcount"); i++) {
        String host = hosts[i % hosts.length];
        stores.add(cassandra != null ? cassandra.store(load) : new ParleyStore(host, load));
      }
      report(load, stores, run(load, stores));
      for (Store store : stores) store.cleanup();
    }
    System.exit(0);
  }

  /** The action is repeated for up to five minutes while it throws. */
  static void retry(Runnable action) {
    long start = System.nanoTime();
    while (true) {
      try {
        action.run();
        return;
      } catch (RuntimeException error) {
        if (secondsSince(start) > 300) throw error;
        LockSupport.parkNanos(500_000_000);
      }
    }
  }

  private static double secondsSince(long start) {
    return (System.nanoTime() - start) / 1e9;
  }

  /** The result is the duration in seconds. */
  private static double run(Load load, List<Store> stores) throws Exception {
    AtomicLong inserts = new AtomicLong(load.number("insertcount"));
    long seconds = load.number("maxexecutiontime");
    long start = System.nanoTime();
    List<Thread> threads = new ArrayList<>();
    for (Store store : stores) {
      threads.add(new Thread(() -> {
        while (inserts.getAndDecrement() > 0) {
          if (!load.doInsert(store, null)) throw new IllegalStateException(store.lastError);
        }
        while (secondsSince(start) < seconds) load.doTransaction(store, null);
      }));
    }
    threads.forEach(Thread::start);
    for (Thread thread : threads) thread.join();
    return secondsSince(start);
  }

  private static void report(Load load, List<Store> stores, double seconds) {
    Histogram micros = new Histogram(stores.get(0).micros);
    long done = 0, failed = 0, wrong = 0, rows = 0;
    for (Store store : stores) {
      micros.add(store.micros);
      done += store.done;
      failed += store.failed;
      wrong += store.wrong;
      rows += store.rows;
      if (store.lastError != null) System.err.println(store.lastError);
    }
    System.out.printf("{\"done\": %s, \"failed\": %s, \"wrong\": %s, \"seconds\": %s, "
        + "\"p50_ms\": %s, \"p99_ms\": %s, \"rows\": %s, \"records\": %s}%n",
        done, failed, wrong, seconds,
        micros.getValueAtPercentile(50) / 1e3, micros.getValueAtPercentile(99) / 1e3,
        rows, load.acknowledged() + 1);
  }
}
