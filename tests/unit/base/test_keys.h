// Secrets, an authority that is not Parley's, and a log to search, for the tests of security.
#pragma once

#include <algorithm>

#include "base/crypto/certificates.h"
#include "base/crypto/tls_context.h"
#include "base/log.h"

namespace parley::fake {

inline crypto::Secret secret(char letter) { return crypto::Secret(Bytes(32, letter)); }

// One for each letter.
inline crypto::Secrets secrets(std::string_view letters) {
  crypto::Secrets out;
  out.reserve(letters.size());
  for (const char letter : letters) out.push_back(secret(letter));
  return out;
}

inline std::string key_pem(const crypto::Identity& made) {
  const crypto::Bio key(BIO_new(BIO_s_mem()));
  PEM_write_bio_PrivateKey(key.get(), made.key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  char* text = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(key.get(), &text));
  return {text, size};
}

class ForeignAuthority {
 public:
  ForeignAuthority() {
    const crypto::Owned<X509_NAME, X509_NAME_free> name(X509_NAME_new());
    X509_NAME_add_entry_by_NID(name.get(), NID_commonName, MBSTRING_ASC, crypto::octets("Example"),
                               -1, -1, 0);
    X509_set_subject_name(root_.certificate.get(), name.get());
    sign(root_.certificate.get());
  }

  std::string root() const { return crypto::to_pem(*root_.certificate); }
  // Also for the name that all nodes share.
  crypto::OwnCertificate certify(const std::vector<std::string>& names) const {
    const crypto::Identity made = crypto::server_identity(secret('f'), names);
    sign(made.certificate.get());
    return {crypto::to_pem(*made.certificate), key_pem(made)};
  }

 private:
  void sign(X509* certificate) const {
    X509_set_issuer_name(certificate, X509_get_subject_name(root_.certificate.get()));
    PARLEY_CHECK(X509_sign(certificate, root_.key.get(), EVP_sha256()) > 0);
  }

  const crypto::Identity root_ = crypto::root_identity(secret('f'));
};

class KeptLog final : public LogSink {
 public:
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view, std::string_view event,
             const std::vector<LogField>& fields) override {
    std::string& line = lines.emplace_back(event);
    for (const LogField& field : fields)
      line.append(" ").append(field.name).append("=").append(field.value);
  }
  Logger logger() { return {*this, "test"}; }
  auto count(std::string_view part) const {
    return std::ranges::count_if(lines,
                                 [part](const auto& line) { return line.find(part) != line.npos; });
  }

  std::vector<std::string> lines;
};

template <typename T>
bool fails_with(const Result<T>& result, std::string_view words) {
  return !result && result.error().message.find(words) != std::string::npos;
}

}  // namespace parley::fake
