#include "api/http/routes.h"

#include "api/http/batch_run.h"
#include "api/http/discovery.h"
#include "api/http/json_body.h"
#include "api/http/keyspace_routes.h"
#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/http/range_request.h"
#include "api/http/request_intent.h"

namespace parley::api {
namespace {

Status check_header_at(Resource resource, std::optional<KvVerb> verb, std::string_view name) {
  if (is_addressing_header(name)) return Done{};
  if (resource == Resource::AtomicBatch) return check_atomic_batch_header(name);
  if (resource == Resource::Range && verb == KvVerb::Delete)
    return check_unconditional_header(name, "a range delete deletes each row as it has listed it");
  if (resource == Resource::Keyspace && verb != KvVerb::Get)
    return check_unconditional_header(name, "a keyspace is changed without conditions or op-ids");
  return check_header(name, verb);
}

Status read_kv_headers(const kj::HttpHeaders& headers, Resource resource,
                       std::optional<KvVerb> verb, KvHeaders& out) {
  Status known = Done{};
  headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    if (value.size() == 0 && strcasecmp(name.cStr(), "Parley-Context") == 0) {
      out.has_empty_context = true;
      return;
    }
    if (known) known = check_header_at(resource, verb, {name.begin(), name.size()});
    note_precondition(name, value, out);
  });
  if (known && out.at_least && resource != Resource::Key) return at_least_needs_one_key();
  return known;
}

void take_json_body(HttpTask& task, const std::string& what, std::size_t max = kBatchBytesMost) {
  task.max_body = max;
  task.too_large = what + " has at most " + std::to_string(max) + " bytes";
}

}  // namespace

Result<HttpTask> Routes::task_of(const kv::CallerPtr& caller, const RequestLine& line,
                                 const kj::HttpHeaders& headers, KvHeaders given) {
  const ApiPath& path = line.path;
  const auto verb = verb_of_method(line.method, path.resource);
  given.may_have_body = true;
  if (const Status read = read_kv_headers(headers, path.resource, verb, given); !read)
    return read.error();
  const std::string_view query = query_of(line.target);
  switch (path.resource) {
    case Resource::Key: break;
    case Resource::Keys:
      return verb ? list_task(caller, read_list_request(line.target))
                  : batch_task(caller, line.target, given);
    case Resource::AtomicBatch:
      return atomic_task(caller, read_atomic_batch(path.keyspace, query, given));
    case Resource::Range: {
      const bool deletes = verb == KvVerb::Delete;
      return list_task(caller, read_range_request(path.keyspace, query, deletes), deletes);
    }
    case Resource::Watch:
      return watch_task(caller, path.keyspace, read_watch_request(query, given.last_event_id));
    case Resource::Nodes: return nodes_task(line);
    case Resource::Keyspace:
    case Resource::Keyspaces:
    case Resource::Status: return admin_task(caller, line);
  }
  return key_task(caller, read_kv_request(verb.value_or(KvVerb::Post), line.target, given));
}

Result<HttpTask> Routes::key_task(const kv::CallerPtr& caller, Result<KvRequest> request) {
  auto job = request ? work_.plan(caller, std::move(*request)) : request.error();
  if (!job) return job.error();
  HttpTask task(job->plan.operation == kv::Operation::Write ? Right::Write : Right::Read,
                job->request.keyspace);
  task.writes = job->request.verb != KvVerb::Get;
  task.timeout = job->request.options.timeout;
  if (job->request.has_json_body) {
    take_json_body(task, "the JSON of a write");
  } else if (job->request.verb == KvVerb::Put) {
    task.max_body = max_value_bytes_();
    task.parses_body = false;
    task.too_large = value_limit_text();
  } else if (job->request.verb == KvVerb::Post) {
    take_json_body(task, "the JSON of commands");
  }
  task.run = [this, job = std::move(*job)](Bytes body) {
    return job.request.has_json_body ? write_json(job, body)
                                     : work_.carry_out(job, std::move(body));
  };
  return task;
}

kj::Promise<HttpReply> Routes::write_json(KvJob job, std::string_view body) {
  auto value = read_json_body(body, job.request);
  if (!value) return refusal_reply(value.error(), true);
  if (value->size() > max_value_bytes_())
    return refusal_reply({ErrorCode::TooLarge, value_limit_text()}, true);
  return work_.carry_out(std::move(job), std::move(*value));
}

std::string Routes::value_limit_text() const {
  return "a value has at most " + std::to_string(max_value_bytes_()) + " bytes";
}

