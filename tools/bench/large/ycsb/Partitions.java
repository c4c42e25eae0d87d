import java.nio.ByteBuffer;
import java.util.List;

/**
 * Partitions deals YCSB's numbered records out to `count` partitions in turn, as if that many users
 * were writing messages. So an insert appends a row, and a scan reads on within one partition.
 */
record Partitions(long count) {
  record Row(long position, ByteBuffer value) {}

  private static final String PREFIX = "user"; // of YCSB's keys

  static long numberOf(String key) {
    return Long.parseLong(key.substring(PREFIX.length()));
  }

  String nameOf(long number) {
    return PREFIX + number % count;
  }

  long positionOf(long number) {
    return number / count;
  }

  /**
   * A scan from the record `first` has to return rows in order, each with its own value. It may
   * leave out only records above `acknowledged`, whose inserts had not ended when it began.
   */
  boolean isRight(List<Row> rows, long first, int limit, long acknowledged, int valueBytes) {
    long next = first;
    for (Row row : rows) {
      long number = row.position * count + first % count;
      if (number < next || (number > next && next <= acknowledged)) return false;
      if (!Store.isValueOf(PREFIX + number, row.value, valueBytes)) return false;
      next = number + count;
    }
    return rows.size() == limit || (rows.size() < limit && next > acknowledged);
  }
}
