// The acts of a SimClient in runs with `chains`. Each call follows the one before at once and goes
// to any node, so it often reaches a replica before the copy of that one does.
#include <utility>

#include "tests/sim/world/sim_client.h"

namespace parley::sim {
namespace {

constexpr std::uint64_t kMaxLinks = 6;
constexpr std::uint64_t kMaxOvertakeMs = 12, kMaxRepeatPauseMs = 200;

}  // namespace

client::ClientCore& SimClient::any_node() {
  return *node_cores_[random_.below(node_cores_.size())];
}

void SimClient::set_level(Sending& sending, const std::string& level) {
  history_.write(sending.number).level = sending.options.level = level;
}

void SimClient::begin_chain(const std::string& key) {
  const std::uint64_t start = random_.below(3);
  const Known known = start == 0 ? Known{} : start == 1 ? read_[key] : wrote_[key];
  chain(key, known, 2 + random_.below(kMaxLinks - 1));
}

void SimClient::chain(const std::string& key, const Known& known, std::uint64_t links) {
  if (stopping_ || links == 0) return later();
  const Sending sending = compose(key, known, options_.chains_delete && random_.below(2) == 0);
  send(any_node(), sending, [this, key, links](const WriteRecord& write) {
    write.ok() ? chain(key, wrote_[key], links - 1) : later();
  });
}

void SimClient::cycle(const std::string& key, std::uint64_t cycles) {
  if (stopping_ || cycles == 0) return later();
  const Sending put = compose(key, {}, false);
  send(any_node(), put, [this, key, cycles](const WriteRecord& created) {
    if (stopping_ || !created.ok()) return later();
    const Sending deletion = compose(key, wrote_[key], true);
    send(any_node(), deletion, [this, key, cycles](const WriteRecord& deleted) {
      deleted.ok() ? cycle(key, cycles - 1) : later();
    });
  });
}

// What replaces the put may reach a replica before the put does. The receipt of a put at `all`
// tells that this replica has received it all the same.
void SimClient::put_and_overtake(const std::string& key) {
  Sending put = compose(key, {}, false);
  if (random_.below(4) != 0) set_level(put, "all");
  const auto open = std::make_shared<int>(2);
  const auto done = [this, open, put] {
    if (--*open == 0) repeat(put);
  };
  send(any_node(), put, [done](const WriteRecord&) { done(); });
  const auto replace = [this, key, done, &node = any_node()] {
    if (stopping_) return;
    get(node, key, "one", [this, key, done, &node](const ReadRecord& read) {
      if (stopping_ || read.result.outcome != client::Outcome::Ok) return done();
      const bool is_delete = options_.chains_delete && random_.below(2) == 0;
      send(node, compose(key, read_[key], is_delete), [done](const WriteRecord&) { done(); });
    });
  };
  // If rush() takes this timer, the act ends with the put.
  pause_.after(std::chrono::milliseconds(2 + random_.below(kMaxOvertakeMs)), replace);
}

void SimClient::repeat(const Sending& sending) {
  const WriteRecord& write = history_.writes()[sending.number];
  if (!write.ok() || write.calls >= kCallsMost) return later();
  pause_.after(std::chrono::milliseconds(random_.below(kMaxRepeatPauseMs)), [this, sending] {
    if (!stopping_) send(any_node(), sending, [this, sending](const auto&) { repeat(sending); });
  });
}

}  // namespace parley::sim
