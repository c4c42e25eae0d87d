#include "base/crypto/seal.h"

#include "base/crypto/openssl.h"

namespace parley::crypto {
namespace {

constexpr int kTagBytes = 16;

Owned<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free> begin_siv(ByteView key, bool encrypts) {
  static const EVP_CIPHER* const kSiv = EVP_CIPHER_fetch(nullptr, "AES-128-SIV", nullptr);
  Owned<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free> cipher(EVP_CIPHER_CTX_new());
  PARLEY_CHECK(kSiv != nullptr && cipher &&
               EVP_CipherInit_ex2(cipher.get(), kSiv, octets(key), nullptr, encrypts, nullptr) ==
                   1);
  return cipher;
}

bool run_siv(EVP_CIPHER_CTX* cipher, ByteView in, unsigned char* out) {
  int size = 0;
  return EVP_CipherUpdate(cipher, out, &size, octets(in), length(in)) == 1 &&
         EVP_CipherFinal_ex(cipher, out + size, &size) == 1;
}

}  // namespace

Seal::Seal(const Secrets& secrets, std::string_view purpose) {
  PARLEY_CHECK(!secrets.empty());
  for (const Secret& secret : secrets) keys_.push_back(secret.derive(purpose));
}

Bytes Seal::seal(ByteView message) const {
  const auto cipher = begin_siv(keys_.front(), true);
  Bytes out(kTagBytes + message.size(), '\0');
  PARLEY_CHECK(!message.empty() && run_siv(cipher.get(), message, writable(out) + kTagBytes) &&
               EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes, out.data()) ==
                   1);
  return out;
}

std::optional<Bytes> Seal::open(ByteView sealed) const {
  // Some versions of OpenSSL do not check the tag of an empty message.
  if (sealed.size() <= kTagBytes) return std::nullopt;
  Bytes tag(sealed.substr(0, kTagBytes)), message(sealed.size() - kTagBytes, '\0');
  for (const Bytes& key : keys_) {
    const auto cipher = begin_siv(key, false);
    PARLEY_CHECK(EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) ==
                 1);
    if (run_siv(cipher.get(), sealed.substr(kTagBytes), writable(message))) return message;
    ERR_clear_error();
  }
  return std::nullopt;
}

}  // namespace parley::crypto
