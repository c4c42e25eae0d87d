#include "api/admin/finding_clearer.h"

#include "api/admin/peer_calls.h"
#include "storage/lost_records.h"

namespace parley::api {
namespace {

Status check_clearable(ByteView id) {
  if (id == "records_lost") return Done{};
  return invalid(
      "nothing was cleared: only records_lost can be, and other findings end with their cause");
}

}  // namespace

FindingClearer::FindingClearer(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store)
    : loop_(loop), store_(store), peers_(loop, rpc) {
  peers_.handlers().serve(kPeerClear, std::bind_front(&FindingClearer::clear_locally, this));
}

void FindingClearer::clear(const Result<membership::ViewPtr>& view, const std::string& id,
                           Duration timeout, const storage::Completion<Cleared>& done) {
  if (const Status may = view ? check_clearable(id) : view.error(); !may)
    return loop_.post(lifetime_.guard([done, may] { done(may.error()); }));
  const auto report = [view = *view, done](const membership::Answers<bool>& answers) {
    Cleared cleared{{}, unanswered(*view, answers)};
    for (const auto& [node, had] : answers) {
      if (had.ok() && *had) cleared.rows.push_back(node_address(view->find(node)->record));
    }
    std::ranges::sort(cleared.rows);
    done(std::move(cleared));
  };
  peers_.ask_all(**view, kPeerClear, id,
                 {.timeout = timeout / 2, .local = Local::WithPeers, .if_down = IfAbsent::Report},
                 report);
}

void FindingClearer::clear_locally(const std::string& id, const storage::Completion<bool>& done) {
  if (const Status known = check_clearable(id); !known) return done(known.error());
  if (!storage::LostRecords::of(store_).any()) return done(false);
  store_.put_named(storage::LostRecords::kName, "", lifetime_.guard([done](const Status& written) {
    done(written ? Result<bool>(true) : written.error());
  }));
}

}  // namespace parley::api
