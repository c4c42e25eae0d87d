#include "api/redis/written_copies.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <string_view>

namespace parley::api {
namespace {

using replication::Dot;

constexpr std::size_t kRememberedMost = 128;
constexpr std::size_t kActorsMost = 16;  // of one key

// The other way round: replication::to_text.
std::optional<Dot> dot_of(std::string_view version) {
  constexpr std::size_t kStorageDigits = 32;
  const auto storage = from_hex(version.substr(0, kStorageDigits));
  const auto id = storage ? StorageId::from_bytes(*storage) : std::nullopt;
  if (!id) return std::nullopt;
  Dot dot{{*id, 0}, 0};
  const char* at = version.data() + kStorageDigits;
  const char* const end = version.data() + version.size();
  for (std::uint64_t* number : {&dot.actor.epoch, &dot.counter}) {
    if (at == end || *at != ':') return std::nullopt;
    const auto parsed = std::from_chars(at + 1, end, *number);
    if (parsed.ec != std::errc{}) return std::nullopt;
    at = parsed.ptr;
  }
  return at == end ? std::optional(dot) : std::nullopt;
}

}  // namespace

void WrittenCopies::add(const Name& name, const replication::WriteReply& reply) {
  std::size_t replicas = 0, durable = 0;
  for (const auto& replica : reply.replicas) {
    if (reply.view && !reply.view->is_local(replica.node)) continue;
    ++replicas;
    if (replica.state == replication::ReplicaState::Durable) ++durable;
  }
  const auto dot = dot_of(reply.version);
  const auto there = keys_.find(name);
  const bool has_room = there == keys_.end()
                            ? keys_.size() < kRememberedMost
                            : there->second.versions.entries().size() < kActorsMost;
  if (!dot || !has_room || durable == replicas) return add_unnamed(durable);
  Key& one = keys_.try_emplace(name, Key{{}, durable, 0}).first->second;
  one.versions.add(*dot);
  one.copies = std::min(one.copies, durable);
  one.replicas = replicas;
}

void WrittenCopies::add_unnamed(std::size_t copies) {
  others_ = std::min(others_.value_or(copies), copies);
}

void WrittenCopies::flushed(unsigned database) {
  auto at = keys_.lower_bound({database, {}});
  for (; at != keys_.end() && at->first.database == database; at = keys_.erase(at)) {
    add_unnamed(at->second.copies);
  }
}

std::size_t WrittenCopies::least() const {
  constexpr std::size_t kNoBound = std::numeric_limits<std::size_t>::max();
  std::size_t least = others_.value_or(keys_.empty() ? 0 : kNoBound);
  for (const auto& [key, one] : keys_) least = std::min(least, one.copies);
  return least;
}

std::vector<WrittenCopies::Question> WrittenCopies::questions(std::size_t copies) const {
  const std::size_t most = std::min(copies, others_.value_or(copies));
  std::vector<Question> out;
  for (const auto& [key, one] : keys_) {
    for (std::size_t n = one.copies + 1; n <= std::min(most, one.replicas); ++n) {
      out.push_back({key, n});
    }
  }
  return out;
}

bool WrittenCopies::are_in(const replication::VersionVector& seen, const Name& name) const {
  const auto found = keys_.find(name);
  return found != keys_.end() && seen.covers(found->second.versions);
}

void WrittenCopies::found(const Question& question) {
  const auto found = keys_.find(question.name);
  if (found != keys_.end()) found->second.copies = std::max(found->second.copies, question.copies);
}

}  // namespace parley::api
