import example.parley.Codec;
import example.parley.Keyspace;
import example.parley.Outcome;
import example.parley.Parley;
import example.parley.ParleyException;

/**
 * Adds a line to a note with the arguments {@code URL LINE}, or counts up N times with {@code
 * --count N URL}. The URL names one node or several, as in http://10.0.0.1,10.0.0.2/v1/default/KEY,
 * and with https the program logs in with PARLEY_PASSWORD and PARLEY_CA_FILE. See docs/use/java.md
 * for the library.
 */
void main(String[] words) {
  boolean counts = words[0].equals("--count");
  String[] url = words[counts ? 2 : 0].split("/", 6);
  var settings =
      Parley.builder().endpoints(url[2]).keyspace(url[4]).timeout(Duration.ofSeconds(10));
  if (url[0].equals("https:")) {
    String caFile = System.getenv("PARLEY_CA_FILE");
    settings.password(System.getenv().getOrDefault("PARLEY_PASSWORD", ""));
    settings.caFile(caFile == null ? null : Path.of(caFile));
  }
  try (Parley db = settings.build()) {
    if (counts) {
      count(db, url[5], Integer.parseInt(words[1]));
    } else {
      addLine(db.as(Codec.text()), url[5], words[1]);
    }
  } catch (ParleyException error) {
    String outcome = error.outcome() == Outcome.UNKNOWN ? "outcome unknown" : "not written";
    System.err.println(outcome + ": " + error.getMessage());
    System.exit(1);
  }
}

/** What others write meanwhile stays as a sibling, whose further lines the next run takes in. */
void addLine(Keyspace<String, String> notes, String key, String line) {
  List<String> lines = new ArrayList<>();
  notes.update(
      key,
      siblings -> {
        for (String sibling : siblings) {
          lines.addAll(sibling.lines().filter(one -> !lines.contains(one)).toList());
        }
        lines.add(line);
        return String.join("\n", lines) + "\n";
      });
  lines.forEach(IO::println);
}

/** Each increment counts once, even if the library has to repeat it through another node. */
void count(Parley db, String key, int times) {
  long total = 0;
  for (int i = 0; i < times; i++) {
    total = db.increment(key, 1);
  }
  IO.println(total);
}
