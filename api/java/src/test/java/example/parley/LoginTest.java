package example.parley;

import static example.parley.FakeNode.BREAK;
import static example.parley.FakeNode.OK;
import static example.parley.FakeNode.answering;
import static example.parley.FakeNode.header;
import static example.parley.FakeNode.refusal;
import static example.parley.FakeNode.through;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The roots and the password of a client change while it runs. */
@Timeout(60)
class LoginTest {
  private static final String OLD = "plk_" + "0".repeat(48);
  private static final String NEW = "plk_" + "1".repeat(48);
  private static SSLContext trusting;

  @BeforeAll
  static void certify(@TempDir Path folder) throws Exception {
    Path file = folder.resolve("keys");
    String words = "-genkeypair -keyalg EC -dname CN=test -ext SAN=dns:db.test -storepass secret";
    List<String> command = new ArrayList<>(List.of(words.split(" ")));
    command.addFirst(Path.of(System.getProperty("java.home"), "bin", "keytool").toString());
    command.addAll(List.of("-keystore", file.toString()));
    assertEquals(0, new ProcessBuilder(command).start().waitFor());
    KeyStore store = KeyStore.getInstance(file.toFile(), "secret".toCharArray());
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(store, "secret".toCharArray());
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    trusting = SSLContext.getInstance("TLS");
    trusting.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
  }

  private static FakeNode secured(Function<String, String> script) {
    return new FakeNode(trusting.getServerSocketFactory(), "127.0.0.1", 0, script);
  }

  private static Parley.Builder client(FakeNode node) {
    return through(node).serverName("db.test").sslContextSupplier(() -> trusting);
  }

  @Test
  @DisplayName("TLS: each new connection asks for the context, and still checks the name")
  void newRoot() throws Exception {
    AtomicReference<SSLContext> context = new AtomicReference<>(SSLContext.getDefault());
    try (var node = secured(_ -> OK);
        var db = client(node).password(OLD).sslContextSupplier(context::get).build();
        var misnamed = client(node).password(OLD).serverName("other.test").build()) {
      assertThrows(UnavailableException.class, () -> misnamed.get("k"));
      assertThrows(UnavailableException.class, () -> db.get("k"));
      context.set(null);
      assertThrows(UnavailableException.class, () -> db.get("k"));
      assertEquals(List.of(), node.requests);
      context.set(trusting);
      assertEquals(7, db.increment("k", 1));
    }
  }

  @Test
  @DisplayName("a password: each request asks for it, and a malformed one is not sent")
  void newPassword() throws IOException {
    AtomicReference<String> password = new AtomicReference<>(OLD);
    try (var node = secured(_ -> OK);
        var db = client(node).passwordSupplier(password::get).build()) {
      db.get("k");
      password.set(NEW + "\n");
      db.get("k");
      password.set("");
      assertThrows(InvalidArgumentException.class, () -> db.get("k"));
      assertEquals(
          List.of("Bearer " + OLD, "Bearer " + NEW),
          node.requests.stream().map(one -> header(one, "Authorization")).toList());
    }
  }

  @Test
  @DisplayName("a password: the failure of its supplier leaves an open write unknown")
  void failingSupplier() throws IOException {
    AtomicReference<Optional<String>> password = new AtomicReference<>(Optional.of(OLD));
    Function<String, String> script =
        _ -> {
          password.set(Optional.empty());
          return BREAK;
        };
    try (var node = secured(script);
        var db = client(node).passwordSupplier(() -> password.get().orElseThrow()).build()) {
      var error = assertThrows(OutcomeUnknownException.class, () -> db.increment("k", 1));
      assertInstanceOf(NoSuchElementException.class, error.getCause());
    }
  }

  @Test
  @DisplayName("a password: a client without one is told how a library gets it")
  void noPassword() throws IOException {
    try (var node = answering(OK);
        var db = through(node).build()) {
      node.greeting = _ -> refusal(401, "unauthenticated");
      var error = assertThrows(AccessDeniedException.class, () -> db.get("k"));
      assertTrue(error.getMessage().contains("PARLEY_PASSWORD_FILE and PARLEY_CA_FILE"));
    }
  }
}
