package example.parley;

/**
 * How many replicas must agree on a read or write.
 *
 * @param name one of the names below in lower case, or a number of replicas
 */
public record Level(String name) {
  /** One node will do, even one that only keeps a hint for the replicas. */
  public static final Level ANY = new Level("any");

  /** One replica will do. */
  public static final Level ONE = new Level("one");

  /** It takes a majority of all replicas. */
  public static final Level QUORUM = new Level("quorum");

  /** It takes a majority of the replicas in the client's data centre. */
  public static final Level LOCAL_QUORUM = new Level("local_quorum");

  /** It takes a majority of the replicas in each data centre. */
  public static final Level EACH_QUORUM = new Level("each_quorum");

  /** It takes all replicas. */
  public static final Level ALL = new Level("all");

  /** The call is linearizable, and takes a majority. */
  public static final Level SERIAL = new Level("serial");

  /** Returns the level that takes this many replicas. */
  public static Level of(int replicas) {
    return new Level(Integer.toString(replicas));
  }

  boolean isSingle() {
    return equals(ANY) || equals(ONE) || name.equals("1");
  }

  @Override
  public String toString() {
    return name;
  }
}
