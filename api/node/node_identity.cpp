#include "api/node/node_identity.h"

#include <algorithm>

#include "base/check.h"
#include "base/codec.h"
#include "replication/version/storage_identity.h"

namespace parley::api {
namespace {

constexpr ByteView kIdentityName = "identity";
constexpr ByteView kRetiredName = "retired_copy";  // only earlier versions write it
constexpr ByteView kRetired = "1";
constexpr ByteView kRebuildName = "rebuild";
// The last generation of a version that keeps its lives (membership/identity/lineage.h).
constexpr ByteView kKeptName = "life_kept";
// The last generation that ended in order.
constexpr ByteView kEndedName = "life_ended";
constexpr std::uint8_t kFormat = 1;

Bytes encode(const NodeIdentity& identity) {
  ByteWriter out;
  out.number(kFormat);
  out.raw(identity.node.view());
  out.number(identity.generation);
  return out.take();
}

Result<NodeIdentity> decode(ByteView bytes) {
  ByteReader in(bytes);
  const auto format = in.number<std::uint8_t>();
  const auto node = NodeId::from_bytes(in.raw(16));
  const auto generation = in.number<std::uint64_t>();
  if (!in.complete() || format != kFormat || !node || node->is_nil() || generation == 0) {
    return Error{ErrorCode::Damaged, "the stored identity of this node is unreadable"};
  }
  return NodeIdentity{*node, generation, false, 0, false};
}

// The generation that must be exceeded; 0: the directory is whole.
Result<Generation> stored_rebuild(const storage::Store& store) {
  const auto stored = store.named(kRebuildName);
  if (!stored) return Generation{0};
  ByteReader in(*stored);
  const auto format = in.number<std::uint8_t>();
  const auto later = in.number<std::uint64_t>();
  if (!in.complete() || format != kFormat) {
    return Error{ErrorCode::Damaged, "the stored mark of this node's rebuild is unreadable"};
  }
  return later;
}

Bytes encode_rebuild(Generation later) {
  ByteWriter out;
  out.number(kFormat);
  out.number(later);
  return out.take();
}

void store_rebuild(storage::Store& store, Generation later, std::function<void(Status)> done) {
  store.put_named(Bytes(kRebuildName), encode_rebuild(later), std::move(done));
}

Generation stored_generation(const storage::Store& store, ByteView name) {
  const auto stored = store.named(name);
  return stored ? ByteReader(*stored).number<Generation>() : 0;
}

void store_generation(storage::Store& store, ByteView name, Generation generation) {
  ByteWriter out;
  out.number(generation);
  store.put_named(Bytes(name), out.take(), [](const Result<Done>&) {});
}

void save(storage::Store& store, const NodeIdentity& identity,
          std::function<void(Result<NodeIdentity>)> done) {
  store_generation(store, kKeptName, identity.generation);
  store.put_named(Bytes(kIdentityName), encode(identity),
                  [identity, done = std::move(done)](const Result<Done>& saved) {
                    if (!saved.ok()) {
                      return done(Error{saved.error().code,
                                        "cannot start, as the generation of this life cannot be "
                                        "written: " +
                                            saved.error().message});
                    }
                    done(identity);
                  });
}

}  // namespace

void begin_rebuild(storage::Store& store, Generation later, std::function<void(Status)> done) {
  store_rebuild(store, later, std::move(done));
}

void end_rebuild(storage::Store& store, std::function<void(Status)> done) {
  store_rebuild(store, 0, std::move(done));
}

// The next life exceeds the stored generation in any case. A mark that is there may name a later
// one.
void mark_forgetful(std::map<Bytes, Bytes, std::less<>>& named) {
  Bytes& mark = named[Bytes(kRebuildName)];
  if (mark.empty() || mark == encode_rebuild(0)) mark = encode_rebuild(1);
}

void end_life(storage::Store& store, const NodeIdentity& identity) {
  store_generation(store, kEndedName, identity.generation);
}

void become_node(storage::Store& store, const NodeId& node, std::function<void(Status)> done) {
  const auto rebuild = stored_rebuild(store);
  if (!rebuild.ok()) return done(rebuild.error());
  PARLEY_CHECK(*rebuild > 0);
  store.put_named(Bytes(kIdentityName), encode({node, *rebuild, true, 0, false}), std::move(done));
}

namespace {

// What is stored, with the generation of the life that begins.
Result<NodeIdentity> next_identity(const storage::Store& store, Random& random) {
  const auto rebuild = stored_rebuild(store);
  if (!rebuild.ok()) return rebuild.error();
  NodeIdentity identity;
  if (const auto stored = store.named(kIdentityName)) {
    const auto decoded = decode(*stored);
    if (!decoded.ok()) return decoded.error();
    identity = *decoded;
  } else {
    identity.node = random.id<NodeId>();
  }
  const bool retired = store.named(kRetiredName) == kRetired;
  identity.rebuilding = retired || *rebuild > 0;
  if (retired || stored_generation(store, kKeptName) < identity.generation)
    identity.settled = identity.generation;
  identity.ended_well = stored_generation(store, kEndedName) == identity.generation;
  identity.generation = std::max(identity.generation, *rebuild) + 1;
  if (identity.generation == 0) {
    return Error{ErrorCode::StaleCopy, "no generation is left for this node's id"};
  }
  return identity;
}

}  // namespace

void begin_life(storage::Store& store, Random& random,
                std::function<void(Result<NodeIdentity>)> done) {
  const auto identity = next_identity(store, random);
  if (!identity.ok() || !identity->rebuilding) {
    if (!identity.ok()) return done(identity.error());
    return save(store, *identity, std::move(done));
  }
  if (store.named(kRetiredName) == kRetired) {
    // In this order: the store writes what it is given in turn.
    store_rebuild(store, identity->generation - 1, [](const Status&) {});
    store.put_named(Bytes(kRetiredName), "0", [](const Result<Done>&) {});
  }
  replication::renew_storage_identity(
      store, random, [&store, identity = *identity, done = std::move(done)](const Status& renewed) {
        if (!renewed.ok()) return done(renewed.error());
        save(store, identity, done);
      });
}

}  // namespace parley::api
