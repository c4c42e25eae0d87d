#include "base/crypto/siphash.h"

#include "base/crypto/openssl.h"

namespace parley::crypto {
namespace {

// The library context is our own, since the system's configuration may leave SipHash out.
EVP_MAC* siphash_method() {
  static EVP_MAC* const kMethod = EVP_MAC_fetch(OSSL_LIB_CTX_new(), "SIPHASH", nullptr);
  PARLEY_CHECK(kMethod != nullptr);
  return kMethod;
}

}  // namespace

SipHash::SipHash(ByteView key) : state_(EVP_MAC_CTX_new(siphash_method()), EVP_MAC_CTX_free) {
  PARLEY_CHECK(state_ && EVP_MAC_init(state_.get(), octets(key), key.size(), nullptr) == 1);
}

SipHash::Tag SipHash::tag_of(ByteView message) {
  Tag tag;
  auto* const into = reinterpret_cast<unsigned char*>(tag.data());
  std::size_t size = 0;
  PARLEY_CHECK(EVP_MAC_init(state_.get(), nullptr, 0, nullptr) == 1 &&
               EVP_MAC_update(state_.get(), octets(message), message.size()) == 1 &&
               EVP_MAC_final(state_.get(), into, &size, tag.size()) == 1 && size == tag.size());
  return tag;
}

}  // namespace parley::crypto
