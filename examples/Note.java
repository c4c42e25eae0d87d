import java.io.FileInputStream;
import java.net.URI;
import java.net.http.*;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import javax.net.ssl.*;

/** Adds a line to a note: java Note.java http://127.0.0.1:7404/v1/default/KEY LINE */
public class Note {
  public static void main(String[] words) throws Exception {
    boolean isSecured = words[0].startsWith("https:");
    var tls = trusting(isSecured ? System.getenv("PARLEY_CA_FILE") : null);
    var http = HttpClient.newBuilder().sslContext(tls).build();
    var text = HttpResponse.BodyHandlers.ofString();
    // A node that falls silent must not hold this program for ever.
    var ask = HttpRequest.newBuilder(URI.create(words[0])).timeout(Duration.ofSeconds(10));
    if (isSecured) ask.header("Authorization", "Bearer " + System.getenv("PARLEY_PASSWORD"));
    var read = http.send(ask.build(), text);
    boolean isNew = read.statusCode() == 404;
    if (read.statusCode() != 200 && !isNew) throw new IllegalStateException(read.body());

    // The write replaces exactly what was read. What others write meanwhile stays beside it.
    String note = (isNew ? "" : read.body()) + words[1] + "\n";
    var write = ask
        .header("Parley-Context", read.headers().firstValue("Parley-Context").orElseThrow())
        .PUT(HttpRequest.BodyPublishers.ofString(note)).build();
    var written = http.send(write, text);
    if (written.statusCode() != 200) throw new IllegalStateException(written.body());
    System.out.print(note);
  }

  static SSLContext trusting(String caFile) throws Exception {
    if (caFile == null) return SSLContext.getDefault();
    var roots = KeyStore.getInstance(KeyStore.getDefaultType());
    roots.load(null);
    try (var in = new FileInputStream(caFile)) {
      for (var root : CertificateFactory.getInstance("X.509").generateCertificates(in))
        roots.setCertificateEntry("root" + roots.size(), root);
    }
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(roots);
    var tls = SSLContext.getInstance("TLSv1.3");
    tls.init(null, trust.getTrustManagers(), null);
    return tls;
  }
}
