#include "api/capnp/short_way.h"

#include <capnp/serialize.h>
#include <kj/exception.h>

#include <optional>
#include <utility>

#include "api/capnp/before_login.h"
#include "api/capnp/kv_codec.h"
#include "api/capnp/message_limits.h"
#include "base/codec.h"
#include "runtime/kj/segment_guard.h"

namespace parley::api {
namespace {

using Way = CallSorter::Way;

// Around a result.
constexpr std::size_t kReturnBytes = 128;

kj::ArrayPtr<const capnp::word> words_of(ByteView message) {
  return {reinterpret_cast<const capnp::word*>(message.data()), message.size() / 8};
}

Bytes framed(capnp::MessageBuilder& message) {
  const auto segments = message.getSegmentsForOutput();
  if (segments.size() > 1) {
    const auto words = capnp::messageToFlatArray(segments);
    return {words.asChars().begin(), words.asChars().size()};
  }
  const auto only = segments[0].asChars();
  ByteWriter out(sizeof(capnp::word) + only.size());
  out.number(std::uint32_t{0});
  out.number(static_cast<std::uint32_t>(segments[0].size()));
  out.raw({only.begin(), only.size()});
  return out.take();
}

// Every second message of a client is a Finish. As libraries lay it out, it differs from any other
// Finish only in its last word, which begins with the question's id. nullopt: it is not such a one.
std::optional<std::uint32_t> finished_question(ByteView message) {
  static const Bytes kAny = [] {
    capnp::MallocMessageBuilder finish(8);
    finish.initRoot<capnp::rpc::Message>().initFinish();
    return framed(finish);
  }();
  const std::size_t last = kAny.size() - sizeof(capnp::word);
  if (message.size() != kAny.size() || !message.starts_with(ByteView(kAny).substr(0, last))) {
    return std::nullopt;
  }
  return ByteReader(message.substr(last)).number<std::uint32_t>();
}

}  // namespace

struct ShortWay::Question {
  CallSorter::Sorted sorted;
  bool finishes = false;
  std::optional<KvCalls::Write> write;
  std::optional<KvCalls::Read> read;
  std::optional<KvCalls::Apply> apply;
  std::unique_ptr<KvCalls::Range> range;
  std::optional<KvCalls::Batch> batch;

