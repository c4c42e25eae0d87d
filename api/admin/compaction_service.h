// CompactionService: carries out `parley compact` on all members. A driver.
#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "api/schema/admin_rows.h"
#include "membership/peers.h"
#include "replication/serial/reply_eraser.h"
#include "storage/store_admin.h"

namespace parley::api {

class CompactionService {
 public:
  using Rows = client::Gathered<client::CompactionRow>;

  CompactionService(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                    replication::Replication& replication,
                    std::function<membership::ViewPtr()> view);

  // Members that are down count among those without an answer. `done` may come inside the call.
  void compact(std::uint64_t id, Duration timeout, const storage::Completion<Rows>& done);

 private:
  struct Request {
    std::uint64_t id = 0;
    // What the files will still hold, for people. It is nullopt while the eraser is at work.
    std::optional<std::vector<std::string>> kept = {};
  };

  Result<Request> find_or_begin(std::uint64_t id);
  void on_erased(const Result<std::size_t>& keys_left);
  void compact_locally(std::uint64_t id, const storage::Completion<client::CompactionRow>& done);

  storage::Store& store_;
  const std::function<membership::ViewPtr()> view_;
  std::deque<Request> requests_;  // the last ones
  replication::ReplyEraser eraser_;
  membership::Peers peers_;
  Lifetime lifetime_;
};

}  // namespace parley::api
