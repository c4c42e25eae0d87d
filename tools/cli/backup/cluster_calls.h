// What both a backup and a restore ask of the cluster.
#pragma once

#include <string>
#include <utility>

#include "api/client.h"
#include "tools/cli/transfer/patience.h"

namespace parley::cli::backup {

inline Error out_of_time() { return {ErrorCode::Unavailable, "the time of --timeout is over"}; }

// Repeats `call`, which returns a Result, while that may help.
template <typename Call>
auto patiently(Patience& patience, const Call& call) {
  while (true) {
    auto result = call();
    if (result) patience.moved();
    if (result || result.error().code == ErrorCode::Unsupported ||
        !patience.try_again(result.error()))
      return result;
  }
}

inline Result<client::ScanPage> scan_at_quorum(client::Client& client, Patience& patience,
                                               client::ScanOptions options) {
  options.level = "quorum";
  options.is_background = true;
  return patiently(patience, [&]() -> Result<client::ScanPage> {
    if (patience.is_over()) return out_of_time();
    options.timeout = patience.question();
    client::ScanPage page = client.scan(options);
    if (page.error) return *page.error;
    return page;
  });
}

// Nodes of the versions before keyspaces have only `default`.
inline Result<client::KeyspaceList> list_keyspaces(client::Client& client, Patience& patience) {
  return patiently(patience, [&]() -> Result<client::KeyspaceList> {
    auto list = client.keyspaces();
    if (list || list.error().code != ErrorCode::Unsupported) return list;
    auto only = client.keyspace("default");
    if (!only) return only.error();
    return client::KeyspaceList{{std::move(*only)}, {}};
  });
}

inline Result<client::NodeInfo> ask_a_member(client::Client& client, Patience& patience) {
  return patiently(patience, [&]() -> Result<client::NodeInfo> {
    auto info = client.info();
    if (!info || info->cluster_id.find_first_not_of("0-") != std::string::npos) return info;
    return Error{ErrorCode::NotReady, info->address + " is not a member of a cluster yet"};
  });
}

}  // namespace parley::cli::backup
