#include "replication/replica/replica_codec_part.h"

#include <algorithm>

#include "replication/replica/replica_codec_internal.h"

namespace parley::replication {
namespace {

std::optional<std::vector<NodeId>> take_owners(ByteView ids) {
  if (ids.empty() || ids.size() % 16 != 0 || ids.size() / 16 > kOwnersMost) return std::nullopt;
  std::vector<NodeId> owners;
  for (std::size_t at = 0; at < ids.size(); at += 16) {
    owners.push_back(*NodeId::from_bytes(ids.substr(at, 16)));
  }
  return owners;
}

}  // namespace

Bytes encode_part_question(const PartQuestion& question) {
  using Root = wire::ListCopiesRequest;
  const KeyFilter& filter = question.filter;
  const std::size_t content = filter.prefix.size() + filter.pattern.size() + 64;
  return build_flat<Root>(content + question.owners.size() * 16, [&](Root::Builder out) {
    out.setKeyspace(data_of(question.keyspace.view()));
    Bytes owners;
    for (const NodeId& node : question.owners) owners += node.view();
    out.setOwners(data_of(owners));
    out.setFirst(question.first);
    out.setLast(question.last);
    out.setPrefix(data_of(filter.prefix));
    out.setPattern(data_of(filter.pattern));
    out.setDetail(static_cast<std::uint8_t>(question.detail));
    out.setLone(question.lone);
    out.setRowsMost(static_cast<std::uint32_t>(question.rows_most));
    out.setTimeMs(static_cast<std::uint32_t>(to_millis(question.time_most)));
  });
}

Result<PartQuestion> decode_part_question(ByteView bytes) {
  using Root = wire::ListCopiesRequest;
  return decode_flat<PartQuestion, Root>(bytes, [](Root::Reader in) -> std::optional<PartQuestion> {
    const auto keyspace = take_id<KeyspaceId>(in.getKeyspace());
    auto owners = take_owners(bytes_of(in.getOwners()));
    const bool sound = in.getFirst() <= in.getLast() && in.getDetail() <= 2 &&
                       in.getRowsMost() > 0 && in.getRowsMost() <= kPartRowsMost &&
                       in.getPattern().size() <= Glob::kBytesMost;
    if (!keyspace || !owners || !sound) return std::nullopt;
    PartQuestion out;
    out.keyspace = *keyspace;
    out.owners = std::move(*owners);
    out.first = in.getFirst();
    out.last = in.getLast();
    out.filter = {bytes_of(in.getPrefix()), bytes_of(in.getPattern())};
    out.detail = CopyDetail{in.getDetail()};
    out.lone = in.getLone();
    out.rows_most = in.getRowsMost();
    out.time_most = std::chrono::milliseconds(in.getTimeMs());
    return out;
  });
}

Bytes encode_copy_part(const CopyPart& part) {
  using Root = wire::ListCopiesReply;
  std::size_t content = 0;
  for (const CopyRow& row : part.rows) content += row.key.size() + row.set.size() + 64;
  return build_flat<Root>(content, [&](Root::Builder out) {
    auto rows = out.initRows(static_cast<unsigned>(part.rows.size()));
    for (unsigned i = 0; i < part.rows.size(); ++i) {
      rows[i].setKey(data_of(part.rows[i].key));
      rows[i].setDigest(part.rows[i].digest);
      rows[i].setState(static_cast<std::uint8_t>(part.rows[i].state));
      rows[i].setSet(data_of(part.rows[i].set));
      rows[i].setExpiresMs(part.rows[i].expires.millis);
    }
    out.setThrough(part.through);
  });
}

Result<CopyPart> decode_copy_part(ByteView bytes) {
  using Root = wire::ListCopiesReply;
  return decode_flat<CopyPart, Root>(bytes, [](Root::Reader in) -> std::optional<CopyPart> {
    CopyPart part;
    part.through = in.getThrough();
    if (in.getRows().size() > 3 * kPartRowsMost) return std::nullopt;
    part.rows.reserve(in.getRows().size());
    for (const auto row : in.getRows()) {
      if (row.getKey().size() == 0 || row.getState() > 2) return std::nullopt;
      part.rows.push_back({bytes_of(row.getKey()), row.getDigest(), RowState{row.getState()},
                           bytes_of(row.getSet()), WallTime{row.getExpiresMs()}});
    }
    return part;
  });
}

}  // namespace parley::replication
