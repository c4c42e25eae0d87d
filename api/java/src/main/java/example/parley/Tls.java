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
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/** The password of a client, and the roots and names that it trusts. */
final class Tls {
  private static final String NODE_NAME = "node.parley.invalid";

  final String password;
  private final SSLSocketFactory factory;
  private final boolean hasDerivedRoot;
  private final String serverName;
  private final List<String> endpointHosts;

  Tls(String password, Path caFile, String serverName, List<String> endpointHosts) {
    this.password = password == null ? "" : password.strip();
    this.serverName = serverName;
    this.endpointHosts = endpointHosts;
    require(
        this.password.matches("plk_[0-9a-f]{48}"),
        "give a password that `parley user add` has printed: plk_ and 48 digits");
    try {
      List<X509Certificate> all = caFile == null ? List.of() : read(caFile);
      List<X509Certificate> derived = all.stream().filter(Tls::isDerived).toList();
      hasDerivedRoot = !derived.isEmpty();
      KeyStore roots = KeyStore.getInstance(KeyStore.getDefaultType());
      roots.load(null);
      // No other authority may vouch for the name that all nodes share.
      for (X509Certificate root : hasDerivedRoot ? derived : all) {
        roots.setCertificateEntry("root" + roots.size(), root);
      }
      TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
      trust.init(caFile == null ? null : roots);
      SSLContext context = SSLContext.getInstance("TLSv1.3");
      context.init(null, trust.getTrustManagers(), null);
      factory = context.getSocketFactory();
    } catch (IOException | GeneralSecurityException e) {
      throw ParleyException.invalid("cannot read the roots to trust: " + e);
    }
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
    SSLSocket socket = (SSLSocket) factory.createSocket(plain, name, plain.getPort(), true);
    SSLParameters parameters = socket.getSSLParameters();
    parameters.setProtocols(new String[] {"TLSv1.3"});
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    socket.setSSLParameters(parameters);
    socket.startHandshake();
    return socket;
  }
}
