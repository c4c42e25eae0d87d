#include "tests/sim/security/seeded_openssl.h"

#include <openssl/rand.h>

#include <algorithm>
#include <utility>

#include "api/client/client_login.h"
#include "base/check.h"
#include "base/crypto/tls_session.h"

namespace parley::sim {
namespace {

Random* openssl_source = nullptr;

int seeded_bytes(unsigned char* out, int size) {
  std::generate_n(out, size, [] { return static_cast<unsigned char>(openssl_source->next()); });
  return 1;
}

void shake_hands(crypto::TlsContextPtr dialling, crypto::TlsContextPtr accepting) {
  crypto::TlsSession client(std::move(dialling), "127.0.0.1"), server(std::move(accepting), {});
  for (Bytes plain; !server.is_established();) {
    PARLEY_CHECK(server.read(client.take_output(), plain).ok());
    PARLEY_CHECK(client.read(server.take_output(), plain).ok());
  }
}

// What OpenSSL sets up on first use must not draw from the seed of a process's first run.
bool warm_up_openssl() {
  const crypto::Secrets secrets = {crypto::Secret(Bytes(32, 'w'))};
  shake_hands(crypto::peer_context(secrets), crypto::peer_context(secrets));
  shake_hands(client::operator_login(secrets).tls, crypto::server_context(secrets.front(), {}));
  return true;
}

}  // namespace

// Its successor, a provider, cannot be exchanged once OpenSSL has drawn anything.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

SeededOpenssl::SeededOpenssl(Random random) : random_(std::move(random)) {
  [[maybe_unused]] static const bool kIsWarm = warm_up_openssl();
  static const RAND_METHOD kSeeded = {nullptr, seeded_bytes, nullptr,
                                      nullptr, seeded_bytes, [] { return 1; }};
  PARLEY_CHECK(openssl_source == nullptr);
  openssl_source = &random_;
  PARLEY_CHECK(RAND_set_rand_method(&kSeeded) == 1);
}

SeededOpenssl::~SeededOpenssl() {
  RAND_set_rand_method(RAND_OpenSSL());
  openssl_source = nullptr;
}

#pragma GCC diagnostic pop

}  // namespace parley::sim
