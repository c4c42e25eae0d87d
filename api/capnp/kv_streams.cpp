// KeyValue.watch, publish and subscribe, and the capabilities from which clients pull pages.
#include <algorithm>
#include <type_traits>
#include <utility>

#include "api/capnp/kv_codec.h"
#include "api/capnp/kv_service.h"
#include "runtime/kj/later.h"

namespace parley::api {
namespace {

struct Deliveries : std::vector<pubsub::Delivery> {
  kv::TicketPtr room = {};  // for their copies in the answer
};

constexpr Duration kMaxStreamWait = 60s, kMaxStreamIdle = 5min;
constexpr long kMaxConnectionStreams = 1024;
constexpr std::size_t kMaxSubscribeNames = 1024;

// Gives a subscriber the next() of a follower.
class MessageSource {
 public:
  explicit MessageSource(const KvCalls& calls) : calls_(calls), timer_(calls.access().loop()) {}

  Status subscribe(const kv::Plan& plan) {
    auto made = calls_.access().subscribe(calls_.caller(), plan, {[this] { answer_if_ready(); }});
    if (!made) return made.error();
    subscriber_ = std::move(*made);
    return Done{};
  }
  Status add(pubsub::Match match, capnp::List<capnp::Data>::Reader in) {
    std::vector<Bytes> names;
    names.reserve(in.size());
    for (const auto name : in) {
      if (name.size() > pubsub::kMaxChannelBytes) {
        return Error{ErrorCode::TooLarge, "a channel's name has at most 1 KiB"};
      }
      names.push_back(client::bytes_of(name));
    }
    const Status added = subscriber_->add(match, names);
    return added ? added : calls_.access().refuse(added.error());
  }
  void next(Duration max_wait, std::function<void(Result<Deliveries>)> done) {
    done_ = std::move(done);
    deadline_ = calls_.access().loop().now() + max_wait;
    timer_.after(is_ready() ? Duration{} : max_wait, [this] { answer_in_turn(); });
  }

 private:
  bool is_ready() const { return subscriber_->waiting() > 0 || subscriber_->failure(); }
  void answer_if_ready() {
    // A further message must not cost it its place in the queue.
    if (done_ && is_ready() && !is_waiting(turn_)) answer_in_turn();
  }
  void answer_in_turn() {
    if (subscriber_->next_bytes() <= kSmallPageBytes) return answer();
    timer_.after(calls_.access().options().message_timeout(), [this] {
      turn_.reset();
      std::exchange(done_, nullptr)(Deliveries{});
    });
    calls_.access().budget().coding.run(turn_, 0, [this] { answer(); });
  }
  // Messages for which there is no room stay where all subscribers share them.
  void answer() {
    timer_.cancel();
    turn_.reset();
    kv::Access& access = calls_.access();
    const bool takes_many = subscriber_->waiting() > 1 && !access.gate().is_memory_short();
    const std::size_t bytes =
        std::max<std::size_t>(subscriber_->next_bytes(), takes_many ? 1_MiB : kSmallPageBytes);
    const auto room =
        bytes > kSmallPageBytes ? access.try_extend(calls_.caller(), 0, bytes) : kv::TicketPtr();
    if (!room && access.loop().now() < deadline_)
      return timer_.after(kRoomPause, [this] { answer_in_turn(); });
    // The answer is built and copied in later turns.
    if (room && subscriber_->next_bytes() > kSmallPageBytes)
      access.budget().coding.spend(4 * bytes);
    Deliveries taken = room ? Deliveries{subscriber_->take(bytes), *room} : Deliveries{};
    const auto done = std::exchange(done_, nullptr);
    if (const auto& failure = subscriber_->failure()) return done(*failure);
    done(std::move(taken));
  }

  static constexpr std::size_t kSmallPageBytes = 16_KiB;
  static constexpr Duration kRoomPause = 20ms;

