#include "api/http/http_api.h"

#include <optional>
#include <string>
#include <utility>

#include "api/http/discovery.h"
#include "api/http/http_login.h"
#include "api/http/in_turn.h"
#include "api/http/kv_reply.h"
#include "api/http/page_guard.h"
#include "api/http/request_body.h"
#include "api/http/request_head.h"
#include "api/http/request_intent.h"
#include "api/http/routes.h"
#include "api/kv/connection_room.h"
#include "base/batch.h"

namespace parley::api {
namespace {

constexpr Duration kIdleMost = 120s, kDiscardTimeout = 5s;

// The refusal of a request that could not be read. One that was only late (408) is not invalid.
HttpReply unread_reply(unsigned status, const std::string& why, bool writes) {
  const ErrorCode code = status == 408 ? ErrorCode::Expired : ErrorCode::InvalidArgument;
  HttpReply reply = refusal_reply({code, why}, writes);
  reply.status = status;
  return reply;
}

CallLimits limits_of(const HttpApiTerms& terms) {
  CallLimits limits;
  // A request, and the answer that is being read. Each write of an atomic batch is a call too.
  limits.calls_most = 2 * terms.connections_most + kBatchWindow;
  limits.bytes_most = 128_MiB;
  return limits;
}

// One that is under way, and the room that is kept for it.
struct Request {
  ~Request() { caller->has_left = true; }
  const kv::CallerPtr caller = std::make_shared<kv::Caller>();
  std::optional<HttpReply> early;  // nothing is to be carried out
  HttpTask task{Right::Admin};
  kv::TicketPtr place, body, answer;
  bool is_reconnect = false;  // of an EventSource
};

class Site final : public HttpSite {
 public:
  Site(const Endpoint& at, KvWorld world, ClusterAdmin& admin, const HttpApiTerms& terms,
       kj::Timer& timer, MetricRegistry& metrics)
      : access_(world, limits_of(terms)),
        streams_(std::move(world), timer, (terms.connections_most + 1) / 2),
        routes_(access_, admin, streams_, terms.value_bytes_most),
        terms_(terms),
        at_(at),
        names_(!is_loopback_address(at.address)),
        timer_(timer),
        shed_(metrics, "api_requests_shed_total",
              "HTTP API requests refused because more came than the node could read in time.") {
    access_.on_shed = [this] { shed_.add(); };
    kj::HttpHeaderTable::Builder headers;
    accept_ = headers.add("Accept");
    op_id_ = headers.add("Parley-Op-Id");
    origin_ = headers.add("Origin");
    fetch_site_ = headers.add("Sec-Fetch-Site");
    last_event_ = headers.add("Last-Event-ID");
    node_ = headers.add(kNodeHeader);
    needs_ = headers.add(kNeedsHeader);
    table_ = headers.build();
  }

  // KJ's members may throw from destructors; here that could only be a bug.
  ~Site() noexcept override = default;

  const kj::HttpHeaderTable& header_table() const override { return *table_; }
  std::function<void()> give_up;  // empty: somebody asked for the port
  void drain() {
    access_.drain();
    streams_.drain();
  }
  std::size_t requests_under_way() const { return access_.gate().calls() + streams_.size(); }
  kj::Promise<HttpReply> answer(kj::HttpMethod method, kj::StringPtr url,
                                const kj::HttpHeaders& headers,
                                kj::AsyncInputStream& body) override;
  HttpReply refusal(HttpTrouble trouble) const override;
  HttpReply malformed(unsigned status, const std::string& why) const override {
    return unread_reply(status, why, true);
  }
  void add_common_headers(HttpReply& reply) const override {
    reply.headers.emplace_back("Parley-Time", std::to_string(access_.time().date().millis));
  }

