#include "api/http/feed_streams.h"

#include <deque>
#include <utility>

#include "api/http/body_stream.h"
#include "api/http/in_turn.h"
#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/json/json_draft.h"
#include "api/json/value_json.h"
#include "base/final_error.h"
#include "runtime/kj/later.h"

namespace parley::api {
namespace {

constexpr const char* kEventStreamType = "text/event-stream";
constexpr const char* kReconnectField = "retry: 1000\n";
constexpr Duration kHeartbeat = 5s, kFeedRetryPause = 250ms, kFeedRetryTimeout = 10s;
constexpr std::size_t kEventChunkBytes = 64_KiB;

// The data is ASCII on one line, since some readers also split lines at U+2028 and its like.
class EventText {
 public:
  explicit EventText(const Json& json, const std::string& id = "")
      : head_("event: " + json.at("event").get<std::string>() + "\ndata: "),
        draft_(json_draft(json)),
        tail_((id.empty() ? "" : "\nid: " + id) + "\n\n") {}

  std::size_t bytes() const { return sizeof(*this) + draft_.capacity(); }
  bool has_begun() const { return head_.empty(); }
  // Goes on until `out` has about `max_size` bytes. True: that was the end.
  bool write(Bytes& out, std::size_t max_size) {
    out += std::exchange(head_, {});
    written_ += escape_draft(ByteView(draft_).substr(written_), JsonCharset::Ascii, max_size, out);
    if (written_ < draft_.size()) return false;
    out += tail_;
    return true;
  }