  const KvCalls calls_;
  Instant deadline_;
  runtime::Throttle::TicketPtr turn_;
  runtime::Timer timer_;
  std::function<void(Result<Deliveries>)> done_;
  std::unique_ptr<pubsub::Subscriber> subscriber_;
};

// `overhead`: what an event, a value or a message is taken to need besides its bytes.
std::size_t stream_page_bytes(const replication::FeedPage& page, std::size_t overhead) {
  std::size_t bytes = page.position.size();
  for (const auto& event : page.events) {
    bytes += overhead + event.key.size() + event.context.size();
    for (const auto& one : event.values) bytes += overhead + one.value.size() + one.version.size();
  }
  return bytes;
}

std::size_t stream_page_bytes(const Deliveries& page, std::size_t overhead) {
  std::size_t bytes = 0;
  for (const auto& [message, pattern] : page) {
    bytes += overhead + message->channel.size() + message->payload.size();
    if (pattern != nullptr) bytes += pattern->size();
  }
  return bytes;
}

// A follower has its pages admitted itself.
Status admit_stream_page(const KvCalls&, const replication::FeedPage&) { return Done{}; }
Status admit_stream_page(const KvCalls& calls, const Deliveries& page) {
  return calls.access().admit_counted_answer(*calls.caller(), stream_page_bytes(page, 0));
}

void write_stream_page(const replication::FeedPage& page, schema::Feed::Page::Builder out) {
  static_assert(static_cast<int>(replication::FeedEvent::Kind::Synced) ==
                static_cast<int>(schema::Feed::Kind::SYNCED));
  out.setPosition(client::text_for(page.position));
  auto events = out.initEvents(client::count(page.events.size()));
  for (unsigned i = 0; i < events.size(); ++i) {
    const replication::FeedEvent& event = page.events[i];
    events[i].setKind(static_cast<schema::Feed::Kind>(event.kind));
    events[i].setKey(client::data_of(event.key));
    write_values(event.values, events[i].initValues(client::count(event.values.size())));
    events[i].setContext(client::data_of(event.context));
  }
}

void write_stream_page(const Deliveries& page, schema::Subscription::Page::Builder out) {
  auto messages = out.initMessages(client::count(page.size()));
  for (unsigned i = 0; i < messages.size(); ++i) {
    messages[i].setChannel(client::data_of(page[i].message->channel));
    messages[i].setPayload(client::data_of(page[i].message->payload));
    if (page[i].pattern != nullptr) messages[i].setPattern(client::data_of(*page[i].pattern));
  }
}

// Whatever may have cost the client a page ends the stream, so it never goes on behind a gap. A
// call that waits holds no ticket, because it is no load and must not delay a node that stops.
template <typename Interface, typename Source, typename Page>
class StreamService final : public Guarded<Interface> {
  using Context =
      capnp::CallContext<typename Interface::NextParams, typename Interface::NextResults>;

 public:
  StreamService(const KvCalls& calls, std::unique_ptr<Source> source, std::shared_ptr<char> counted)
      : Guarded<Interface>(calls.state(), calls.caller()),
        calls_(calls),
        counted_(std::move(counted)),
        source_(std::move(source)),
        idle_(calls.access().loop()) {
    auto& streams = calls_.state()->streams;
    entry_ = streams.emplace(streams.end(), [this](const Error& why) { end(why); });
    restart_idle_timer();
  }
  ~StreamService() { calls_.state()->streams.erase(entry_); }
  KJ_DISALLOW_COPY(StreamService);

  kj::Promise<void> next(Context context) override {
    calls_.state()->require_open();
    if (waiting_) {
      end(
          invalid("the next() before this one was cancelled or is still waiting, so a page may be "
                  "lost: open the stream again"));
    }
    if (ended_) {
      client::write_failure(*ended_, context.getResults().initFailure());
      return kj::READY_NOW;
    }
    const Duration wait = std::chrono::milliseconds(context.getParams().getMaxWaitMs());
    context.releaseParams();
    restart_idle_timer();
    auto page = runtime::later<Result<Page>>([&](auto done) {
      waiting_ = done;
      source_->next(std::min(wait, kMaxStreamWait), std::move(done));
    });
    return page.then([this, context](Result<Page>&& result) mutable { answer(result, context); });
  }

 private:
  void answer(const Result<Page>& page, Context& context) {
    calls_.state()->require_open();
    waiting_ = nullptr;
    const Status room = page ? admit_stream_page(calls_, *page) : Status(page.error());
    if (!room) {
      const ErrorCode code = room.error().code;
      const bool may_pass = code == ErrorCode::Unavailable || code == ErrorCode::Overloaded;
      if (!may_pass || !std::is_same_v<Interface, schema::Feed>) end(room.error());
      return client::write_failure(room.error(), context.getResults().initFailure());
    }
    auto results = context.getResults(room_for(256 + stream_page_bytes(*page, 64)));
    write_stream_page(*page, results.initPage());
  }

