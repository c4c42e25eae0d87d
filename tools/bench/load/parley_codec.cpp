#include "tools/bench/load/parley_codec.h"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include <bit>
#include <cstring>
#include <utility>
#include <vector>

#include "api/schema/client_codec.h"
#include "base/check.h"
#include "tools/bench/load/parley_apply.h"

namespace parley::bench {
namespace {

using capnp::rpc::Message;
using client::view_of;
namespace schema = client::schema;
using schema::KeyValue;

static_assert(std::endian::native == std::endian::little, "as the messages are");

constexpr std::size_t kWord = sizeof(capnp::word);
constexpr std::size_t kHeader = kWord;  // in front of a message of one segment
constexpr std::size_t kSegmentWords = 4;
constexpr std::uint32_t kTimeoutMs = 2000;
// Questions of every connection; those of requests follow.
constexpr std::uint32_t kBootstrap = 0, kService = 1, kFirstRequest = 2;
// These are over before any request is sent.
constexpr std::uint32_t kLogin = kFirstRequest, kTopology = kLogin + 1;
// Stand in the prepared messages where each copy has a number of its own.
constexpr std::uint32_t kQuestionMark = 0xa5c3e1f7, kTargetMark = 0x96f0d2b4;

// A reader's limits are for servers; what a server answers may be large.
capnp::ReaderOptions reader_options() {
  capnp::ReaderOptions options;
  options.traversalLimitInWords = std::uint64_t{1} << 32;
  return options;
}

// Messages beyond this are cut into several segments, which a copy could not be patched in.
std::unique_ptr<capnp::MallocMessageBuilder> new_message(std::size_t data_bytes) {
  return std::make_unique<capnp::MallocMessageBuilder>(
      static_cast<unsigned>(data_bytes / kWord + 256));
}

Bytes framed(capnp::MessageBuilder& message) {
  PARLEY_CHECK(message.getSegmentsForOutput().size() == 1);
  const auto words = capnp::messageToFlatArray(message);
  return Bytes(words.asChars().begin(), words.asChars().size());
}

void put_number(Bytes& bytes, std::size_t at, std::uint32_t number) {
  std::memcpy(bytes.data() + at, &number, sizeof number);
}
std::uint32_t number_at(const Bytes& bytes, std::size_t at) {
  std::uint32_t number = 0;
  std::memcpy(&number, bytes.data() + at, sizeof number);
  return number;
}

std::size_t place_of(const Bytes& bytes, std::uint32_t mark) {
  std::size_t found = 0;
  for (std::size_t at = kHeader; at < bytes.size(); at += sizeof mark) {
    if (number_at(bytes, at) != mark) continue;
    PARLEY_CHECK(found == 0);
    found = at;
  }
  PARLEY_CHECK(found != 0);
  return found;
}

// Of data in a message that is being built, once that is framed.
std::size_t place_of(capnp::MessageBuilder& message, capnp::Data::Builder data) {
  const auto begin = message.getSegmentsForOutput()[0].asChars().begin();
  return kHeader + static_cast<std::size_t>(data.asChars().begin() - begin);
}

struct Call {
  Bytes bytes;
  std::size_t question = 0, target = 0, key = 0;
  // Writes only. The context is the last thing in the message, so that it can have any size.
  std::size_t value = 0, op = 0, context_pointer = 0;
  std::uint32_t context_offset = 0;  // the pointer's lower half

