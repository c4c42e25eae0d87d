#include "api/http/feed_streams.h"

#include <utility>

#include "api/http/body_stream.h"
#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/json/value_json.h"
#include "api/server/later.h"
#include "base/final_error.h"

namespace parley::api {
namespace {

constexpr const char* kEventStreamType = "text/event-stream";
constexpr const char* kReconnectField = "retry: 1000\n";
constexpr Duration kHeartbeat = 5s, kFeedRetryPause = 250ms, kFeedRetryTimeout = 10s;
constexpr std::size_t kEventChunkBytes = 64_KiB, kMaxHeldPageBytes = 128_MiB;

// The data is ASCII on one line, since some readers also split lines at U+2028 and its like.
Bytes event_text(const Json& json, const std::string& id = "") {
  return "event: " + json.at("event").get<std::string>() +
         "\ndata: " + json.dump(-1, ' ', true, Json::error_handler_t::replace) +
         (id.empty() ? "" : "\nid: " + id) + "\n\n";
}

Bytes end_event_text(const Json& error) { return event_text({{"event", "end"}, {"error", error}}); }

client::FeedEvent plain_event(replication::FeedEvent event) {
  using From = replication::FeedEvent::Kind;
  using To = client::FeedEvent::Kind;
  if (event.kind != From::Change) return {event.kind == From::Reset ? To::Reset : To::Synced};
  return {To::Change, std::move(event.key), values_of(event.values), std::move(event.context)};
}

std::size_t feed_page_bytes(const replication::FeedPage& page) {
  std::size_t bytes = 0;
  for (const auto& event : page.events) {
    bytes += sizeof(event) + event.key.size() + event.context.size();
    for (const auto& value : event.values) bytes += sizeof(value) + value.value.size();
  }
  return bytes;
}

Error node_is_stopping() { return {ErrorCode::NotReady, "this node is stopping", 1000}; }

}  // namespace

Result<replication::WatchRequest> read_watch_request(
    std::string_view query, const std::optional<std::string>& last_event_id) {
  replication::WatchRequest out;
  const Status read = read_parameters(query, {"prefix", "from"},
                                      [&out](const std::string& name, const std::string& text) {
                                        (name == "from" ? out.from : out.prefix) = text;
                                        return Status(Done{});
                                      });
  if (!read) return read.error();
  if (last_event_id) out.from = *last_event_id;
  return out;
}

void invite_reconnect(HttpReply& reply) {
  if (reply.status != 503) return;
  reply.status = 200;
  reply.type = kEventStreamType;
  reply.body = kReconnectField + end_event_text(Json::parse(reply.body).at("error"));
}

class FeedStreams::Stream final : public BodyStream {
 public:
  Stream(FeedStreams& all, kv::CallerPtr caller, std::string keyspace, kv::TicketPtr place,
         std::unique_ptr<replication::Follower> follower)
      : all_(all),
        caller_(std::move(caller)),
        keyspace_(std::move(keyspace)),
        place_(std::move(place)),
        follower_(std::move(follower)) {}

  kj::Promise<Status> fetch() {
    using Page = Result<replication::FeedPage>;
    if (all_.access_.gate().is_closed()) return Status(node_is_stopping());
    return later<Page>([this](auto done) { follower_->next(kHeartbeat, std::move(done)); })
        .exclusiveJoin(all_.drained_.addBranch().then([] { return Page(node_is_stopping()); }))
        .then([this](Page&& page) { return page ? take(std::move(*page)) : page.error(); });
  }

  kj::Promise<Bytes> next() override {
    if (has_ended_) return Bytes();
    if (sent_ < text_.size() || at_ < page_.events.size()) {
      // Others have their turns between the chunks.
      return later<bool>([this](auto done) {
               all_.access_.loop().post([done = std::move(done)] { done(true); });
             })
          .then([this](bool) { return chunk(); });
    }
    room_.reset();
    all_.access_.note_output(*caller_, caller_->on_the_way, 0);
    return fetch().then([this](Status&& got) -> kj::Promise<Bytes> {
      if (got) return chunk();
      if (!retries(got.error().code)) return end(got.error());
      return all_.timer_.afterDelay(kFeedRetryPause.count() * kj::NANOSECONDS).then([this] {
        return next();
      });
    });
  }

