// Sessions: the part of a run with expiry and purges. For each of a few keys a client puts values
// with a TTL, changes that, and deletes, with pauses that are long enough for a purge. The other
// clients delete nothing then, since their checkers rely on contexts that only grow.
#pragma once

#include <list>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/history/session_model.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {

class Sessions {
 public:
  explicit Sessions(Scene& scene);
  ~Sessions() { alive_.reset(); }
  Sessions(const Sessions&) = delete;
  Sessions& operator=(const Sessions&) = delete;

  void stop() { is_stopped_ = true; }
  // After healing: deletes all keys, of which no disk may keep a row. Then purges end.
  void must_vanish();

 private:
  struct Session {
    std::string key;
    SessionModel model;
    std::vector<SessionModel::Context> contexts = {{}};  // of all reads
  };
  void watch_clocks();
  WallTime true_time() const;
  SessionModel::Time time_since(WallTime begun) const;
  client::ClientCore& any_node();
  void after(Duration max_pause, const std::function<void()>& task);
  void read(Session& session);
  void change(Session& session);
  std::string row_left();

  Scene& scene_;
  fake::Node& host_;
  Random random_;
  std::list<Session> sessions_;
  std::map<std::string, std::unique_ptr<client::ClientCore>> cores_;  // by the node's address
  std::set<std::string> wrong_clocks_;                                // nodes that ever had one
  std::int64_t max_skew_ms_ = 0;                                      // of the others
  bool is_stopped_ = false;
  Lifetime alive_;
};

}  // namespace parley::sim
