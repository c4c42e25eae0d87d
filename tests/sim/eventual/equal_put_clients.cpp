#include "tests/sim/eventual/equal_put_clients.h"

#include "base/plain_op.h"

namespace parley::sim {
namespace {

constexpr std::uint32_t kEqualPutKeys = 4;
constexpr std::uint64_t kMaxEqualWrites = 10;  // in one burst
constexpr std::size_t kEqualValueBytes = 400;  // Six are more than some runs allow a key.

}  // namespace

EqualPutClients::EqualPutClients(Scene& scene) : host_(scene, "equal puts", "127.0.15.1") {
  scene.history.excuses.expect("equal puts");
  for (std::uint32_t i = 0; i < kEqualPutKeys; ++i) {
    const std::uint32_t keyspace = 1 + i / 2 % scene.layouts->keyspaces();
    keys_.push_back({host_.make_key("equal" + std::to_string(i), keyspace), i % 2 == 1});
  }
  host_.work_after(1s, [this] { burst(); });
}

void EqualPutClients::burst() {
  host_.work_after(4s, [this] { burst(); });
  Key& key = keys_[host_.random.below(keys_.size())];
  for (auto left = 1 + host_.random.below(kMaxEqualWrites); left > 0; --left)
    host_.work_after(20ms, [this, &key] { write(key, false, {}); });
  host_.work_after(500ms, [this, &key] { read(key, key.is_deleted && host_.one_in(2)); });
}

// A put without a context is one whose read has come before all the others.
void EqualPutClients::write(Key& key, bool is_delete, const Bytes& context) {
  WriteRecord record;
  record.key = key.name;
  record.level = host_.one_in(4) ? (host_.one_in(2) ? "any" : "one") : "quorum";
  record.is_delete = is_delete;
  record.op = host_.random.id<OpId>();
  record.begun = host_.now();
  client::PutItem item{bare_key(key.name), std::nullopt, std::nullopt};
  if (!context.empty()) item.context = context;
  if (!is_delete) {
    item.value = Bytes(kEqualValueBytes, '=');
    record.op = make_plain_op(*item.value, record.op);
    record.value_bytes = kEqualValueBytes;
  }
  host_.losses.note_use(key.name);
  const client::WriteOptions options{
      record.level, {}, false, record.op, keyspace_name(key.name), {}};
  const auto done = [this, &key, record](const client::WriteResult& result) {
    host_.tell(key.name, (record.is_delete ? "a delete is " : "a put is ") + text_of(result));
    host_.scene.ledger.siblings.judge_reply(record, result, false);
    if (!result.error && !record.is_delete && record.level == "quorum") key.is_stored = true;
  };
  host_.any_core().run(client::write_call(item, options, Door::kTimeout, host_.alive.guard(done)));
}

void EqualPutClients::read(Key& key, bool then_deletes) {
  const bool is_due = key.is_stored && !key.is_deleted;
  const auto done = [=, this, &key](const client::ReadResult& result) {
    if (result.error) return;
    host_.tell(key.name, "a read shows " + text_of(result.values));
    if (result.values.size() > 1)
      host_.report({"twice", key.name, "a read shows equal plain puts"});
    std::optional<Violation> violation;
    if (is_due && result.values.empty())
      violation = {"lost", key.name, "a read lacks the value of equal plain puts"};
    host_.judge("equal puts", host_.loss_of(key.name), violation);
    for (auto left = then_deletes ? 1 + host_.random.below(kMaxEqualWrites) : 0; left > 0; --left)
      host_.work_after(20ms, [this, &key, seen = result.context] { write(key, true, seen); });
  };
  host_.read(key.name, "quorum", done);
}

}  // namespace parley::sim
