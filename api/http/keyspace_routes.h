// The requests of the HTTP API that list, create and drop keyspaces. Loop thread only.
#pragma once

#include <kj/async.h>

#include <string>

#include "api/admin/cluster_admin.h"
#include "api/http/http_reply.h"
#include "api/kv/access.h"

namespace parley::api {

// The caller's right has been checked.
struct KeyspaceCall {
  kv::Access& access;
  ClusterAdmin& admin;
  kv::CallerPtr caller;
  std::string name;
  Duration timeout;
};

HttpReply list_keyspaces(ClusterAdmin& admin);
HttpReply show_keyspace(const KeyspaceCall& call);
// `body` has the settings as JSON, or is empty.
kj::Promise<HttpReply> create_keyspace(const KeyspaceCall& call, ByteView body);
kj::Promise<HttpReply> drop_keyspace(const KeyspaceCall& call);

}  // namespace parley::api