 private:
  static std::optional<std::string> header(const kj::HttpHeaders& headers, kj::HttpHeaderId id) {
    KJ_IF_MAYBE (value, headers.get(id)) {
      return std::string(value->begin(), value->size());
    }
    return std::nullopt;
  }
  KvHeaders table_headers(const kj::HttpHeaders& headers) const;
  std::optional<HttpReply> refuse_stranger(kv::Caller& caller, kj::HttpMethod method,
                                           const kj::HttpHeaders& headers) const;
  // What needs neither a key nor a body.
  std::optional<HttpReply> answer_early(const kv::Caller& caller, const RequestLine& line,
                                        const kj::HttpHeaders& headers) const;
  kj::Promise<HttpReply> refuse_login(HttpReply reply, const kj::HttpHeaders& headers,
                                      kj::AsyncInputStream& body);
  Result<kv::TicketPtr> admit(const kv::CallerPtr& caller, const HttpTask& task);
  Status make_room(Request& request, std::size_t bytes);
  // What keeps the task from being run.
  std::optional<HttpReply> judge(Request& request, const RequestBody& body);

  kv::Access access_;
  FeedStreams streams_;
  Routes routes_;
  const HttpApiTerms terms_;
  const Endpoint at_;
  // Host may be a local name: whoever may reach other addresses than loopback may read and write
  // everything anyway.
  const bool names_;
  kj::Timer& timer_;
  Counter shed_;
  kj::HttpHeaderId accept_, op_id_, origin_, fetch_site_, last_event_, node_, needs_;
  kj::Own<kj::HttpHeaderTable> table_;
};

HttpReply Site::refusal(HttpTrouble trouble) const {
  switch (trouble) {
    case HttpTrouble::NoPlace:
      return refusal_reply({ErrorCode::Overloaded, kNoPlaceReason, 1000}, true);
    case HttpTrouble::Failed: {
      HttpReply reply = refusal_reply({ErrorCode::Internal, "failed"});
      reply.status = 500;
      return reply;
    }
    case HttpTrouble::UnknownMethod: break;
  }
  return wrong_method("GET, HEAD, POST, PUT, DELETE, PATCH");
}

std::optional<HttpReply> Site::answer_early(const kv::Caller& caller, const RequestLine& line,
                                            const kj::HttpHeaders& headers) const {
  const kj::HttpMethod method = line.method;
  const PageSigns signs{
      header(headers, kj::HttpHeaderId::HOST).value_or(""), header(headers, origin_).value_or(""),
      header(headers, fetch_site_).value_or(""), runtime::is_encrypted(asked_over)};
  if (signs.host.empty() || signs.host.find(',') != signs.host.npos) {
    return malformed(400, "a request must have one Host header");
  }
  if (const auto why = refuse_pages(signs, names_, terms_.allowed_hosts)) {
    return refusal_reply({ErrorCode::Refused, *why}, may_write(method));
  }
  const bool is_here = is_loopback_address(asked_from) || asked_from == at_.address;
  if (give_up && is_here && method == kj::HttpMethod::POST && line.target == kGiveUpPath) {
    const Status allowed = access_.authorize(caller, Right::Admin);
    if (!allowed) return refusal_reply(allowed.error());
    access_.audit(caller, kGiveUpPath);
    give_up();
    return HttpReply{200, kJsonType, "{\"given_up\":true}\n"};
  }
  if (const auto needed = header(headers, needs_)) {
    if (const Status has = check_needed_release(*needed); !has)
      return refusal_reply(has.error(), may_write(method));
  }
  const std::string_view taken = line.path.methods;
  if (taken.find(kj::str(method).cStr()) == taken.npos) return wrong_method(taken);
  const bool takes_body = method == kj::HttpMethod::PUT || method == kj::HttpMethod::POST;
  if (takes_body && content_coding(headers) == ContentCoding::Unsupported) {
    HttpReply reply = malformed(
        415,
        "Content-Encoding can only be gzip; without that header the bytes are taken as they are");
    reply.headers.emplace_back("Accept-Encoding", "gzip");
    return reply;
  }
  return std::nullopt;
}

// A request for another node is refused before the login, which would fail in another cluster.
std::optional<HttpReply> Site::refuse_stranger(kv::Caller& caller, kj::HttpMethod method,
                                               const kj::HttpHeaders& headers) const {
  if (const auto id = header(headers, node_)) {
    const auto view = access_.view();
    auto refusal = refuse_misdirected(view ? view->get() : nullptr, *id, may_write(method));
    if (refusal) return refusal;
  }
  const Status known = log_in(access_, caller, headers);
  if (known) return std::nullopt;
  return refusal_reply(known.error(), may_write(method));
}

KvHeaders Site::table_headers(const kj::HttpHeaders& headers) const {
  KvHeaders out{header(headers, accept_), {}, header(headers, op_id_)};
  out.content_type = header(headers, kj::HttpHeaderId::CONTENT_TYPE);
  out.last_event_id = header(headers, last_event_);
  return out;
}

kj::Promise<HttpReply> Site::answer(kj::HttpMethod method, kj::StringPtr url,
                                    const kj::HttpHeaders& headers, kj::AsyncInputStream& body) {
  const auto request = std::make_shared<Request>();
  request->caller->address = asked_from;
  request->caller->arrived = asked_at;
  request->caller->login.connection = asked_over;
  const std::string_view target(url.begin(), url.size());
  const RequestLine line{method, target, path_of(target)};
  request->is_reconnect = line.path.resource == Resource::Watch && header(headers, last_event_) &&
                          header(headers, accept_) == "text/event-stream";
  if (auto refusal = refuse_stranger(*request->caller, method, headers)) {
    if (request->is_reconnect) invite_reconnect(*refusal);
    return refuse_login(std::move(*refusal), headers, body);
  }
  request->early = answer_early(*request->caller, line, headers);
  if (!request->early) {
    auto planned = routes_.task_of(request->caller, line, headers, table_headers(headers));
    const auto entered = planned ? admit(request->caller, *planned) : planned.error();
    if (entered) {
      request->place = *entered;
      request->task = std::move(*planned);
    } else {
      request->early = refusal_reply(entered.error(), may_write(method));
    }
  }
  const auto keep = [this, request](std::size_t bytes) { return make_room(*request, bytes); };
  return take_body(headers, body, keep, timer_, access_.options().message_timeout())
      .then([this, request](RequestBody&& taken) -> kj::Promise<HttpReply> {
        if (!request->early) request->early = judge(*request, taken);
        const bool is_told = request->early || request->task.writes;
        const std::size_t parsed = request->task.parses_body ? taken.bytes.size() : 0;
        auto run = [request, bytes = std::move(taken.bytes)]() mutable {
          return request->task.run(std::move(bytes));
        };
        const auto refuse = [](const Error& why) { return refusal_reply(why, true); };
        auto reply = request->early ? kj::Promise<HttpReply>(std::move(*request->early))
                                    : in_turn<HttpReply>(access_, parsed, std::move(run), refuse);
        return reply.then([this, is_told, request](HttpReply&& ready) {
          // Counted until the client has it. What was begun before the node stops is still told.
          ready.held = request->body = request->answer = nullptr;
          const auto room = access_.try_extend(request->caller, 1, ready.body.size());
          if (!room && !is_told) ready = refusal_reply(access_.refuse(room.error()));
          if (request->is_reconnect) invite_reconnect(ready);
          ready.held = room ? *room : access_.count(request->caller, ready.body.size());
          // Else the client's next request would be cut off.
          ready.is_last = access_.gate().is_closed();
          omit_long_headers(ready);
          ready.headers.emplace_back("X-Content-Type-Options", "nosniff");
          return kj::mv(ready);
        });
      });
}

// Many HTTP clients ignore Retry-After and keep all waits long, so a few requests at a time are
// served in any case.
Result<kv::TicketPtr> Site::admit(const kv::CallerPtr& caller, const HttpTask& task) {
  constexpr std::size_t kMinServedRequests = 64;
  if (task.may_be_shed && access_.gate().calls() >= kMinServedRequests) {
    const Duration waited = asked_after + (terms_.socket_wait ? terms_.socket_wait() : Duration{0});
    const auto operation = task.writes ? kv::Operation::Write : kv::Operation::Read;
    if (auto refusal = access_.shed(*caller, operation, task.timeout, waited))
      return std::move(*refusal);
  }
  return access_.admit(caller, 1, 0);
}

// Many clients read the answer only when they have sent the whole body.
kj::Promise<HttpReply> Site::refuse_login(HttpReply reply, const kj::HttpHeaders& headers,
                                          kj::AsyncInputStream& body) {
  add_challenge(reply, runtime::is_encrypted(asked_over));
  if (!header_items(headers, "Expect").empty()) return reply;
  if (asked_over) asked_over->discards_input = true;
  const auto keep_nothing = [](std::size_t) {
    return Status(Error{ErrorCode::Unauthenticated, ""});
  };
  const kj::HttpHeaders no_coding(*table_);
  return take_body(no_coding, body, keep_nothing, timer_, kDiscardTimeout)
      .then([reply = std::move(reply)](RequestBody&&) mutable { return kj::mv(reply); });
}

// For what has come of the body: a client that is slow to send keeps no room from others.
Status Site::make_room(Request& request, std::size_t bytes) {
  request.body.reset();
  if (bytes > request.task.max_body) return Error{ErrorCode::TooLarge, request.task.too_large};
  const auto entered = access_.extend(request.caller, 0, bytes);
  if (!entered) return entered.error();
  request.body = *entered;
  return Done{};
}

std::optional<HttpReply> Site::judge(Request& request, const RequestBody& body) {
  const HttpTask& task = request.task;
  if (body.refusal) return refusal_reply(*body.refusal, task.writes);
  if (body.end == RequestBody::End::Endless) {
    return refusal_reply({ErrorCode::TooLarge, task.too_large}, task.writes);
  }
  if (body.end == RequestBody::End::Late)
    return unread_reply(408, "the body did not end in time; send the request again", task.writes);
  if (body.end != RequestBody::End::Whole)
    return unread_reply(400, "the body is broken: its chunks are malformed", task.writes);
  // Only now: the user may have been removed while the body came.
  const Status allowed = access_.authorize(*request.caller, task.right, task.keyspace);
  if (!allowed) return refusal_reply(allowed.error(), task.writes);
  if (task.answer_bytes == 0) return std::nullopt;
  const auto room = access_.extend(request.caller, 0, task.answer_bytes);
  if (!room) return refusal_reply(room.error(), task.writes);
  request.answer = *room;
  return std::nullopt;
}

class ServedApi final : public HttpApi {
 public:
  ServedApi(const Endpoint& at, KvWorld world, ClusterAdmin& admin, const HttpApiTerms& terms,
            kj::Timer& timer, MetricRegistry& metrics)
      : site(at, std::move(world), admin, terms, timer, metrics) {}
  ~ServedApi() noexcept override = default;
  void drain() override { site.drain(); }
  std::size_t requests_under_way() const override { return site.requests_under_way(); }

  Site site;
  std::unique_ptr<HttpPort> port;
};

}  // namespace

Result<std::unique_ptr<HttpApi>> open_http_api(const Endpoint& at, KvWorld world,
                                               ClusterAdmin& admin, const HttpApiTerms& terms,
                                               runtime::KjPort& port, runtime::Network& network,
                                               const Logger& log, MetricRegistry& metrics) {
  HttpLimits limits;
  limits.head_timeout = [&options = world.options](bool is_first) {
    return is_first ? options.first_message_timeout() : options.message_timeout();
  };
  limits.connections_most = terms.connections_most;
  limits.idle_timeout = kIdleMost;
  limits.newcomers_stay = true;
  auto api = std::make_unique<ServedApi>(at, std::move(world), admin, terms, port.timer(), metrics);
  auto opened =
      open_http_port(port, network, at, api->site, {"api", "HTTP API"}, limits, metrics, log);
  if (!opened) return opened.error();
  api->port = std::move(*opened);
  if (terms.given_up) {
    api->site.give_up = [port = api->port.get(), given_up = terms.given_up] {
      port->stop_listening();
      given_up();
    };
  }
  return std::unique_ptr<HttpApi>(std::move(api));
}

}  // namespace parley::api
