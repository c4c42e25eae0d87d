// The two ways in which a cluster agrees on its ring. Every cluster of the tests has a layout, as a
// new real one does, unless its test names the other protocol or asks for each in turn.
#pragma once

#include <cstdint>

#include "membership/releases.h"
#include "tests/catch.h"

namespace parley::membership {

enum class Protocol : std::uint8_t {
  Layout,
  Consent,  // some member runs a release that knows no layouts
};

// Runs the rest of the test case once under each protocol. It is for behaviour that a cluster needs
// both before and after its upgrade.
inline Protocol each_protocol() { return GENERATE(Protocol::Layout, Protocol::Consent); }

constexpr Features features_of(Protocol protocol) {
  return protocol == Protocol::Layout ? kFeatures : kFeaturesBeforeLayout;
}

// While it lives, each failed assertion says which protocol it ran under.
class ProtocolNote {
 public:
  explicit ProtocolNote(Protocol protocol)
      : message_(Catch::MessageBuilder("INFO", {__FILE__, __LINE__}, Catch::ResultWas::Info)
                 << (protocol == Protocol::Layout ? "with a layout" : "without a layout")) {}

 private:
  Catch::ScopedMessage message_;
};

}  // namespace parley::membership
