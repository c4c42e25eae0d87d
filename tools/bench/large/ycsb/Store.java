import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.Vector;
import org.HdrHistogram.Histogram;
import site.ycsb.ByteIterator;
import site.ycsb.DB;
import site.ycsb.Status;

/**
 * Store is one thread's YCSB binding for records with one field. It times and checks the requests,
 * so both stores are measured by the same code. A value begins with the hash of its key.
 */
abstract class Store extends DB {
  static final int TIMEOUT_MS = 60_000;

  final Histogram micros = new Histogram(3_600_000_000L, 3);
  long done, failed, wrong, rows;
  String lastError;
  private final Load load;

  Store(Load load) {
    this.load = load;
  }

  static boolean isValueOf(String key, ByteBuffer value, int bytes) {
    return value != null && value.remaining() == bytes && value.getInt() == key.hashCode();
  }

  /** The result is null for a missing key. */
  abstract ByteBuffer get(String key);

  abstract void put(String key, byte[] value);

  abstract void putRow(String partition, long position, byte[] value);

  abstract List<Partitions.Row> range(String partition, long from, int limit);

  @Override
  public Status read(String table, String key, Set<String> fields, Map<String, ByteIterator> out) {
    return timed(() -> {
      if (!isValueOf(key, get(key), load.valueBytes)) wrong++;
    });
  }

  @Override
  public Status update(String table, String key, Map<String, ByteIterator> fields) {
    byte[] value = fields.values().iterator().next().toArray();
    ByteBuffer.wrap(value).putInt(key.hashCode());
    return timed(() -> put(key, value));
  }

  /** An insert is retried here, because YCSB's own retry would pass an exhausted iterator. */
  @Override
  public Status insert(String table, String key, Map<String, ByteIterator> fields) {
    byte[] value = fields.values().iterator().next().toArray();
    ByteBuffer.wrap(value).putInt(key.hashCode());
    Partitions partitions = load.partitions;
    if (partitions == null) return timed(() -> Generator.retry(() -> put(key, value)));
    long number = Partitions.numberOf(key);
    return timed(() -> Generator.retry(
        () -> putRow(partitions.nameOf(number), partitions.positionOf(number), value)));
  }

  @Override
  public Status delete(String table, String key) {
    return Status.NOT_IMPLEMENTED;
  }

  @Override
  public Status scan(String table, String key, int count, Set<String> fields,
      Vector<HashMap<String, ByteIterator>> out) {
    Partitions partitions = load.partitions;
    long first = Partitions.numberOf(key), acknowledged = load.acknowledged();
    return timed(() -> {
      var found = range(partitions.nameOf(first), partitions.positionOf(first), count);
      rows += found.size();
      if (!partitions.isRight(found, first, count, acknowledged, load.valueBytes)) wrong++;
    });
  }

  /** Failed requests count for the latency too, so that a timeout does not improve it. */
  private Status timed(Runnable request) {
    long start = System.nanoTime();
    try {
      request.run();
      done++;
      return Status.OK;
    } catch (RuntimeException error) {
      failed++;
      lastError = error.toString();
      return Status.ERROR;
    } finally {
      micros.recordValue((System.nanoTime() - start) / 1000);
    }
  }
}