 private:
  Bytes head_, draft_, tail_;
  std::size_t written_ = 0;
};

Bytes end_event_text(const Json& error) {
  Bytes out;
  EventText(Json{{"event", "end"}, {"error", error}}).write(out, out.npos);
  return out;
}

client::FeedEvent plain_event(replication::FeedEvent event) {
  using From = replication::FeedEvent::Kind;
  using To = client::FeedEvent::Kind;
  if (event.kind != From::Change) return {event.kind == From::Reset ? To::Reset : To::Synced};
  return {To::Change, std::move(event.key), values_of(event.values), std::move(event.context)};
}

Error node_is_stopping() { return {ErrorCode::NotReady, "this node is stopping", 1000}; }

}  // namespace

Result<HttpWatch> read_watch_request(std::string_view query,
                                     const std::optional<std::string>& last_event_id) {
  HttpWatch out;
  const Status read = read_parameters(query, {"prefix", "from", "dc"},
                                      [&out](const std::string& name, const std::string& text) {
                                        if (name == "dc") return read_dc(text, out.options.dc);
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
    return runtime::later<Page>([this](auto done) { follower_->next(kHeartbeat, std::move(done)); })
        .exclusiveJoin(all_.drained_.addBranch().then([] { return Page(node_is_stopping()); }))
        .then([this](Page&& page) -> kj::Promise<Status> {
          if (!page) return Status(page.error());
          const std::size_t bytes = kv::memory_of(*page);
          auto encode = [this, got = std::move(*page)]() mutable {
            take(std::move(got));
            return Status(Done{});
          };
          return in_turn<Status>(all_.access_, bytes, std::move(encode), [this](const Error& why) {
            follower_.reset();  // it is past this page, so the client has to connect again
            return Status(why);
          });
        });
  }

  kj::Promise<Bytes> next() override {
    if (has_ended_) return Bytes();
    if (!events_.empty()) {
      // Others have their turns between the chunks.
      return runtime::later<bool>([this](auto done) {
               all_.access_.loop().post([done = std::move(done)] { done(true); });
             })
          .then([this](bool) { return chunk(); });
    }
    all_.access_.note_output(*caller_, caller_->on_the_way, 0);
    return fetch().then([this](Status&& got) -> kj::Promise<Bytes> {
      if (got) return chunk();
      if (!follower_ || !retries(got.error().code)) return end(got.error());
      return all_.timer_.afterDelay(kFeedRetryPause.count() * kj::NANOSECONDS).then([this] {
        return next();
      });
    });
  }

 private:
  // The position holds only after the whole page, so only its last event has an id.
  void take(replication::FeedPage page) {
    failing_since_.reset();
    page_deadline_ = all_.access_.loop().now() + all_.access_.options().send_timeout();
    std::size_t bytes = 0;
    for (replication::FeedEvent& event : page.events) {
      const std::string id = &event == &page.events.back() ? page.position : "";
      bytes += events_.emplace_back(event_json(plain_event(std::move(event))), id).bytes();
    }
    // An event and not a comment, since some libraries note an id only if it comes with data.
    if (events_.empty()) events_.emplace_back(Json{{"event", "heartbeat"}}, page.position);
    room_ = std::move(page.room);
    if (room_) room_->resize(bytes);
  }

  bool retries(ErrorCode code) {
    if (is_final(code) || code == ErrorCode::Unauthenticated || all_.access_.gate().is_closed())
      return false;
    const Instant now = all_.access_.loop().now();
    if (!failing_since_) failing_since_ = now;
    return now - *failing_since_ < kFeedRetryTimeout;
  }

  Bytes chunk() {
    kv::Access& access = all_.access_;
    if (room_ && access.budget().pages.waiting() > 0 && access.loop().now() > page_deadline_) {
      // Readers drop an event that is not whole, unless more follows it.
      const bool is_cut = events_.front().has_begun();
      const Bytes why =
          end(access.refuse({ErrorCode::Overloaded, "this stream is read too slowly", 1000}));
      return is_cut ? Bytes() : why;
    }
    const Status allowed = access.authorize(*caller_, Right::Read, keyspace_);
    Bytes out = std::exchange(preamble_, {});
    while (out.size() < kEventChunkBytes && !events_.empty()) {
      if (!allowed && !events_.front().has_begun()) return out + end(allowed.error());
      if (events_.front().write(out, kEventChunkBytes)) events_.pop_front();
    }
    if (events_.empty()) room_.reset();
    return out;
  }

  Bytes end(const Error& why) {
    has_ended_ = true;
    follower_.reset();
    events_.clear();
    room_.reset();
    return end_event_text(error_json(why));
  }

  FeedStreams& all_;
  const kv::CallerPtr caller_;
  const std::string keyspace_;
  kv::TicketPtr place_;
  std::unique_ptr<replication::Follower> follower_;
  Bytes preamble_ = kReconnectField;
  std::deque<EventText> events_;  // of one page
  runtime::Throttle::TicketPtr room_;
  Instant page_deadline_;  // from then on it gives way to pages that wait for room
  std::optional<Instant> failing_since_;
  bool has_ended_ = false;
};

// The further call is for the admission of each page.
FeedStreams::FeedStreams(KvWorld world, kj::Timer& timer, std::size_t max_streams)
    : access_(std::move(world), {.calls_most = max_streams + 1}),
      timer_(timer),
      max_streams_(max_streams) {}

kj::Promise<HttpReply> FeedStreams::watch(const kv::CallerPtr& caller, const std::string& keyspace,
                                          HttpWatch wanted) {
  // The caller of the request leaves once the head of the answer is ready.
  const auto reader = std::make_shared<kv::Caller>();
  reader->login = caller->login;
  const auto plan = access_.plan(*reader, keyspace, kv::Operation::Export, wanted.options);
  if (!plan) return refusal_reply(plan.error());
  auto follower = access_.watch(reader, *plan, std::move(wanted));
  if (!follower) return refusal_reply(follower.error());
  return stream(reader, keyspace, std::move(*follower));
}

kj::Promise<HttpReply> FeedStreams::stream(const kv::CallerPtr& caller, const std::string& keyspace,
                                           std::unique_ptr<replication::Follower> follower) {
  auto place = access_.try_extend(caller, 1, 0);
  if (!place || size() > max_streams_) {
    return refusal_reply(
        access_.refuse({ErrorCode::Overloaded,
                        "half of serve.max_api_connections are watching: ask another node", 1000}));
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
