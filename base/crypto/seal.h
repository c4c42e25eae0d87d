// Seal: encrypts and authenticates single messages among the holders of a secret, with AES-128-SIV
// (RFC 5297). That needs no nonce, so a cloned or rewound machine cannot weaken it. It does not
// detect replays.
#pragma once

#include <optional>
#include <vector>

#include "base/crypto/secret.h"

namespace parley::crypto {

class Seal {
 public:
  // What is sealed for one purpose does not open for another.
  Seal(const Secrets& secrets, std::string_view purpose);

  // `message` must not be empty. The result is 16 bytes longer.
  Bytes seal(ByteView message) const;
  // nullopt: it was altered, or sealed with none of the secrets.
  std::optional<Bytes> open(ByteView sealed) const;

 private:
  std::vector<Bytes> keys_;
};

}  // namespace parley::crypto
