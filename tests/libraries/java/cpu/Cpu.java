package cpu;

import com.sun.management.OperatingSystemMXBean;
import example.parley.Parley;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import redis.clients.jedis.ConnectionPoolConfig;
import redis.clients.jedis.RedisClient;

/** Prints what a get costs this process, with the library and with Jedis on the same nodes. */
final class Cpu {
  private static final int CALLERS = 32;
  private static final int KEYS = 100;
  private static final int VALUE_BYTES = 100;
  private static final int ROUNDS = 5;
  private static final int REDIS_PORT = 7403;

  private Cpu() {}

  /** Takes the hosts of the nodes, with commas. */
  static void main(String[] words) throws Exception {
    var pool = new ConnectionPoolConfig();
    pool.setMaxTotal(CALLERS);
    pool.setMaxIdle(CALLERS);
    List<RedisClient> nodes =
        Stream.of(words[0].split(","))
            .map(host ->
                RedisClient.builder().hostAndPort(host, REDIS_PORT).poolConfig(pool).build())
            .toList();
    ExecutorService callers = Executors.newFixedThreadPool(CALLERS);
    try (Parley db = Parley.builder().endpoints(words[0]).build()) {
      IntStream.range(0, KEYS).forEach(n -> db.put("cpu" + n, new byte[VALUE_BYTES]));
      IntFunction<byte[]> library = n -> db.get("cpu" + n).value().orElseThrow();
      IntFunction<byte[]> jedis = n -> nodes.get(n % nodes.size()).get(("cpu" + n).getBytes());
      measure(callers, library, 20); // These two runs are for the compiler.
      measure(callers, jedis, 10);
      List<Double> own = new ArrayList<>();
      List<Double> other = new ArrayList<>();
      for (int round = 0; round < ROUNDS; round++) {
        own.add(measure(callers, library, 2));
        other.add(measure(callers, jedis, 2));
      }
      print("the library", own);
      print("Jedis", other);
    } finally {
      callers.shutdownNow();
      nodes.forEach(RedisClient::close);
    }
  }

  /** Returns the microseconds of all threads for each get. */
  private static double measure(ExecutorService callers, IntFunction<byte[]> get, int seconds)
      throws Exception {
    var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    long end = System.nanoTime() + Duration.ofSeconds(seconds).toNanos();
    Callable<Integer> caller =
        () -> {
          int count = 0;
          while (System.nanoTime() < end) {
            if (get.apply(count++ % KEYS).length != VALUE_BYTES) {
              throw new IllegalStateException("a get has returned another value");
            }
          }
          return count;
        };
    long before = system.getProcessCpuTime();
    long gets = 0;
    for (var counted : callers.invokeAll(Collections.nCopies(CALLERS, caller))) {
      gets += counted.get();
    }
    return (system.getProcessCpuTime() - before) / 1000.0 / gets;
  }

  private static void print(String name, List<Double> micros) {
    Collections.sort(micros);
    System.out.printf(
        "%s: %.0f microseconds (%.0f to %.0f)%n",
        name, micros.get(ROUNDS / 2), micros.getFirst(), micros.getLast());
  }
}
