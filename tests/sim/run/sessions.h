// Sessions: the part of a run with expiry and purges. For each of a few keys a client puts values
// with a TTL, changes that, and deletes, with pauses that are long enough for a purge. The other
// clients delete nothing then, since their checkers rely on contexts that only grow.
#pragma once

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/history/session_model.h"
#include "tests/sim/run/clock_watch.h"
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
    std::optional<std::size_t> dc;                       // it keeps to this centre
    std::vector<SessionModel::Context> contexts = {{}};  // of all reads

    const char* level() const { return dc ? "local_quorum" : "quorum"; }
  };
  void watch_clocks();
  WallTime true_time() const;
  void look_at_clocks();
  void ask_for_purge();
  client::ClientCore& any_node(const Session& session, bool prefers_thawed = false);
  void after(Duration max_pause, const std::function<void()>& task);
  client::ClientCore& core_at(const SimProcess& node);
  bool is_cut_off(const SimProcess& node) const;
  void touch_at_one(Session& session);
  void read(Session& session);
  void change_after_thaw(Session& session);
  void change(Session& session);
  std::map<std::string, WallTime> rows_left();

  Scene& scene_;
  fake::Node& host_;
  Random random_;
  std::list<Session> sessions_;
  std::map<std::string, std::unique_ptr<client::ClientCore>> cores_;  // by client_key()
  ClockWatch clocks_{scene_};
  const bool touches_at_one_ = scene_.draw("touches at one").below(3) == 0;
  bool is_stopped_ = false;
  Lifetime alive_;
};

}  // namespace parley::sim
