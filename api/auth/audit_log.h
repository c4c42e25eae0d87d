// AuditLog: the log lines `audit.*`. Every admin call gets one. Refusals get one for each host in
// 10 s, with a count, so that nobody can fill the disk by them.
#pragma once

#include <map>
#include <string>

#include "base/log.h"
#include "base/log_pause.h"
#include "base/metric.h"
#include "runtime/loop.h"

namespace parley::api::auth {

// For text from a client that is to be logged: without what looks like a password or a secret.
std::string redacted(std::string_view text);

class AuditLog {
 public:
  AuditLog(const runtime::Clock& clock, const Logger& log, MetricRegistry& metrics);

  void login_failed(const Endpoint& from, const std::string& reason);
  void denied(const Endpoint& from, const std::string& user, const std::string& reason);
  void admin_call(const Endpoint& from, const std::string& user, std::string_view call) const;
  // Under --insecure: who would be locked out without that flag.
  void plain_client(const Endpoint& from);

 private:
  class HostPauses {
   public:
    std::optional<std::uint64_t> count(const std::string& host, Instant now);

   private:
    std::map<std::string, LogPause> hosts_;
    Instant cleared_at_{};
  };

  const runtime::Clock& clock_;
  const Logger log_;
  HostPauses failed_pauses_, denied_pauses_, plain_pauses_;
  Counter failed_, denied_, plain_;
};

}  // namespace parley::api::auth
