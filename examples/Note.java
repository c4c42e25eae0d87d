import java.io.FileInputStream;
import java.net.URI;
import java.net.http.*;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.*;
import java.util.concurrent.*;
import javax.net.ssl.*;

// Adds a line to a note, or counts up N times:
//   java Note.java URL LINE
//   java Note.java --count N URL
// The URL names one node or several: http://10.0.0.1:7404,10.0.0.2:7404/v1/default/KEY
public class Note {
  final List<URI> urls = new ArrayList<>();
  final boolean isSecured;
  final HttpClient http;

  public static void main(String[] words) throws Exception {
    if (words[0].equals("--count")) new Note(words[2]).count(Integer.parseInt(words[1]));
    else new Note(words[0]).addLine(words[1]);
  }

  Note(String url) throws Exception {
    String[] parts = url.split("/", 4);
    for (String host : parts[2].split(","))
      urls.add(URI.create(parts[0] + "//" + host + "/" + parts[3]));
    isSecured = url.startsWith("https:");
    var tls = trusting(isSecured ? System.getenv("PARLEY_CA_FILE") : null);
    http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).sslContext(tls).build();
  }

  void addLine(String line) throws Exception {
    var read = ask("GET", Map.of(), "");
    String note = (read.statusCode() == 404 ? "" : read.body()) + line + "\n";

    // The write replaces exactly what was read. What others write meanwhile stays beside it.
    String context = read.headers().firstValue("Parley-Context").orElseThrow();
    ask("PUT", Map.of("Parley-Context", context, "Parley-Op-Id", UUID.randomUUID()), note);
    System.out.print(note);
  }

  void count(int times) throws Exception {
    for (int i = 0; i < times; i++) {
      long now = System.currentTimeMillis();
      var once = Map.of("Parley-Op-Id", UUID.randomUUID(), "Parley-First-Sent", now);
      ask("POST", once, "{\"commands\":[[\"INCR\"]]}");
    }
    System.out.println(ask("GET", Map.of(), "").body());
  }

  // Sends the same request to one node after the other, so a write needs an op-id.
  // With Parley-Retry-Age, whatever replaces one attempt replaces them all.
  HttpResponse<String> ask(String method, Map<String, ?> headers, String body) throws Exception {
    var request = HttpRequest.newBuilder();
    request.method(method, HttpRequest.BodyPublishers.ofString(body));
    headers.forEach((name, value) -> request.header(name, value.toString()));
    if (isSecured) request.header("Authorization", "Bearer " + System.getenv("PARLEY_PASSWORD"));
    boolean reads = method.equals("GET");
    String outcome = reads ? "not read" : "not written";
    for (long start = System.nanoTime(); ; Thread.sleep(200)) {
      request.uri(urls.get(0));
      long age = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
      if (outcome.equals("outcome unknown")) request.setHeader("Parley-Retry-Age", "" + age);
      var sent = http.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString());
      int status = 0;
      String why;
      try {
        var answer = sent.get(5, TimeUnit.SECONDS); // a frozen node keeps its connections open
        status = answer.statusCode();
        if (status == 200 || (reads && status == 404)) return answer;
        why = answer.body();
      } catch (ExecutionException | TimeoutException error) {
        sent.cancel(true);
        why = error.toString();
      }
      boolean isOpen = status == 0 || (status >= 500 && status != 503);
      if (isOpen && !reads) outcome = "outcome unknown"; // no later refusal takes that back
      boolean mayPass = isOpen || status == 503 || status == 408;
      if (!mayPass || System.nanoTime() - start > TimeUnit.SECONDS.toNanos(30))
        throw new IllegalStateException(outcome + ": " + why);
      Collections.rotate(urls, -1);
    }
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
