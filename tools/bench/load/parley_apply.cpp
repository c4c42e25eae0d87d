#include "tools/bench/load/parley_apply.h"

#include <chrono>
#include <initializer_list>

namespace parley::bench {

void write_apply(const Request& request, const OpId& op, client::schema::Apply::Builder out) {
  out.setKey(client::data_of(request.key));
  out.setOpId(client::data_of(op.view()));
  out.setFirstSentMs(std::chrono::system_clock::now().time_since_epoch() / 1ms);
  auto commands = out.initCommands(request.kind == WriteKind::Increment ? 1 : 2);
  const auto set = [&commands](unsigned index, std::initializer_list<ByteView> words) {
    auto command = commands.init(index, client::count(words.size()));
    unsigned at = 0;
    for (const ByteView word : words) command.set(at++, client::data_of(word));
  };
  if (request.kind == WriteKind::Increment) return set(0, {"INCR"});
  if (request.context.empty()) {
    set(0, {"IFABSENT"});
  } else {
    set(0, {"IFVERSION", request.context});
  }
  set(1, {"PUT", request.value});
}

void read_applied(client::schema::ApplyResult::Reader result, Reply& reply) {
  const auto values = result.getValues();
  const auto version =
      values.size() > 0 ? values[0].getVersion() : result.getReceipt().getVersion();
  reply.context = {version.begin(), version.size()};
  const auto replies = result.getReplies();
  if (replies.size() == 1 && replies[0].isInteger()) {
    reply.count = static_cast<std::uint64_t>(replies[0].getInteger());
  }
}

}  // namespace parley::bench
