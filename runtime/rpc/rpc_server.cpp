#include "runtime/rpc/rpc_server.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace parley::runtime {
namespace {

// Requests of one connection being served at once.
// Copies of all that the peer coordinates (`replication.max_in_flight`), and the rest of what it
// asks.
constexpr std::size_t kServedMost = 12288;
constexpr std::size_t kConnectionsMost = 4096;
constexpr std::int64_t kOverloadedRetryMs = 50;
constexpr Duration kHelloLeast = 1s;
// Joining and refusing need far less. Larger answers go the other way, to who dialled us.
constexpr std::size_t kStrangersBytesMost = 1_MiB;

// One request's right to be answered, shared by the copies of its Responder.
class Ticket {
 public:
  Ticket(std::shared_ptr<RpcContext> context, std::weak_ptr<RpcLink> link,
         std::shared_ptr<std::size_t> outstanding, FrameHeader request)
      : context_(std::move(context)),
        link_(std::move(link)),
        outstanding_(std::move(outstanding)),
        request_(request),
        work_(is_fenced(request.verb) ? context_->fence->token() : nullptr) {
    ++*outstanding_;
    ++context_->metrics.serving_now;
  }
  ~Ticket() { release(); }
  Ticket(const Ticket&) = delete;
  Ticket& operator=(const Ticket&) = delete;

  void answer(const Result<Bytes>& outcome) {
    if (!outstanding_) return;
    release();
    const auto link = link_.lock();
    if (!link || !link->is_open()) return;
    if (outcome && outcome->size() > context_->options.max_frame_bytes()) {
      return send(*link, Error{ErrorCode::TooLarge, "the answer is over rpc.max_frame_bytes"});
    }
    send(*link, outcome);
    if (link->unsent_bytes() <= context_->options.max_unsent_bytes()) return;
    // A peer that asks and does not read what it asked for.
    context_->loop.post([link] {
      link->break_off(Error{ErrorCode::Overloaded, "the peer does not read its answers"});
    });
  }

 private:
  void release() {
    if (!outstanding_) return;
    --*std::exchange(outstanding_, nullptr);
    --context_->metrics.serving_now;
  }
  void send(RpcLink& link, const Result<Bytes>& outcome) const {
    FrameHeader header;
    header.verb = request_.verb;
    header.kind = outcome ? FrameKind::Response : FrameKind::Error;
    header.request_id = request_.request_id;
    header.cluster = context_->identity.cluster;
    header.commits = context_->own_commits();
    header.ring_digest = static_cast<std::uint64_t>(context_->loop.wall().millis);
    if (!outcome) return link.send(header, encode_error(outcome.error()));
    link.send(header, *outcome);
  }

  const std::shared_ptr<RpcContext> context_;
  const std::weak_ptr<RpcLink> link_;
  std::shared_ptr<std::size_t> outstanding_;  // null: answered
  const FrameHeader request_;
  const WorkToken work_;
};

}  // namespace

Status RpcServer::listen() {
  auto listener = context_->network.listen(
      context_->listen_at, [weak = weak_from_this()](std::unique_ptr<Connection> connection) {
        if (const auto self = weak.lock()) self->on_accept(std::move(connection));
      });
  if (!listener) return listener.error();
  listener_ = std::move(*listener);
  return Done{};
}

void RpcServer::serve(Verb verb, Admission admission, RpcHandler handler) {
  if (!handler) {
    services_.erase(verb);
    return;
  }
  services_[verb] = std::make_shared<const Service>(Service{admission, std::move(handler)});
}

// A port scanner or a monitor that keeps silent must not take the descriptors of the others.
void RpcServer::let_one_go() {
  const auto is_unnamed = [](const auto& link) { return !link->greeted(); };
  const auto count = std::count_if(in_order_.begin(), in_order_.end(), is_unnamed);
  if (static_cast<std::size_t>(count) < context_->unnamed_most) return;
  const auto first = *std::find_if(in_order_.begin(), in_order_.end(), is_unnamed);
  // A peer that has only just come may still be saying its hello.
  const bool is_young = first->silent_for() < kHelloLeast;
  if (is_young && static_cast<std::size_t>(count) < 2 * context_->unnamed_most) return;
  context_->metrics.overdue_streams.add();  // a log line for each would be a flood
  first->break_off(Error{ErrorCode::NoAnswer, "it did not say who it is, and others came"});
}

void RpcServer::on_accept(std::unique_ptr<Connection> connection) {
  let_one_go();
  if (links_.size() >= kConnectionsMost) return;  // it closes here
  auto link = std::make_shared<RpcLink>(context_->loop, std::move(connection), *this);
  links_.emplace(link.get(), Served{link, std::make_shared<std::size_t>(0)});
  in_order_.push_back(link);
  link->start();
  link->say_hello(context_->hello(Channel::Foreground));
}

void RpcServer::on_hello(RpcLink& link) {
  link.take_bodies(body_bytes_most(link));
  context_->hear_hello(link.peer());
}

std::size_t RpcServer::body_bytes_most(const RpcLink& link) const {
  const std::size_t most = context_->options.max_frame_bytes();
  const ClusterId& own = context_->identity.cluster;
  const bool familiar = !own.is_nil() && link.peer().cluster == own;
  return familiar ? most : std::min(most, kStrangersBytesMost);
}

