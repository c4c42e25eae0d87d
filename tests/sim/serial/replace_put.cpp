#include "tests/sim/serial/replace_put.h"

#include <memory>
#include <utility>

#include "tests/sim/history/key_names.h"

namespace parley::sim {
namespace {

struct ReplacePut {
  client::Then<client::WriteResult> done;
  std::unique_ptr<runtime::Connection> stream = {};
  std::string answer = {};

  std::string field(const std::string& name) const {
    const std::string head = "\"" + name + "\":\"";
    const std::size_t found = answer.find(head);
    if (found == std::string::npos) return {};
    const std::size_t begin = found + head.size();
    return answer.substr(begin, answer.find('"', begin) - begin);
  }

  void end() {
    if (!done) return;
    using enum client::Outcome;
    client::WriteResult result;
    const std::string outcome = !stream                   ? "not_written"
                                : answer.ends_with("}\n") ? field("outcome")
                                                          : "unknown";
    result.outcome = outcome == "ok" ? Ok : outcome == "not_written" ? NotWritten : Unknown;
    if (result.outcome == Ok) result.version = field("version");
    if (result.outcome != Ok) result.error = Error{ErrorCode::Unavailable, field("message")};
    std::exchange(done, nullptr)(result);
  }
};

}  // namespace

void replace_put(fake::Node& from, const std::string& address, const std::string& key,
                 const std::optional<Bytes>& value, Duration timeout,
                 client::Then<client::WriteResult> done) {
  constexpr std::uint16_t kApiPort = 7404;
  const Bytes body = value.value_or("");
  const Bytes request = (value ? "PUT /v1/" : "DELETE /v1/") + keyspace_name(key) + "/" +
                        bare_key(key) + (value ? "?replace&" : "?") +
                        "level=quorum&timeout=" + std::to_string(to_millis(timeout)) +
                        "ms HTTP/1.1\r\nHost: " + address +
                        "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  const auto put = std::make_shared<ReplacePut>(ReplacePut{std::move(done)});
  from.loop().start_timer(from.loop().now() + timeout, [put] { put->end(); });
  from.network().connect(from.address(), {address, kApiPort}, timeout,
                         [put, request](Result<std::unique_ptr<runtime::Connection>> stream) {
                           if (!stream || !put->done) return put->end();
                           put->stream = std::move(*stream);
                           put->stream->listen_to(
                               [&self = *put](ByteView bytes) {
                                 if (self.answer.append(bytes).ends_with("}\n")) self.end();
                               },
                               [&self = *put](const Error&) { self.end(); });
                           put->stream->send(request);
                         });
}

}  // namespace parley::sim
