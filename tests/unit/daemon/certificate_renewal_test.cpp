// Which certificates replace the one in use, and what a node says of the others.
#include "base/crypto/certificate_check.h"
#include "tests/catch.h"
#include "tests/unit/base/test_keys.h"
#include "tools/daemon/key_files.h"
#include "tools/local/process.h"

namespace parley::daemon {
namespace {

using crypto::Identity;

// Times are days since 1970.
constexpr std::int64_t kToday = 100;
constexpr WallTime on_day(std::int64_t day) { return {day * 86'400'000}; }

struct CertificateTerms {
  std::int64_t from = 1, until = 200;
  bool is_authority = false;
  const char* usage = "serverAuth";
  const char* curve = "P-256";
};

Identity issue(const std::string& name, const Identity* issuer, const CertificateTerms& terms) {
  Identity out{crypto::KeyPair(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", terms.curve)),
               crypto::Certificate(X509_new())};
  if (issuer == nullptr) issuer = &out;
  X509* const made = out.certificate.get();
  X509_set_version(made, X509_VERSION_3);
  X509_set_pubkey(made, out.key.get());
  ASN1_TIME_set(X509_getm_notBefore(made), on_day(terms.from).millis / 1000);
  ASN1_TIME_set(X509_getm_notAfter(made), on_day(terms.until).millis / 1000);
  X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_ASC,
                             crypto::octets(name), -1, -1, 0);
  X509_set_issuer_name(made, X509_get_subject_name(issuer->certificate.get()));
  const crypto::Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
      terms.is_authority ? X509V3_EXT_nconf_nid(nullptr, nullptr, NID_basic_constraints, "CA:TRUE")
                         : X509V3_EXT_nconf_nid(nullptr, nullptr, NID_ext_key_usage, terms.usage));
  X509_add_ext(made, extension.get(), -1);
  REQUIRE(X509_sign(made, issuer->key.get(), EVP_sha256()) > 0);
  return out;
}

template <typename... Rest>
crypto::OwnCertificate chain_of(const Identity& leaf, const Rest&... rest) {
  return {(crypto::to_pem(*leaf.certificate) + ... + crypto::to_pem(*rest.certificate)),
          fake::key_pem(leaf)};
}

struct Renewal {
  Renewal() {
    config.tls_cert = scratch.path() + "/cert";
    config.tls_key = scratch.path() + "/key";
    config.keys.certificate = first;
    files.emplace(config, log.logger());
  }
  const node::NodeKeys& offer(const crypto::OwnCertificate& own, std::int64_t day = kToday) {
    REQUIRE(crypto::write_key_file(config.tls_cert, own.chain).ok());
    REQUIRE(crypto::write_key_file(config.tls_key, own.key).ok());
    for (int i = 0; i < 3; ++i) config.keys = files->poll(on_day(day)).value_or(config.keys);
    return config.keys;
  }
  crypto::OwnCertificate renewed(const CertificateTerms& terms) const {
    return chain_of(issue("db", &middle, terms), middle);
  }

  const Identity root = issue("root", nullptr, {.until = 900, .is_authority = true}),
                 middle = issue("middle", &root, {.until = 500, .is_authority = true}),
                 expired = issue("old", &root, {.until = 50, .is_authority = true}),
                 leaf = issue("db", &middle, {});
  const crypto::OwnCertificate first = renewed({});
  local::ScratchDirectory scratch;
  fake::KeptLog log;
  node::NodeConfig config;
  std::optional<KeyFiles> files;
};

TEST_CASE_METHOD(Renewal, "certificates: one that clients cannot use replaces nothing") {
  const std::vector<std::pair<std::string, crypto::OwnCertificate>> rows = {
      {"'/CN=db' expired on 1970-01-03 00:00:00 UTC", renewed({.until = 2})},
      {"is not valid before 1970-04-12", renewed({.from = kToday + 1})},
      {"'/CN=old' expired", chain_of(issue("db", &expired, {}), expired)},
      {"'/CN=own' expired", chain_of(issue("own", nullptr, {.until = 2}))},
      {"'/CN=lone' expired", chain_of(issue("lone", &root, {.until = 2}))},
      {"purpose", renewed({.usage = "clientAuth"})},
      {"TLS 1.3", renewed({.curve = "secp256k1"})},
      {"does not belong", {first.chain, fake::key_pem(leaf)}},
      {"lacks the intermediate certificate '/CN=middle'", chain_of(leaf)},
      {"chain is broken", chain_of(leaf, root)},
      {"signature", chain_of(leaf, issue("middle", &root, {.is_authority = true}))},
      {"invalid CA", chain_of(issue("below", &leaf, {}), leaf, middle)}};
  for (const auto& row : rows) {
    CHECK(offer(row.second).certificate == first);
    CAPTURE(row.first, config.keys.certificate_error);
    CHECK(config.keys.certificate_error.find(row.first) != std::string::npos);
  }
  CHECK(log.count("security.not_reloaded") == std::ssize(rows));
  CHECK(offer(first).certificate_error.empty());
}

TEST_CASE_METHOD(Renewal, "certificates: an odd file that clients accept is taken") {
  const Identity direct = issue("db", &root, {});
  const Identity former = issue("middle", &root, {.until = 50, .is_authority = true});
  for (const auto& own : {chain_of(leaf, root, middle), chain_of(direct), chain_of(direct, direct),
                          chain_of(leaf, leaf, middle, expired), chain_of(leaf, former, middle),
                          chain_of(issue("own", nullptr, {})), renewed({.curve = "P-384"})}) {
    CHECK(offer(own).certificate == own);
    CHECK(crypto::expiry_of(own) == on_day(200));
  }
  CHECK(log.lines == std::vector<std::string>{});
}

TEST_CASE_METHOD(Renewal, "certificates: one is taken once it is valid, and ends with its issuer") {
  const auto next = renewed({.from = 150, .until = 600});
  CHECK(offer(next).certificate == first);
  CHECK(offer(next, 151) == node::NodeKeys{{}, next});
  CHECK(crypto::expiry_of(next) == on_day(500));
  for (const int day : {501, 502}) CHECK_FALSE(offer(next, day).certificate_error.empty());
  CHECK(log.count("security.certificate_unusable") == 1);
  CHECK(crypto::expiry_of({}) == WallTime{});
}

}  // namespace
}  // namespace parley::daemon
