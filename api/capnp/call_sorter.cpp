#include "api/capnp/call_sorter.h"

#include <capnp/common.h>

#include "api/schema/parley.capnp.h"

namespace parley::api {
namespace {

using capnp::rpc::Message;

constexpr std::uint16_t kPut = 0, kDelete = 1, kGet = 2, kPutExpiring = 7, kApply = 10, kBatch = 11,
                        kRange = 15, kKeyValue = 0;

std::optional<CallSorter::Way> way_of(std::uint16_t method) {
  switch (method) {
    case kPutExpiring:  // it has the same parameters and results
    case kPut: return CallSorter::Way::Put;
    case kDelete: return CallSorter::Way::Delete;
    case kGet: return CallSorter::Way::Get;
    case kApply: return CallSorter::Way::Apply;
    case kRange: return CallSorter::Way::Range;
    case kBatch: return CallSorter::Way::Batch;
    default: return std::nullopt;
  }
}

// The answer goes to the caller, and no capability comes with the question.
bool is_plain(capnp::rpc::Call::Reader call) {
  return call.getSendResultsTo().isCaller() && call.getParams().getCapTable().size() == 0;
}

}  // namespace

CallSorter::Sorted CallSorter::sort(Message::Reader message, bool free) {
  switch (message.which()) {
    case Message::CALL: return sort_call(message.getCall(), free);
    case Message::FINISH: return sort_finish(message.getFinish());
    case Message::BOOTSTRAP: {
      const std::uint32_t id = message.getBootstrap().getQuestionId();
      if (is_ours(id)) return {Way::IdInUse, id, 0};
      follow(id);
      return {};
    }
    case Message::RELEASE:
      if (service_ == message.getRelease().getId()) {
        release_service(message.getRelease().getReferenceCount());
      }
      return {};
    default:
      service_.reset();  // some of the others may release it too
      return {};
  }
}

CallSorter::Sorted CallSorter::sort_call(capnp::rpc::Call::Reader call, bool free) {
  const std::uint32_t id = call.getQuestionId();
  if (is_ours(id)) return {Way::IdInUse, id, 0};
  Question* const question = follow(id);
  if (question == nullptr) return {};
  const std::uint64_t interface = call.getInterfaceId();
  const std::uint16_t method = call.getMethodId();
  question->asks_service = interface == capnp::typeId<schema::Parley>() && method == kKeyValue;
  const auto target = call.getTarget();
  std::optional<Way> way;
  if (target.isPromisedAnswer() && is_ours(target.getPromisedAnswer().getQuestionId())) {
    way = Way::NoCapability;
  } else if (free) {
    way = way_if_free(call);
  }
  if (!way) return {};
  question->serial = ++serials_;
  return {*way, id, question->serial};
}

bool CallSorter::is_service(capnp::rpc::MessageTarget::Reader target) {
  if (!target.isPromisedAnswer())
    return target.isImportedCap() && target.getImportedCap() == service_;
  const Question* const question = questions_.find(target.getPromisedAnswer().getQuestionId());
  const auto path = target.getPromisedAnswer().getTransform();
  return question != nullptr && question->brought_service && path.size() == 1 &&
         path[0].isGetPointerField() && path[0].getGetPointerField() == 0;
}

void CallSorter::release_service(std::uint64_t references) {
  if (references >= references_) return service_.reset();
  references_ -= references;
}

std::optional<CallSorter::Way> CallSorter::way_if_free(capnp::rpc::Call::Reader call) {
  const bool asks_service =
      is_service(call.getTarget()) && call.getInterfaceId() == capnp::typeId<schema::KeyValue>();
  return asks_service && !overflown_ && is_plain(call) ? way_of(call.getMethodId()) : std::nullopt;
}

std::optional<CallSorter::Sorted> CallSorter::finish_ours(std::uint32_t id) {
  const Question* const question = questions_.find(id);
  if (question == nullptr || question->serial == 0) return std::nullopt;
  const Sorted sorted{question->returned ? Way::Finished : Way::Cancelled, id, question->serial};
  questions_.erase(id);
  return sorted;
}

CallSorter::Sorted CallSorter::sort_finish(capnp::rpc::Finish::Reader finish) {
  const std::uint32_t id = finish.getQuestionId();
  if (const auto ours = finish_ours(id)) return *ours;
  Question* const question = questions_.find(id);
  if (question == nullptr) return {};
  if (finish.getReleaseResultCaps() && question->brought_service) release_service(1);
  question->finished = true;
  if (question->returned) questions_.erase(id);
  return {};
}

void CallSorter::give_up(const Sorted& asked) {
  Question* const question = questions_.find(asked.question);
  if (question != nullptr && question->serial == asked.serial) question->serial = 0;
}

bool CallSorter::answer(const Sorted& asked) {
  Question* const question = questions_.find(asked.question);
  if (question == nullptr || question->serial != asked.serial) return false;
  question->returned = true;
  return true;
}

void CallSorter::note_written(Message::Reader message) {
  if (!message.isReturn()) return;
  const auto answer = message.getReturn();
  Question* const question = questions_.find(answer.getAnswerId());
  if (question == nullptr || question->serial != 0) return;
  if (question->asks_service && !question->finished && answer.isResults()) {
    const auto given = answer.getResults().getCapTable();
    if (given.size() == 1 && given[0].isSenderHosted()) {
      question->brought_service = true;
      references_ = service_ == given[0].getSenderHosted() ? references_ + 1 : 1;
      service_ = given[0].getSenderHosted();
    }
  }
  question->returned = true;
  bool over = question->finished;
#if CAPNP_VERSION >= 1000000
  over = over || answer.getNoFinishNeeded();
#endif
  if (over) questions_.erase(answer.getAnswerId());
}

CallSorter::Question* CallSorter::follow(std::uint32_t id) {
  overflown_ = overflown_ || questions_.size() >= unfinished_most_;
  if (overflown_) return nullptr;
  Question* const known = questions_.find(id);
  if (known == nullptr) return &questions_.add(id);
  *known = {};
  return nullptr;
}

bool CallSorter::is_ours(std::uint32_t id) {
  const Question* const question = questions_.find(id);
  return question != nullptr && question->serial != 0;
}

}  // namespace parley::api
