#include "api/admin/keyspace_admin.h"

#include <algorithm>
#include <utility>

#include "api/admin/cluster_admin_rows.h"
#include "base/separator.h"
#include "base/text.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/layout/proposer.h"
#include "replication/level.h"

namespace parley::api {
namespace {

using membership::Layout;
using membership::LayoutProposer;
using membership::LayoutPtr;

// How long the creation of a keyspace that exists waits for a majority, and how long if most
// members count as down.
constexpr Duration kMaxWaitIfExists = 1s, kMaxWaitIfCutOff = 300ms;

Error no_view_yet() { return {ErrorCode::NotReady, "not a member of a cluster yet", 500}; }

Status parse_default_level(const std::string& text, std::optional<membership::LevelCode>& code) {
  if (text.empty()) return Done{};
  const auto level = replication::parse_level(text);
  if (!level) return level.error();
  if (level->number > membership::kMaxFactor)
    return invalid("level " + text + " is above any replication factor");
  code = replication::level_code(*level);
  return Done{};
}

Result<membership::KeyspaceSettings> parse_settings(const client::KeyspaceSettings& in) {
  membership::KeyspaceSettings out{.ttl_ms = in.ttl_ms, .feed_bytes = in.feed_bytes};
  if (in.replication_factor != 0) out.factor = in.replication_factor;
  if (std::max(in.factors.size(), in.homes.size()) > ring::kMaxDcs)
    return invalid("the settings name more data centres than a cluster can have");
  for (const client::DcFactor& one : in.factors) out.factors.push_back({one.dc, one.factor});
  out.homes = in.homes;
  if (!in.conflict_rule.empty()) {
    out.conflict_rule = membership::parse_conflict_rule(in.conflict_rule);
    if (!out.conflict_rule) {
      return invalid("the conflict rule is siblings or lww, not '" +
                     key_text(in.conflict_rule.substr(0, 64)) + "'");
    }
  }
  if (!in.separator.empty()) {
    if (const Status one = check_separator(in.separator); !one) return one.error();
    out.separator = in.separator[0];
  }
  Status valid = parse_default_level(in.read_level, out.read_level);
  if (valid) valid = parse_default_level(in.write_level, out.write_level);
  if (!valid) return valid.error();
  return out;
}

membership::LayoutEdit creation(const std::string& name, const KeyspaceId& id,
                                const membership::KeyspaceSettings& settings) {
  return [name, id, settings](Layout& layout) {
    return membership::create_keyspace(layout, name, id, settings);
  };
}

bool has_keyspace(const membership::View& view, const std::string& name) {
  const auto* found = membership::find_keyspace(*view.layout, name);
  return found != nullptr && !found->is_system();
}

bool are_most_down(const membership::View& view) {
  const auto down =
      std::ranges::count_if(view.members, [](const auto& one) { return !one.is_up(); });
  return down > 0 && 2 * down >= std::ssize(view.members);
}

// Proposals that wait in vain fill the queue, if many programs start at once.
bool is_lack_of_majority(const Error& error, bool is_cut_off) {
  return error.code == ErrorCode::Unavailable || error.code == ErrorCode::Unknown ||
         (error.code == ErrorCode::Overloaded && is_cut_off);
}

LayoutProposer::Chosen answer_with_keyspace(const std::string& name,
                                            const KeyspaceAdmin::Changed& done) {
  return [name, done](const Result<LayoutPtr>& layout) {
    if (!layout) return done(layout.error());
    const auto* keyspace = membership::find_keyspace(**layout, name);
    if (keyspace != nullptr) return done(keyspace_info(*keyspace, (*layout)->dcs));
    done(Error{ErrorCode::Unknown, "it was done, but somebody has dropped '" + name + "' since"});
  };
}

LayoutProposer::Chosen answer_with_status(const KeyspaceAdmin::Finished& done) {
  return
      [done](const Result<LayoutPtr>& layout) { done(layout ? Status(Done{}) : layout.error()); };
}

std::vector<client::KeyspaceInfo> keyspace_infos(
    const std::vector<membership::KeyspaceRecord>& records, const Layout& layout) {
  std::vector<client::KeyspaceInfo> infos;
  infos.reserve(records.size());
  for (const auto& record : records) infos.push_back(keyspace_info(record, layout.dcs));
  return infos;
}

}  // namespace

Result<client::KeyspaceList> KeyspaceAdmin::list() const {
  const auto view = gossiper_.view();
  if (view == nullptr) return no_view_yet();
  client::KeyspaceList out;
  for (const membership::KeyspaceRecord& keyspace : view->keyspaces) {
    if (keyspace.is_system()) continue;
    (keyspace.is_dropped() ? out.trash : out.keyspaces)
        .push_back(keyspace_info(keyspace, view->dcs));
  }
  std::ranges::sort(out.keyspaces, {}, &client::KeyspaceInfo::name);
  std::ranges::sort(out.trash, {}, &client::KeyspaceInfo::dropped_at_ms);
  out.redis_compat = view->redis_compat;
  return out;
}

Result<client::ClusterStatus> KeyspaceAdmin::with_shares_of(const std::string& name,
                                                            client::ClusterStatus status) const {
  const auto view = gossiper_.view();
  if (view == nullptr) return no_view_yet();
  const auto keyspace = kv::find_keyspace(*view, name);
  if (!keyspace) return keyspace.error();
  for (const NodeId& node : view->ring->nodes()) {
    const auto row = std::ranges::find(status.nodes, to_text(node), &client::StatusRow::node);
    if (row == status.nodes.end()) continue;
    row->owns = view->ring->owned_share(node, (*keyspace)->factors());
  }
  return status;
}

void KeyspaceAdmin::propose(membership::LayoutEdit edit, Duration timeout,
                            LayoutProposer::Chosen done) {
  gossiper_.layouts().propose({std::move(edit), time_to_agree(timeout)}, std::move(done));
}

void KeyspaceAdmin::create(const std::string& name, const client::KeyspaceSettings& settings,
                           Duration timeout, const Changed& done) {
  const auto parsed = parse_settings(settings);
  if (!parsed) return done(parsed.error());
  const auto view = gossiper_.view();
  if (view == nullptr) return done(no_view_yet());
  const auto edit = creation(name, random_.id<KeyspaceId>(), *parsed);
  if (!has_keyspace(*view, name)) {
    // A wrong name or setting is reported as such even without a majority, unless it may depend on
    // the centres.
    if (Layout empty; !view->has_dcs()) {
      if (const Status valid = edit(empty); !valid) return done(valid.error());
    }
    return propose(edit, timeout, answer_with_keyspace(name, done));
  }
  // The proposal fetches a newer layout from any voter that answers. If it finds no majority in
  // time, the view decides.
  const bool is_cut_off = are_most_down(*view);
  const Duration wait =
      std::min(time_to_agree(timeout), is_cut_off ? kMaxWaitIfCutOff : kMaxWaitIfExists);
  const auto then = [this, name, is_cut_off, left = time_to_agree(timeout) - wait,
                     again = creation(name, random_.id<KeyspaceId>(), *parsed),
                     answer = answer_with_keyspace(name, done)](const Result<LayoutPtr>& chosen) {
    if (chosen || !is_lack_of_majority(chosen.error(), is_cut_off)) return answer(chosen);
    if (const auto now = gossiper_.view(); now != nullptr && has_keyspace(*now, name)) {
      Layout own = *now->layout;
      const Status same = again(own);
      return same ? answer(now->layout) : answer(same.error());
    }
    // It has been dropped, so it has to be created after all.
    if (left <= Duration{}) return answer(chosen);
    gossiper_.layouts().propose({again, left}, [answer, chosen](const Result<LayoutPtr>& second) {
      const bool is_open = !second && chosen.error().code == ErrorCode::Unknown;
      answer(is_open ? chosen : second);
    });
  };
  gossiper_.layouts().propose({.edit = edit, .timeout = wait, .asks_down_voters = is_cut_off},
                              then);
}

void KeyspaceAdmin::alter(const std::string& name, const client::KeyspaceSettings& settings,
                          Duration timeout, const Changed& done) {
  const auto parsed = parse_settings(settings);
  if (!parsed) return done(parsed.error());
  const auto edit = [name, wanted = *parsed](Layout& layout) {
    return membership::alter_keyspace(layout, name, wanted);
  };
  gossiper_.layouts().propose({.edit = edit,
                               .timeout = time_to_agree(timeout),
                               .moves_data = parsed->factor || !parsed->factors.empty()},
                              answer_with_keyspace(name, done));
}

void KeyspaceAdmin::truncate(const std::string& name, Duration timeout, const MovedToTrash& done) {
  const auto answer = [name, done](const Result<LayoutPtr>& layout, const auto& erased) {
    answer_with_keyspace(name, [&](const Result<client::KeyspaceInfo>& emptied) {
      if (!emptied) return done(emptied.error());
      done(Trashed{*emptied, keyspace_infos(erased, **layout)});
    })(layout);
  };
  const auto edit = [name, id = random_.id<KeyspaceId>()](Layout& layout, auto& account,
                                                          WallTime now) {
    return membership::truncate_keyspace(layout, name, id, now, &account);
  };
  trash_.propose({name}, edit, time_to_agree(timeout), answer);
}

void KeyspaceAdmin::drop(const std::string& name, Duration timeout, const MovedToTrash& done) {
  const auto answer = [done](const Result<LayoutPtr>& layout, const auto& erased) {
    if (!layout) return done(layout.error());
    done(Trashed{{}, keyspace_infos(erased, **layout)});
  };
  const auto edit = [name](Layout& layout, auto& account, WallTime now) {
    return membership::drop_keyspace(layout, name, now, &account);
  };
  trash_.propose({name}, edit, time_to_agree(timeout), answer);
}

void KeyspaceAdmin::undrop(const std::string& name, const std::string& new_name, Duration timeout,
                           const Changed& done) {
  const std::string& later_name = new_name.empty() ? name : new_name;
  const auto edit = [name, later_name](Layout& layout, const auto& account, WallTime) {
    return membership::undrop_keyspace(layout, name, later_name, account);
  };
  trash_.propose({}, edit, time_to_agree(timeout),
                 [answer = answer_with_keyspace(later_name, done)](
                     const auto& layout, const auto&) { answer(layout); });
}

void KeyspaceAdmin::erase(const std::string& name, Duration timeout, const Finished& done) {
  const auto edit = [name](Layout& layout) { return membership::erase_keyspace(layout, name); };
  propose(edit, timeout, answer_with_status(done));
}

void KeyspaceAdmin::set_redis_compat(bool enabled, Duration timeout, const Finished& done) {
  const auto edit = [enabled](Layout& layout) -> Status {
    layout.redis_compat = enabled;
    return Done{};
  };
  propose(edit, timeout, answer_with_status(done));
}

}  // namespace parley::api
