#include "api/kv/request.h"

#include <algorithm>
#include <limits>
#include <utility>
#include "base/unknown_dc.h"
#include "values/table.h"

namespace parley::api::kv {

using replication::ScanWants;

Status check_dc(const membership::View& view, std::string_view dc) {
  if (dc.empty() || !view.has_dcs()) return Done{};
  if (dc == kUnknownDc)
    return Error{ErrorCode::Unavailable,
                 "the client has not chosen its data centre yet: try again"};
  const auto named = view.find_dc(dc);
  if (named == view.self_dc) return Done{};
  if (named) {
    return Error{ErrorCode::Unavailable, "the request is local to the data centre " +
                                             std::string(dc) + ", and this node is in " +
                                             view.dc_name(view.self_dc) + ": ask a node in " +
                                             std::string(dc) + ", or name this centre"};
  }
  std::string names;
  for (const membership::DataCentre& one : view.dcs)
    names += (names.empty() ? "" : ", ") + one.name;
  return invalid("there is no data centre '" + std::string(dc.substr(0, 64)) +
                 "': the cluster has " + names);
}

replication::WriteReply refused_write(Error error, std::optional<replication::Level> level) {
  replication::WriteReply reply;
  reply.outcome = replication::Outcome::NotWritten;
  reply.error = std::move(error);
  reply.level = level;
  return reply;
}

replication::ApplyReply refused_apply(Error error, std::optional<replication::Level> level) {
  return {refused_write(std::move(error), level)};
}

replication::BatchReply refused_batch(Error error) {
  return {refused_write(std::move(error), std::nullopt)};
}

replication::ReadReply refused_read(Error error, std::optional<replication::Level> level) {
  replication::ReadReply reply;
  reply.outcome = replication::Outcome::NotWritten;
  reply.error = std::move(error);
  reply.level = level;
  return reply;
}

std::size_t reply_bytes_least(const replication::ReadReply& reply) {
  std::size_t bytes = reply.context.size();
  for (const auto& value : reply.values) bytes += value.value.size() + value.version.size();
  return bytes;
}

static std::size_t text_bytes(const std::vector<CommandReply>& replies) {
  std::size_t bytes = 0;
  for (const CommandReply& reply : replies) bytes += reply.text.size() + text_bytes(reply.items);
  return bytes;
}

std::size_t reply_bytes_least(const replication::ApplyReply& reply) {
  std::size_t bytes = text_bytes(reply.replies);
  for (const auto& value : reply.values) bytes += value.value.size();
  return bytes;
}

static std::size_t memory_of(const std::vector<replication::ReadValue>& values) {
  std::size_t bytes = 0;
  for (const auto& value : values) bytes += sizeof(value) + value.value.size();
  return bytes;
}

std::size_t memory_of(const replication::ApplyReply& reply) {
  return values::memory_of(reply.replies) + memory_of(reply.values);
}

std::size_t memory_of(const replication::ScanReply& reply) {
  std::size_t bytes = 0;
  for (const auto& row : reply.rows)
    bytes += sizeof(row) + row.key.size() + row.context.size() + memory_of(row.values);
  return bytes;
}

std::size_t memory_of(const replication::FeedPage& page) {
  std::size_t bytes = 0;
  for (const auto& event : page.events)
    bytes += sizeof(event) + event.key.size() + event.context.size() + memory_of(event.values);
  return bytes;
}

Operation operation_of(const std::vector<Command>& commands) {
  const auto effect = values::check(commands);
  return effect && *effect != values::Effect::Reads ? Operation::Write : Operation::Read;
}

Result<const membership::KeyspaceRecord*> find_keyspace(const membership::View& view,
                                                        std::string_view name) {
  const auto* found = view.keyspace(name.empty() ? std::string_view("default") : name);
  if (found != nullptr && !found->is_system()) return found;
  return Error{ErrorCode::NotFound,
               "there is no keyspace \"" + std::string(name.substr(0, 64)) + "\"", 0};
}

std::size_t rows_wanted(ScanWants wants, std::size_t limit) {
  if (wants == ScanWants::Count) return std::numeric_limits<std::size_t>::max();
  return limit == 0 ? kScanRowsUsual : std::min(limit, kScanRowsMost);
}

std::size_t range_rows_wanted(ScanWants wants, std::size_t limit) {
  return rows_wanted(limit == 0 ? wants : ScanWants::Keys, limit);
}

std::size_t scan_bytes_of(ScanWants wants) { return wants == ScanWants::Values ? 4_MiB : 512_KiB; }

std::size_t scan_bytes_of(const replication::ScanRequest& page) {
  constexpr std::size_t kUsualRowBytes = 1_KiB;
  const std::size_t full = scan_bytes_of(page.wants);
  if (!page.range) return full;
  return std::min(page.rows_most, full / kUsualRowBytes) * kUsualRowBytes +
         page.filter.prefix.size() + page.range->from.size() + page.range->to.size() +
         (page.after ? page.after->size() : 0);
}

Error overdue_write() {
  return {ErrorCode::Overloaded,
          "not written, since this node stood still for longer than the request's timeout: send it "
          "again if you still want it",
          10};
}

}  // namespace parley::api::kv
