#include "tools/bench/load/etcd_messages.h"

#include "tests/catch.h"

namespace parley::bench {

using namespace std::string_literals;

TEST_CASE("etcd messages: a range is linearizable unless it asks for less", "[bench]") {
  CHECK(etcd_range("k", false) == "\0\0\0\0\x03\x0a\x01k"s);
  CHECK(etcd_range("k", true) == "\0\0\0\0\x05\x0a\x01k\x38\x01"s);
}

TEST_CASE("etcd messages: a put has its lengths (more than one byte of them)", "[bench]") {
  const Bytes value(300, 'v');
  CHECK(etcd_put("k", value) == "\0\0\0\x01\x32\x0a\x01k\x12\xac\x02"s + value);
}

TEST_CASE("etcd messages: only a whole answer has a value", "[bench]") {
  const Bytes answer = "\0\0\0\0\x0e\x0a\x02\x18\x07\x12\x08\x0a\x01k\x10\x07\x2a\x01v"s;
  CHECK(etcd_value(answer).value_or("") == "v");
  for (std::size_t size = 0; size < answer.size(); ++size) {
    CHECK_FALSE(etcd_value(ByteView(answer).substr(0, size)).has_value());
  }
}

TEST_CASE("etcd messages: a transaction tells the key's revision, also if it fails", "[bench]") {
  const Bytes header = "\0\0\0\0\0\x0a\x03\x18\xac\x02"s;
  const Bytes won = header + "\x10\x01", lost = header + "\x1a\x06\x0a\x04\x12\x02\x18\x07";
  CHECK(etcd_txn_result(won).succeeded);
  CHECK(Bytes(etcd_txn_result(won).revision) == "\xac\x02");
  CHECK_FALSE(etcd_txn_result(lost).succeeded);
  CHECK(Bytes(etcd_txn_result(lost).revision) == "\x07");
}

}  // namespace parley::bench
