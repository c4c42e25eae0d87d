import java.nio.ByteBuffer;
import java.util.HashMap;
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
  static final int VALUE_BYTES = 1000;
  static final int TIMEOUT_MS = 60_000;

  final Histogram micros = new Histogram(3_600_000_000L, 3);
  long done, failed, wrong;
  String lastError;

  /** The result is null for a missing key. */
  abstract ByteBuffer get(String key);

  abstract void put(String key, byte[] value);

  @Override
  public Status read(String table, String key, Set<String> fields, Map<String, ByteIterator> out) {
    return timed(() -> {
      ByteBuffer value = get(key);
      if (value == null || value.remaining() != VALUE_BYTES || value.getInt() != key.hashCode()) {
        wrong++;
      }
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
    return timed(() -> Generator.retry(() -> put(key, value)));
  }

  @Override
  public Status delete(String table, String key) {
    return Status.NOT_IMPLEMENTED;
  }

  @Override
  public Status scan(String table, String key, int count, Set<String> fields,
      Vector<HashMap<String, ByteIterator>> out) {
    return Status.NOT_IMPLEMENTED;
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
