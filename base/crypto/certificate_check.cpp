#include "base/crypto/certificate_check.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "base/crypto/certificates.h"

namespace parley::crypto {
namespace {

struct IssuerPath {
  std::vector<Certificate> path, others;
};

bool has_issued(const Certificate& issuer, const Certificate& subject) {
  return X509_check_issued(issuer.get(), subject.get()) == X509_V_OK;
}

bool is_self_signed(const Certificate& one) { return X509_self_signed(one.get(), 0) == 1; }

std::tm date_of(const ASN1_TIME* time) {
  std::tm date{};
  ASN1_TIME_to_tm(time, &date);
  return date;
}

std::time_t not_after(const Certificate& one) {
  std::tm date = date_of(X509_get0_notAfter(one.get()));
  return timegm(&date);
}

std::string date_text(const ASN1_TIME* time) { return fmt::format("{:%F %T} UTC", date_of(time)); }

std::string subject_of(const X509* certificate) {
  std::array<char, 128> text{};
  X509_NAME_oneline(X509_get_subject_name(certificate), text.data(), text.size());
  return std::string("'") + text.data() + "'";
}

IssuerPath issuer_path(const OwnCertificate& own) {
  auto parsed = parse_certificates(own.chain);
  if (!parsed) return {};
  IssuerPath out{{}, std::move(*parsed)};
  // An issuer may have several certificates, of which the one that lasts longest counts.
  std::ranges::sort(out.others.begin() + 1, out.others.end(), std::greater(), not_after);
  for (auto next = out.others.begin(); next != out.others.end();) {
    const Certificate& last = out.path.emplace_back(std::move(*next));
    out.others.erase(next);
    std::erase_if(out.others,
                  [&](const auto& one) { return X509_cmp(one.get(), last.get()) == 0; });
    if (is_self_signed(last)) break;
    next = std::ranges::find_if(out.others, [&](const auto& one) { return has_issued(one, last); });
  }
  ERR_clear_error();
  return out;
}

Status check_issuer(const IssuerPath& chain, const IssuerPath& in_use) {
  const Certificate& leaf = chain.path.front();
  if (chain.path.size() > 1 || is_self_signed(leaf)) return Done{};
  if (!chain.others.empty())
    return invalid("the chain is broken: no other certificate of the file has issued the first");
  for (const Certificate& known : in_use.path) {
    if (!has_issued(known, leaf) || is_self_signed(known)) continue;
    return invalid("the chain lacks the intermediate certificate " + subject_of(known.get()) +
                   ": append it to the file");
  }
  return Done{};
}

void free_stack(STACK_OF(X509) * stack) { sk_X509_free(stack); }

Status verify_path(const std::vector<Certificate>& path, WallTime now) {
  const Owned<X509_STORE, X509_STORE_free> trusted(X509_STORE_new());
  const Owned<STACK_OF(X509), free_stack> sent(sk_X509_new_null());
  const Owned<X509_STORE_CTX, X509_STORE_CTX_free> check(X509_STORE_CTX_new());
  PARLEY_CHECK(trusted && sent && check);
  for (const Certificate& one : path) PARLEY_CHECK(sk_X509_push(sent.get(), one.get()) > 0);
  PARLEY_CHECK(X509_STORE_add_cert(trusted.get(), path.back().get()) == 1 &&
               X509_STORE_CTX_init(check.get(), trusted.get(), path[0].get(), sent.get()) == 1 &&
               X509_STORE_CTX_set_purpose(check.get(), X509_PURPOSE_SSL_SERVER) == 1);
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_CTX_set_time(check.get(), 0, now.millis / 1000);
  const bool is_valid = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  if (is_valid) return Done{};
  const X509* wrong = X509_STORE_CTX_get_current_cert(check.get());
  if (wrong == nullptr) wrong = path[0].get();
  const std::string which = "the certificate " + subject_of(wrong);
  const int error = X509_STORE_CTX_get_error(check.get());
  if (error == X509_V_ERR_CERT_HAS_EXPIRED)
    return invalid(which + " expired on " + date_text(X509_get0_notAfter(wrong)));
  if (error == X509_V_ERR_CERT_NOT_YET_VALID)
    return invalid(which + " is not valid before " + date_text(X509_get0_notBefore(wrong)));
  return invalid("clients refuse " + which + ": " + X509_verify_cert_error_string(error));
}

}  // namespace

Status check_for_clients(const OwnCertificate& own, WallTime now, const OwnCertificate& in_use) {
  if (Status loads = check_certificate(own); !loads) return loads;
  const IssuerPath chain = issuer_path(own);
  if (Status valid = verify_path(chain.path, now); !valid) return valid;
  if (Status issued = check_issuer(chain, issuer_path(in_use)); !issued) return issued;
  return try_handshake(own);
}

WallTime expiry_of(const OwnCertificate& own) {
  const IssuerPath chain = issuer_path(own);
  if (chain.path.empty()) return {};
  const std::time_t end = not_after(*std::ranges::min_element(chain.path, {}, not_after));
  return {std::max<std::int64_t>(end, 1) * 1000};
}

}  // namespace parley::crypto
