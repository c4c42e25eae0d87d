package example.parley;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.reflect.TypeToken;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.Calendar;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The settings of a client, and the forms of keys and values. */
class SettingsTest {
  private static final String PASSWORD = "plk_" + "0".repeat(48);

  private record Cart(String owner, List<Long> items) {}

  @Test
  @DisplayName("an endpoint: it may lack its port, and be an IPv6 address")
  void endpoints() {
    assertEquals(
        List.of("db_1:7404", "10.0.0.1:80", "[::1]:7404", "[::1]:80"),
        Stream.of("db_1", "10.0.0.1:80", "::1", "[::1]:80")
            .map(one -> Node.Address.parse(one).toString())
            .toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " , ", "db:", "db:0", "db:65536", "http://db", "db/v1", "[::1"})
  @DisplayName("an endpoint: a malformed one is refused")
  void badEndpoints(String text) {
    assertThrows(InvalidArgumentException.class, Parley.builder().endpoints(text)::build);
  }

  @Test
  @DisplayName("the environment: it counts only without endpoints, and its ports do not")
  void environment() {
    var env = Map.of("PARLEY_ENDPOINTS", "127.0.0.9:7400", "PARLEY_DC", "west");
    try (var found = Parley.builder().build(env);
        var named = Parley.builder().endpoints("127.0.0.8:80").build(env)) {
      assertEquals("127.0.0.9:7404", found.scope.engine().cluster.pick(Set.of(), false).name);
      assertEquals("west", found.scope.engine().cluster.dc);
      assertEquals("127.0.0.8:80", named.scope.engine().cluster.pick(Set.of(), false).name);
      assertNull(named.scope.engine().cluster.dc);
    }
  }

  @Test
  @DisplayName("a login: what is wrong with it is told at once, without the password")
  void badLogins(@TempDir Path folder) throws IOException {
    Path empty = Files.createFile(folder.resolve("empty"));
    List<Executable> builds =
        List.of(
            Parley.builder().endpoints("db").password(PASSWORD + "0")::build,
            Parley.builder().endpoints("db").serverName("db")::build,
            Parley.builder().endpoints("db").password(PASSWORD).caFile(empty)::build,
            Parley.builder().endpoints("db").password(PASSWORD).caFile(folder.resolve("no"))::build,
            Parley.builder().endpoints("db").password(PASSWORD).passwordSupplier(() -> "")::build,
            Parley.builder().endpoints("db").sslContextSupplier(() -> null)::build,
            () -> Parley.builder().build(Map.of("PARLEY_CA_FILE", "ca.pem")),
            () -> Parley.builder().build(Map.of("PARLEY_CA_FILE", "ca.pem", "PARLEY_PASSWORD", "")),
            () -> Parley.builder().build(Map.of("PARLEY_PASSWORD_FILE", empty.toString())));
    for (Executable build : builds) {
      assertFalse(
          assertThrows(InvalidArgumentException.class, build).getMessage().contains(PASSWORD));
    }
  }

  @Test
  @DisplayName("codecs: JSON keeps records and 64 bits, and text refuses what it would change")
  void codecs() {
    Codec<Cart> json = Codec.json(Cart.class);
    Cart cart = new Cart("<Zoë>", List.of(Long.MAX_VALUE));
    assertEquals(
        "{\"owner\":\"<Zoë>\",\"items\":[9223372036854775807]}",
        new String(json.encode(cart), UTF_8));
    assertEquals(cart, json.decode(json.encode(cart)));
    assertThrows(IllegalArgumentException.class, () -> Codec.text().decode(new byte[] {-1}));
    assertThrows(IllegalArgumentException.class, () -> Codec.text().encode("" + (char) 0xd800));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"id\":1790123456789012345,\"count\":3,\"note\":null}",
        "{\"a\":[0.12345678901234567890123456789012345678,1.0,-0,1E+400,{\"b\":null}]}"
      })
  @DisplayName("codecs: JSON writes back what it has read, digit for digit")
  void untouchedJson(String text) {
    var map = Codec.json(new TypeToken<Map<String, Object>>() {});
    var any = Codec.json(Object.class);
    var tree = Codec.json(JsonObject.class);
    byte[] bytes = text.getBytes(UTF_8);
    assertEquals(text, new String(map.encode(map.decode(bytes)), UTF_8));
    assertEquals(text, new String(any.encode(any.decode(bytes)), UTF_8));
    assertEquals(text, new String(tree.encode(tree.decode(bytes)), UTF_8));
  }

  @Test
  @DisplayName("codecs: JSON refuses what is not JSON")
  void notJson() {
    var any = Codec.json(Object.class);
    assertThrows(JsonParseException.class, () -> any.decode("{a:b}".getBytes(UTF_8)));
    assertThrows(IllegalArgumentException.class, () -> any.encode(List.of(Double.NaN)));
  }

  private record Times(Date date, Instant instant, OffsetDateTime local, Calendar calendar) {}

  @Test
  @DisplayName("codecs: JSON has times as ISO 8601, and still reads Gson's own forms")
  void times() {
    String text =
        """
        {"date":"2026-03-01T12:00:00.123Z","instant":"2026-03-01T12:00:00.123456789Z",\
        "local":"2026-03-01T21:00:00+09:00","calendar":"2026-03-01T21:00:00.5+09:00"}\
        """;
    Codec<Times> json = Codec.json(Times.class);
    Times times = json.decode(text.getBytes(UTF_8));
    assertEquals(text, new String(json.encode(times), UTF_8));
    Times old = new Times(new Date(86_400_000), times.instant(), times.local(), null);
    assertEquals(old, json.decode(new Gson().toJson(old).getBytes(UTF_8)));
  }

  @Test
  @DisplayName("sortable: numbers and times become the text that the other libraries make")
  void sortable() {
    assertEquals(
        List.of("-09223372036854775808", "-18446744073709551615", "00000000000000000009"),
        Stream.of(Long.MIN_VALUE, -1L, 9L).map(Parley::sortable).toList());
    assertEquals("1970-01-01T00:00:01.000Z", Parley.sortable(Instant.ofEpochSecond(1, 999)));
  }
}
