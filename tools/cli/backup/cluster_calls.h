// What both a backup and a restore ask of the cluster.
#pragma once

#include <string>
#include <utility>

#include "api/client.h"
#include "tools/cli/transfer/patience.h"

namespace parley::cli::backup {

inline Error out_of_time() { return {ErrorCode::Unavailable, "the time of --timeout is over"}; }

// With Waits::IfBusy, a call is repeated only to give way to other requests.
enum class Waits : bool { IfBusy, Always };

// Repeats `call`, which returns a Result, while that may help.
template <typename Call>
auto patiently(Patience& patience, const Call& call, Waits waits = Waits::Always) {
  while (true) {
    auto result = call();
    if (result) patience.moved();
    if (result || result.error().code == ErrorCode::Unsupported ||
        (waits == Waits::IfBusy && result.error().code != ErrorCode::Overloaded) ||
        !patience.try_again(result.error()))
      return result;
  }
}

inline Result<client::ScanPage> scan_patiently(client::Client& client, Patience& patience,
                                               client::ScanOptions options,
                                               Waits waits = Waits::Always) {
  options.is_background = true;
  const auto scan = [&]() -> Result<client::ScanPage> {
    if (patience.is_over()) return out_of_time();
    options.timeout = patience.question();
    client::ScanPage page = client.scan(options);
    if (page.error) return *page.error;
    return page;
  };
  return patiently(patience, scan, waits);
}

inline Result<client::KeyspaceList> list_keyspaces(client::Client& client, Patience& patience) {
  return patiently(patience, [&] { return client.keyspaces(); });
}

inline Result<client::NodeInfo> ask_a_member(client::Client& client, Patience& patience) {
  return patiently(patience, [&]() -> Result<client::NodeInfo> {
    auto info = client.info();
    if (!info || info->cluster_id.find_first_not_of("0-") != std::string::npos) return info;
    return Error{ErrorCode::NotReady, info->address + " is not a member of a cluster yet"};
  });
}

}  // namespace parley::cli::backup