  void find_marks() {
    question = place_of(bytes, kQuestionMark);
    target = place_of(bytes, kTargetMark);
  }
};

capnp::rpc::Call::Builder begin_call(capnp::MessageBuilder& message, std::uint16_t method) {
  auto call = message.initRoot<Message>().initCall();
  call.setQuestionId(kQuestionMark);
  call.initTarget().setImportedCap(kTargetMark);
  call.setInterfaceId(capnp::typeId<KeyValue>());
  call.setMethodId(method);
  return call;
}

Call prepare_get(const ParleyTerms& terms) {
  const auto message = new_message(terms.key_size);
  constexpr std::uint16_t kGet = 2;
  auto params = begin_call(*message, kGet).initParams().initContent().initAs<KeyValue::GetParams>();
  const auto key = params.initKey(static_cast<unsigned>(terms.key_size));
  client::ReadOptions options;
  options.level = terms.read_level;
  client::write_options(options, kTimeoutMs, params.initOptions());
  Call out;
  out.key = place_of(*message, key);
  out.bytes = framed(*message);
  out.find_marks();
  return out;
}

Call prepare_put(const ParleyTerms& terms, unsigned context_bytes) {
  const auto message = new_message(terms.key_size + terms.value_size);
  constexpr std::uint16_t kPut = 0;
  auto params = begin_call(*message, kPut).initParams().initContent().initAs<KeyValue::PutParams>();
  client::WriteOptions options;
  options.level = terms.write_level;
  options.memory_durability = terms.memory_durability;
  options.is_op_drawn = true;
  client::write_options(options, kTimeoutMs, params.initOptions());
  auto write = params.initWrite();
  const auto key = write.initKey(static_cast<unsigned>(terms.key_size));
  const auto value = write.initValue(static_cast<unsigned>(terms.value_size));
  const auto op = write.initOpId(sizeof(OpId));
  write.initContext(context_bytes);
  Call out;
  out.key = place_of(*message, key);
  out.value = place_of(*message, value);
  out.op = place_of(*message, op);
  out.bytes = framed(*message);
  out.find_marks();
  return out;
}

// Two calls that differ only in the size of their contexts show where the pointer to it is.
Call prepare_put(const ParleyTerms& terms) {
  Call out = prepare_put(terms, kWord);
  const Call other = prepare_put(terms, 2 * kWord);
  std::size_t at = kHeader;
  while (out.bytes.compare(at, kWord, other.bytes, at, kWord) == 0) at += kWord;
  out.context_pointer = at;
  out.context_offset = number_at(out.bytes, at);
  // As prepared there is none.
  out.bytes.resize(out.bytes.size() - kWord);
  std::memset(out.bytes.data() + at, 0, kWord);
  put_number(out.bytes, kSegmentWords,
             static_cast<std::uint32_t>((out.bytes.size() - kHeader) / kWord));
  return out;
}

Bytes finish_of(std::uint32_t question, bool release) {
  capnp::MallocMessageBuilder message;
  auto finish = message.initRoot<Message>().initFinish();
  finish.setQuestionId(question);
  finish.setReleaseResultCaps(release);
  return framed(message);
}

capnp::AnyPointer::Builder call_first_object(capnp::MessageBuilder& message, std::uint32_t question,
                                             std::uint16_t method) {
  auto ask = message.initRoot<Message>().initCall();
  ask.setQuestionId(question);
  ask.initTarget().initPromisedAnswer().setQuestionId(kBootstrap);
  ask.setInterfaceId(capnp::typeId<schema::Parley>());
  ask.setMethodId(method);
  return ask.initParams().initContent();
}

Bytes login_call(const std::string& password) {
  if (password.empty()) return {};
  constexpr std::uint16_t kMethod = 2;
  capnp::MallocMessageBuilder call;
  call_first_object(call, kLogin, kMethod)
      .initAs<schema::Parley::LoginParams>()
      .setPassword(password.c_str());
  return framed(call);
}

// The service of keys and values, of which the connection's first object tells.
Bytes first_words(const std::string& password) {
  capnp::MallocMessageBuilder bootstrap, call;
  bootstrap.initRoot<Message>().initBootstrap().setQuestionId(kBootstrap);
  call_first_object(call, kService, 0).initAs<schema::Parley::KeyValueParams>();
  return framed(bootstrap) + login_call(password) + framed(call);
}

// Bytes of the message in front; nullopt: it is not whole.
std::optional<std::size_t> whole_message(ByteView in) {
  if (in.size() < kWord) return std::nullopt;
  const kj::ArrayPtr<const capnp::word> words(reinterpret_cast<const capnp::word*>(in.data()),
                                              in.size() / kWord);
  const std::size_t size = capnp::expectedSizeInWordsFromPrefix(words) * kWord;
  if (size > in.size()) return std::nullopt;
  return size;
}

class OneMessage {
 public:
  explicit OneMessage(ByteView bytes)
      : reader_({reinterpret_cast<const capnp::word*>(bytes.data()), bytes.size() / kWord},
                reader_options()) {}
  // The reader's may throw, by its declaration; a Wire's must not.
  ~OneMessage() noexcept {}
  OneMessage(const OneMessage&) = delete;
  OneMessage& operator=(const OneMessage&) = delete;
  Message::Reader root() { return reader_.getRoot<Message>(); }

 private:
  capnp::FlatArrayMessageReader reader_;
};

}  // namespace

struct PreparedCalls {
  Call get, put;
  std::string password, write_level;
  Bytes finish = finish_of(kQuestionMark, true);
  std::size_t finish_question = place_of(finish, kQuestionMark);
};

std::shared_ptr<const PreparedCalls> prepare_calls(const ParleyTerms& terms) {
  auto out = std::make_shared<PreparedCalls>();
  out->password = terms.password;
  out->write_level = terms.write_level;
  out->get = prepare_get(terms);
  out->put = prepare_put(terms);
  return out;
}

namespace {

class ParleyWire final : public Wire {
 public:
  ParleyWire(std::shared_ptr<const PreparedCalls> calls, Random ops)
      : calls_(std::move(calls)), ops_(std::move(ops)), awaits_login_(!calls_->password.empty()) {}

