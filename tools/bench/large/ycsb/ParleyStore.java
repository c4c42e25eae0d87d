import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.commands.ProtocolCommand;

/** ParleyStore uses one node's Redis port. The key of a row is PARTITION/POSITION. */
final class ParleyStore extends Store {
  private static final int PORT = 7403;
  private static final ProtocolCommand LEVEL = "PARLEY.LEVEL"::getBytes;
  private static final ProtocolCommand RANGE = "PARLEY.RANGE"::getBytes;

  private final String host, writeLevel;
  private final int database;
  private Jedis jedis;

  ParleyStore(String host, Load load) {
    super(load);
    this.host = host;
    writeLevel = load.fills ? "all" : "quorum";
    database = load.database;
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
  void putRow(String partition, long position, byte[] value) {
    put(rowKey(partition, position), value);
  }

  /** A page may be short, and the further pages count for the same request. */
  @Override
  List<Partitions.Row> range(String partition, long from, int limit) {
    List<Partitions.Row> found = new ArrayList<>(limit);
    String cursor = "0";
    do {
      List<?> page = (List<?>) connection().sendCommand(RANGE, partition + "/", "AFTER", cursor,
          "FROM", rowKey(partition, from), "LIMIT", String.valueOf(limit - found.size()));
      cursor = text(page.get(0));
      for (Object item : (List<?>) page.get(1)) {
        List<?> row = (List<?>) item;
        long position = Long.parseLong(text(row.get(0)).substring(partition.length() + 1));
        found.add(new Partitions.Row(position, ByteBuffer.wrap((byte[]) row.get(2))));
      }
    } while (found.size() < limit && !cursor.equals("0"));
    return found;
  }

  @Override
  public void cleanup() {
    Jedis old = jedis;
    jedis = null;
    if (old != null) old.close();
  }

  private static String rowKey(String partition, long position) {
    String digits = Long.toString(position);
    return partition + "/" + "0".repeat(20 - digits.length()) + digits;
  }

  private static String text(Object bytes) {
    return new String((byte[]) bytes, StandardCharsets.UTF_8);
  }

  private Jedis connection() {
    if (jedis != null && jedis.isBroken()) cleanup();
    if (jedis == null) {
      Jedis fresh = new Jedis(host, PORT, TIMEOUT_MS);
      fresh.select(database);
      fresh.sendCommand(LEVEL, "READ", "quorum", "WRITE", writeLevel);
      jedis = fresh;
    }
    return jedis;
  }
}
