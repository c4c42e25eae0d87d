#include "api/http/http_api.h"

#include <strings.h>

#include <optional>
#include <string>
#include <utility>

#include "api/http/atomic_batch.h"
#include "api/http/batch_run.h"
#include "api/http/feed_streams.h"
#include "api/http/http_login.h"
#include "api/http/in_turn.h"
#include "api/http/json_body.h"
#include "api/http/kv_reply.h"
#include "api/http/kv_work.h"
#include "api/http/page_guard.h"
#include "api/http/paths.h"
#include "api/http/query.h"
#include "api/http/range_request.h"
#include "api/http/request_body.h"
#include "api/http/request_head.h"
#include "api/http/request_intent.h"
#include "api/server/listener/connection_room.h"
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

// A request of which all is known but the body.
struct Task {
  explicit Task(Right a_right, std::string a_keyspace = {})
      : right(a_right), keyspace(std::move(a_keyspace)) {}
  Right right;
  std::string keyspace;
  std::size_t body_most = 0;
  std::string too_large = "only PUT, POST and the DELETE of one key take a body";
  std::size_t answer_bytes = 0;  // that are held while it is made, if they are many
  bool writes = false;           // its answer is told even if there is no room for it
  bool parses_body = true;
  std::optional<Duration> timeout;  // as asked for
  std::function<kj::Promise<HttpReply>(Bytes)> run;
};

// One that is under way, and the room that is kept for it.
struct Request {
  ~Request() { caller->has_left = true; }
  const kv::CallerPtr caller = std::make_shared<kv::Caller>();
  std::optional<HttpReply> early;  // nothing is to be carried out
  Task task{Right::Admin};
  kv::TicketPtr place, body, answer;
  bool is_reconnect = false;  // of an EventSource
};

class Site final : public HttpSite {
 public:
  Site(const Endpoint& at, KvWorld world, ClusterAdmin& admin, const HttpApiTerms& terms,
       kj::Timer& timer, MetricRegistry& metrics)
      : access_(world, limits_of(terms)),
        work_(access_, admin),
        streams_(std::move(world), timer, (terms.connections_most + 1) / 2),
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

 private:
  static std::optional<std::string> header(const kj::HttpHeaders& headers, kj::HttpHeaderId id) {
    KJ_IF_MAYBE (value, headers.get(id)) {
      return std::string(value->begin(), value->size());
    }
    return std::nullopt;
  }
  // What needs neither a key nor a body.
  std::optional<HttpReply> answer_early(const kv::Caller& caller, kj::HttpMethod method,
                                        kj::StringPtr url, const kj::HttpHeaders& headers) const;
  Result<Task> task_of(const kv::CallerPtr& caller, kj::HttpMethod method, std::string_view target,
                       const kj::HttpHeaders& headers);
  Result<Task> batch_task(const kv::CallerPtr& caller, std::string_view target,
                          const kj::HttpHeaders& headers);
  Result<Task> atomic_task(const kv::CallerPtr& caller, Result<AtomicBatchRequest> request);
  Result<Task> watch_task(const kv::CallerPtr& caller, const std::string& keyspace,
                          Result<HttpWatch> wanted);
  Result<Task> list_task(const kv::CallerPtr& caller, Result<ListRequest> list,
                         bool deletes = false);
  Result<Task> status_task(std::string_view target);
  Result<Task> task_of(const kv::CallerPtr& caller, KvRequest request);
  kj::Promise<HttpReply> write_json(KvJob job, std::string_view body);
  std::string value_limit_text() const {
    return "a value has at most " + std::to_string(terms_.value_bytes_most()) + " bytes";
  }
  kj::Promise<HttpReply> refuse_login(HttpReply reply, const kj::HttpHeaders& headers,
                                      kj::AsyncInputStream& body);
  Result<kv::TicketPtr> admit(const kv::CallerPtr& caller, const Task& task);
  Status make_room(Request& request, std::size_t bytes);
  // What keeps the task from being run.
  std::optional<HttpReply> judge(Request& request, const RequestBody& body);

