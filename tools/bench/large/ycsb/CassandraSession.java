import com.datastax.driver.core.Cluster;
import com.datastax.driver.core.ConsistencyLevel;
import com.datastax.driver.core.Host;
import com.datastax.driver.core.PreparedStatement;
import com.datastax.driver.core.Row;
import com.datastax.driver.core.Session;
import com.datastax.driver.core.SocketOptions;
import java.nio.ByteBuffer;

/** CassandraSession creates the table. All threads share it, as the driver intends. */
final class CassandraSession {
  private final Session session;
  private final PreparedStatement select, insert;

  CassandraSession(String[] hosts) {
    Cluster cluster = Cluster.builder().addContactPoints(hosts).withoutMetrics()
        .withMaxSchemaAgreementWaitSeconds(120)
        .withSocketOptions(new SocketOptions()
            .setConnectTimeoutMillis(Store.TIMEOUT_MS).setReadTimeoutMillis(Store.TIMEOUT_MS))
        .build();
    session = cluster.connect();
    session.execute("CREATE KEYSPACE IF NOT EXISTS ycsb WITH replication = "
        + "{'class': 'SimpleStrategy', 'replication_factor': 3}");
    // The default chunk of 16 KiB would make a cold get read four times as much.
    session.execute("CREATE TABLE IF NOT EXISTS ycsb.records (key text PRIMARY KEY, value blob) "
        + "WITH compression = {'class': 'LZ4Compressor', 'chunk_length_in_kb': 4}");
    select = session.prepare("SELECT value FROM ycsb.records WHERE key = ?");
    insert = session.prepare("INSERT INTO ycsb.records (key, value) VALUES (?, ?)");
    Generator.retry(() -> {
      if (cluster.getMetadata().getAllHosts().size() != hosts.length) {
        throw new IllegalStateException("the nodes have not formed one cluster");
      }
      for (Host host : cluster.getMetadata().getAllHosts()) {
        session.execute(select.bind("any").setHost(host).setConsistencyLevel(ConsistencyLevel.ALL));
      }
    });
  }

  Store store(boolean writesAll) {
    ConsistencyLevel level = writesAll ? ConsistencyLevel.ALL : ConsistencyLevel.QUORUM;
    return new Store() {
      @Override
      ByteBuffer get(String key) {
        Row row = session.execute(select.bind(key).setConsistencyLevel(level)).one();
        return row == null ? null : row.getBytes(0);
      }

      @Override
      void put(String key, byte[] value) {
        session.execute(insert.bind(key, ByteBuffer.wrap(value)).setConsistencyLevel(level));
      }
    };
  }
}