void RpcServer::on_frame(RpcLink& link, const Frame& frame, Duration waited) {
  const auto found = links_.find(&link);
  if (frame.header.kind == FrameKind::OneWay || found == links_.end()) return;
  const auto self = shared_from_this();
  context_->hear_commits(link, frame.header);
  context_->hear_purge(link.peer());
  if (frame.header.kind != FrameKind::Request) {
    return link.break_off(Error{ErrorCode::Unsupported, "an answer came to no request"});
  }
  const auto known = services_.find(frame.header.verb);
  // Held: the handler may replace itself.
  const auto service = known == services_.end() ? nullptr : known->second;
  const Duration remaining = remaining_of(frame.header.remaining_ms, waited);
  const auto admitted =
      admit(link.peer(), frame.header, service.get(), remaining, *found->second.outstanding);
  Responder respond = responder(found->second, frame.header);
  if (!admitted) return respond(admitted.error());
  RpcRequest request;
  request.from = link.peer().node;
  request.remote = link.remote();
  request.body = frame.body;
  request.deadline = context_->loop.now() + remaining;
  request.latest_deadline =
      link.sent_at(frame.header) + std::chrono::milliseconds(frame.header.remaining_ms);
  request.ring_digest = frame.header.ring_digest;
  if (service->admission == Admission::Cluster) request.caller = link.peer().boot();
  service->handler(request, std::move(respond));
}

Status RpcServer::admit(const Hello& caller, const FrameHeader& header, const Service* service,
                        Duration remaining, std::size_t outstanding) {
  if (service == nullptr) {
    return Error{ErrorCode::Unsupported,
                 "this node does not know the request " +
                     std::to_string(static_cast<unsigned>(header.verb)) +
                     ", and did nothing: if its version of Parley is an earlier one, upgrade it"};
  }
  const ClusterId& own = context_->identity.cluster;
  const bool foreign = own.is_nil() || header.cluster != own;
  if (service->admission != Admission::Strangers && foreign) {
    if (own.is_nil()) return Error{ErrorCode::NotReady, "this node is in no cluster yet", 200};
    if (!header.cluster.is_nil()) context_->metrics.foreign.add();
    return Error{ErrorCode::WrongCluster,
                 header.cluster.is_nil() ? "the caller is in no cluster yet"
                                         : "the caller is in another cluster: " +
                                               to_text(header.cluster) + ", not " + to_text(own)};
  }
  if (service->admission == Admission::Members && !context_->is_member(caller, true)) {
    return Error{ErrorCode::NotReady, "another process is the member whose id the caller has", 100};
  }
  if (context_->is_fenced_off(header.verb, caller)) {
    return Error{context_->fenced_code(header.verb, caller, ErrorCode::NotReady),
                 "the request or one of the disks is from before a purge", 100};
  }
  if (remaining <= Duration{0}) {
    context_->metrics.expired.add();
    return Error{ErrorCode::Expired, "the deadline passed before the work was begun"};
  }
  if (outstanding >= kServedMost) {
    return Error{ErrorCode::Overloaded, "too many requests of one peer are being served",
                 kOverloadedRetryMs};
  }
  return Done{};
}

Responder RpcServer::responder(const Served& served, const FrameHeader& header) {
  const auto ticket = std::make_shared<Ticket>(context_, served.link, served.outstanding, header);
  return [ticket](const Result<Bytes>& outcome) { ticket->answer(outcome); };
}

void RpcServer::on_down(RpcLink& link, const Error& why) {
  const auto self = shared_from_this();
  const auto gone = links_.extract(&link);
  if (gone.empty()) return;
  std::erase(in_order_, gone.mapped().link);
  if (why.code == ErrorCode::Expired) {
    context_->metrics.overdue_streams.add();
    context_->log.info("peer.overdue", {{"remote", link.remote()}, {"reason", why.message}});
  } else if (why.code != ErrorCode::NoAnswer) {
    context_->metrics.refused_streams.add();
    context_->log.warn("peer.refused", {{"remote", link.remote()}, {"reason", why.message}});
  }
  if (link.greeted()) report_broken(*context_, link, why);
}

void RpcServer::on_identity_changed() {
  const auto links = in_order_;
  for (const auto& link : links) {
    if (link->greeted()) on_hello(*link);
    link->say_hello(context_->hello(Channel::Foreground));
  }
}

void RpcServer::tend() {
  const auto links = in_order_;  // one that breaks off leaves it
  for (const auto& link : links) {
    link->tend(context_->options.silence_timeout(), context_->identity.cluster);
  }
}

// The peer may have given up all connections but its newest.
std::size_t RpcServer::unsent_answer_bytes(const NodeId& peer) const {
  const auto newest = std::find_if(in_order_.rbegin(), in_order_.rend(), [&peer](const auto& link) {
    return link->greeted() && link->peer().node == peer &&
           link->peer().channel == Channel::Foreground;
  });
  return newest == in_order_.rend() ? 0 : (*newest)->unsent_bytes();
}

void RpcServer::stop() {
  listener_.reset();
  for (const auto& link : std::exchange(in_order_, {})) link->close();
  links_.clear();
  const auto dropped = std::exchange(services_, {});
}

}  // namespace parley::runtime
