// Pool: objects that come and go all the time, each in a place with a small number. The memory of
// one that has gone is taken by the next, while the processor's caches still have it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/prefetch.h"

namespace parley {

template <typename T>
class Pool {
 public:
  using Place = std::uint32_t;
  // The memory of so many waits for the next ones. A sanitizer is to see the use of one that is
  // gone.
#ifdef PARLEY_SANITIZED
  static constexpr std::size_t kSpareMost = 0;
#else
  static constexpr std::size_t kSpareMost = 256;
#endif

  // The object keeps its address until it is erased.
  template <typename... Arguments>
  Place add(Arguments&&... arguments) {
    if (spare_.empty()) {
      if (empty_.empty()) {
        empty_.push_back(static_cast<Place>(places_.size()));
        places_.emplace_back();
      }
      places_[empty_.back()] = std::make_unique<std::optional<T>>();
      spare_.push_back(empty_.back());
      empty_.pop_back();
    }
    const Place place = spare_.back();
    spare_.pop_back();
    if (!spare_.empty()) prefetch(places_[spare_.back()].get(), sizeof(std::optional<T>));
    places_[place]->emplace(std::forward<Arguments>(arguments)...);
    return place;
  }

  T& operator[](Place place) {
    PARLEY_CHECK(place < places_.size() && places_[place] != nullptr && *places_[place]);
    return **places_[place];
  }

  void erase(Place place) {
    PARLEY_CHECK(place < places_.size() && places_[place] != nullptr && *places_[place]);
    places_[place]->reset();
    if (spare_.size() != kSpareMost) return spare_.push_back(place);
    places_[place] = nullptr;
    empty_.push_back(place);
  }

  std::size_t size() const { return places_.size() - spare_.size() - empty_.size(); }
  std::size_t spare() const { return spare_.size(); }

 private:
  std::vector<std::unique_ptr<std::optional<T>>> places_;
  // Free places with memory, and without. The last ones are taken first.
  std::vector<Place> spare_, empty_;
};

}  // namespace parley