Result<HttpTask> Routes::batch_task(const kv::CallerPtr& caller, std::string_view target,
                                    const KvHeaders& given) {
  const auto name = uri_decoded(batch_keyspace(target).value_or(""));
  if (!name) return name.error();
  std::string query(query_of(target));
  const auto priority = take_parameter(query, "priority");
  // Each item gets a plan of its own. This one refuses early what would keep all of them out.
  const auto plan = access_.plan(*caller, *name, kv::Operation::Read,
                                 {.is_background = priority && *priority == "background"});
  if (!plan) return plan.error();
  HttpTask task(Right::Read, *name);
  task.writes = true;
  take_json_body(task, "a batch");
  const BatchSource source{.content_type = given.content_type.value_or(""),
                           .retry_age = given.retry_age};
  task.run = [this, caller, source,
              target = std::string(target)](const Bytes& body) -> kj::Promise<HttpReply> {
    auto batch = read_batch(target, body, source);
    auto room = batch ? access_.extend(caller, 0, batch->unpacked_bytes) : batch.error();
    if (!room) return refusal_reply(room.error(), true);
    return run_batch({work_, caller, max_value_bytes_()}, std::move(*batch))
        .attach(std::move(*room));
  };
  return task;
}

Result<HttpTask> Routes::atomic_task(const kv::CallerPtr& caller,
                                     Result<AtomicBatchRequest> request) {
  if (!request) return request.error();
  HttpTask task(Right::Login);  // Only the body tells the keyspaces.
  task.writes = true;
  take_json_body(task, "the JSON of a batch");
  task.run = [this, caller, request = std::move(*request)](const Bytes& body) {
    return run_atomic_batch(access_, caller, request, body);
  };
  return task;
}

Result<HttpTask> Routes::watch_task(const kv::CallerPtr& caller, const std::string& keyspace,
                                    Result<HttpWatch> wanted) {
  if (!wanted) return wanted.error();
  HttpTask task(Right::Read, keyspace);
  task.run = [this, caller, keyspace, wanted = std::move(*wanted)](const Bytes&) {
    return streams_.watch(caller, keyspace, wanted);
  };
  return task;
}

Result<HttpTask> Routes::list_task(const kv::CallerPtr& caller, Result<ListRequest> list,
                                   bool deletes) {
  if (!list) return list.error();
  HttpTask task(deletes ? Right::Write : Right::Read, list->keyspace);
  task.writes = deletes;
  task.timeout = list->options.timeout;
  task.answer_bytes = kv::scan_bytes_of(list->scan);
  task.run = [this, caller, deletes, list = std::move(*list)](const Bytes&) {
    return deletes ? work_.delete_range(caller, list) : work_.list(caller, list);
  };
  return task;
}

Result<HttpTask> Routes::nodes_task(const RequestLine& line) {
  auto wanted = read_nodes_request(line.path.keyspace, query_of(line.target));
  if (!wanted) return wanted.error();
  HttpTask task(Right::Login);
  task.may_be_shed = false;  // It lets the client of an overloaded node find the others.
  task.run = [this, wanted = std::move(*wanted)](const Bytes&) -> kj::Promise<HttpReply> {
    const auto view = access_.view();
    return view ? nodes_reply(**view, wanted) : refusal_reply(view.error());
  };
  return task;
}

Result<HttpTask> Routes::admin_task(const kv::CallerPtr& caller, const RequestLine& line) {
  constexpr std::size_t kMaxSettingsBytes = 16_KiB;
  std::optional<Duration> timeout;
  const Status read = read_parameters(
      query_of(line.target), {"timeout"},
      [&](const std::string&, const std::string& text) { return read_timeout(text, timeout); });
  if (!read) return read.error();
  const bool is_one_keyspace = line.path.resource == Resource::Keyspace;
  const bool writes = may_write(line.method);
  HttpTask task(writes ? Right::Admin : is_one_keyspace ? Right::Login : Right::Observe);
  task.writes = writes;
  task.timeout = timeout;
  task.may_be_shed = is_one_keyspace;  // The status may tell why the node is overloaded.
  const KeyspaceCall call{access_, admin_, caller, line.path.keyspace, access_.timeout(timeout)};
  if (line.path.resource == Resource::Status) {
    task.run = [this, timeout](const Bytes&) { return work_.status(timeout); };
  } else if (!is_one_keyspace) {
    task.run = [this](const Bytes&) -> kj::Promise<HttpReply> { return list_keyspaces(admin_); };
  } else if (line.method == kj::HttpMethod::PUT) {
    take_json_body(task, "the JSON of settings", kMaxSettingsBytes);
    task.run = [call](const Bytes& body) { return create_keyspace(call, body); };
  } else if (writes) {
    task.run = [call](const Bytes&) { return drop_keyspace(call); };
  } else {
    task.run = [call](const Bytes&) -> kj::Promise<HttpReply> { return show_keyspace(call); };
  }
  return task;
}

}  // namespace parley::api
