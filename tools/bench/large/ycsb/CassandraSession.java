import com.datastax.driver.core.Cluster;
import com.datastax.driver.core.ConsistencyLevel;
import com.datastax.driver.core.Host;
import com.datastax.driver.core.PreparedStatement;
import com.datastax.driver.core.Row;
import com.datastax.driver.core.Session;
import com.datastax.driver.core.SimpleStatement;
import com.datastax.driver.core.SocketOptions;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** CassandraSession creates the tables. All threads share it, as the driver intends. */
final class CassandraSession {
  private record Table(PreparedStatement select, PreparedStatement insert) {}

  private final Session session;
  private final int nodes;
  private final Map<Integer, Table> tables = new HashMap<>();

  CassandraSession(String[] hosts) {
    Cluster cluster = Cluster.builder().addContactPoints(hosts).withoutMetrics()
        .withMaxSchemaAgreementWaitSeconds(120)
        .withSocketOptions(new SocketOptions()
            .setConnectTimeoutMillis(Store.TIMEOUT_MS).setReadTimeoutMillis(Store.TIMEOUT_MS))
        .build();
    session = cluster.connect();
    session.execute("CREATE KEYSPACE IF NOT EXISTS ycsb WITH replication = "
        + "{'class': 'SimpleStrategy', 'replication_factor': 3}");
    nodes = hosts.length;
  }

  private Table createRecords() {
    // The default chunk of 16 KiB would make a cold get read four times as much.
    session.execute("CREATE TABLE IF NOT EXISTS ycsb.records (key text PRIMARY KEY, value blob) "
        + "WITH compression = {'class': 'LZ4Compressor', 'chunk_length_in_kb': 4}");
    awaitTable("ycsb.records");
    return new Table(session.prepare("SELECT value FROM ycsb.records WHERE key = ?"),
        session.prepare("INSERT INTO ycsb.records (key, value) VALUES (?, ?)"));
  }

  /** A scan reads many rows, so this table keeps the default chunk. */
  private Table createPartitions(String name) {
    session.execute("CREATE TABLE IF NOT EXISTS " + name
        + " (key text, position bigint, value blob, PRIMARY KEY (key, position))");
    awaitTable(name);
    return new Table(
        session.prepare(
            "SELECT position, value FROM " + name + " WHERE key = ? AND position >= ? LIMIT ?"),
        session.prepare("INSERT INTO " + name + " (key, position, value) VALUES (?, ?, ?)"));
  }

  private void awaitTable(String name) {
    Generator.retry(() -> {
      var hosts = session.getCluster().getMetadata().getAllHosts();
      if (hosts.size() != nodes) {
        throw new IllegalStateException("the nodes have not formed one cluster");
      }
      for (Host host : hosts) {
        session.execute(new SimpleStatement("SELECT value FROM " + name + " WHERE key = 'any'")
            .setHost(host).setConsistencyLevel(ConsistencyLevel.ALL));
      }
    });
  }

  Store store(Load load) {
    Table table = tables.computeIfAbsent(load.database, number ->
        load.partitions == null ? createRecords() : createPartitions("ycsb.rows" + number));
    PreparedStatement select = table.select, insert = table.insert;
    ConsistencyLevel level = load.fills ? ConsistencyLevel.ALL : ConsistencyLevel.QUORUM;
    return new Store(load) {
      @Override
      ByteBuffer get(String key) {
        Row row = session.execute(select.bind(key).setConsistencyLevel(level)).one();
        return row == null ? null : row.getBytes(0);
      }

      @Override
      void put(String key, byte[] value) {
        session.execute(insert.bind(key, ByteBuffer.wrap(value)).setConsistencyLevel(level));
      }

      @Override
      void putRow(String partition, long position, byte[] value) {
        session.execute(
            insert.bind(partition, position, ByteBuffer.wrap(value)).setConsistencyLevel(level));
      }

      @Override
      List<Partitions.Row> range(String partition, long from, int limit) {
        List<Partitions.Row> found = new ArrayList<>(limit);
        var query = select.bind(partition, from, limit).setConsistencyLevel(level);
        for (Row row : session.execute(query)) {
          found.add(new Partitions.Row(row.getLong(0), row.getBytes(1)));
        }
        return found;
      }
    };
  }
}
