package example.parley;

import static example.parley.Json.objects;
import static example.parley.ParleyException.require;

import com.google.gson.JsonObject;
import example.parley.Node.Address;
import example.parley.Request.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/**
 * A client of a cluster, and the view of its default keyspace with text as keys and bytes as
 * values. Make one, share it among all threads, and close it at the end. It finds the nodes of its
 * data centre, asks them in turn, and repeats a write elsewhere only if that is safe.
 */
public final class Parley extends Keyspace<String, byte[]> implements AutoCloseable {
  private static final DateTimeFormatter SORTABLE_TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private Parley(Scope scope) {
    super(scope, Codec.text(), Codec.bytes());
  }

  /** Returns the default settings. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns the view of a keyspace. It sends nothing, so an unknown name fails only in calls. */
  public Keyspace<String, byte[]> keyspace(String name) {
    return new Keyspace<>(scopeOf(name), keys, values);
  }

  /**
   * Creates a keyspace unless it exists, and returns all its settings. It can be used at once. The
   * call needs a majority of the members only if the keyspace is new, and is safe to repeat.
   *
   * @throws NotWrittenException with the code "exists" if the keyspace has other settings
   */
  public KeyspaceSettings createKeyspace(KeyspaceSettings settings, Option... options) {
    return new KeyspaceSettings(
        manage(
            Verb.CREATE_KEYSPACE,
            settings.name(),
            options,
            call ->
                new Request(Kind.IDEMPOTENT, "PUT", call.path() + ":keyspace")
                    .body(settings.toRequest())));
  }

  /** Returns the keyspaces as one node knows them, sorted by name. */
  public List<KeyspaceSettings> keyspaces(Option... options) {
    JsonObject answer =
        manage(
            Verb.KEYSPACES,
            scope.keyspace(),
            options,
            call -> new Request(Kind.READ, "GET", "/v1/:keyspaces"));
    return objects(answer, "keyspaces").stream().map(KeyspaceSettings::new).toList();
  }

  /**
   * Moves a keyspace to the trash, and returns those that were erased there to make room.
   *
   * @throws NotWrittenException with the code "not_found" if there is no such keyspace
   * @throws OutcomeUnknownException if it may be dropped; look at {@link #keyspaces} before you
   *     repeat
   */
  public List<KeyspaceSettings> dropKeyspace(String name, Option... options) {
    JsonObject answer =
        manage(
            Verb.DROP_KEYSPACE,
            name,
            options,
            call -> new Request(Kind.ONCE, "DELETE", call.path() + ":keyspace"));
    return objects(answer, "erased").stream().map(KeyspaceSettings::new).toList();
  }

  private JsonObject manage(
      Verb verb, String name, Option[] options, Function<Call, Request> make) {
    return scopeOf(name)
        .run(
            verb,
            Request.EMPTY,
            options,
            call -> {
              Request request = make.apply(call);
              request.takesDc = false;
              return call.send(request);
            });
  }

  private Scope scopeOf(String name) {
    require(!name.isEmpty(), "the name of the keyspace is empty");
    return new Scope(scope.engine(), name, scope.defaults(), null);
  }

  /**
   * Returns an {@link Option#opId} under which a batch is written once, however late it is
   * repeated.
   */
  public static UUID newBatchId() {
    return Operation.batchId(System.currentTimeMillis());
  }

  /** Returns text for a key that sorts as the numbers do, and is the same in all libraries. */
  public static String sortable(long number) {
    String digits = Long.toUnsignedString(number);
    return (number < 0 ? "-" : "") + "0".repeat(20 - digits.length()) + digits;
  }

  /** Returns text for a key that sorts as the times do: UTC to the millisecond. */
  public static String sortable(Instant time) {
    return SORTABLE_TIME.format(time);
  }

  /**
   * Closes all connections, ends watches and the renewals of locks, and waits for the client's
   * threads to end. Calls under way fail with the code "closed", as an unknown outcome if a write
   * was sent, and so do later calls. It may be called again. It first lets the releases of locks
   * that are under way end within their timeout. It waits at most five seconds for a thread that is
   * held up in the lookup of a name, or in code of yours.
   */
  @Override
  public void close() {
    scope.engine().transport.close();
  }

  /** The settings of a client. */
  public static final class Builder {
    private List<String> endpoints;
    private String keyspace = "default";
    private Option timeout = Option.timeout(Duration.ofSeconds(2));
    private String password;
    private Supplier<String> passwords;
    private Supplier<SSLContext> sslContexts;
    private Path caFile;
    private String serverName;
    private String dc;
    Level readLevel;
    Level writeLevel;
    boolean discovers = true;
    int maxInFlight = 4096;
    int maxConnections = 64;
    Consumer<CallReport> observer;

    private Builder() {}

    /**
     * Names nodes as HOST or HOST:PORT, with the port of the HTTP API, 7404. Commas separate
     * several. Without this, the client takes the hosts of PARLEY_ENDPOINTS or 127.0.0.1, and also
     * reads PARLEY_DC, PARLEY_PASSWORD_FILE, PARLEY_PASSWORD and PARLEY_CA_FILE.
     */
    public Builder endpoints(String... endpoints) {
      this.endpoints = List.of(endpoints);
      return this;
    }

    /** Names the keyspace of the client's own calls, in place of "default". */
    public Builder keyspace(String name) {
      keyspace = name;
      return this;
    }

    /** Limits calls that have no {@link Option#timeout}, in place of two seconds. */
    public Builder timeout(Duration timeout) {
      this.timeout = Option.timeout(timeout);
      return this;
    }

