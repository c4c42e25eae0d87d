// RESP as it comes over a wire: in pieces, damaged, and without end.
#include "api/redis/resp.h"

#include "tests/catch.h"

namespace parley::api {
namespace {

using Words = std::vector<Bytes>;

// All commands of the bytes, which come in pieces of that size; the last one is an error's text.
std::vector<Words> read_all(const Bytes& bytes, std::size_t piece) {
  RespReader reader;
  std::vector<Words> out;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    reader.add(ByteView(bytes).substr(at, piece));
    for (;;) {
      auto next = reader.next();
      if (!next) {
        out.push_back({next.error().message});
        return out;
      }
      if (!*next) break;
      out.push_back((*next)->words);
    }
  }
  return out;
}

Bytes command(const Words& words) {
  Bytes out = "*" + std::to_string(words.size()) + "\r\n";
  for (const Bytes& word : words) {
    out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return out;
}

TEST_CASE("resp: commands are the same in pieces of any size", "[api][redis]") {
  const std::vector<Words> sent = {{"SET", "k", Bytes("a\r\n\0b", 5)}, {""}, {"GET", "k"}};
  Bytes bytes;
  for (const Words& words : sent) bytes += command(words);
  bytes += "*0\r\n\r\n*-1\r\nPING\r\nset  'a b'\t\"c\\\"d\"\n";
  std::vector<Words> expected = sent;
  expected.push_back({"PING"});
  expected.push_back({"set", "a b", "c\"d"});
  for (std::size_t piece = 1; piece <= bytes.size(); ++piece) {
    INFO(piece);
    CHECK(read_all(bytes, piece) == expected);
  }
}

TEST_CASE("resp: typed words have the escapes of Redis", "[api][redis]") {
  CHECK(read_all(R"(set "a\nb\x41\"\\\r\t\b\a\q\x4" 'it\'s\n' a\n"b c")"
                 "\n",
                 3) == std::vector<Words>{{"set", "a\nbA\"\\\r\t\b\aqx4", "it's\\n", "a\\nb c"}});
  // As in Redis a word ends with its quotes.
  CHECK(read_all("get \"a\"b\n", 3).front().front().starts_with("Protocol error"));
}

TEST_CASE("resp: a command of too many words is skipped, but for its name and key",
          "[api][redis]") {
  Words words(16'385, "word");
  RespReader reader;
  reader.add(command(words) + command({"PING"}));
  const auto refused = reader.next();
  REQUIRE((refused && *refused && (*refused)->refusal));
  CHECK((*refused)->words == Words{"word", "word"});
  CHECK((*refused)->refusal->message.find("16384 arguments") != Bytes::npos);
  CHECK((**reader.next()).words == Words{"PING"});
  words.pop_back();
  CHECK(read_all(command(words), 1000) == std::vector<Words>{words});
}

TEST_CASE("resp: of a refused command nothing more is kept, and the next one is read",
          "[api][redis]") {
  const Bytes value(3'000'000, 'x');
  const Bytes all = command({"SET", "k", value}) + command({"PING"});
  for (const std::size_t cut : {100'000u, 2'999'999u, 3'000'030u, 3'000'031u}) {
    INFO(cut);
    RespReader reader;
    reader.add(ByteView(all).substr(0, cut));
    const auto early = reader.next();
    REQUIRE((early && !*early));
    CHECK(reader.kept_bytes() > cut - 40);
    reader.refuse({ErrorCode::Overloaded, "no room"});
    CHECK(reader.kept_bytes() < 100);
    reader.add(ByteView(all).substr(cut));
    const auto refused = reader.next();
    REQUIRE((refused && *refused && (*refused)->refusal));
    CHECK((*refused)->words == Words{"SET", "k"});
    CHECK((**reader.next()).words == Words{"PING"});
    CHECK(reader.kept_bytes() == 0);
  }
}

TEST_CASE("resp: what is no command ends the reading", "[api][redis]") {
  for (const char* bytes :
       {"*x\r\n", "*2147483648\r\n", "*1\r\nGET\r\n", "*1\r\n$-1\r\n", "*1\r\n$x\r\n",
        "*1\r\n$999999999999\r\n", "*1\r\n$1\r\nabc\r\n", "get 'a\r\n"}) {
    INFO(bytes);
    const auto all = read_all(bytes, 1);
    REQUIRE(all.size() == 1);
    CHECK(all.front().front().find("Protocol error") == 0);
  }
  CHECK(read_all(Bytes(70'000, 'x'), 1000).size() == 1);
}

TEST_CASE("resp: a command that is too long is skipped, and the next one is read", "[api][redis]") {
  RespReader reader;
  const Bytes half(9_MiB, 'x');
  reader.add(command({"SET", half, half}) + command({"PING"}));
  const auto large = reader.next();
  REQUIRE((large && *large));
  CHECK((*large)->refusal);
  CHECK((*large)->words == Words{"SET", Bytes(4096, 'x')});
  const auto next = reader.next();
  REQUIRE((next && *next));
  CHECK((*next)->words == Words{"PING"});
  CHECK_FALSE((*next)->refusal);
}

TEST_CASE("resp: answers of both versions", "[api][redis]") {
  const auto all = [](int version) {
    return RespAnswer(version)
        .text("OK")
        .error("ERR a\r\nb")
        .number(-1)
        .bytes("x\n")
        .nothing()
        .array(0)
        .map(1)
        .take();
  };
  CHECK(all(2) == "+OK\r\n-ERR a  b\r\n:-1\r\n$2\r\nx\n\r\n$-1\r\n*0\r\n*2\r\n");
  CHECK(all(3) == "+OK\r\n-ERR a  b\r\n:-1\r\n$2\r\nx\n\r\n_\r\n*0\r\n%1\r\n");
}

}  // namespace
}  // namespace parley::api
