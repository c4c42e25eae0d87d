// The machine of batch clients, CRDT clients and followers, or that of row clients: their
// connections, and what lost disks and wrong clocks excuse.
#pragma once

#include <map>
#include <memory>

#include "tests/sim/eventual/key_losses.h"
#include "tests/sim/run/clock_watch.h"

namespace parley::sim {

class ClientHost {
 public:
  static constexpr Duration kSettleTimeout = 120s, kMaxStall = 600ms;

  // `concern` names its source of chance.
  ClientHost(Scene& run, const std::string& concern, const std::string& address);
  ~ClientHost() { alive.reset(); }
  ClientHost(const ClientHost&) = delete;
  ClientHost& operator=(const ClientHost&) = delete;

  Instant now() const { return scene.world.now(); }
  bool one_in(std::uint64_t n) { return random.below(n) == 0; }
  void after(Duration max_pause, const std::function<void()>& task);
  // The same, unless the clients have stopped by then.
  void work_after(Duration max_pause, const std::function<void()>& task);
  Duration draw_timeout();
  Addresses asked_since(Instant begun) const { return network_.asked_since(begun); }
  std::string make_key(const std::string& name, std::uint32_t keyspace);

  // For one node, or with the library's routing.
  // Without `dc`, it is of any centre.
  using Dc = std::optional<std::size_t>;
  client::ClientCore& any_core(Dc dc = {});
  void read(const std::string& key, const std::string& level,
            const client::Then<client::ReadResult>& done, Dc dc = {});
  // At `quorum`, or with `dc` at `local_quorum`.
  void write(const client::PutItem& item, const client::Then<client::WriteResult>& done,
             Dc dc = {});
  // `node`, if given, is the only one that is asked.
  void apply(const std::string& key, const Command& command, const std::string& level,
             const client::Then<client::ApplyResult>& done, Dc dc = {},
             const SimProcess* node = nullptr);

  // After healing. A node that is gone for good or a rotten only copy can make a key unreadable.
  bool has_majority(const std::string& key) const;
  bool is_readable(const std::string& key);
  // nullopt: it is unreadable, or the run has failed as `available`.
  std::optional<client::ReadResult> must_read(const std::string& key);
  std::vector<const SimProcess*> owners(const std::string& key) const;
  // For a while, the last of these owners gets no request or reply from the others.
  void stall_last(const std::vector<const SimProcess*>& owners);
  bool is_deleted_at_rest(const std::string& key) const;
  // Deletes these keys in a cluster at rest, and ends the losses of those that come to rest again.
  void end_losses(const std::vector<std::string>& keys);

  // Counts an answer to this kind of client, and reports its violation unless that is excused.
  // `loss` names the excuse of a key that has lost data, and is null for any other.
  void judge(const std::string& client, const char* loss,
             const std::optional<Violation>& violation);
  // For a checker that has allowed for the losses of its key.
  void report(const Violation& violation);
  const char* loss_of(const std::string& key, Scopes scopes = only(kQuorumScope)) const {
    return losses.has(key, scopes) ? "lost_key" : nullptr;
  }
  // The clocks as they are now, since they may have jumped a moment ago.
  const ClockWatch& clocks();
  ClockDoubt doubt(const std::string& key) {
    return clocks().doubt(scene.history.replicas_of(key).min_in_dc() == 1);
  }
  void count(const std::string& topic, const std::string& what, std::uint64_t more = 1) {
    scene.report.counts.count(topic, what, more);
  }
  void tell(const std::string& key, const std::string& line);

  Scene& scene;
  const Excuses& excuses = scene.history.excuses;
  KeyLosses losses{scene};  // A key is in use from when a store first has it.
  Random random;
  bool is_stopped = false;
  Lifetime alive;

 private:
  void cut_a_link();
  void watch_clocks();

  fake::Node& node_;
  ClientNetwork network_{node_};
  std::map<std::vector<Endpoint>, std::unique_ptr<client::ClientCore>> cores_;
  ClockWatch clocks_{scene};
  std::set<std::string> failed_keys_;
};

std::string text_of(const client::WriteResult& result);
std::string text_of(const std::vector<client::Value>& values);

}  // namespace parley::sim
