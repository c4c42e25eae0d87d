// SipHash: SipHash-2-4 with 128 bits of output, a MAC for many short messages under one key.
#pragma once

#include <array>
#include <memory>

#include "base/bytes.h"

struct evp_mac_ctx_st;

namespace parley::crypto {

class SipHash {
 public:
  using Tag = std::array<char, 16>;

  // The key has 16 bytes.
  explicit SipHash(ByteView key);
  Tag tag_of(ByteView message);

 private:
  std::unique_ptr<evp_mac_ctx_st, void (*)(evp_mac_ctx_st*)> state_;
};

}  // namespace parley::crypto
