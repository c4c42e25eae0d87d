#include "api/auth/audit_log.h"

#include <algorithm>

#include "base/text.h"

namespace parley::api::auth {
namespace {

constexpr Duration kAuditPause = 10s;
constexpr std::size_t kMaxAuditedHosts = 256, kMaxCallBytes = 1024, kMinRedactedDigits = 16;

}  // namespace

std::string redacted(std::string_view text) {
  std::string out(text);
  const std::string lower = lower_case(text);
  for (const std::string_view prefix : {"plk_", "pls_"}) {
    for (auto at = lower.find(prefix); at != lower.npos; at = lower.find(prefix, at)) {
      at += prefix.size();
      const auto digits =
          std::min(lower.find_first_not_of("0123456789abcdef", at), lower.size()) - at;
      if (digits >= kMinRedactedDigits) out.replace(at, digits, digits, '*');
    }
  }
  return out;
}

// Hosts past the maximum share one line.
std::optional<std::uint64_t> AuditLog::HostPauses::count(const std::string& host, Instant now) {
  if (hosts_.size() > kMaxAuditedHosts && now - cleared_at_ >= kAuditPause) {
    hosts_.clear();
    cleared_at_ = now;
  }
  const bool has_own = hosts_.size() < kMaxAuditedHosts || hosts_.contains(host);
  return hosts_.try_emplace(has_own ? host : "", kAuditPause).first->second.count(now);
}

AuditLog::AuditLog(const runtime::Clock& clock, const Logger& log, MetricRegistry& metrics)
    : clock_(clock),
      log_(log),
      failed_(metrics, "auth_logins_failed_total", "Logins that were refused."),
      denied_(metrics, "auth_requests_denied_total",
              "Requests refused for lack of a login or a right."),
      plain_(metrics, "auth_plain_checks_total",
             "Checks of rights that passed only because of --insecure.") {}

void AuditLog::login_failed(const Endpoint& from, const std::string& reason) {
  failed_.add();
  if (const auto times = failed_pauses_.count(from.address, clock_.now())) {
    log_.warn("audit.login_failed", {{"from", from}, {"reason", reason}, {"times", *times}});
  }
}

void AuditLog::denied(const Endpoint& from, const std::string& user, const std::string& reason) {
  denied_.add();
  if (const auto times = denied_pauses_.count(from.address, clock_.now())) {
    log_.info("audit.denied",
              {{"from", from}, {"user", user}, {"reason", redacted(reason)}, {"times", *times}});
  }
}

void AuditLog::admin_call(const Endpoint& from, const std::string& user,
                          std::string_view call) const {
  log_.info("audit.admin_call",
            {{"from", from}, {"user", user}, {"call", redacted(call).substr(0, kMaxCallBytes)}});
}

void AuditLog::plain_client(const Endpoint& from) {
  plain_.add();
  if (plain_pauses_.count(from.address, clock_.now()))
    log_.info("audit.plain_client", {{"from", from}});
}

}  // namespace parley::api::auth