  KvCalls::Planned* call() {
    if (write) return &*write;
    if (read) return &*read;
    if (range) return range.get();
    return apply ? &*apply : nullptr;
  }
};

Result<runtime::MessageDoor::Fate> ShortWay::judge(ByteView message, bool reader_is_done,
                                                   Duration waited) {
  if (runtime::is_stranger(calls_.caller()->login.connection) && !is_safe_before_login(message)) {
    return Error{ErrorCode::Unauthenticated, "this message is malformed, or needs a login first"};
  }
  const auto finished = finished_question(message);
  if (const auto ours = finished ? sorter_.finish_ours(*finished) : std::nullopt) {
    if (ours->way == Way::Cancelled) send_cancelled(ours->question);
    return Fate::Kept;
  }
  const bool free = reader_is_done && takes_calls();
  // A refusal overtakes nothing, and keeps nothing under way.
  const bool may_shed = calls_.access().may_shed(waited) && serves_();
  Question question;
  // Nothing begins before all was read: the library can still take what is malformed, and answers
  // it as it answers such things.
  const auto malformed = kj::runCatchingExceptions([&] {
    capnp::FlatArrayMessageReader reader(words_of(message), reader_options());
    read(reader.getRoot<capnp::rpc::Message>(), free || may_shed, question);
  });
  if (malformed != nullptr) {
    sorter_.give_up(question.sorted);
    return Fate::Left;
  }
  // Nothing needs to wait for a Finish: the sorter knows what it ends.
  if (question.sorted.way == Way::Library) return question.finishes ? Fate::Aside : Fate::Left;
  if (question.sorted.way == Way::IdInUse) {
    return Error{ErrorCode::InvalidArgument,
                 "question id " + std::to_string(question.sorted.question) + " is in use already"};
  }
  KvCalls::Planned* const call = question.call();
  const bool is_shed = call != nullptr && calls_.shed_if_due(*call, waited);
  if (question.batch) question.batch->waited = waited;
  if ((call != nullptr || question.batch) && !free && !is_shed) {
    sorter_.give_up(question.sorted);
    return Fate::Left;
  }
  carry_out(question, message.size() / sizeof(capnp::word));
  return Fate::Kept;
}

bool ShortWay::takes_calls() const { return words_under_way_ < kFlowWordsMost && serves_(); }

bool ShortWay::would_keep(ByteView message) {
  bool is_simple = false;
  const auto malformed = kj::runCatchingExceptions([&] {
    capnp::FlatArrayMessageReader reader(words_of(message), reader_options());
    const auto root = reader.getRoot<capnp::rpc::Message>();
    is_simple = root.isCall() && sorter_.way_if_free(root.getCall());
  });
  return malformed == nullptr && is_simple && takes_calls();
}

void ShortWay::read(capnp::rpc::Message::Reader message, bool free, Question& question) {
  question.finishes = message.isFinish();
  question.sorted = sorter_.sort(message, free);
  const auto params = [&message] { return message.getCall().getParams().getContent(); };
  switch (question.sorted.way) {
    case Way::Put: {
      const auto put = params().getAs<schema::KeyValue::PutParams>();
      question.write = calls_.read_write(put.getWrite(), false, put.getOptions());
      return;
    }
    case Way::Delete: {
      const auto erase = params().getAs<schema::KeyValue::DeleteParams>();
      question.write = calls_.read_write(erase.getWrite(), true, erase.getOptions());
      return;
    }
    case Way::Get: {
      const auto get = params().getAs<schema::KeyValue::GetParams>();
      question.read = calls_.read_get(get.getKey(), get.getOptions());
      return;
    }
    case Way::Apply:
      question.apply = calls_.read_apply(params().getAs<schema::KeyValue::ApplyParams>());
      return;
    case Way::Range:
      question.range = std::make_unique<KvCalls::Range>(
          calls_.read_range(params().getAs<schema::KeyValue::RangeParams>()));
      return;
    case Way::Batch:
      question.batch = calls_.read_batch(params().getAs<schema::KeyValue::BatchParams>());
      return;
    default: return;
  }
}

template <typename Results, typename Reply>
auto ShortWay::answer_to(const CallSorter::Sorted& asked, std::size_t words) {
  words_under_way_ += words;
  return lifetime_.guard([this, asked, words](const Reply& reply) {
    words_under_way_ -= words;
    if (!sorter_.answer(asked)) return;
    send_return(asked.question, reply_bytes(reply), [&reply](Return out) {
      auto results = out.initResults().getContent().initAs<Results>();
      if constexpr (std::is_same_v<Reply, replication::ScanReply>) {
        write_results(reply, results);
      } else {
        write_result(reply, results.initResult());
      }
    });
  });
}

void ShortWay::carry_out(Question& question, std::size_t words) {
  const CallSorter::Sorted& asked = question.sorted;
  switch (asked.way) {
    case Way::Put:
      return calls_.start(
          std::move(*question.write),
          answer_to<schema::KeyValue::PutResults, replication::WriteReply>(asked, words));
    case Way::Delete:
      return calls_.start(
          std::move(*question.write),
          answer_to<schema::KeyValue::DeleteResults, replication::WriteReply>(asked, words));
    case Way::Get:
      return calls_.start(
          std::move(*question.read),
          answer_to<schema::KeyValue::GetResults, replication::ReadReply>(asked, words));
    case Way::Apply:
      return calls_.start_apply(
          std::move(*question.apply),
          answer_to<schema::KeyValue::ApplyResults, replication::ApplyReply>(asked, words));
    case Way::Range:
      return calls_.start_range(
          std::move(*question.range),
          answer_to<schema::KeyValue::RangeResults, replication::ScanReply>(asked, words));
    case Way::Batch:
      return calls_.start_batch(
          std::move(*question.batch),
          answer_to<schema::KeyValue::BatchResults, replication::BatchReply>(asked, words));
    case Way::NoCapability:
      if (sorter_.answer(asked)) {
        send_exception(asked.question,
                       "Call on the answer of a request that returns no capability.");
      }
      return;
    case Way::Cancelled: return send_cancelled(asked.question);
    case Way::Finished:
    case Way::IdInUse:
    case Way::Library: return;
  }
}

template <typename Fill>
void ShortWay::send_return(std::uint32_t question, std::size_t bytes, const Fill& fill) {
  const auto build = [&](capnp::MessageBuilder& message) {
    auto out = message.initRoot<capnp::rpc::Message>().initReturn();
    out.setAnswerId(question);
    fill(out);
    // The library sends none that are larger.
    if (message.sizeInWords() >= kTraversalWordsMost) {
      return send_exception(question, "The answer is larger than a message may be.");
    }
    send_(framed(message));
  };
  const std::size_t words = (kReturnBytes + bytes) / sizeof(capnp::word);
  auto& scratch = calls_.state()->scratch;
  if (words <= scratch.size()) {
    capnp::MallocMessageBuilder message(kj::arrayPtr(scratch.data(), scratch.size()));
    build(message);
  } else {
    capnp::MallocMessageBuilder message(static_cast<unsigned>(words));
    build(message);
  }
}

void ShortWay::send_cancelled(std::uint32_t question) {
  send_return(question, 0, [](Return out) { out.setCanceled(); });
}

void ShortWay::send_exception(std::uint32_t question, kj::StringPtr reason) {
  capnp::MallocMessageBuilder message(32);
  auto out = message.initRoot<capnp::rpc::Message>().initReturn();
  out.setAnswerId(question);
  auto why = out.initException();
  why.setReason(reason);
  why.setType(capnp::rpc::Exception::Type::FAILED);
  send_(framed(message));
}

void ShortWay::note_backlog(std::size_t messages) {
  calls_.access().note_backlog(std::exchange(backlog_, messages), messages);
}

void ShortWay::note_written(ByteView messages) {
  while (const std::size_t size = runtime::whole_message(messages)) {
    capnp::FlatArrayMessageReader reader(words_of(messages.substr(0, size)));
    sorter_.note_written(reader.getRoot<capnp::rpc::Message>());
    messages.remove_prefix(size);
  }
}

}  // namespace parley::api