  void open(Bytes& out) override { out += first_words(calls_->password); }
  bool is_open() const override { return service_.has_value() && !awaits_login_; }

  void ask(const Request& request, Bytes& out) override {
    if (request.slot >= questions_.size()) questions_.resize(request.slot + 1);
    Question& question = questions_[request.slot];
    const std::uint32_t number = kFirstRequest + request.slot;
    if (std::exchange(question.answered, false)) finish(number, out);
    question.write = request.write;
    question.applies = request.write && request.kind != WriteKind::Put;
    if (question.applies) return ask_apply(request, number, out);
    const Call& call = request.write ? calls_->put : calls_->get;
    const std::size_t at = out.size();
    out += call.bytes;
    put_number(out, at + call.question, number);
    put_number(out, at + call.target, *service_);
    std::memcpy(out.data() + at + call.key, request.key.data(), request.key.size());
    if (!request.write) return;
    std::memcpy(out.data() + at + call.value, request.value.data(), request.value.size());
    const OpId op = ops_.id<OpId>();
    std::memcpy(out.data() + at + call.op, op.octets.data(), op.octets.size());
    if (!request.context.empty()) add_context(call, request.context, at, out);
  }

  // An answer is finished when its slot asks again, so that this takes no packet of its own.
  void end_batch(Bytes&) override {}

  Heard hear(ByteView& in, Reply& reply) override {
    try {
      const auto size = whole_message(in);
      if (!size) return Heard::Part;
      message_.emplace(in.substr(0, *size));
      in.remove_prefix(*size);
      return understand(message_->root(), reply);
    } catch (const kj::Exception&) {
      return end("malformed message", reply);
    }
  }

 private:
  struct Question {
    bool write = false, applies = false;
    bool answered = false;  // and not finished yet
  };

  // These messages differ in size, so each is built anew.
  void ask_apply(const Request& request, std::uint32_t number, Bytes& out) {
    constexpr std::uint16_t kApply = 10;
    const auto message = new_message(request.key.size() + request.value.size());
    auto call = begin_call(*message, kApply);
    call.setQuestionId(number);
    call.getTarget().setImportedCap(service_.value_or(0));
    auto params = call.initParams().initContent().initAs<KeyValue::ApplyParams>();
    write_apply(request, ops_.id<OpId>(), params.initRequest());
    auto options = params.initOptions();
    client::write_level(calls_->write_level, options.initLevel());
    options.setTimeoutMs(kTimeoutMs);
    out += framed(*message);
  }

  void finish(std::uint32_t number, Bytes& out) const {
    const std::size_t at = out.size();
    out += calls_->finish;
    put_number(out, at + calls_->finish_question, number);
  }

  static void add_context(const Call& call, ByteView context, std::size_t at, Bytes& out) {
    constexpr std::uint32_t kOfBytes = 2;  // a list pointer's upper half: count << 3 | element size
    out += context;
    out.resize(at + (out.size() - at + kWord - 1) / kWord * kWord);
    put_number(out, at + call.context_pointer, call.context_offset);
    put_number(out, at + call.context_pointer + kWord / 2,
               static_cast<std::uint32_t>(context.size()) << 3 | kOfBytes);
    put_number(out, at + kSegmentWords,
               static_cast<std::uint32_t>((out.size() - at - kHeader) / kWord));
  }

  Heard end(std::string why, Reply& reply) {
    why_ = std::move(why);
    reply.why = why_;
    return Heard::End;
  }

  Heard understand(Message::Reader message, Reply& reply) {
    if (message.isAbort()) return end(client::text_of(message.getAbort().getReason()), reply);
    if (!message.isReturn()) return Heard::Other;
    const auto answer = message.getReturn();
    if (answer.getAnswerId() == kBootstrap) return Heard::Other;
    if (answer.getAnswerId() == kService) return learn_service(answer, reply);
    if (awaits_login_) return take_login(answer, reply);
    reply = Reply{};
    reply.slot = answer.getAnswerId() - kFirstRequest;
    if (reply.slot >= questions_.size()) return end("an answer to no question", reply);
    Question& question = questions_[reply.slot];
    question.answered = true;
    if (!answer.isResults()) {
      reply.verdict = Verdict::Unknown;
      reply.why = "exception";
    } else if (question.applies) {
      const auto result =
          answer.getResults().getContent().getAs<KeyValue::ApplyResults>().getResult();
      judge(result.getReceipt().getOutcome(), result.getReceipt().getFailure(), reply);
      read_applied(result, reply);
    } else if (question.write) {
      take_write(answer.getResults().getContent().getAs<KeyValue::PutResults>(), reply);
    } else {
      take_read(answer.getResults().getContent().getAs<KeyValue::GetResults>(), reply);
    }
    return Heard::Answer;
  }

