#include "api/http/paths.h"

#include <array>

#include "api/http/batch.h"
#include "api/http/kv_reply.h"
#include "api/http/query.h"

namespace parley::api {
namespace {

struct SuffixRow {
  std::string_view suffix;
  Resource resource;
  std::string_view methods;
};

// No name of a keyspace has a colon.
constexpr std::array kSuffixes = {
    SuffixRow{":batch", Resource::AtomicBatch, "POST"},
    SuffixRow{":range", Resource::Range, "GET, HEAD, DELETE"},
    SuffixRow{":watch", Resource::Watch, "GET"},
    SuffixRow{":nodes", Resource::Nodes, "GET, HEAD"},
    SuffixRow{":keyspace", Resource::Keyspace, "GET, HEAD, PUT, DELETE"},
};

}  // namespace

ApiPath path_of(std::string_view target) {
  const auto segment = batch_keyspace(target);
  if (!segment) return {Resource::Key, "GET, HEAD, POST, PUT, DELETE, PATCH"};
  if (*segment == "status") return {Resource::Status, "GET, HEAD"};
  if (const auto name = uri_decoded(*segment)) {
    if (*name == ":keyspaces") return {Resource::Keyspaces, "GET, HEAD"};
    for (const SuffixRow& row : kSuffixes) {
      if (name->size() > row.suffix.size() && name->ends_with(row.suffix))
        return {row.resource, row.methods, name->substr(0, name->size() - row.suffix.size())};
    }
  }
  return {Resource::Keys, "GET, HEAD, POST"};
}

HttpReply wrong_method(std::string_view taken) {
  const std::string methods(taken);
  HttpReply reply =
      refusal_reply({ErrorCode::Unsupported, "this path takes only " + methods}, true);
  reply.status = 405;
  reply.headers.emplace_back("Allow", methods);
  return reply;
}

}  // namespace parley::api
