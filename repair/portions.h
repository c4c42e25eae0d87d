// How the jobs of repair take part in the node's pace (runtime/pacer.h): what their portions weigh,
// and which limits they have.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>

#include "repair/world.h"

namespace parley::repair {

// A portion of copies or hints.
inline constexpr std::size_t kMinPortion = 64, kMaxPortion = 512;

// In records. A large value weighs as several, and a listed key as a small part of one.
inline double weight_of_copies(std::size_t copies, std::size_t bytes) {
  return static_cast<double>(copies) + static_cast<double>(bytes) / 16_KiB;
}
inline double weight_of_listing(std::size_t keys) { return static_cast<double>(keys) / 64; }

inline runtime::Pacer::Job repair_job(const RepairWorld& world, const CountOption& floor,
                                      std::function<bool()> is_urgent) {
  return {world.pacer, [&world, &floor, is_urgent = std::move(is_urgent)] {
            return runtime::Pacer::Job::Limits{floor(), world.options.max_rate(), is_urgent()};
          }};
}

// Copies are urgent in the last step of a change of the ring. Keys have one owner less while it
// lasts, and a leave that takes too long over it steps back.
inline runtime::Pacer::Job copy_job(const RepairWorld& world) {
  return repair_job(world, world.options.min_copy_rate, [&world] {
    const auto view = world.view();
    return view != nullptr && view->change != nullptr && view->change->is_made();
  });
}

// A low floor of copies does not slow cleanup and erasing, since purges wait for those.
inline runtime::Pacer::Job erase_job(const RepairWorld& world, std::function<bool()> is_urgent) {
  constexpr std::uint64_t kMinEraseRate = 4000;
  return {world.pacer, [&world, is_urgent = std::move(is_urgent)] {
            return runtime::Pacer::Job::Limits{
                std::max(world.options.min_copy_rate(), std::uint64_t{kMinEraseRate}),
                world.options.max_rate(), is_urgent()};
          }};
}

// Erasing is urgent then.
inline bool is_short_of_room(storage::Store& store) {
  const storage::Room room = store.room();
  return room.free_bytes <= room.disk_bytes / 10;
}

}  // namespace parley::repair