    /** Sets the level of reads that name none, in place of the keyspace's. */
    public Builder readLevel(Level level) {
      readLevel = level;
      return this;
    }

    /** Sets the level of writes that name none, in place of the keyspace's. */
    public Builder writeLevel(Level level) {
      writeLevel = level;
      return this;
    }

    /** Makes the client speak TLS 1.3, and log in with what {@code parley user add} has printed. */
    public Builder password(String password) {
      this.password = password;
      return this;
    }

    /**
     * Takes the place of {@link #password}, and is asked for each request, so it should be quick.
     * Any thread may call it. If it throws, the call fails with the code "unavailable".
     */
    public Builder passwordSupplier(Supplier<String> supplier) {
      passwords = Objects.requireNonNull(supplier);
      return this;
    }

    /**
     * Takes the place of {@link #caFile}, and is asked for each new connection, on any thread. The
     * client still demands TLS 1.3 and checks the name. With the root that {@code parley ca}
     * prints, give the {@link #serverName} "node.parley.invalid".
     */
    public Builder sslContextSupplier(Supplier<SSLContext> supplier) {
      sslContexts = Objects.requireNonNull(supplier);
      return this;
    }

    /** Trusts the roots in a PEM file, such as that of {@code parley ca}, in place of the JDK's. */
    public Builder caFile(Path file) {
      caFile = file;
      return this;
    }

    /**
     * Names what your own certificates list, if that is neither a node's address nor an endpoint.
     */
    public Builder serverName(String name) {
      serverName = name;
      return this;
    }

    /** Names the data centre to which the client keeps, in place of that of the first endpoint. */
    public Builder dc(String name) {
      dc = name;
      return this;
    }

    /** With false, the client asks only its endpoints, in their order. */
    public Builder discover(boolean discovers) {
      this.discovers = discovers;
      return this;
    }

    /** Limits the calls that run or wait, in place of 4,096. Further ones fail as overloaded. */
    public Builder maxInFlight(int calls) {
      maxInFlight = calls;
      return this;
    }

    /** Limits the connections to each node, in place of 64. Watches have their own. */
    public Builder maxConnections(int connections) {
      maxConnections = connections;
      return this;
    }

    /**
     * Reports each call or page when it has ended, on the thread that has made it. That is one of
     * the client's for renewals and reconnections. An exception of the observer is only logged.
     */
    public Builder observer(Consumer<CallReport> observer) {
      this.observer = observer;
      return this;
    }

    /**
     * Returns a client, which connects at its first call.
     *
     * @throws InvalidArgumentException if a setting is malformed, or a file cannot be read
     */
    public Parley build() {
      return build(System.getenv());
    }

    Parley build(Map<String, String> variables) {
      Map<String, String> env = new HashMap<>(endpoints == null ? variables : Map.of());
      env.values().removeIf(String::isBlank);
      String listed =
          endpoints == null
              ? env.getOrDefault("PARLEY_ENDPOINTS", "127.0.0.1")
              : String.join(",", endpoints);
      // The ports in the variable are those of Cap'n Proto, since the command line reads it too.
      List<Address> addresses =
          Stream.of(listed.split("[,\\s]+"))
              .filter(one -> !one.isEmpty())
              .map(Address::parse)
              .map(one -> endpoints == null ? new Address(one.host(), Address.DEFAULT_PORT) : one)
              .toList();
      require(!addresses.isEmpty(), "no endpoint is given");
      require(
          maxInFlight > 0 && maxConnections > 0, "maxInFlight and maxConnections are at least 1");
      String centre = (dc == null ? env.getOrDefault("PARLEY_DC", "") : dc).strip();
      require(
          centre.matches("[\\w.-]{0,64}"), "'" + centre + "' is not the name of one data centre");
      boolean isSecured =
          Stream.of("PARLEY_PASSWORD", "PARLEY_PASSWORD_FILE", "PARLEY_CA_FILE")
                  .anyMatch(env::containsKey)
              || Stream.of(password, passwords, caFile, sslContexts, serverName)
                  .anyMatch(Objects::nonNull);
      Tls tls = isSecured ? tls(env, addresses) : null;
      Engine engine = new Engine(this, addresses, tls, centre.isEmpty() ? null : centre);
      return new Parley(new Scope(engine, keyspace, timeout, null));
    }

    private Tls tls(Map<String, String> env, List<Address> addresses) {
      require(password == null || passwords == null, "give a password or its supplier, not both");
      require(caFile == null || sslContexts == null, "give a caFile or an SSLContext, not both");
      Path roots =
          caFile == null && sslContexts == null && env.containsKey("PARLEY_CA_FILE")
              ? Path.of(env.get("PARLEY_CA_FILE"))
              : caFile;
      List<String> hosts = addresses.stream().map(Address::host).toList();
      return new Tls(
          passwords == null ? fixedPassword(env) : passwords,
          sslContexts,
          roots,
          serverName,
          hosts);
    }

    private Supplier<String> fixedPassword(Map<String, String> env) {
      String secret = password == null ? env.get("PARLEY_PASSWORD") : password;
      if (password == null && env.containsKey("PARLEY_PASSWORD_FILE")) {
        try {
          secret = Files.readString(Path.of(env.get("PARLEY_PASSWORD_FILE")));
        } catch (IOException e) {
          throw ParleyException.invalid("cannot read PARLEY_PASSWORD_FILE: " + e);
        }
      }
      require(
          secret != null,
          "TLS is asked for, but the password is missing or empty: give one, or without endpoints"
              + " set PARLEY_PASSWORD_FILE");
      String checked = Tls.checked(secret);
      return () -> checked;
    }
  }
}
