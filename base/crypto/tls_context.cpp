#include "base/crypto/tls_context.h"

#include <algorithm>

#include "base/crypto/certificates.h"

namespace parley::crypto {
namespace {

std::shared_ptr<SSL_CTX> new_context() {
  std::shared_ptr<SSL_CTX> out(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  PARLEY_CHECK(out && SSL_CTX_set_min_proto_version(out.get(), TLS1_3_VERSION) == 1 &&
               SSL_CTX_set_num_tickets(out.get(), 0) == 1);
  // Whatever the system's openssl.cnf says.
  PARLEY_CHECK(SSL_CTX_set_max_proto_version(out.get(), TLS1_3_VERSION) == 1);
  SSL_CTX_clear_options(out.get(), SSL_OP_NO_TLSv1_3);
  SSL_CTX_set_security_level(out.get(), 2);
  // Other groups would let a stranger choose a handshake that takes many milliseconds.
  PARLEY_CHECK(SSL_CTX_set1_groups_list(out.get(), "X25519:P-256") == 1 &&
               SSL_CTX_set_ciphersuites(
                   out.get(),
                   "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384") ==
                   1);
  SSL_CTX_set_options(
      out.get(), SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_session_cache_mode(out.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(out.get(), SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  return out;
}

std::shared_ptr<SSL_CTX> context_of(const Identity& identity) {
  auto out = new_context();
  PARLEY_CHECK(SSL_CTX_use_cert_and_key(out.get(), identity.certificate.get(), identity.key.get(),
                                        nullptr, 1) == 1);
  return out;
}

Result<std::shared_ptr<SSL_CTX>> context_of(const OwnCertificate& own) {
  const auto chain = parse_certificates(own.chain);
  if (!chain) return chain.error();
  const Bio in(BIO_new_mem_buf(own.key.data(), length(own.key)));
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  const KeyPair key(PEM_read_bio_PrivateKey(in.get(), nullptr, no_passphrase, nullptr));
  const bool is_pair = key && X509_check_private_key(chain->front().get(), key.get()) == 1;
  ERR_clear_error();
  if (!key) return invalid("there is no private key in PEM form and without a passphrase");
  if (!is_pair) return invalid("the key does not belong to the first certificate of the file");
  auto out = new_context();
  bool is_taken =
      SSL_CTX_use_cert_and_key(out.get(), chain->front().get(), key.get(), nullptr, 1) == 1;
  for (std::size_t i = 1; is_taken && i < chain->size(); ++i) {
    is_taken = SSL_CTX_add1_chain_cert(out.get(), (*chain)[i].get()) == 1;
  }
  if (!is_taken) return invalid("OpenSSL refuses the certificate: " + take_error());
  return out;
}

// OpenSSL itself checks that the other end has the private half.
int verify_peer(X509_STORE_CTX* store, void* context) {
  const Bytes key = peer_key_of(X509_STORE_CTX_get0_cert(store));
  if (static_cast<const TlsContext*>(context)->accepts_peer(key)) return 1;
  X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
  return 0;
}

int choose_certificate(SSL* ssl, int*, void* derived) {
  const char* asked = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
  if (asked != nullptr && std::string_view(asked) == kNodeName) {
    SSL_set_SSL_CTX(ssl, static_cast<SSL_CTX*>(derived));
  }
  return SSL_TLSEXT_ERR_OK;
}

}  // namespace

bool TlsContext::accepts_peer(ByteView key) const {
  return std::ranges::find(peer_keys, key) != peer_keys.end();
}

Status check_certificate(const OwnCertificate& own) {
  const auto context = context_of(own);
  return context ? Status(Done{}) : context.error();
}

Status try_handshake(const OwnCertificate& own) {
  const auto context = context_of(own);
  if (!context) return context.error();
  const Owned<SSL, SSL_free> server(SSL_new(context->get())), client(SSL_new(new_context().get()));
  BIO *server_end = nullptr, *client_end = nullptr;
  const std::size_t room = own.chain.size() + SSL3_RT_MAX_PLAIN_LENGTH;  // for a whole flight
  PARLEY_CHECK(server && client && BIO_new_bio_pair(&server_end, room, &client_end, room) == 1);
  SSL_set_bio(server.get(), server_end, server_end);
  SSL_set_bio(client.get(), client_end, client_end);
  SSL_connect(client.get());
  const int answered = SSL_accept(server.get());
  if (SSL_get_error(server.get(), answered) == SSL_ERROR_WANT_READ &&
      SSL_connect(client.get()) == 1)
    return Done{};
  return invalid("TLS 1.3 does not work with this certificate: " + take_error());
}

TlsContextPtr peer_context(const Secrets& secrets) {
  auto out = std::make_shared<TlsContext>();
  for (const Secret& secret : secrets) {
    const Identity identity = peer_identity(secret);
    if (!out->openssl) out->openssl = context_of(identity);
    out->peer_keys.push_back(peer_key_of(identity.certificate.get()));
  }
  SSL_CTX_set_verify(out->openssl.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                     nullptr);
  SSL_CTX_set_cert_verify_callback(out->openssl.get(), verify_peer, out.get());
  SSL_CTX_set_max_cert_list(out->openssl.get(), 4096);  // a stranger's list is parsed in one turn
  return out;
}

TlsContextPtr server_context(const Secret& secret, const std::vector<std::string>& names,
                             const OwnCertificate& own) {
  auto out = std::make_shared<TlsContext>();
  out->openssl = context_of(server_identity(secret, names));
  if (own.chain.empty()) return out;
  out->derived = std::exchange(out->openssl, context_of(own).value());
  SSL_CTX_set_tlsext_servername_callback(out->openssl.get(), choose_certificate);
  SSL_CTX_set_tlsext_servername_arg(out->openssl.get(), out->derived.get());
  return out;
}

Result<TlsContextPtr> client_context(const std::string& roots, std::vector<std::string> names) {
  auto out = std::make_shared<TlsContext>();
  out->openssl = new_context();
  out->names = std::move(names);
  SSL_CTX_set_verify(out->openssl.get(), SSL_VERIFY_PEER, nullptr);
  if (roots.empty()) {
    PARLEY_CHECK(SSL_CTX_set_default_verify_paths(out->openssl.get()) == 1);
    return TlsContextPtr(std::move(out));
  }
  auto trusted = parse_certificates(roots);
  if (!trusted) return trusted.error();
  // No other authority may vouch for the name that all nodes share.
  const auto is_foreign = [](const Certificate& root) { return !is_derived_root(*root); };
  out->has_derived_root = !std::ranges::all_of(*trusted, is_foreign);
  if (out->has_derived_root) std::erase_if(*trusted, is_foreign);
  X509_STORE* const store = SSL_CTX_get_cert_store(out->openssl.get());
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  for (const Certificate& root : *trusted)
    PARLEY_CHECK(X509_STORE_add_cert(store, root.get()) == 1);
  return TlsContextPtr(std::move(out));
}

std::string root_certificates(const Secrets& secrets) {
  std::string out;
  for (const Secret& secret : secrets) out += to_pem(*root_identity(secret).certificate);
  return out;
}

Result<std::string> read_certificates(const std::string& path) {
  const auto file = read_key_file(path);
  if (!file) return file.error();
  const auto all = parse_certificates(*file);
  if (!all) return invalid(path + ": " + all.error().message);
  std::string out;
  for (const Certificate& one : *all) out += to_pem(*one);
  return out;
}

}  // namespace parley::crypto
