// Peers: sends one request to many members, and joins their answers. It also holds its owner's
// handlers, so that the local node answers through the same code as the others. A driver; loop
// thread only. No callback runs after it is destroyed.
//
// One rule says what the answers hold for each member that the caller has selected:
//
//   the member                         is asked   its entry
//   replies, or refuses                yes        the reply, or the error
//   is up, but silent                  yes        Unreachable or NoAnswer
//   is down                            no         none, or Unreachable if `if_down` is Report
//   is too old for the verb            yes        Unsupported, or none if `if_too_old` is Omit
//   lacks the feature that is needed   no         the same as if it were too old
//
// A suspected member counts as up.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "membership/node_address.h"
#include "membership/view.h"
#include "runtime/rpc/handlers.h"
#include "runtime/rpc/open_calls.h"

namespace parley::membership {

template <typename Reply>
using Answers = std::map<NodeId, Result<Reply>>;

// This says whether and when the local node answers. AfterPeers gives its most recent state.
enum class Local : std::uint8_t { Omit, WithPeers, AfterPeers };
enum class IfAbsent : std::uint8_t { Omit, Report };

struct AskOptions {
  Duration timeout = runtime::kNoTimeout;  // The local handler sees it, but is never cut short.
  Local local = Local::Omit;
  IfAbsent if_down = IfAbsent::Omit, if_too_old = IfAbsent::Report;
  std::optional<Feature> needs = {};
  std::function<bool(const Member&)> only = nullptr;  // This selects among the other members.
};

class Peers {
 public:
  Peers(runtime::Loop& loop, runtime::Rpc& rpc) : loop_(loop), calls_(loop, rpc), handlers_(rpc) {}

  runtime::OpenCalls& calls() { return calls_; }
  runtime::Handlers& handlers() { return handlers_; }

  // `done` comes once, and never inside this call. The local node can only be asked for a verb
  // that is registered with handlers().
  template <typename Call>
  void ask_all(const View& view, const Call& call, const typename Call::Request& request,
               const AskOptions& options, std::function<void(Answers<typename Call::Reply>)> done) {
    ask_bytes(view, call.verb, call.request.encode(request),
              call.options({.at = {}, .timeout = options.timeout}), options,
              [decode = call.reply.decode, done = std::move(done)](const Answers<Bytes>& bodies) {
                Answers<typename Call::Reply> answers;
                for (const auto& [node, body] : bodies)
                  answers.emplace(node, body ? decode(*body) : body.error());
                done(std::move(answers));
              });
  }

 private:
  void ask_bytes(const View& view, runtime::Verb verb, const Bytes& body, runtime::CallOptions call,
                 const AskOptions& options, std::function<void(Answers<Bytes>)> done);

  runtime::Loop& loop_;
  runtime::OpenCalls calls_;
  runtime::Handlers handlers_;
  Lifetime lifetime_;
};

// Returns the sorted addresses of the members whose entry is an error.
template <typename Reply>
std::vector<std::string> unanswered(const View& view, const Answers<Reply>& answers) {
  std::vector<std::string> out;
  for (const auto& [node, answer] : answers) {
    if (!answer) out.push_back(node_address(view.find(node)->record));
  }
  std::ranges::sort(out);
  return out;
}

}  // namespace parley::membership
