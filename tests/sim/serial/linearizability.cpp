#include "tests/sim/serial/linearizability.h"

#include <algorithm>
#include <map>
#include <utility>

namespace parley::sim {
namespace {

class OrderSearch {
 public:
  OrderSearch(const std::vector<KeyOp>& ops, bool last_writer_wins)
      : last_writer_wins_(last_writer_wins) {
    for (const KeyOp& op : ops)
      (op.answer == KeyOp::Answer::None ? open_ : answered_).push_back(&op);
    std::ranges::stable_sort(answered_, {}, &KeyOp::ended);
  }

  Linearization run(std::size_t max_states) {
    using Verdict = Linearization::Verdict;
    std::size_t furthest = 0;
    add({{}, std::vector<bool>(answered_.size()), {}});
    for (std::size_t states = 0; !waiting_.empty(); ++states) {
      const Point point = std::move(waiting_.extract(std::prev(waiting_.end())).mapped());
      const auto due = static_cast<std::size_t>(
          std::find(point.done.begin(), point.done.end(), false) - point.done.begin());
      if (due == answered_.size()) return {};
      furthest = std::max(furthest, due);
      if (states == max_states) return {Verdict::GaveUp, answered_[furthest]->call};
      expand(point, due);
    }
    return {Verdict::Impossible, answered_[furthest]->call};
  }

 private:
  struct Point {
    SpecState state;
    std::vector<bool> done;      // of answered_
    std::set<std::size_t> used;  // of open_
  };

  // Whatever began before the next answer may come next.
  void expand(const Point& point, std::size_t due) {
    const Instant limit = answered_[due]->ended;
    for (std::size_t i = answered_.size(); i-- > due;) {
      if (point.done[i] || answered_[i]->begun > limit) continue;
      for (SpecState& state : next_states(point.state, *answered_[i], last_writer_wins_)) {
        Point next{std::move(state), point.done, point.used};
        next.done[i] = true;
        add(std::move(next));
      }
    }
    for (std::size_t i = 0; i < open_.size(); ++i) {
      if (point.used.contains(i) || open_[i]->begun > limit) continue;
      for (SpecState& state : next_states(point.state, *open_[i], last_writer_wins_)) {
        Point next{std::move(state), point.done, point.used};
        next.used.insert(i);
        add(std::move(next));
      }
    }
  }

  // An open operation need not happen, so nothing is gained by reaching a point with more of them.
  // Points that explain many answers by few of them are tried first.
  void add(Point point) {
    constexpr std::ptrdiff_t kAnswersPerOpen = 3;
    auto& known = seen_[{point.done, point.state}];
    const auto is_better = [&](const auto& used) {
      return std::ranges::includes(point.used, used);
    };
    if (std::ranges::any_of(known, is_better)) return;
    known.push_back(point.used);
    const auto rank = std::count(point.done.begin(), point.done.end(), true) -
                      kAnswersPerOpen * std::ssize(point.used);
    waiting_.emplace(rank, std::move(point));
  }

  const bool last_writer_wins_;
  std::vector<const KeyOp*> answered_, open_;
  std::multimap<std::ptrdiff_t, Point> waiting_;
  std::map<std::pair<std::vector<bool>, SpecState>, std::vector<std::set<std::size_t>>> seen_;
};

}  // namespace

Linearization linearize(const std::vector<KeyOp>& ops, bool last_writer_wins,
                        std::size_t max_states) {
  return OrderSearch(ops, last_writer_wins).run(max_states);
}

}  // namespace parley::sim
