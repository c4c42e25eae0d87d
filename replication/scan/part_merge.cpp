#include "replication/scan/part_merge.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "ring/ring.h"

namespace parley::replication {

SpanAnswers::SpanAnswers(const std::vector<std::size_t>& order, Quorum required)
    : required_(required) {
  for (const std::size_t owner : order) places_.push_back({owner});
}

std::size_t SpanAnswers::count(State state) const {
  return static_cast<std::size_t>(
      std::count_if(places_.begin(), places_.end(),
                    [state](const Place& place) { return place.state == state; }));
}

Quorum::Mask SpanAnswers::those(State state) const {
  Quorum::Mask mask = 0;
  for (const Place& place : places_) {
    if (place.state == state) mask |= Quorum::bit(place.owner);
  }
  return mask;
}

bool SpanAnswers::has(State state) const {
  return std::any_of(places_.begin(), places_.end(),
                     [state](const Place& place) { return place.holds && place.state == state; });
}

SpanAnswers::Place& SpanAnswers::place_of(std::size_t owner) {
  const auto found = std::find_if(places_.begin(), places_.end(),
                                  [owner](const Place& place) { return place.owner == owner; });
  PARLEY_CHECK(found != places_.end());
  return *found;
}

SpanAnswers::Step SpanAnswers::step() const {
  if (required_.is_met(those(State::Answered)) && has(State::Answered)) return Step::Merge;
  const auto possible = those(State::Answered) | those(State::Asked) | those(State::Unasked);
  return required_.is_met(possible) ? Step::Ask : Step::Unavailable;
}

std::vector<SpanAnswers::Question> SpanAnswers::to_ask(std::size_t extra) {
  // In a hand-over the others may be enough without the one that was asked what its records hold.
  if (required_.is_met(those(State::Answered)) && !has(State::Answered) &&
      (extra > 0 || !has(State::Asked))) {
    Place& again = *std::ranges::find(places_, State::Answered, &Place::state);
    again = {again.owner, State::Asked, true};
    return {{again.owner, true}};
  }
  Quorum::Mask coming = those(State::Answered) | those(State::Asked);
  std::size_t spare = extra;
  std::vector<Question> next;
  for (Place& place : places_) {
    if (place.state != State::Unasked) continue;
    if (!required_.needs(place.owner, coming)) {
      if (spare == 0) continue;
      --spare;
    }
    // Whoever is silent may be the one that was asked for more.
    place.holds = !has(State::Answered) && (extra > 0 || !has(State::Asked));
    place.state = State::Asked;
    next.push_back({place.owner, place.holds});
    coming |= Quorum::bit(place.owner);
  }
  return next;
}

void SpanAnswers::answered(std::size_t owner, CopyPart part) {
  Place& place = place_of(owner);
  if (place.state != State::Asked) return;
  place.state = State::Answered;
  place.part = std::move(part);
}

void SpanAnswers::failed(std::size_t owner) {
  Place& place = place_of(owner);
  if (place.state == State::Asked) place.state = State::Failed;
}

std::vector<CopyPart> SpanAnswers::take() {
  std::stable_sort(places_.begin(), places_.end(),
                   [](const Place& a, const Place& b) { return a.holds && !b.holds; });
  std::vector<CopyPart> parts;
  for (Place& place : places_) {
    if (place.state == State::Answered) parts.push_back(std::move(place.part));
  }
  return parts;
}

MergedPart merge_parts(std::vector<CopyPart> parts, bool with_deleted) {
  struct Told {
    Token token;
    std::size_t part;
    CopyRow* row;
  };
  MergedPart out;
  out.through = parts.front().through;
  for (const CopyPart& part : parts) out.through = std::min(out.through, part.through);
  std::vector<Told> all;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    for (CopyRow& row : parts[i].rows) {
      const Token token = Partitioner{/*TODO*/}.token_of(row.key);
      if (token > out.through) break;
      all.push_back({token, i, &row});
    }
  }
  std::sort(all.begin(), all.end(), [](const Told& a, const Told& b) {
    return std::tie(a.token, a.row->key, a.part) < std::tie(b.token, b.row->key, b.part);
  });
  for (std::size_t at = 0; at < all.size();) {
    const Told& first = all[at];
    std::size_t end = at;
    bool agree = first.part == 0 && first.row->digest != 0;
    while (end < all.size() && all[end].row->key == first.row->key) {
      agree = agree && all[end].row->digest == first.row->digest;
      ++end;
    }
    agree = agree && end - at == parts.size() && first.row->state != RowState::Unsure;
    if (!agree) {
      out.keys.push_back({first.token, first.row->key, {}, true});
    } else if (with_deleted || first.row->state == RowState::Live || !first.row->set.empty()) {
      out.keys.push_back({first.token, first.row->key, std::move(first.row->set), false,
                          first.row->expires, first.row->state == RowState::Deleted,
                          first.row->digest});
    }
    at = end;
  }
  return out;
}

}  // namespace parley::replication
