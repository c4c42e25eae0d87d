#include "base/hash.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <xxhash.h>

#include <array>
#include <optional>

#include "base/check.h"

namespace parley {
namespace {

using Mac = std::array<char, SHA256_DIGEST_LENGTH>;

// HMAC (RFC 2104) over OpenSSL's plain SHA-256, whose states can be copied. OpenSSL 3 would have
// programs use EVP_MAC, which allocates twice for each message and so takes three times as long.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

SHA256_CTX begun_with(Bytes block, char pad) {
  block.resize(SHA256_CBLOCK, '\0');
  for (char& byte : block) byte = static_cast<char>(byte ^ pad);
  SHA256_CTX state;
  PARLEY_CHECK(SHA256_Init(&state) == 1 && SHA256_Update(&state, block.data(), block.size()) == 1);
  return state;
}

Mac ended_with(SHA256_CTX state, ByteView bytes) {
  Mac out;
  PARLEY_CHECK(SHA256_Update(&state, bytes.data(), bytes.size()) == 1 &&
               SHA256_Final(reinterpret_cast<unsigned char*>(out.data()), &state) == 1);
  return out;
}

#pragma GCC diagnostic pop

struct PreparedKey {
  explicit PreparedKey(ByteView its_key) : key(its_key) {
    const Bytes block = key.size() > SHA256_CBLOCK ? sha256(key) : key;
    inner = begun_with(block, 0x36);
    outer = begun_with(block, 0x5c);
  }
  Bytes key;
  SHA256_CTX inner{}, outer{};
};

// Preparing a key takes as long as a short message, and nearly always it is the one before.
Mac mac_of(ByteView key, ByteView message) {
  static thread_local std::optional<PreparedKey> last;
  if (!last || last->key != key) last.emplace(key);
  const Mac inner = ended_with(last->inner, message);
  return ended_with(last->outer, {inner.data(), inner.size()});
}

Bytes digest_with(const EVP_MD* method, ByteView bytes) {
  Bytes out(static_cast<std::size_t>(EVP_MD_get_size(method)), '\0');
  auto* into = reinterpret_cast<unsigned char*>(out.data());
  PARLEY_CHECK(EVP_Digest(bytes.data(), bytes.size(), into, nullptr, method, nullptr) == 1);
  return out;
}

}  // namespace

std::uint64_t hash64(ByteView bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

Bytes mac256(ByteView key, ByteView message) {
  const Mac mac = mac_of(key, message);
  return {mac.data(), mac.size()};
}

Bytes mac128(ByteView key, ByteView message) { return {mac_of(key, message).data(), 16}; }

Bytes sha256(ByteView bytes) { return digest_with(EVP_sha256(), bytes); }

Bytes sha1(ByteView bytes) { return digest_with(EVP_sha1(), bytes); }

bool equal_constant_time(ByteView a, ByteView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace parley
