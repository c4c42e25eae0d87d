#include "tools/cli/backup/restore_plan.h"

#include <fmt/format.h>

#include <charconv>

#include "base/codec.h"
#include "base/hash.h"
#include "base/separator.h"
#include "tools/cli/backup/restore_dcs.h"

namespace parley::cli::backup {

client::KeyspaceSettings settings_with_factor(client::KeyspaceSettings saved,
                                              std::uint32_t factor) {
  if (factor == 0) return saved;
  saved.replication_factor = factor;
  cap_levels(saved, factor);
  return saved;
}

client::KeyspaceSettings altered_settings(const client::KeyspaceInfo& keyspace,
                                          client::KeyspaceSettings saved) {
  if (!saved.feed_bytes) saved.feed_bytes = settings_of(keyspace).feed_bytes;
  return saved;
}

std::uint32_t number_of_level(const std::string& level) {
  std::uint32_t number = 0;
  std::from_chars(level.data(), level.data() + level.size(), number);
  return number;
}

std::string separator_phrase(const std::string& separator) {
  return separator.empty() ? "no separator" : "the separator " + separator_text(separator);
}

Result<TargetStep> plan_target(const std::string& saved, const client::KeyspaceSettings& settings,
                               const TargetState& target) {
  if (target.keyspace == nullptr) return TargetStep::Create;
  const client::KeyspaceInfo& there = *target.keyspace;
  const std::string beside = "restore it under another name with -k " + saved + " --as NAME";
  // Keys with one value fit either rule, but siblings would be lost.
  const bool fits = target.merges && there.conflict_rule == "siblings";
  if (there.conflict_rule != settings.conflict_rule && !fits) {
    return invalid(fmt::format(
        "the keyspace {} has the conflict rule {}, and its backup has {}: {}, or {}", there.name,
        there.conflict_rule, settings.conflict_rule, beside,
        there.name == "default"
            ? "start a new cluster with parleyd --conflict-rule " + settings.conflict_rule
            : "drop the keyspace first"));
  }
  if (target.merges) return TargetStep::Keep;
  if (there.separator != settings.separator) {
    return invalid(fmt::format(
        "the keyspace {} has {}, and its backup has {}: say --missing to write the keys into it as "
        "it is, or {}",
        there.name, separator_phrase(there.separator), separator_phrase(settings.separator),
        beside));
  }
  if (target.has_other_keys) {
    return invalid("the keyspace " + there.name +
                   " has keys: add those that it lacks with --missing, overwrite the others too "
                   "with --replace, or " +
                   beside);
  }
  return settings_of(there) == altered_settings(there, settings) ? TargetStep::Keep
                                                                 : TargetStep::Alter;
}

ImportStep plan_row(const Row& row, const client::ReadResult& there, const ImportTerms& terms,
                    ByteView restore_id) {
  ImportStep step = plan_import(row, there, terms);
  if (restore_id.empty()) return step;
  for (client::PutItem& item : step.writes) {
    // A write that is there under its op-id would count as a retry, and replace nothing.
    const auto is_it = [&item](const client::Value& one) { return item.value == one.value; };
    if (item.context && std::ranges::any_of(there.values, is_it)) continue;
    ByteWriter all;
    all.sized(item.key);
    all.sized(item.value ? ByteView(*item.value) : ByteView());
    all.number(static_cast<std::uint64_t>(item.expiry.value_or(Expiry::never()).millis));
    const ValueType type = item.type.value_or(ValueType::String);
    if (type != ValueType::String) all.number(static_cast<std::uint8_t>(type));
    item.op = OpId::from_bytes(mac128(restore_id, all.bytes())).value_or(item.op);
  }
  return step;
}

}  // namespace parley::cli::backup
