#include "api/server/admin/finding_clearer.h"

#include "storage/lost_records.h"

namespace parley::api {
namespace {

Status check_clearable(ByteView id) {
  if (id == "records_lost") return Done{};
  return invalid(
      "nothing was cleared: only records_lost can be, and other findings end with their cause");
}

Result<bool> decode_clear_reply(ByteView bytes) { return bytes == "1"; }

// A node that does not know the verb does not report the finding either.
FindingClearer::Cleared cleared_nodes(const membership::View& view,
                                      const PeerAnswers<bool>& answers) {
  FindingClearer::Cleared out;
  for (const membership::Member& member : view.members) {
    const auto answer = answers.find(member.record.node);
    const bool was_asked = answer != answers.end();
    if (was_asked && answer->second.ok()) {
      if (*answer->second) out.rows.push_back(node_address(member.record));
    } else if (!was_asked || answer->second.error().code != ErrorCode::Unsupported) {
      out.no_answer.push_back(node_address(member.record));
    }
  }
  std::ranges::sort(out.rows);
  std::ranges::sort(out.no_answer);
  return out;
}

}  // namespace

FindingClearer::FindingClearer(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store)
    : loop_(loop), rpc_(rpc), store_(store), rounds_(loop, rpc) {
  const auto serve = [this](const runtime::RpcRequest& in, const runtime::Responder& respond) {
    if (const Status known = check_clearable(in.body); !known) return respond(known.error());
    clear_own([respond](const Result<bool>& had) {
      respond(had.ok() ? Result<Bytes>(Bytes(*had ? "1" : "0")) : had.error());
    });
  };
  rpc_.serve(runtime::Verb::PeerClear, runtime::Admission::Members, serve);
}

FindingClearer::~FindingClearer() {
  rpc_.serve(runtime::Verb::PeerClear, runtime::Admission::Members, nullptr);
}

void FindingClearer::clear(const Result<membership::ViewPtr>& view, const std::string& id,
                           Duration timeout, const storage::Completion<Cleared>& done) {
  if (const Status may = view ? check_clearable(id) : view.error(); !may)
    return loop_.post(lifetime_.guard([done, may] { done(may.error()); }));
  clear_own([this, view = *view, id, timeout, done](const Result<bool>& own) {
    rounds_.ask<bool>(*view, runtime::Verb::PeerClear, id, timeout / 2, decode_clear_reply,
                      [view, own, done](PeerAnswers<bool> answers) {
                        answers.emplace(view->self, own);
                        done(cleared_nodes(*view, answers));
                      });
  });
}

void FindingClearer::clear_own(const storage::Completion<bool>& done) {
  if (!storage::LostRecords::of(store_).any()) return done(false);
  store_.put_named(storage::LostRecords::kName, "", lifetime_.guard([done](const Status& written) {
    done(written ? Result<bool>(true) : written.error());
  }));
}

}  // namespace parley::api