  // A client that has vanished without closing its connection must not keep its place.
  void restart_idle_timer() {
    idle_.after(kMaxStreamIdle, [this] {
      end({ErrorCode::Expired, "the stream was not read for 5 minutes: open it again"});
    });
  }

  void end(const Error& why) {
    if (ended_) return;
    ended_ = why;
    source_.reset();
    idle_.cancel();
    if (waiting_) std::exchange(waiting_, nullptr)(why);
  }

  const KvCalls calls_;
  const std::shared_ptr<char> counted_;
  std::unique_ptr<Source> source_;  // null once it has ended
  ServeState::Streams::iterator entry_;
  std::optional<Error> ended_;
  std::function<void(Result<Page>)>
      waiting_;  // until its page is written, so for ever if cancelled
  runtime::Timer idle_;
};

}  // namespace

Result<kv::Plan> KvService::plan_stream(schema::ReadOptions::Reader options,
                                        kv::Operation operation) const {
  calls_.state()->require_open();
  auto plan = calls_.plan(options, operation).plan;
  if (!plan) return plan;
  if (streams_.use_count() > kMaxConnectionStreams) {
    return calls_.access().refuse(
        {ErrorCode::Overloaded, "too many streams are open on this connection", 1000});
  }
  const auto ticket = calls_.access().admit(calls_.caller(), 1, 0);
  if (!ticket) return ticket.error();
  return plan;
}

kj::Promise<void> KvService::watch(WatchContext context) {
  const auto params = context.getParams();
  const auto plan = plan_stream(params.getOptions(), kv::Operation::Export);
  if (!plan) return refuse(context, plan.error());
  auto follower = calls_.access().watch(
      calls_.caller(), *plan,
      {client::bytes_of(params.getPrefix()), client::text_of(params.getPosition())});
  if (!follower) return refuse(context, follower.error());
  using Service = StreamService<schema::Feed, replication::Follower, replication::FeedPage>;
  context.getResults().setPages(kj::heap<Service>(calls_, std::move(*follower), streams_));
  return kj::READY_NOW;
}

kj::Promise<void> KvService::subscribe(SubscribeContext context) {
  const auto params = context.getParams();
  const auto plan = plan_stream(params.getOptions(), kv::Operation::Read);
  if (!plan) return refuse(context, plan.error());
  const std::size_t names = std::size_t{params.getChannels().size()} + params.getPatterns().size();
  if (names == 0 || names > kMaxSubscribeNames) {
    return refuse(context, {names == 0 ? ErrorCode::InvalidArgument : ErrorCode::TooLarge,
                            "a subscription needs 1 to 1024 channels and patterns"});
  }
  auto source = std::make_unique<MessageSource>(calls_);
  Status added = source->subscribe(*plan);
  if (added) added = source->add(pubsub::Match::Channel, params.getChannels());
  if (added) added = source->add(pubsub::Match::Pattern, params.getPatterns());
  if (!added) return refuse(context, added.error());
  using Service = StreamService<schema::Subscription, MessageSource, Deliveries>;
  context.getResults().setPages(kj::heap<Service>(calls_, std::move(source), streams_));
  return kj::READY_NOW;
}

kj::Promise<void> KvService::publish(PublishContext context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  const auto plan = calls_.plan(params.getOptions()).plan;
  if (!plan) return refuse(context, plan.error());
  pubsub::Message message{client::bytes_of(params.getChannel()),
                          client::bytes_of(params.getPayload())};
  const auto ticket = calls_.access().admit(calls_.caller(), 1, message.size());
  if (!ticket) return refuse(context, ticket.error());
  auto receivers = runtime::later<Result<std::size_t>>([&](const auto& done) {
    calls_.access().publish(*plan, std::move(message),
                            [done, held = *ticket](Result<std::size_t> counted) {
                              held->answered();
                              done(std::move(counted));
                            });
  });
  context.releaseParams();
  return receivers.then([context](Result<std::size_t>&& counted) mutable {
    auto results = context.getResults(room_for(256));
    if (!counted) return client::write_failure(counted.error(), results.initFailure());
    results.setReceivers(client::count(*counted));
  });
}

}  // namespace parley::api
