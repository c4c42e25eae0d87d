// ClockCache: bounds what all runs together keep of one kind, such as indexes or open files. When
// it is full, what was not used for a whole round goes (the clock algorithm). Any thread.
//
// Each run has a Group of numbered values with a lock of its own, so a hit takes no lock that all
// threads share.
#pragma once

#include <algorithm>
#include <list>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace parley::storage {

template <typename T>
class ClockCache {
  struct Resident;

 public:
  using Value = std::shared_ptr<const T>;

  // It must not outlive its cache.
  class Group {
   public:
    explicit Group(ClockCache& cache) : cache_(cache) {}
    ~Group() {
      const std::lock_guard lock(cache_.mutex_);
      for (const Place& place : places_) {
        if (place.value) cache_.remove(place.resident);
      }
    }

    Value find(std::size_t number) {
      const std::lock_guard lock(mutex_);
      if (number >= places_.size()) return nullptr;
      places_[number].is_used = true;
      return places_[number].value;
    }

    void insert(std::size_t number, Value value, std::size_t weight) {
      std::vector<Value> evicted;  // destroyed after the locks are released
      const std::lock_guard cache_lock(cache_.mutex_);
      if (find(number)) return;
      cache_.make_room(weight, evicted);
      const std::lock_guard lock(mutex_);
      if (number >= places_.size()) places_.resize(number + 1);
      cache_.weight_ += weight;
      places_[number] = {std::move(value),
                         cache_.ring_.insert(cache_.ring_.end(), {this, number, weight}), false};
    }

   private:
    friend ClockCache;
    struct Place {
      Value value;
      typename std::list<Resident>::iterator resident;
      bool is_used = false;
    };
    ClockCache& cache_;
    std::mutex mutex_;  // taken after the cache's
    std::vector<Place> places_;
  };

  // One value is kept, however heavy it is.
  explicit ClockCache(std::size_t max_weight) : max_weight_(max_weight) {}
  std::size_t weight() const {
    const std::lock_guard lock(mutex_);
    return weight_;
  }
  void evict_one() {
    std::vector<Value> evicted;
    const std::lock_guard lock(mutex_);
    make_room(max_weight_ - std::min(weight_, max_weight_) + 1, evicted);
  }

 private:
  struct Resident {
    Group* group;
    std::size_t number, weight;
  };

  void remove(typename std::list<Resident>::iterator resident) {
    weight_ -= resident->weight;
    ring_.erase(resident);
  }

  void make_room(std::size_t weight, std::vector<Value>& evicted) {
    constexpr int kMaxSpared = 64;  // the loop may be the caller
    for (int spared = 0; !ring_.empty() && weight_ + weight > max_weight_;) {
      Group& group = *ring_.front().group;
      const std::lock_guard lock(group.mutex_);
      auto& place = group.places_[ring_.front().number];
      if (std::exchange(place.is_used, false) && ++spared <= kMaxSpared) {
        ring_.splice(ring_.end(), ring_, ring_.begin());
      } else {
        evicted.push_back(std::move(place.value));
        remove(ring_.begin());
      }
    }
  }

  const std::size_t max_weight_;
  mutable std::mutex mutex_;
  std::list<Resident> ring_;
  std::size_t weight_ = 0;
};

}  // namespace parley::storage
