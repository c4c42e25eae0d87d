// SessionHistory: whether what the sessions were told of one key keeps their promise
// (docs/concepts/sessions.md). Pure.
//
// It knows nothing of contexts. Each value names its write, and each write is noted with what it
// surely replaces and what it may replace, by what its caller had been shown. Where the last writer
// wins, the stores tell how the writes rank.
#pragma once

#include <bitset>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/schema/requests.h"
#include "replication/version/version.h"
#include "tests/sim/history/excuses.h"

namespace parley::sim {

class SessionHistory {
 public:
  static constexpr std::size_t kMaxWrites = 60;  // A counter has one bit for each.
  using Writes = std::bitset<kMaxWrites>;
  using Rank = std::pair<replication::Stamp, replication::Dot>;

  // What a write replaces if it has the context of some answer.
  struct Basis {
    Writes surely, maybe;
  };
  enum class Kind : std::uint8_t { Put, Delete, Touch };
  // A write has a context, or reads one member or the whole key by itself. In the last case it may
  // meet any write that begins before it ends, and so may a touch.
  enum class Reads : std::uint8_t { Nothing, Member, All };
  struct Write {
    Kind kind = Kind::Put;
    Basis basis = {};
    Instant expires = Instant::max();
    Reads reads = Reads::Nothing;
  };
  // What one session has learnt of the key.
  struct Known {
    Writes writes, replaced;
    std::optional<Instant> since;  // when the call of its oldest token began
    bool may_be_in_hint = false;
    std::set<std::string> holders;  // the nodes that have all of it
  };
  struct Shown {
    std::size_t number = 0;
    std::string version = {};  // A CRDT tells none.
  };
  // What only the simulator knows of a call.
  struct Facts {
    Period call;
    Duration clock_error{};
    std::size_t owners = 3;
    bool is_calm = false;  // Every node is in reach.
    bool allows_mark = false;
    // Since Known::since, a record was erased or lost, or the key has had other owners.
    bool is_purged = false, is_lost = false, has_moved = false;
  };

  explicit SessionHistory(bool is_lww) : is_lww_(is_lww) {}

  std::size_t size() const { return writes_.size(); }
  bool is_serial() const { return is_serial_; }
  void make_serial() { is_serial_ = true; }

  // Returns the number of the write.
  std::size_t begin(const Write& write);
  void stored(std::size_t number, const Rank& rank) { writes_.at(number).ranks.insert(rank); }
  void end(std::size_t number, const client::WriteResult& result);
  // After end(), for a write of a session.
  std::optional<Finding> wrote(Known& known, std::size_t number, const client::WriteResult& result,
                               const Facts& facts);
  // The basis of the context in that write's reply.
  Basis after(std::size_t number) const;

  // Judges how a read was served, which is whether it was refused or marked, and whom it asked.
  std::optional<Finding> judge_service(const Known& known, const client::ReadResult& result,
                                       const Facts& facts) const;
  // Why an answer may be marked. Null: it may not.
  const char* cause_of_mark(const Known& known, const Facts& facts) const;
  // Judges what an answer shows, and lets the session learn it.
  struct Verdict {
    std::optional<Finding> finding;
    Basis basis;
  };
  Verdict read(Known& known, const std::vector<Shown>& shown, const client::ReadResult& result,
               const Facts& facts);

 private:
  struct Noted : Write {
    bool has_effect = true, is_open = true;
    std::set<std::string> versions = {};
    std::set<Rank> ranks = {};
  };
  static void meet(Noted& reader, std::size_t number, Noted& write);
  std::optional<Finding> judge_mark(const Known& known, const Facts& facts) const;
  void note_mark(Known& known, bool is_partial, const Facts& facts) const;
  Writes unseen_at(Instant time) const;
  Writes repeated() const;
  std::optional<std::size_t> latest(const Writes& writes) const;
  std::optional<Finding> judge_siblings(const Known& known, const Writes& shown,
                                        const Writes& explained) const;
  std::optional<Finding> judge_latest(Known& known, const Writes& shown,
                                      const Writes& unseen) const;
  std::optional<Finding> excused(std::optional<Finding> finding) const;

  bool is_lww_, is_serial_ = false;
  std::vector<Noted> writes_;
};

}  // namespace parley::sim
