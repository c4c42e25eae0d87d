#include "api/client/session_tokens.h"

#include <fstream>
#include <sstream>

#include "tests/catch.h"
#include "tests/paths.h"

namespace parley::client {
namespace {

using Contexts = std::vector<Bytes>;
using Mark = SessionTokens::Mark;

Bytes sealed_context(char name, char stamp = 0) {
  return '\1' + Bytes(16, name) + (stamp == 0 ? '\1' : '\2') + stamp + Bytes(11, '\0');
}

struct GoldenSession {
  SessionTokens made;
  std::string token;
  std::vector<std::string> malformed;

  GoldenSession() {
    std::ifstream file(source_dir() + "/tests/golden/session_token.txt");
    for (std::string line; std::getline(file, line);) {
      std::string kind, first, second, third;
      std::istringstream(line) >> kind >> first >> second >> third;
      if (kind == "holds") made.replace(SessionTokens::id_of(first, second), {}, *from_hex(third));
      if (kind == "token") token = first;
      if (kind == "malformed") malformed.push_back(second);
    }
  }
};

TEST_CASE("session tokens: the golden token is made and read") {
  const GoldenSession golden;
  REQUIRE(!golden.token.empty());
  CHECK(golden.made.token() == golden.token);
  const auto read = SessionTokens::parse(" \"" + golden.token + "\"\r\n");
  REQUIRE(read);
  CHECK(read->token() == golden.token);
  CHECK(read->of(SessionTokens::id_of("", "cart:7")).size() == 2);
  CHECK(latest_stamped(read->of(SessionTokens::id_of("shop", "cart:7"))).empty());
  CHECK(!latest_stamped(read->of(SessionTokens::id_of("profiles", "Zoë"))).empty());
}

TEST_CASE("session tokens: malformed, cut, damaged and oversized text is refused") {
  const GoldenSession golden;
  REQUIRE(!golden.malformed.empty());
  for (const std::string& text : golden.malformed) CHECK(!SessionTokens::parse(text));
  for (std::size_t i = 1; i < golden.token.size(); ++i) {
    std::string damaged = golden.token;
    damaged[i] = damaged[i] == 'A' ? 'B' : 'A';
    CHECK(!SessionTokens::parse(damaged));
    CHECK(!SessionTokens::parse(golden.token.substr(0, i)));
  }
  CHECK(!SessionTokens::parse(std::string(1'000'000, 'A')));
  CHECK(SessionTokens::parse("\"\""));
}

TEST_CASE("session tokens: an answer replaces what was sent, unless it is partial or empty") {
  const Bytes sent = sealed_context('s'), meanwhile = sealed_context('m');
  const Bytes answer = sealed_context('a');
  const auto after = [&](const Bytes& context, Mark mark) {
    SessionTokens session;
    session.replace("id", {}, sent);
    session.replace("id", {}, meanwhile);
    session.note_read("id", Contexts{sent}, context, mark);
    return session.of("id");
  };
  CHECK(after(answer, Mark::None) == Contexts{meanwhile, answer});
  CHECK(after(answer, Mark::Degraded) == Contexts{meanwhile, answer});
  CHECK(after(answer, Mark::Partial) == Contexts{sent, meanwhile, answer});
  CHECK(after("", Mark::None) == Contexts{sent, meanwhile});
  CHECK(after("", Mark::Degraded) == Contexts{meanwhile});
  CHECK(after("", Mark::Partial) == Contexts{sent, meanwhile});
  const Bytes envelope = Bytes{5, 30, 0, 0, 0} + answer + "for a delete";
  CHECK(after(envelope, Mark::None) == Contexts{meanwhile, answer});
}

TEST_CASE("session tokens: the greatest stamp stays, in whatever order the answers come") {
  SessionTokens session;
  for (const char stamp : {'\1', '\3', '\2'}) session.replace("id", {}, sealed_context('a', stamp));
  CHECK(session.of("id") == Contexts{sealed_context('a', 3), sealed_context('a', 2)});
  CHECK(latest_stamped(session.of("id")) == sealed_context('a', 3));
}

TEST_CASE("session tokens: the least recently used keys are forgotten") {
  const auto id = [](std::size_t n) { return SessionTokens::id_of("k", std::to_string(n)); };
  SessionTokens session;
  for (std::size_t n = 0; n <= SessionTokens::kMaxKeys; ++n)
    session.replace(id(n), {}, sealed_context('a'));
  CHECK(session.of(id(0)).empty());
  session.note_read(id(1), {}, "", Mark::None);
  session.replace(id(2), {}, sealed_context('a') + Bytes(70'000, 'x'));
  CHECK(session.token().size() <= 2048);
  const SessionTokens read = SessionTokens::parse(session.token()).value();
  CHECK(!read.of(id(1)).empty());
  CHECK(read.of(id(2)).empty());
  CHECK(read.of(id(3)).empty());
  CHECK(!read.of(id(SessionTokens::kMaxKeys)).empty());
}

}  // namespace
}  // namespace parley::client
