import com.sun.tools.attach.VirtualMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import javax.management.MBeanServerConnection;
import javax.management.ObjectName;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/**
 * Maintenance makes the calls of Cassandra's nodetool. Starting that program for each node would
 * take processors from the work that is being measured.
 */
final class Maintenance {
  private static final String KEYSPACE = "ycsb";
  private static final String[] ALL_TABLES = {};

  private final List<MBeanServerConnection> nodes = new ArrayList<>();

  Maintenance(String[] pids) throws Exception {
    for (String pid : pids) {
      VirtualMachine node = VirtualMachine.attach(pid);
      var address = new JMXServiceURL(node.startLocalManagementAgent());
      node.detach();
      nodes.add(JMXConnectorFactory.connect(address).getMBeanServerConnection());
    }
  }

  /** The command runs on all nodes at once, and has ended when this returns. */
  void run(String command) throws Exception {
    switch (command) {
      case "flush" -> invoke("forceKeyspaceFlush", KEYSPACE, ALL_TABLES);
      case "compact" -> invoke("forceKeyspaceCompaction", false, KEYSPACE, ALL_TABLES);
      case "disableautocompaction" -> invoke("disableAutoCompaction", KEYSPACE, ALL_TABLES);
      case "enableautocompaction" -> invoke("enableAutoCompaction", KEYSPACE, ALL_TABLES);
      default -> throw new IllegalArgumentException(command);
    }
  }

  private void invoke(String operation, Object... arguments) throws Exception {
    var service = new ObjectName("org.apache.cassandra.db:type=StorageService");
    String[] types = new String[arguments.length];
    for (int i = 0; i < types.length; i++) {
      types[i] = arguments[i] instanceof Boolean ? "boolean" : arguments[i].getClass().getName();
    }
    List<Callable<Object>> calls = new ArrayList<>();
    for (var node : nodes) calls.add(() -> node.invoke(service, operation, arguments, types));
    var threads = Executors.newCachedThreadPool();
    for (var result : threads.invokeAll(calls)) result.get();
    threads.shutdown();
  }
}
