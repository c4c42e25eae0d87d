package example.parley;

import static example.parley.ParleyException.require;

import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/** The password of a client, and the roots and names that it trusts. */
final class Tls {
  private static final String NODE_NAME = "node.parley.invalid";
  private static final Pattern PASSWORD = Pattern.compile("plk_[0-9a-f]{48}");

  private final Supplier<String> passwords;
  private final Supplier<SSLContext> contexts;
  private final boolean hasDerivedRoot;
  private final String serverName;
  private final List<String> endpointHosts;

  /** Without {@code contexts}, it trusts the roots in the file, or without that the JDK's. */
  Tls(
      Supplier<String> passwords,
      Supplier<SSLContext> contexts,
      Path caFile,
      String serverName,
      List<String> endpointHosts) {
    this.passwords = passwords;
    this.serverName = serverName;
    this.endpointHosts = endpointHosts;
    try {
      List<X509Certificate> all = caFile == null ? List.of() : read(caFile);
      List<X509Certificate> derived = all.stream().filter(Tls::isDerived).toList();
      hasDerivedRoot = !derived.isEmpty();
      // No other authority may vouch for the name that all nodes share.
      this.contexts = contexts != null ? contexts : trusting(hasDerivedRoot ? derived : all);
    } catch (IOException | GeneralSecurityException e) {
      throw ParleyException.invalid("cannot read the roots to trust: " + e);
    }
  }

  private static Supplier<SSLContext> trusting(List<X509Certificate> all)
      throws IOException, GeneralSecurityException {
    KeyStore roots = KeyStore.getInstance(KeyStore.getDefaultType());
    roots.load(null);
    for (X509Certificate root : all) {
      roots.setCertificateEntry("root" + roots.size(), root);
    }
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(all.isEmpty() ? null : roots);
    SSLContext context = SSLContext.getInstance("TLSv1.3");
    context.init(null, trust.getTrustManagers(), null);
    return () -> context;
  }

  static String checked(String password) {
    require(
        password != null && PASSWORD.matcher(password.strip()).matches(),
        "give a password that `parley user add` has printed: plk_ and 48 digits");
    return password.strip();
  }

  /** A failure of the program's function must not hide that an earlier attempt may be written. */
  String password() {
    String password;
    try {
      password = passwords.get();
    } catch (RuntimeException e) {
      var error = ParleyException.refusal("unavailable", "the supplier of the password has thrown");
      error.initCause(e);
      throw error;
    }
    return checked(password);
  }

  private static List<X509Certificate> read(Path file)
      throws IOException, GeneralSecurityException {
    try (InputStream in = Files.newInputStream(file)) {
      var found = CertificateFactory.getInstance("X.509").generateCertificates(in);
      require(!found.isEmpty(), file + " has no certificate, as `parley ca` prints it");
      return found.stream().map(X509Certificate.class::cast).toList();
    }
  }

  private static boolean isDerived(X509Certificate root) {
    return root.getSubjectX500Principal().getName().matches("CN=Parley root [0-9a-f]{8}");
  }

  /** Returns the names of which the certificate of this host has to list one. */
  List<String> namesOf(String host) {
    Stream<String> own = Stream.concat(Stream.of(serverName, host), endpointHosts.stream());
    return hasDerivedRoot ? List.of(NODE_NAME) : own.filter(Objects::nonNull).distinct().toList();
  }

  Socket handshake(Socket plain, String name) throws IOException {
    SSLSocket socket;
    try {
      socket =
          (SSLSocket)
              contexts.get().getSocketFactory().createSocket(plain, name, plain.getPort(), true);
    } catch (RuntimeException e) {
      throw new IOException("the supplier has given no SSLContext to use: " + e, e);
    }
    SSLParameters parameters = socket.getSSLParameters();
    parameters.setProtocols(new String[] {"TLSv1.3"});
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    socket.setSSLParameters(parameters);
    socket.startHandshake();
    return socket;
  }
}
