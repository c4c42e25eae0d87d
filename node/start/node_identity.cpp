#include "node/start/node_identity.h"

#include <algorithm>

#include "base/check.h"
#include "base/codec.h"
#include "membership/records/stored_owner.h"
#include "replication/version/recent_starts.h"
#include "replication/version/storage_identity.h"

namespace parley::node {
namespace {

using membership::kIdentityName;

constexpr const char* kRetiredName = "retired_copy";
constexpr const char* kRebuildName = "rebuild";
constexpr const char* kTrackedName = "life_kept";
constexpr const char* kCleanStopName = "life_ended";
constexpr std::uint8_t kFormat = 1;
// It follows the generation under kTrackedName. Releases before 0.6 ignore it, and leave it out at
// their own boots.
constexpr ByteView kNotesStarts = "\x01";

Bytes encode_identity(const NodeId& node, Generation generation) {
  ByteWriter out;
  out.number(kFormat);
  out.raw(node.view());
  out.number(generation);
  return out.take();
}

Bytes encode_rebuild(Generation mark) {
  ByteWriter out;
  out.number(kFormat);
  out.number(mark);
  return out.take();
}

Generation stored_generation(const storage::Store& store, ByteView name) {
  const auto stored = store.named(name);
  return stored ? ByteReader(*stored).number<Generation>() : 0;
}

Bytes encode_generation(Generation generation, ByteView suffix = {}) {
  ByteWriter out;
  out.number(generation);
  out.raw(suffix);
  return out.take();
}

// Releases before 0.6 note no starts, so the list has a gap if one of them ran last.
bool has_gap_in_starts(const storage::Store& store, const StoredIdentity& stored) {
  return stored.last_tracked < stored.generation ||
         store.named(kTrackedName) != encode_generation(stored.last_tracked, kNotesStarts);
}

}  // namespace

Result<StoredIdentity> read_identity(const storage::Store& store) {
  StoredIdentity out{.node = {},
                     .last_tracked = stored_generation(store, kTrackedName),
                     .last_clean_stop = stored_generation(store, kCleanStopName),
                     .is_retired = store.named(kRetiredName) == "1"};
  if (const auto stored = store.named(kRebuildName)) {
    ByteReader in(*stored);
    const auto format = in.number<std::uint8_t>();
    out.rebuild_mark = in.number<std::uint64_t>();
    if (!in.complete() || format != kFormat)
      return Error{ErrorCode::Damaged, "the stored mark of this node's rebuild is unreadable"};
  }
  if (const auto stored = store.named(kIdentityName)) {
    ByteReader in(*stored);
    const auto format = in.number<std::uint8_t>();
    out.node = NodeId::from_bytes(in.raw(16)).value_or(NodeId{});
    out.generation = in.number<std::uint64_t>();
    if (!in.complete() || format != kFormat || out.node.is_nil() || out.generation == 0)
      return Error{ErrorCode::Damaged, "the stored identity of this node is unreadable"};
  }
  return out;
}

Result<NodeIdentity> next_identity(const StoredIdentity& stored) {
  const Generation generation = std::max(stored.generation, stored.rebuild_mark) + 1;
  if (generation == 0)
    return Error{ErrorCode::StaleCopy, "no generation is left for this node's id"};
  const bool is_untracked = stored.is_retired || stored.last_tracked < stored.generation;
  return NodeIdentity{.node = stored.node,
                      .generation = generation,
                      .rebuilding = stored.is_retired || stored.rebuild_mark > 0,
                      .untracked = is_untracked ? stored.generation : 0,
                      .stopped_cleanly = stored.last_clean_stop == stored.generation};
}

// The store writes named values in the order in which it gets them, so only the last is awaited.
void begin_boot(storage::Store& store, Random& random,
                const std::function<void(Result<NodeIdentity>)>& done) {
  auto stored = read_identity(store);
  if (stored && stored->node.is_nil()) stored->node = random.id<NodeId>();
  const auto identity = stored ? next_identity(*stored) : stored.error();
  if (!identity) return done(identity.error());
  const auto saved = [identity, done](const Status& status) {
    if (status) return done(identity);
    done(Error{status.error().code,
               "cannot start, as its new generation cannot be written: " + status.error().message});
  };
  const auto save = [&store, next = *identity, saved](const Status& prepared) {
    if (!prepared) return saved(prepared);
    store.put_named(kTrackedName, encode_generation(next.generation, kNotesStarts),
                    [](const Status&) {});
    store.put_named(kIdentityName, encode_identity(next.node, next.generation), saved);
  };
  // The starts go before the sign of their gap does.
  const auto close_gap = [&store, save,
                          has_gap = has_gap_in_starts(store, *stored)](const Status& renewed) {
    if (renewed && has_gap) return replication::forget_starts(store, save);
    save(renewed);
  };
  if (!identity->rebuilding) return close_gap(Done{});
  if (stored->is_retired) {
    save_rebuild_mark(store, identity->generation - 1, [](const Status&) {});
    store.put_named(kRetiredName, "0", [](const Status&) {});
  }
  replication::renew_storage_identity(store, random, close_gap);
}

void save_clean_stop(storage::Store& store, Generation generation) {
  store.put_named(kCleanStopName, encode_generation(generation), [](const Status&) {});
}

void save_rebuild_mark(storage::Store& store, Generation mark, Saved done) {
  store.put_named(kRebuildName, encode_rebuild(mark), std::move(done));
}

// The next boot exceeds the stored generation in any case, but a mark may name a later one.
void set_rebuild_mark(std::map<Bytes, Bytes, std::less<>>& named) {
  Bytes& mark = named[kRebuildName];
  if (mark.empty() || mark == encode_rebuild(0)) mark = encode_rebuild(1);
}

void save_node_id(storage::Store& store, const NodeId& node, Saved done) {
  const auto stored = read_identity(store);
  if (!stored) return done(stored.error());
  PARLEY_CHECK(stored->rebuild_mark > 0);
  store.put_named(kIdentityName, encode_identity(node, stored->rebuild_mark), std::move(done));
}

}  // namespace parley::node