 private:
  // A small page always has room, so that those who keep up do not suffer from those who do not.
  Status take(replication::FeedPage page) {
    failing_since_.reset();
    if (const std::size_t bytes = feed_page_bytes(page); bytes > kEventChunkBytes) {
      auto room = all_.access_.extend(caller_, 0, bytes);
      has_lost_page_ = !room;
      if (!room) return Error{ErrorCode::Overloaded, "too many events wait to be read", 1000};
      room_ = std::move(*room);
    }
    page_ = std::move(page);
    at_ = 0;
    // An event and not a comment, since some libraries note an id only if it comes with data.
    if (page_.events.empty()) text_ += event_text({{"event", "heartbeat"}}, page_.position);
    return Done{};
  }

  bool retries(ErrorCode code) {
    if (is_final(code) || code == ErrorCode::Unauthenticated || has_lost_page_ ||
        all_.access_.gate().is_closed())
      return false;
    const Instant now = all_.access_.loop().now();
    if (!failing_since_) failing_since_ = now;
    return now - *failing_since_ < kFeedRetryTimeout;
  }

  // The position holds only after the whole page, so only its last event has an id.
  Bytes chunk() {
    if (sent_ == 0) {
      const Status allowed = all_.access_.authorize(*caller_, Right::Read, keyspace_);
      if (!allowed) return end(allowed.error());
    }
    while (text_.size() < kEventChunkBytes && at_ < page_.events.size()) {
      const Json json = event_json(plain_event(std::move(page_.events[at_++])));
      text_ += event_text(json, at_ == page_.events.size() ? page_.position : "");
    }
    Bytes out = text_.substr(sent_, kEventChunkBytes);
    sent_ += out.size();
    if (sent_ == text_.size()) {
      Bytes().swap(text_);
      sent_ = 0;
    }
    return out;
  }

  Bytes end(const Error& why) {
    has_ended_ = true;
    follower_.reset();
    return end_event_text(error_json(why));
  }

  FeedStreams& all_;
  const kv::CallerPtr caller_;
  const std::string keyspace_;
  kv::TicketPtr place_, room_;
  std::unique_ptr<replication::Follower> follower_;
  replication::FeedPage page_;
  Bytes text_ = kReconnectField;   // whole events
  std::size_t at_ = 0, sent_ = 0;  // in the page, and in the text
  std::optional<Instant> failing_since_;
  bool has_lost_page_ = false, has_ended_ = false;
};

// The further call is for the admission of each page.
FeedStreams::FeedStreams(KvWorld world, kj::Timer& timer, std::size_t max_streams)
    : access_(std::move(world), {.calls_most = max_streams + 1, .bytes_most = kMaxHeldPageBytes}),
      timer_(timer),
      max_streams_(max_streams) {}

kj::Promise<HttpReply> FeedStreams::watch(const kv::CallerPtr& caller, const std::string& keyspace,
                                          replication::WatchRequest wanted) {
  // The caller of the request leaves once the head of the answer is ready.
  const auto reader = std::make_shared<kv::Caller>();
  reader->login = caller->login;
  const auto plan = access_.plan(*reader, keyspace, kv::Operation::Export, {});
  if (!plan) return refusal_reply(plan.error());
  auto follower = access_.watch(reader, *plan, std::move(wanted));
  if (!follower) return refusal_reply(follower.error());
  return stream(reader, keyspace, std::move(*follower));
}

kj::Promise<HttpReply> FeedStreams::stream(const kv::CallerPtr& caller, const std::string& keyspace,
                                           std::unique_ptr<replication::Follower> follower) {
  auto place = access_.extend(caller, 1, 0);
  if (!place || size() > max_streams_) {
    return refusal_reply({ErrorCode::Overloaded,
                          "half of serve.max_api_connections are watching: ask another node",
                          1000});
  }
  const auto body =
      std::make_shared<Stream>(*this, caller, keyspace, std::move(*place), std::move(follower));
  return body->fetch().then([body](Status&& first) {
    if (!first) return refusal_reply(first.error());
    HttpReply reply{200, kEventStreamType, ""};
    reply.headers.emplace_back("X-Accel-Buffering", "no");  // else nginx holds events back
    reply.stream = body;
    return reply;
  });
}

void FeedStreams::drain() {
  access_.drain();
  drain_.fulfiller->fulfill();
}

}  // namespace parley::api