  Heard learn_service(capnp::rpc::Return::Reader answer, Reply& reply) {
    if (!answer.isResults()) return end("no service of keys and values", reply);
    const auto table = answer.getResults().getCapTable();
    if (table.size() != 1 || !table[0].isSenderHosted()) {
      return end("no service of keys and values", reply);
    }
    service_ = table[0].getSenderHosted();
    return Heard::Other;
  }

  Heard take_login(capnp::rpc::Return::Reader answer, Reply& reply) {
    if (!answer.isResults()) return end("the node takes no login", reply);
    const auto results = answer.getResults().getContent().getAs<schema::Parley::LoginResults>();
    if (const auto failure = client::read_failure(results.getFailure()))
      return end(failure->message, reply);
    awaits_login_ = false;
    questions_.push_back({.answered = true});  // the first slot has the same number
    return Heard::Other;
  }

  void take_write(KeyValue::PutResults::Reader results, Reply& reply) {
    const auto result = results.getResult();
    judge(result.getOutcome(), result.getFailure(), reply);
    reply.context = view_of(result.getContext());
  }

  void take_read(KeyValue::GetResults::Reader results, Reply& reply) {
    const auto result = results.getResult();
    judge(result.getOutcome(), result.getFailure(), reply);
    values_.clear();
    for (const auto value : result.getValues()) values_.push_back(view_of(value.getValue()));
    reply.values = values_;
  }

  static void judge(schema::Outcome outcome, schema::Failure::Reader failure, Reply& reply) {
    if (outcome == schema::Outcome::OK) return;
    const bool refused = outcome == schema::Outcome::NOT_WRITTEN;
    reply.verdict = refused ? Verdict::Refused : Verdict::Unknown;
    reply.why = to_text(client::from_schema(failure.getCode()));
    reply.wait = std::chrono::milliseconds(failure.getRetryAfterMs());
  }

  const std::shared_ptr<const PreparedCalls> calls_;
  Random ops_;
  bool awaits_login_;
  std::optional<std::uint32_t> service_;
  std::vector<Question> questions_;    // by slot
  std::optional<OneMessage> message_;  // that the last reply is about
  std::vector<ByteView> values_;
  std::string why_;
};

}  // namespace

std::unique_ptr<Wire> parley_wire(std::shared_ptr<const PreparedCalls> calls, Random ops) {
  return std::make_unique<ParleyWire>(std::move(calls), std::move(ops));
}

Bytes topology_question(const std::string& password) {
  capnp::MallocMessageBuilder message;
  auto ask = message.initRoot<Message>().initCall();
  ask.setQuestionId(kTopology);
  auto service = ask.initTarget().initPromisedAnswer();
  service.setQuestionId(kService);
  service.initTransform(1)[0].setGetPointerField(0);
  ask.setInterfaceId(capnp::typeId<KeyValue>());
  constexpr std::uint16_t kMethod = 5;
  ask.setMethodId(kMethod);
  ask.initParams().initContent().initAs<KeyValue::TopologyParams>().setKeyspace("default");
  return first_words(password) + framed(message);
}

std::optional<Result<client::Topology>> topology_answer(ByteView& in) {
  const auto bad = [](std::string why) {
    return Result<client::Topology>(Error{ErrorCode::Internal, std::move(why)});
  };
  try {
    for (auto size = whole_message(in); size; size = whole_message(in)) {
      OneMessage message(in.substr(0, *size));
      in.remove_prefix(*size);
      const auto root = message.root();
      if (root.isAbort()) return bad(client::text_of(root.getAbort().getReason()));
      if (!root.isReturn() || root.getReturn().getAnswerId() != kTopology) continue;
      if (!root.getReturn().isResults()) return bad("the node does not tell its topology");
      const auto results =
          root.getReturn().getResults().getContent().getAs<KeyValue::TopologyResults>();
      if (const auto failure = client::read_failure(results.getFailure())) {
        return Result<client::Topology>(*failure);
      }
      return Result<client::Topology>(client::read_topology(results.getTopology()));
    }
    return std::nullopt;
  } catch (const kj::Exception&) {
    return bad("what answers is no parleyd");
  }
}

}  // namespace parley::bench
