// Writes through Jedis and Lettuce in both modes; see ../redis_failover.py.
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import io.netty.handler.timeout.ReadTimeoutHandler;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Supplier;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.SslOptions;
import redis.clients.jedis.executors.RetryableCommandExecutor;
import redis.clients.jedis.providers.SentineledConnectionProvider;

public class Writers {
  static final List<HostAndPort> NODES =
      Arrays.stream(System.getenv("NODES").split(",")).map(HostAndPort::from).toList();
  static final String PASSWORD = System.getenv("PASSWORD");
  static final boolean TLS = PASSWORD != null;
  static final Duration TIMEOUT = Duration.ofSeconds(3), TOTAL = Duration.ofSeconds(20);
  static final Duration COMMAND = Duration.ofSeconds(10);

  static void jedis() {
    var nodes = Set.copyOf(NODES);
    var settings = DefaultJedisClientConfig.builder().timeoutMillis(3000);
    if (TLS) settings.password(PASSWORD).sslOptions(SslOptions.defaults());
    var config = settings.build();
    var cluster = redis.clients.jedis.RedisClusterClient.builder().nodes(nodes);
    cluster.clientConfig(config).maxAttempts(10).maxTotalRetriesDuration(TOTAL);
    write("jedis-cluster", cluster.build()::set);

    // Without this executor, the client for sentinels repeats no command.
    var sentinels = new SentineledConnectionProvider("parley", config, nodes, config);
    var retries = new RetryableCommandExecutor(sentinels, 10, TOTAL);
    var plain = RedisSentinelClient.builder().masterName("parley").sentinels(nodes);
    plain.clientConfig(config).connectionProvider(sentinels).commandExecutor(retries);
    write("jedis-sentinel", plain.build()::set);
  }

  static RedisURI complete(RedisURI.Builder uri) {
    if (TLS) uri.withSsl(true).withPassword(PASSWORD.toCharArray());
    return uri.withTimeout(TIMEOUT).build();
  }

  // A JVM that still loads its classes may take longer than the timeout of a handshake.
  static <T> T onceWarm(Supplier<T> connect) {
    try {
      return connect.get();
    } catch (RedisConnectionException _) {
      return connect.get();
    }
  }

  static void lettuce() {
    var nodes =
        NODES.stream().map(n -> complete(RedisURI.Builder.redis(n.getHost(), n.getPort()))).toList();
    var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(1));
    var cluster = RedisClusterClient.create(nodes);
    var timeouts = TimeoutOptions.enabled(COMMAND);
    var options = ClusterClientOptions.builder().timeoutOptions(timeouts);
    cluster.setOptions(options.topologyRefreshOptions(refresh.build()).build());
    var sharded = onceWarm(cluster::connect);
    sharded.setTimeout(COMMAND);
    write("lettuce-cluster", sharded.sync()::set);

    var uri = RedisURI.builder().withSentinelMasterId("parley");
    nodes.forEach(uri::withSentinel);
    var closeIfSilent = new NettyCustomizer() {
      @Override
      public void afterChannelInitialized(Channel channel) {
        channel.pipeline().addFirst(new ReadTimeoutHandler(10));
      }
    };
    var resources = ClientResources.builder().nettyCustomizer(closeIfSilent).build();
    var plain = onceWarm(RedisClient.create(resources, complete(uri))::connect);
    plain.setTimeout(COMMAND);
    write("lettuce-sentinel", plain.sync()::set);
    var master = MasterReplica.connect(RedisClient.create(), StringCodec.UTF8, complete(uri));
    write("lettuce-masterreplica", master.sync()::set);
  }

  static void write(String name, BinaryOperator<String> set) {
    new Thread(() -> {
      for (int n = 0; ; ++n) {
        String outcome;
        try {
          outcome = set.apply(name + ":" + n, String.valueOf(n));
        } catch (RuntimeException error) {
          outcome = error.toString().replace('\n', ' ');
        }
        IO.println(name + " " + n + " " + outcome);
        try {
          Thread.sleep(200);
        } catch (InterruptedException _) {
          return;
        }
      }
    }).start();
  }

  static void main() {
    jedis();
    lettuce();
  }
}
