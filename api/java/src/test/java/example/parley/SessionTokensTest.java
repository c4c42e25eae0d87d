package example.parley;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** The token of a session, by the sample that all libraries share. */
class SessionTokensTest {
  private static List<String[]> sample(String kind) throws IOException {
    return Files.readAllLines(Path.of(System.getProperty("parley.golden"), "session_token.txt"))
        .stream()
        .map(line -> line.split(" "))
        .filter(words -> words[0].equals(kind))
        .toList();
  }

  private static String context(String hex) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(HexFormat.of().parseHex(hex));
  }

  @Test
  @EnabledIfSystemProperty(named = "parley.golden", matches = ".+")
  @DisplayName("a token: the sample is made and read")
  void sampleToken() throws IOException {
    SessionTokens tokens = new SessionTokens();
    for (String[] words : sample("holds")) {
      long id = SessionTokens.idOf(words[1], words[2].getBytes(UTF_8));
      tokens.replace(id, List.of(), context(words[3]));
    }
    String expected = sample("token").getFirst()[1];
    assertEquals(expected, tokens.token(2048));
    assertEquals(expected, new Session(" \"" + expected + "\"\n").token());
  }

  @Test
  @EnabledIfSystemProperty(named = "parley.golden", matches = ".+")
  @DisplayName("a token: a malformed or cut one gives an empty session that says so")
  void malformedTokens() throws IOException {
    List<String> bad = new ArrayList<>(List.of("é", "A".repeat(20_000)));
    sample("malformed").forEach(words -> bad.add(words[2]));
    String good = sample("token").getFirst()[1];
    IntStream.range(1, good.length()).forEach(end -> bad.add(good.substring(0, end)));
    for (String text : bad) {
      Session session = new Session(text);
      assertTrue(session.hasBadToken() && session.token().isEmpty(), text);
    }
    assertFalse(new Session(null).hasBadToken());
  }

  @Test
  @DisplayName("a session: it and its token keep the most recently used keys")
  void bounds() {
    SessionTokens tokens = new SessionTokens();
    List<String> held = List.of(context("01".repeat(22)));
    IntStream.rangeClosed(0, 1024).forEach(id -> tokens.replace(id, List.of(), held.getFirst()));
    assertEquals(List.of(List.of(), held), List.of(tokens.of(0), tokens.of(1)));
    String token = tokens.token(256);
    assertTrue(token.length() <= 256);
    SessionTokens parsed = SessionTokens.parse(token);
    assertEquals(List.of(List.of(), held), List.of(parsed.of(1), parsed.of(1024)));
  }
}
