package host;

import com.google.gson.reflect.TypeToken;
import example.parley.Codec;
import example.parley.Keyspace;
import example.parley.Outcome;
import example.parley.Parley;
import example.parley.ParleyException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** A service on Spring Boot that counts visits and keeps carts. It takes an address and a port. */
@SpringBootApplication(proxyBeanMethods = false)
class Shop {
  static void main(String[] words) {
    SpringApplication.run(
        Shop.class,
        "--server.address=" + words[0],
        "--server.port=" + words[1],
        "--spring.main.banner-mode=off",
        "--logging.level.root=warn");
  }

  /** Spring closes the client when it stops, after the last request has ended. */
  @Bean
  Parley parley() {
    return Parley.builder().timeout(Duration.ofSeconds(10)).build();
  }

  @RestController
  static class Routes {
    private final Parley db;
    private final Keyspace<String, List<String>> carts;

    Routes(Parley db) {
      this.db = db;
      carts = db.as(Codec.json(new TypeToken<List<String>>() {}));
    }

    @PostMapping("/visits/{key}")
    long visit(@PathVariable String key) {
      return db.increment(key, 1);
    }

    @PostMapping("/carts/{key}/{item}")
    void add(@PathVariable String key, @PathVariable String item) {
      carts.update(key, siblings -> union(siblings, item));
    }

    @GetMapping("/carts/{key}")
    List<String> cart(@PathVariable String key) {
      return union(carts.get(key).values());
    }

    @ExceptionHandler
    ResponseEntity<String> failed(ParleyException error) {
      return ResponseEntity.status(error.outcome() == Outcome.UNKNOWN ? 504 : 503)
          .body(error.getMessage());
    }

    private static List<String> union(List<List<String>> siblings, String... more) {
      return Stream.concat(siblings.stream().flatMap(List::stream), Stream.of(more))
          .distinct()
          .sorted()
          .toList();
    }
  }
}
