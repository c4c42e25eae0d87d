// Keyspaces that come and go: several nodes create one name at once, and then it is written, read,
// truncated, dropped, taken out of the trash and erased, in any order and at any node.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "api/client/client_core.h"
#include "tests/sim/world/sim_process.h"

namespace parley::sim {

class Scene;

class Scratch {
 public:
  explicit Scratch(Scene& scene);

  // One order of the operator; returns a line for the story. Fails as `winner`.
  std::string stir(SimProcess& at, Random& random);
  // Between these a client writes and reads. Fails as `truncated` or `lost`.
  void start();
  void stop() { timer_.cancel(); }
  // After healing: erases all, of which no disk may keep a record or a hint. Fails as `trash`.
  void must_vanish();
  void note(const membership::Layout& chosen);
  // The lowest replication factor that one of them has had in those layouts.
  std::size_t min_factor() const { return min_factor_; }

  // The checks behind these.
  struct Acked {
    std::uint32_t keyspace = 0;
    Instant begun{};
  };
  using AckedValues = std::map<Bytes, Acked>;
  void note_write(std::uint32_t keyspace) { written_.insert(keyspace); }
  void judge_creation(const std::string& name);
  void judge_read(std::uint32_t keyspace, const AckedValues& before,
                  const client::ReadResult& result);

 private:
  bool may_be_lost(const Acked& write, std::size_t required) const;
  std::string name() const { return "tmp" + std::to_string(names_); }
  void race(Random& random);
  client::ClientCore& core(const SimProcess& at);
  void write(SimProcess& at, std::uint32_t number);
  void read(SimProcess& at, std::uint32_t number);
  std::string who_keeps_rows();

  Scene& scene_;
  fake::Node& host_;
  Random random_;
  std::size_t names_ = 0, writes_ = 0;
  std::set<std::string> created_, dropped_;  // for certain; perhaps
  std::size_t min_factor_ = SIZE_MAX;
  AckedValues acked_;
  std::set<std::uint32_t> written_;
  std::map<std::string, std::unique_ptr<client::ClientCore>> cores_;  // by client_key()
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::sim