  kv::Access access_;
  KvWork work_;
  FeedStreams streams_;
  const HttpApiTerms terms_;
  const Endpoint at_;
  // Host may be a local name: whoever may reach other addresses than loopback may read and write
  // everything anyway.
  const bool names_;
  kj::Timer& timer_;
  Counter shed_;
  kj::HttpHeaderId accept_, op_id_, origin_, fetch_site_, last_event_;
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

std::optional<HttpReply> Site::answer_early(const kv::Caller& caller, kj::HttpMethod method,
                                            kj::StringPtr url,
                                            const kj::HttpHeaders& headers) const {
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
  if (give_up && is_here && method == kj::HttpMethod::POST && url == kGiveUpPath) {
    const Status allowed = access_.authorize(caller, Right::Admin);
    if (!allowed) return refusal_reply(allowed.error());
    access_.audit(caller, kGiveUpPath);
    give_up();
    return HttpReply{200, kJsonType, "{\"given_up\":true}\n"};
  }
  const std::string taken = methods_of(url.cStr());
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

Result<Task> Site::task_of(const kv::CallerPtr& caller, kj::HttpMethod method,
                           std::string_view target, const kj::HttpHeaders& headers) {
  const auto verb = verb_of_method(method, target);
  const auto atomic = verb ? std::nullopt : keyspace_before(kAtomicBatchSuffix, target);
  const auto ranged = keyspace_before(kRangeSuffix, target);
  const bool deletes_range = ranged && verb == KvVerb::Delete;
  KvHeaders given{header(headers, accept_), {}, header(headers, op_id_)};
  given.may_have_body = true;
  Status known = Done{};
  headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    if (value.size() == 0 && strcasecmp(name.cStr(), "Parley-Context") == 0) {
      given.has_empty_context = true;
      return;
    }
    const std::string_view text(name.begin(), name.size());
    if (known && deletes_range) known = check_range_delete_header(text);
    if (known) known = atomic ? check_atomic_batch_header(text) : check_header(text, verb);
    note_precondition(name, value, given);
  });
  if (!known) return known.error();
  if (given.at_least && batch_keyspace(target)) return at_least_needs_one_key();
  if (atomic) return atomic_task(caller, read_atomic_batch(*atomic, query_of(target), given));
  if (const auto name = keyspace_before(kWatchSuffix, target))
    return watch_task(caller, *name,
                      read_watch_request(query_of(target), header(headers, last_event_)));
  if (ranged) {
    auto range = read_range_request(*ranged, query_of(target), deletes_range);
    return list_task(caller, std::move(range), deletes_range);
  }
  if (!verb) return batch_task(caller, target, headers);
  if (target.substr(0, target.find('?')) == kStatusPath) return status_task(target);
  if (batch_keyspace(target)) return list_task(caller, read_list_request(target));
  auto request = read_kv_request(*verb, target, given);
  if (!request) return request.error();
  return task_of(caller, std::move(*request));
}

Result<Task> Site::batch_task(const kv::CallerPtr& caller, std::string_view target,
                              const kj::HttpHeaders& headers) {
  const auto name = uri_decoded(*batch_keyspace(target));
  if (!name) return name.error();
  std::string query(query_of(target));
  const auto priority = take_parameter(query, "priority");
  // Each item gets a plan of its own. This one refuses early what would keep all of them out.
  const auto plan = access_.plan(*caller, *name, kv::Operation::Read,
                                 {.is_background = priority && *priority == "background"});
  if (!plan) return plan.error();
  Task task(Right::Read, *name);
  task.writes = true;
  task.body_most = kBatchBytesMost;
  task.too_large = "a batch has at most " + std::to_string(kBatchBytesMost) + " bytes";
  const BatchSource source{header(headers, kj::HttpHeaderId::CONTENT_TYPE).value_or("")};
  task.run = [this, caller, source,
              target = std::string(target)](const Bytes& body) -> kj::Promise<HttpReply> {
    auto batch = read_batch(target, body, source);
    auto room = batch ? access_.extend(caller, 0, batch->unpacked_bytes) : batch.error();
    if (!room) return refusal_reply(room.error(), true);
    return run_batch({work_, caller, terms_.value_bytes_most()}, std::move(*batch))
        .attach(std::move(*room));
  };
  return task;
}

Result<Task> Site::atomic_task(const kv::CallerPtr& caller, Result<AtomicBatchRequest> request) {
  if (!request) return request.error();
  Task task(Right::Login);  // only the body tells the keyspaces
  task.writes = true;
  task.body_most = kBatchBytesMost;
  task.too_large = "the JSON of a batch has at most " + std::to_string(kBatchBytesMost) + " bytes";
  task.run = [this, caller, request = std::move(*request)](const Bytes& body) {
    return run_atomic_batch(access_, caller, request, body);
  };
  return task;
}

Result<Task> Site::watch_task(const kv::CallerPtr& caller, const std::string& keyspace,
                              Result<HttpWatch> wanted) {
  if (!wanted) return wanted.error();
  Task task(Right::Read, keyspace);
  task.run = [this, caller, keyspace, wanted = std::move(*wanted)](const Bytes&) {
    return streams_.watch(caller, keyspace, wanted);
  };
  return task;
}

