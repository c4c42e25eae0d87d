#include "api/capnp/before_login.h"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include "api/capnp/message_limits.h"

namespace parley::api {

bool is_safe_before_login(ByteView message) {
  const kj::ArrayPtr words(reinterpret_cast<const capnp::word*>(message.data()),
                           message.size() / sizeof(capnp::word));
  bool is_safe = false;
  const auto malformed = kj::runCatchingExceptions([&] {
    capnp::ReaderOptions options = reader_options();
    options.traversalLimitInWords = 4 * words.size();
    capnp::FlatArrayMessageReader reader(words, options);
    const auto root = reader.getRoot<capnp::rpc::Message>();
    if (root.totalSize().wordCount > words.size()) return;
    if (!root.isCall()) {
      is_safe = root.isBootstrap() || root.isFinish() || root.isRelease() || root.isAbort();
      return;
    }
    const auto call = root.getCall();
    const auto target = call.getTarget();
    is_safe = call.getSendResultsTo().isCaller() && call.getParams().getCapTable().size() == 0 &&
              (!target.isPromisedAnswer() || target.getPromisedAnswer().getTransform().size() <= 2);
  });
  return malformed == nullptr && is_safe;
}

}  // namespace parley::api
