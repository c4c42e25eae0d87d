// The readers of what strangers send, with inputs that are almost right. PARLEY_FUZZ_RUNS says how
// many inputs each of them gets; in a release build a million takes a few seconds.
#include <array>
#include <cstdlib>
#include <functional>
#include <string>
#include <vector>

#include "api/http/batch.h"
#include "api/http/kv_request.h"
#include "api/http/scan_request.h"
#include "api/redis/resp.h"
#include "base/random.h"
#include "tests/catch.h"

namespace parley::api {
namespace {

std::uint64_t runs() {
  const char* many = std::getenv("PARLEY_FUZZ_RUNS");
  return many == nullptr ? 20'000 : std::strtoull(many, nullptr, 10);
}

// Sound inputs with one to four changes.
class Almost {
 public:
  // `letters`: those that mean something to the reader.
  Almost(std::vector<std::string> sound, std::string letters)
      : sound_(std::move(sound)), letters_(std::move(letters)) {}

  const std::string& next() {
    now_ = sound_[pick(sound_.size())];
    for (std::size_t left = 1 + pick(4); left > 0 && !now_.empty(); --left) change();
    return now_;
  }
  std::size_t pick(std::size_t below) { return static_cast<std::size_t>(chance_.below(below)); }

 private:
  void change() {
    const std::size_t at = pick(now_.size());
    switch (pick(8)) {
      case 0: now_.erase(at, 1 + pick(8)); break;
      case 1: now_.insert(at, now_, pick(now_.size()), 1 + pick(16)); break;
      case 2: now_[at] = static_cast<char>(pick(256)); break;
      default: now_[at] = letters_[pick(letters_.size())];
    }
  }

  const std::vector<std::string> sound_;
  const std::string letters_;
  Random chance_{11};
  std::string now_;
};

// Of all commands in the bytes, which come in pieces of that size, and of how they end.
std::size_t digest_of_commands(ByteView bytes, std::size_t piece) {
  constexpr std::size_t kMix = 0x9e3779b97f4a7c15;
  const std::hash<std::string_view> hash;
  RespReader reader;
  std::size_t digest = 0;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    reader.add(bytes.substr(at, piece));
    for (;;) {
      const auto next = reader.next();
      if (!next) return (digest ^ hash(next.error().message)) * kMix;
      if (!*next) break;
      for (const Bytes& word : (*next)->words) digest = (digest ^ hash(word)) * kMix;
      digest += (*next)->words.size();
    }
  }
  return digest;
}

TEST_CASE("fuzz: a stream for Redis means the same in pieces of any size", "[api][redis][fuzz]") {
  Almost inputs({"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2\r\nv1\r\nPING\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n",
                 "set  'a b'\t\"c\\\"d\"\r\n*0\r\n\r\n*-1\r\nget k\n", "*1\r\n$4\r\nQUIT\r\n"},
                "*$\r\n0123456789-\"'\\ x");
  for (std::uint64_t left = runs(); left > 0; --left) {
    const std::string& bytes = inputs.next();
    const std::size_t piece = 1 + inputs.pick(20);
    if (digest_of_commands(bytes, bytes.size() + 1) != digest_of_commands(bytes, piece)) {
      FAIL("in pieces of " << piece << ": " << to_hex(bytes));
    }
  }
}

TEST_CASE("fuzz: what is read of an HTTP request can be carried out", "[api][http_api][fuzz]") {
  Almost targets({"/v1/default/users%2F42?level=quorum&timeout=500ms&format=json",
                  "/v1/default/k?blind&durability=memory", "/v1/default/a+b?inspect",
                  "/v1/default?prefix=a+b&match=%2a&limit=5&from=7&values&format=jsonl"},
                 "/%?&=+0123456789abcdefksm");
  constexpr std::array<KvVerb, 3> kVerbs = {KvVerb::Get, KvVerb::Put, KvVerb::Delete};
  const KvHeaders headers{"*/*", "none", {}};
  for (std::uint64_t left = runs(); left > 0; --left) {
    const std::string& target = targets.next();
    const auto request = read_kv_request(kVerbs[targets.pick(3)], target, headers);
    const bool keyless = request && (request->key.empty() || request->keyspace.empty());
    const auto list = batch_keyspace(target) ? read_list_request(target) : Error{};
    if (keyless || (list && list->scan.rows_most == 0)) FAIL(to_hex(target));
  }
}

TEST_CASE("fuzz: what is read of a batch can be carried out", "[api][http_api][fuzz]") {
  Almost bodies(
      {R"({"requests":[{"method":"PUT","key":"a","value":"1","level":"one"},{"key":"b"}]})",
       R"({"requests":[{"key_base64":"Yg==","value_base64":"/w==","context":"none"}]})",
       R"({"key":"a","values":[{"value":"1"},{"value_base64":"/w=="}]})",
       "{\"key\":\"a\",\"value\":\"1\"}\n\n{\"key\":\"\\u00e4\",\"value\":\"\"}\r\n"},
      "{}[]\",:\\/u0123456789e+-.\n ab");
  for (std::uint64_t left = runs(); left > 0; --left) {
    const std::string& body = bodies.next();
    const bool lines = body.find("requests") == body.npos;
    const auto batch = read_batch(lines ? "/v1/default?format=jsonl" : "/v1/default", body);
    if (!batch) continue;
    for (const BatchItem& item : batch->items) {
      if (item.request && item.request->key.empty()) FAIL(to_hex(body));
    }
  }
}

TEST_CASE("fuzz: what is read of CSV can be written", "[api][http_api][fuzz]") {
  Almost bodies({"key,value\na,1\r\n\"b,\"\"\n\",2\n", "Title\n\nvalue; key\n1; a\n",
                 "key,value,key_base64,value_base64\n,,/w==,AA==\n"},
                ",;\t|\"\r\n =/%\\'-");
  for (std::uint64_t left = runs(); left > 0; --left) {
    const std::string& body = bodies.next();
    const bool numbered = bodies.pick(4) == 0;
    const auto batch = read_batch(
        numbered ? "/v1/default?format=csv&columns=2,1" : "/v1/default?format=csv", body);
    if (!batch) continue;
    for (const BatchItem& item : batch->items) {
      if (item.request && (item.request->key.empty() || item.line == 0)) FAIL(to_hex(body));
    }
  }
}

}  // namespace
}  // namespace parley::api
