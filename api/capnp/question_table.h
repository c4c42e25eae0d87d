// QuestionTable: the open questions of a client, by the ids that it chose. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

namespace parley::api {

template <typename Question>
class QuestionTable {
 public:
  // nullptr: there is none. Valid until the next add().
  Question* find(std::uint32_t id) {
    if (id < kNear) return id < near_.size() && near_[id] ? &*near_[id] : nullptr;
    const auto found = far_.find(id);
    return found == far_.end() ? nullptr : &found->second;
  }
  // There is none with this id.
  Question& add(std::uint32_t id) {
    ++size_;
    if (id >= kNear) return far_[id] = {};
    if (id >= near_.size()) near_.resize(id + 1);
    return near_[id].emplace();
  }
  void erase(std::uint32_t id) {
    --size_;
    if (id >= kNear) {
      far_.erase(id);
    } else {
      near_[id].reset();
    }
  }
  std::size_t size() const { return size_; }

 private:
  // Clients take the lowest ids that are free, as Cap'n Proto's do.
  static constexpr std::uint32_t kNear = 4096;
  std::vector<std::optional<Question>> near_;
  std::unordered_map<std::uint32_t, Question> far_;
  std::size_t size_ = 0;
};

}  // namespace parley::api
