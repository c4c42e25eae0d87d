// What the two halves of the replica codec share. Included by replica_codec*.cpp only.
#pragma once

#include <cstring>
#include <optional>

#include "membership/flat_codec.h"
#include "replication/replica.capnp.h"
#include "replication/replica/replica_codec.h"

namespace parley::replication {

using membership::bytes_of;
using membership::data_of;

inline constexpr std::size_t kOwnersMost = 64;

// One segment, so that equal messages have equal bytes: `content` bounds what the fields take
// beyond 64 words. Built where it stays.
template <typename Root, typename Fill>
Bytes build_flat(std::size_t content, Fill fill) {
  constexpr std::size_t kTable = 8;
  const std::size_t most = content / sizeof(capnp::word) + 64;
  Bytes out(kTable + most * sizeof(capnp::word), '\0');
  capnp::FlatMessageBuilder message(
      kj::arrayPtr(reinterpret_cast<capnp::word*>(out.data() + kTable), most));
  fill(message.template initRoot<Root>());
  const auto words = static_cast<std::uint32_t>(message.getSegmentsForOutput()[0].size());
  std::memcpy(out.data() + kTable / 2, &words, sizeof(words));
  out.resize(kTable + words * sizeof(capnp::word));
  return out;
}

// `read` gives std::optional<T>: nullopt for what the schema allows and the protocol does not.
template <typename T, typename Message, typename Read>
Result<T> decode_flat(ByteView bytes, Read read) {
  std::optional<T> out = membership::read_flat<Message>(bytes, read);
  if (!out) return Error{ErrorCode::InvalidArgument, "malformed replication message"};
  return std::move(*out);
}

inline void put_copy(wire::CopyOf::Builder out, const CopyOf& copy) {
  out.setKeyspace(data_of(copy.keyspace.view()));
  out.setKey(data_of(copy.key));
  auto owners = out.initOwners(static_cast<unsigned>(copy.owners.size() * 16));
  for (std::size_t i = 0; i < copy.owners.size(); ++i) {
    std::memcpy(owners.begin() + i * 16, copy.owners[i].octets.data(), 16);
  }
}

inline std::size_t copy_bytes(const CopyOf& copy) {
  return copy.key.size() + copy.owners.size() * 16 + 64;
}

template <typename Id>
std::optional<Id> take_id(capnp::Data::Reader data) {
  auto id = Id::from_bytes({reinterpret_cast<const char*>(data.begin()), data.size()});
  if (id && id->is_nil()) return std::nullopt;
  return id;
}

inline std::optional<CopyOf> take_copy(wire::CopyOf::Reader in) {
  const auto keyspace = take_id<KeyspaceId>(in.getKeyspace());
  const auto key = in.getKey(), owners = in.getOwners();
  if (!keyspace || key.size() == 0) return std::nullopt;
  if (owners.size() % 16 != 0 || owners.size() / 16 > kOwnersMost) return std::nullopt;
  CopyOf copy{*keyspace, bytes_of(key), {}};
  copy.owners.resize(owners.size() / 16);
  for (std::size_t i = 0; i < copy.owners.size(); ++i) {
    std::memcpy(copy.owners[i].octets.data(), owners.begin() + i * 16, 16);
  }
  return copy;
}

inline wire::Durability to_wire(storage::Durability durability) {
  return durability == storage::Durability::Memory ? wire::Durability::MEMORY
                                                   : wire::Durability::FSYNC;
}
inline std::optional<storage::Durability> from_wire(wire::Durability durability) {
  switch (durability) {
    case wire::Durability::FSYNC: return storage::Durability::Fsync;
    case wire::Durability::MEMORY: return storage::Durability::Memory;
  }
  return std::nullopt;
}

}  // namespace parley::replication
