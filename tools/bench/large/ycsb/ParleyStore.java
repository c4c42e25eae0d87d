import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import redis.clients.jedis.Jedis;

/** ParleyStore uses one node's Redis port, where the number of the database chooses the levels. */
final class ParleyStore extends Store {
  private static final int PORT = 7403, QUORUM = 2, WRITE_ALL = 4;

  private final String host;
  private final int database;
  private Jedis jedis;

  ParleyStore(String host, boolean writesAll) {
    this.host = host;
    database = writesAll ? WRITE_ALL : QUORUM;
    connection();
  }

  @Override
  ByteBuffer get(String key) {
    byte[] value = connection().get(key.getBytes(StandardCharsets.UTF_8));
    return value == null ? null : ByteBuffer.wrap(value);
  }

  @Override
  void put(String key, byte[] value) {
    connection().set(key.getBytes(StandardCharsets.UTF_8), value);
  }

  @Override
  public void cleanup() {
    Jedis old = jedis;
    jedis = null;
    if (old != null) old.close();
  }

  private Jedis connection() {
    if (jedis != null && jedis.isBroken()) cleanup();
    if (jedis == null) {
      Jedis fresh = new Jedis(host, PORT, TIMEOUT_MS);
      fresh.select(database);
      jedis = fresh;
    }
    return jedis;
  }
}