Result<Task> Site::list_task(const kv::CallerPtr& caller, Result<ListRequest> list, bool deletes) {
  if (!list) return list.error();
  Task task(deletes ? Right::Write : Right::Read, list->keyspace);
  task.writes = deletes;
  task.timeout = list->options.timeout;
  task.answer_bytes = kv::scan_bytes_of(list->scan);
  task.run = [this, caller, deletes, list = std::move(*list)](const Bytes&) {
    return deletes ? work_.delete_range(caller, list) : work_.list(caller, list);
  };
  return task;
}

Result<Task> Site::status_task(std::string_view target) {
  std::optional<Duration> timeout;
  const Status read = read_parameters(
      query_of(target), {"timeout"},
      [&](const std::string&, const std::string& text) { return read_timeout(text, timeout); });
  if (!read) return read.error();
  Task task(Right::Observe);
  task.run = [this, timeout](const Bytes&) { return work_.status(timeout); };
  return task;
}

Result<Task> Site::task_of(const kv::CallerPtr& caller, KvRequest request) {
  auto job = work_.plan(caller, std::move(request));
  if (!job) return job.error();
  Task task(job->plan.operation == kv::Operation::Write ? Right::Write : Right::Read,
            job->request.keyspace);
  task.writes = job->request.verb != KvVerb::Get;
  task.timeout = job->request.options.timeout;
  if (job->request.has_json_body) {
    task.body_most = kBatchBytesMost;
    task.too_large = "the JSON of a write has at most " + std::to_string(task.body_most) + " bytes";
  } else if (job->request.verb == KvVerb::Put) {
    task.body_most = terms_.value_bytes_most();
    task.parses_body = false;
    task.too_large = value_limit_text();
  } else if (job->request.verb == KvVerb::Post) {
    task.body_most = kBatchBytesMost;
    task.too_large =
        "the JSON of commands has at most " + std::to_string(task.body_most) + " bytes";
  }
  task.run = [this, job = std::move(*job)](Bytes body) {
    return job.request.has_json_body ? write_json(job, body)
                                     : work_.carry_out(job, std::move(body));
  };
  return task;
}

kj::Promise<HttpReply> Site::write_json(KvJob job, std::string_view body) {
  auto value = read_json_body(body, job.request);
  if (!value) return refusal_reply(value.error(), true);
  if (value->size() > terms_.value_bytes_most())
    return refusal_reply({ErrorCode::TooLarge, value_limit_text()}, true);
  return work_.carry_out(std::move(job), std::move(*value));
}

kj::Promise<HttpReply> Site::answer(kj::HttpMethod method, kj::StringPtr url,
                                    const kj::HttpHeaders& headers, kj::AsyncInputStream& body) {
  const auto request = std::make_shared<Request>();
  request->caller->address = asked_from;
  request->caller->arrived = asked_at;
  request->caller->login.connection = asked_over;
  request->is_reconnect = header(headers, last_event_) &&
                          keyspace_before(kWatchSuffix, url.cStr()) &&
                          header(headers, accept_) == "text/event-stream";
  if (const Status known = log_in(access_, *request->caller, headers); !known) {
    HttpReply reply = refusal_reply(known.error(), may_write(method));
    if (request->is_reconnect) invite_reconnect(reply);
    return refuse_login(std::move(reply), headers, body);
  }
  request->early = answer_early(*request->caller, method, url, headers);
  if (!request->early) {
    auto planned = task_of(request->caller, method, {url.begin(), url.size()}, headers);
    const auto entered = planned ? admit(request->caller, *planned) : planned.error();
    if (entered) {
      request->place = *entered;
      request->task = std::move(*planned);
    } else {
      request->early = refusal_reply(entered.error(), may_write(method));
    }
  }
  const auto keep = [this, request](std::size_t bytes) { return make_room(*request, bytes); };
  return take_body(headers, body, keep, timer_, access_.options().message_most())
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
          const auto room = access_.extend(request->caller, 1, ready.body.size());
          if (!room && !is_told) ready = refusal_reply(room.error());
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

// The status is not shed, since it may tell why the node is overloaded. Many HTTP clients ignore
// Retry-After and keep all waits long, so a few requests at a time are served in any case.
Result<kv::TicketPtr> Site::admit(const kv::CallerPtr& caller, const Task& task) {
  constexpr std::size_t kMinServedRequests = 64;
  if (task.right != Right::Observe && access_.gate().calls() >= kMinServedRequests) {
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
  if (bytes > request.task.body_most) return Error{ErrorCode::TooLarge, request.task.too_large};
  const auto entered = access_.extend(request.caller, 0, bytes);
  if (!entered) return entered.error();
  request.body = *entered;
  return Done{};
}

std::optional<HttpReply> Site::judge(Request& request, const RequestBody& body) {
  const Task& task = request.task;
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
    return is_first ? options.first_message_most() : options.message_most();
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
