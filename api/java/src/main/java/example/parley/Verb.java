package example.parley;

import static example.parley.Option.Name.AT_LEAST;
import static example.parley.Option.Name.BACKGROUND;
import static example.parley.Option.Name.CONTEXT;
import static example.parley.Option.Name.DURABILITY;
import static example.parley.Option.Name.EXPIRY;
import static example.parley.Option.Name.FIRST_SENT;
import static example.parley.Option.Name.HOLDER;
import static example.parley.Option.Name.KEYS_ONLY;
import static example.parley.Option.Name.LEVEL;
import static example.parley.Option.Name.LIMIT;
import static example.parley.Option.Name.MANUAL_RENEWAL;
import static example.parley.Option.Name.MAX_WAIT;
import static example.parley.Option.Name.OP_ID;
import static example.parley.Option.Name.OR_LEVEL;
import static example.parley.Option.Name.PAGE_SIZE;
import static example.parley.Option.Name.PATTERN;
import static example.parley.Option.Name.POSITION;
import static example.parley.Option.Name.REPLACE;
import static example.parley.Option.Name.RETRY_AGE;
import static example.parley.Option.Name.REVERSE;
import static example.parley.Option.Name.TIMEOUT;
import static example.parley.Option.Name.TRACE;

import example.parley.Option.Name;
import java.util.Collections;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Set;

/** The public calls, each with whether it writes and the options that it takes. */
enum Verb {
  GET(false, TRACE, AT_LEAST, OR_LEVEL),
  GET_MANY(false, OR_LEVEL),
  PUT(true, TRACE, AT_LEAST, OR_LEVEL, DURABILITY, CONTEXT, OP_ID, RETRY_AGE, REPLACE, EXPIRY),
  DELETE(true, TRACE, AT_LEAST, OR_LEVEL, DURABILITY, CONTEXT, OP_ID, RETRY_AGE),
  UPDATE(true, TRACE, AT_LEAST, OR_LEVEL, DURABILITY, EXPIRY),
  EXPIRE(true, TRACE, AT_LEAST, OR_LEVEL, EXPIRY),
  PUT_MANY(true, DURABILITY, REPLACE),
  BATCH(true, OP_ID),
  PUT_IF(true, TRACE, OP_ID, FIRST_SENT, EXPIRY),
  DELETE_IF(true, TRACE, OP_ID, FIRST_SENT),
  INCREMENT(true, TRACE, OP_ID, FIRST_SENT, EXPIRY),
  IDS(true, TRACE, OP_ID, FIRST_SENT),
  APPLY(true, TRACE, AT_LEAST, OR_LEVEL, OP_ID, FIRST_SENT),
  QUERY(false, TRACE, AT_LEAST, OR_LEVEL),
  ADD(true, AT_LEAST, OR_LEVEL),
  TOTAL(false, AT_LEAST, OR_LEVEL),
  ADD_MEMBERS(true, AT_LEAST, OR_LEVEL),
  REMOVE_MEMBERS(true, AT_LEAST, OR_LEVEL),
  MEMBERS(false, AT_LEAST, OR_LEVEL),
  SET_FIELDS(true, AT_LEAST, OR_LEVEL),
  ADD_TO_FIELD(true, AT_LEAST, OR_LEVEL),
  REMOVE_FIELDS(true, AT_LEAST, OR_LEVEL),
  CHANGE_FIELDS(true, AT_LEAST, OR_LEVEL),
  FIELDS(false, AT_LEAST, OR_LEVEL),
  SCAN(false, PAGE_SIZE, LIMIT, KEYS_ONLY, PATTERN),
  RANGE(false, PAGE_SIZE, LIMIT, KEYS_ONLY, REVERSE),
  DELETE_RANGE(true, PAGE_SIZE, DURABILITY),
  WATCH(POSITION),
  LOCK(MAX_WAIT, HOLDER, MANUAL_RENEWAL),
  RENEW,
  RELEASE,
  CREATE_KEYSPACE,
  DROP_KEYSPACE,
  KEYSPACES;

  final boolean writes;
  final Set<Name> options = EnumSet.of(TIMEOUT);

  Verb(boolean writes, Name... names) {
    this.writes = writes;
    Collections.addAll(options, LEVEL, BACKGROUND);
    Collections.addAll(options, names);
  }

  /** These calls have no level. */
  Verb(Name... names) {
    writes = false;
    Collections.addAll(options, names);
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
