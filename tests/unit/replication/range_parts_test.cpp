// The pure parts of ranges: refusals, listings, their messages, and contexts.
#include "base/final_error.h"
#include "replication/scan/page_builder.h"
#include "replication/scan/rows_codec.h"
#include "replication/version/context_token.h"
#include "tests/catch.h"

namespace parley::replication {
namespace {

ScanRequest listing_of(const Bytes& prefix, std::optional<KeyRange> range,
                       std::optional<Bytes> after = "") {
  ScanRequest request;
  request.filter.prefix = prefix;
  request.range = std::move(range);
  request.after = std::move(after);
  return request;
}

PartQuestion rows_question(std::optional<KeyRange> range) {
  PartQuestion out;
  out.partitioner = {'/'};
  out.first = out.last = out.partitioner.token_of("a");
  out.range = std::move(range);
  return out;
}

storage::ListedRecord row_of_a(const Bytes& key,
                               storage::Condition condition = storage::Condition::Sound) {
  return {{storage::kDefaultKeyspace, hash64("a"), key}, {condition, {}, 0}};
}

TEST_CASE("scan bounds: what cannot be meant is refused for good, with its cause", "[range]") {
  const auto refuses = [](const ScanRequest& request, const char* words,
                          Partitioner partitioner = {'/'}) {
    const auto bounds = scan_bounds(request, partitioner, 4_KiB);
    return !bounds && is_final(bounds.error().code) &&
           bounds.error().message.find(words) != std::string::npos;
  };
  CHECK(refuses(listing_of("ann/", KeyRange{}), "--separator", {}));
  CHECK(refuses(listing_of("bob", KeyRange{}), "as in 'bob/'"));
  CHECK(refuses(listing_of("ann/2", KeyRange{"2031-01"}), "try 'ann/2031-01'"));
  CHECK(refuses(listing_of("ann/", KeyRange{"", "bob/1"}), "'to' is a whole key"));
  CHECK(refuses(listing_of("ann/", KeyRange{"ann/2", "ann/1", true}), "also in reverse"));
  CHECK(refuses(listing_of("ann/", KeyRange{}, "bob/1"), "the cursor is not"));
  CHECK(refuses(listing_of("ann/", KeyRange{"ann/" + Bytes(64_KiB, 'x')}), "longer than"));
  CHECK(refuses(listing_of("", std::nullopt, "ann/1"), "another keyspace", {}));
  CHECK_FALSE(refuses(listing_of("", std::nullopt, std::nullopt), "", {}));
  CHECK_FALSE(refuses(listing_of("ann/2", KeyRange{"ann/1", "ann/1"}, std::nullopt), ""));
}

TEST_CASE("range part: it can end among erased records, but not at a key that has rotted",
          "[range]") {
  PartBuilder builder(rows_question(std::nullopt));
  CHECK(builder.take_slice({row_of_a("a/1"), row_of_a("a/5", storage::Condition::Missing),
                            row_of_a("b/2", storage::Condition::Damaged)}));
  builder.hurry();
  CHECK_FALSE(builder.take(row_of_a("a/9")));
  const auto part = builder.finish();
  CHECK(part->rows.size() == 1);
  CHECK(part->through_key == "a/5");
}

TEST_CASE("range part: it jumps over the keys just below its lower bound", "[range]") {
  PartBuilder builder(rows_question(KeyRange{"a/2"}));
  CHECK(builder.take_slice({row_of_a("a/1\xff\xffx")}));
  CHECK(builder.rest().after.key > "a/1\xff\xff\xffz");
  CHECK(builder.rest().after.key < "a/2");
  CHECK(builder.finish()->rows.empty());
}

TEST_CASE("scan merge: a key that has rotted hides no other", "[scan]") {
  std::vector<Bytes> keys = {"a", "b", "c"};
  std::ranges::sort(keys, {}, [](const Bytes& key) { return hash64(key); });
  const Token token = hash64(keys[1]);
  const CopyPart part{{{keys[2], 0}, {keys[1], 1, RowState::Live}, {keys[0], 0}}, token};
  const MergedPart merged = merge_parts({part}, false, {.first = token});
  REQUIRE(merged.keys.size() == 1);
  CHECK(merged.keys[0].key == keys[1]);
}

TEST_CASE("page builder: reads double over deletes that a replica has missed (limit 1)",
          "[range]") {
  ScanRequest request = listing_of("a/", KeyRange{});
  request.rows_most = 1;
  PageBuilder page(request, *scan_bounds(request, {'/'}, 4_KiB), {}, nullptr);
  CopyPart part{{}, hash64("a")};
  for (int i = 100; i < 200; ++i)
    part.rows.push_back({.key = "a/" + std::to_string(i), .token = part.through});
  const ReplicaPlan plan;
  page.begin_round({part}, plan);
  std::vector<std::size_t> waves;
  do {
    std::vector<std::size_t> reads;
    while (const auto index = page.next_read(false)) reads.push_back(*index);
    waves.push_back(reads.size());
    for (const std::size_t index : reads) {
      ReadReply reply;
      reply.outcome = Outcome::Ok;
      reply.found = index >= 70;
      page.on_read(index, reply);
    }
  } while (waves.back() > 0);
  CHECK(waves == std::vector<std::size_t>{1, 2, 4, 8, 16, 32, 32, 0});
  CHECK_FALSE(page.end_round());
  const ScanReply reply = page.finish();
  CHECK(reply.count == 1);
  CHECK(reply.skipped == 70);
  CHECK(reply.after == "a/170");
}

TEST_CASE("rows codec: the bytes are frozen, and cut ones are refused", "[range][golden]") {
  const PartQuestion asked{
      {{1}}, {NodeId{{2}}},           3, 3, {"p", "*"}, CopyDetail::Whole, true, 4, 5ms, {'/'},
      "c",   KeyRange{"a", "z", true}};
  const CopyPart part{{{"a", 1, RowState::Live, "s", {2}, 3}, {"b", 4}}, 5, "c"};
  const Bytes request = encode_rows_request(asked), reply = encode_rows_reply(part);
  CHECK(to_hex(request) ==
        "010000000000000000000000000000000102000000000000000000000000000000"
        "0300000000000000030000000000000001000000630100000070010000002a"
        "0204000000050000002f070100000061010000007a");
  CHECK(to_hex(reply) ==
        "0500000000000000010000006302000000"
        "0300000000000000010000006101000000000000000102000000000000000100000073"
        "00000000000000000100000062040000000000000000");
  CHECK(*decode_rows_request(request) == asked);
  CHECK(*decode_rows_reply(reply) == part);
  for (std::size_t i = 0; i < request.size(); ++i)
    CHECK_FALSE(decode_rows_request(request.substr(0, i)));
  for (std::size_t i = 0; i < reply.size(); ++i) CHECK_FALSE(decode_rows_reply(reply.substr(0, i)));
}

TEST_CASE("rows codec: the bytes of a sum and its confirmation are frozen", "[range][golden]") {
  PartQuestion asked;
  asked.partitioner = {'/'};
  asked.range = KeyRange{"a", "z"};
  asked.expected = PartSum{"c", 9};
  const CopyPart part{.rows = {}, .is_confirmed = true};
  const Bytes request = encode_rows_request(asked), reply = encode_rows_reply(part);
  CHECK(to_hex(request).ends_with("2f0a0100000061010000007a01000000630900000000000000"));
  CHECK(to_hex(reply) == "000000000000000000000000ffffffff");
  CHECK(*decode_rows_request(request) == asked);
  CHECK(*decode_rows_reply(reply) == part);
  for (std::size_t i = 0; i < request.size(); ++i)
    CHECK_FALSE(decode_rows_request(request.substr(0, i)));
  asked.range.reset();
  CHECK_FALSE(decode_rows_request(encode_rows_request(asked)));
}

TEST_CASE("page sealer: a token opens only unchanged, for its cluster, keyspace and key",
          "[range][golden]") {
  crypto::SipHash reference(from_hex("000102030405060708090a0b0c0d0e0f").value_or(""));
  reference.tag_of("an earlier message");
  CHECK(to_hex({reference.tag_of("").data(), 16}) == "a3817f04ba25a8e66df67214c7550293");

  const KeyspaceId keyspace{{1}};
  const CausalContext context{{}, 7};
  const Bytes token = PageSealer("secret", keyspace).seal("a/1", encode_context(context));
  CHECK(to_hex(token) == "027e8ab8a43ee50aacd9e26631609aa88002070000000000000000000000");
  CHECK(*open_context("secret", keyspace, "a/1", token) == context);
  CHECK_FALSE(open_context("another", keyspace, "a/1", token));
  CHECK_FALSE(open_context("secret", {{2}}, "a/1", token));
  CHECK_FALSE(open_context("secret", keyspace, "a/2", token));
  for (std::size_t i = 0; i < token.size(); ++i) {
    Bytes changed = token;
    changed[i] = static_cast<char>(changed[i] ^ 3);
    CHECK_FALSE(open_context("secret", keyspace, "a/1", changed));
  }
}

}  // namespace
}  // namespace parley::replication
