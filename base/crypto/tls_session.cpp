#include "base/crypto/tls_session.h"

#include <algorithm>
#include <array>

#include "base/crypto/certificates.h"
#include "base/ids.h"

namespace parley::crypto {
namespace {

constexpr std::size_t kMaxRecordBytes = SSL3_RT_MAX_PLAIN_LENGTH, kRecordOverhead = 22;
// AES-GCM is safe for 2^24.5 records under one key (RFC 8446, section 5.5).
constexpr std::uint64_t kRecordsPerKey = 1U << 23;

TlsSession::Buffers& buffers_of(BIO* bio) {
  return *static_cast<TlsSession::Buffers*>(BIO_get_data(bio));
}

int read_buffer(BIO* bio, char* out, int max) {
  ByteView& in = buffers_of(bio).in;
  BIO_clear_retry_flags(bio);
  if (in.empty()) {
    BIO_set_retry_read(bio);
    return -1;
  }
  const std::size_t size = in.copy(out, static_cast<std::size_t>(max));
  in.remove_prefix(size);
  return static_cast<int>(size);
}

int write_buffer(BIO* bio, const char* bytes, int size) {
  buffers_of(bio).out.append(bytes, static_cast<std::size_t>(size));
  return size;
}

// OpenSSL's memory BIO would copy everything once more, and never give its memory back.
const BIO_METHOD* buffer_method() {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "parley");
    PARLEY_CHECK(method != nullptr);
    BIO_meth_set_read(method, read_buffer);
    BIO_meth_set_write(method, write_buffer);
    BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return method;
  }();
  return kMethod;
}

bool is_about_certificate(int reason) {
  return reason == SSL_R_SSLV3_ALERT_BAD_CERTIFICATE || reason == SSL_R_TLSV1_ALERT_UNKNOWN_CA ||
         reason == SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN ||
         reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE;
}

bool failed_on_certificate(const SSL* ssl) {
  return SSL_get_verify_result(ssl) != X509_V_OK ||
         is_about_certificate(ERR_GET_REASON(ERR_peek_error()));
}

std::string why_failed(const SSL* ssl, bool is_other_secret) {
  const int reason = ERR_GET_REASON(ERR_peek_error());
  const std::string text = take_error();
  const long verdict = SSL_get_verify_result(ssl);
  if (is_other_secret) {
    return "it has another secret, or is no node: give all nodes the same --secret-file";
  }
  if (verdict == X509_V_ERR_CERT_HAS_EXPIRED || verdict == X509_V_ERR_CERT_NOT_YET_VALID) {
    return std::string("its ") + X509_verify_cert_error_string(verdict) +
           ": renew its --tls-cert, or correct this machine's clock";
  }
  const auto* shown = SSL_get_peer_cert_chain(ssl);
  if (verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT && shown != nullptr &&
      !peer_key_of(sk_X509_value(shown, 0)).empty()) {
    return "that looks like the peers' port; clients use 7400, or what its --client-port says";
  }
  if (verdict != X509_V_OK) {
    return std::string("its certificate is not trusted (") +
           X509_verify_cert_error_string(verdict) +
           "): use the cluster's present secret, or a --ca-file with the root that `parley ca` "
           "prints";
  }
  if (is_about_certificate(reason)) {
    return "the client does not trust this node's certificate: give it the root that `parley ca` "
           "prints, and add the name that it dials to --tls-name";
  }
  if (reason == SSL_R_UNSUPPORTED_PROTOCOL) return "it does not speak TLS 1.3: upgrade it";
  return "TLS failed: " + text;
}

}  // namespace

TlsSession::TlsSession(TlsContextPtr context, std::optional<std::string> dialled)
    : context_(std::move(context)),
      dialled_(std::move(dialled)),
      ssl_(SSL_new(context_->openssl.get())) {
  BIO* const bio = BIO_new(buffer_method());
  PARLEY_CHECK(ssl_ != nullptr && bio != nullptr);
  BIO_set_data(bio, &buffers_);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  if (!dialled_) {
    SSL_set_accept_state(ssl_);
    return;
  }
  const std::string asked = context_->has_derived_root ? kNodeName : *dialled_;
  if (!is_numeric_address(asked)) SSL_set_tlsext_host_name(ssl_, asked.c_str());
  SSL_set_connect_state(ssl_);
  PARLEY_CHECK(shake_hands().ok());
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

Status TlsSession::outcome(int returned) {
  if (returned > 0) return Done{};
  const int error = SSL_get_error(ssl_, returned);
  if (error == SSL_ERROR_WANT_READ) return Done{};
  if (error == SSL_ERROR_ZERO_RETURN)
    return Error{ErrorCode::NoAnswer, "the peer closed the connection"};
  met_other_secret_ = !context_->peer_keys.empty() && failed_on_certificate(ssl_);
  return Error{ErrorCode::Refused, why_failed(ssl_, met_other_secret_)};
}

Status TlsSession::shake_hands() {
  ERR_clear_error();
  const int returned = SSL_do_handshake(ssl_);
  if (returned != 1) return outcome(returned);
  ERR_clear_error();
  const bool names_count = context_->peer_keys.empty() && !context_->has_derived_root;
  Status named = dialled_ && names_count ? check_name(*dialled_) : Done{};
  is_established_ = named.ok();
  return named;
}

Status TlsSession::check_name(const std::string& dialled) const {
  X509* const shown = SSL_get0_peer_certificate(ssl_);
  const auto is_listed = [shown](const std::string& name) {
    return is_numeric_address(name)
               ? X509_check_ip_asc(shown, name.c_str(), 0) == 1
               : X509_check_host(shown, name.data(), name.size(), 0, nullptr) == 1;
  };
  if (is_listed(dialled) || std::ranges::any_of(context_->names, is_listed)) return Done{};
  return Error{ErrorCode::Refused,
               "its certificate is not for " + dialled + ": use a name that its --tls-cert lists"};
}

Status TlsSession::read(ByteView arrived, Bytes& plain) {
  buffers_.in = arrived;
  Status status = is_established_ ? Done{} : shake_hands();
  // Each call takes one whole record, so nothing that is complete stays inside OpenSSL.
  std::array<char, kMaxRecordBytes> record;
  while (status && is_established_ && !buffers_.in.empty()) {
    const int got = SSL_read(ssl_, record.data(), record.size());
    if (got > 0) {
      plain.append(record.data(), static_cast<std::size_t>(got));
    } else {
      status = outcome(got);
    }
  }
  buffers_.in = {};
  return status;
}

Status TlsSession::write(ByteView plain) {
  PARLEY_CHECK(is_established_);
  const std::size_t records = plain.size() / kMaxRecordBytes + 1;
  buffers_.out.reserve(buffers_.out.size() + plain.size() + records * kRecordOverhead);
  records_ += records;
  if (records_ >= kRecordsPerKey && SSL_key_update(ssl_, SSL_KEY_UPDATE_NOT_REQUESTED) == 1)
    records_ = 0;
  std::size_t written = 0;
  if (SSL_write_ex(ssl_, plain.data(), plain.size(), &written) == 1) return Done{};
  return Error{ErrorCode::Refused, "TLS failed: " + take_error()};
}

void TlsSession::close() {
  if (SSL_shutdown(ssl_) < 0) ERR_clear_error();
}

Bytes TlsSession::peer_key() const { return peer_key_of(SSL_get0_peer_certificate(ssl_)); }

}  // namespace parley::crypto
