// KeyspaceEditor: the edits of the layout that applications cause. It creates the keyspace of a
// Redis database at its first use, turns feeds on, and truncates keyspaces. All clients that want
// the same edit share their proposals. A driver; loop thread only.
#pragma once

#include <compare>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/kv/trash_editor.h"
#include "base/lifetime.h"
#include "base/random.h"
#include "membership/layout/proposer.h"
#include "runtime/loop.h"

namespace parley::api::kv {

// A Redis database has this name, and its keyspace is yet to be created.
bool is_unused_database(const membership::View& view, std::string_view name);

class KeyspaceEditor {
 public:
  using Names = std::set<std::string>;
  // The rights ids of the keyspaces that may be truncated; nullopt: any.
  using Allowed = std::optional<std::set<KeyspaceId>>;
  using Then = std::function<void(Status)>;  // it may come inside the call

  static constexpr std::size_t kMaxWaiting = 8192;

  KeyspaceEditor(membership::LayoutProposer& proposer, TrashEditor& trash, runtime::Loop& loop,
                 Random random)
      : proposer_(proposer), trash_(trash), loop_(loop), random_(std::move(random)) {}

  // Those that exist stay as they are. The error is never Unknown, since no data is at stake.
  void create_databases(Names names, Then done);
  void create_system(Then done) {
    create_databases({std::string(membership::kSystemKeyspace)}, std::move(done));
  }
  // All that exist, in one step. Errors: those of LayoutProposer::propose().
  void truncate(Names names, Allowed allowed, Then done);
  // With the default size, unless it is on. The error is never Unknown.
  void enable_feed(const std::string& name, Then done);

 private:
  struct Edit {
    enum class Kind : std::uint8_t { Create, Truncate, EnableFeed };
    Kind kind = Kind::Create;
    Names names;
    Allowed allowed = {};
    auto operator<=>(const Edit&) const = default;
    Status apply(membership::Layout& layout, Random ids, WallTime now,
                 membership::TrashAccount* trash) const;
  };
  void enqueue(const Edit& edit, Then done);
  void propose(const Edit& edit);
  void finish(const Edit& edit, std::size_t served, const Status& status);

  membership::LayoutProposer& proposer_;
  TrashEditor& trash_;
  runtime::Loop& loop_;
  Random random_;
  std::map<Edit, std::vector<Then>> queues_;  // each has a proposal under way
  std::size_t waiting_ = 0;
  // A failed creation is not tried again at once, or each command of a pipeline would wait anew.
  Error last_failure_;
  Instant retry_at_{};
  Lifetime alive_;
};

}  // namespace parley::api::kv
