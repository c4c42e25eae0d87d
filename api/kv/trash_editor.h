// TrashEditor: the one way to propose an edit of the trash, for operators and applications alike.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "membership/layout/trash.h"

namespace parley::api::kv {

class TrashEditor {
 public:
  using Edit = std::function<Status(membership::Layout&, membership::TrashAccount&, WallTime now)>;
  // `erased`: the keyspaces with keys that have given way.
  using Chosen = std::function<void(const Result<membership::LayoutPtr>&,
                                    const std::vector<membership::KeyspaceRecord>& erased)>;

  virtual ~TrashEditor() = default;
  // `added`: the keyspaces that the edit puts into the trash. The errors are those of
  // LayoutProposer::propose().
  virtual void propose(const std::set<std::string>& added, Edit edit, Duration timeout,
                       Chosen done) = 0;
};

}  // namespace parley::api::kv
