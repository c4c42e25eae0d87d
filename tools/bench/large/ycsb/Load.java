import java.util.Properties;
import site.ycsb.WorkloadException;
import site.ycsb.workloads.CoreWorkload;

/**
 * Load is YCSB's CoreWorkload with one field. The property `partitions` puts the records into that
 * many sorted partitions, and `database` is the number of their table in both stores.
 */
final class Load extends CoreWorkload {
  final int database, valueBytes;
  final boolean fills;
  final Partitions partitions; // null: each record is its own
  private final Properties properties;

  Load(Properties properties) throws WorkloadException {
    this.properties = properties;
    database = (int) number("database");
    valueBytes = (int) number("fieldlength");
    fills = properties.containsKey("insertcount");
    partitions = number("partitions") > 0 ? new Partitions(number("partitions")) : null;
    if (partitions != null) properties.setProperty("insertorder", "ordered");
    properties.setProperty("fieldcount", "1");
    properties.setProperty("operationcount", "0");
    init(properties);
  }

  long number(String name) {
    return Long.parseLong(properties.getProperty(name, "0"));
  }

  /** All records up to this number are written. */
  long acknowledged() {
    return transactioninsertkeysequence.lastValue();
  }
}
