// PeerRounds: one question to every peer that is up, and their answers together. A driver; loop
// thread only.
#pragma once

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/lifetime.h"
#include "membership/node_address.h"
#include "membership/view.h"
#include "runtime/loop.h"
#include "runtime/rpc/rpc.h"

namespace parley::api {

template <typename T>
using PeerAnswers = std::map<NodeId, Result<T>>;

class PeerRounds {
 public:
  PeerRounds(runtime::Loop& loop, runtime::Rpc& rpc) : loop_(loop), rpc_(rpc) {}
  ~PeerRounds() {
    for (const auto& round : rounds_) round->calls.clear();
  }
  PeerRounds(const PeerRounds&) = delete;
  PeerRounds& operator=(const PeerRounds&) = delete;

  // `done` gets an answer or an error for each peer that was up; never inside the call.
  template <typename T>
  void ask(const membership::View& view, runtime::Verb verb, const Bytes& body, Duration timeout,
           Result<T> (*decode)(ByteView), std::function<void(PeerAnswers<T>)> done) {
    const auto round = std::make_shared<RoundOf<T>>();
    const auto place = rounds_.insert(rounds_.end(), round);
    const auto finish = [this, round, place, done = std::move(done)] {
      // A call's handle cannot be destroyed inside its own callback.
      loop_.post(lifetime_.guard([this, round, place, done] {
        round->calls.clear();
        rounds_.erase(place);
        done(std::move(round->answers));
      }));
    };
    std::vector<const membership::Member*> asked;
    for (const membership::Member& member : view.members) {
      if (member.record.node != view.self && member.is_up()) asked.push_back(&member);
    }
    round->left = asked.size();
    if (asked.empty()) return finish();
    runtime::CallOptions options;
    options.timeout = timeout;
    for (const membership::Member* member : asked) {
      const NodeId node = options.callee = member->record.node;
      round->calls.push_back(rpc_.call(
          member->record.peer(), verb, body, options,
          lifetime_.guard([round = round.get(), node, decode, finish](Result<Bytes> reply) {
            round->answers.emplace(node, reply ? decode(*reply) : Result<T>(reply.error()));
            if (--round->left == 0) finish();
          })));
    }
  }

 private:
  struct Round {
    virtual ~Round() = default;
    std::vector<runtime::CallHandle> calls;
  };
  template <typename T>
  struct RoundOf final : Round {
    PeerAnswers<T> answers;
    std::size_t left = 0;
  };

  runtime::Loop& loop_;
  runtime::Rpc& rpc_;
  std::list<std::shared_ptr<Round>> rounds_;
  Lifetime lifetime_;
};

// The addresses of those whose answer is none, sorted.
template <typename T>
std::vector<std::string> silent_of(const membership::View& view, const PeerAnswers<T>& answers) {
  std::vector<std::string> out;
  for (const auto& [node, answer] : answers) {
    if (!answer) out.push_back(node_address(view.find(node)->record));
  }
  std::sort(out.begin(), out.end());
  return out;
}

}  // namespace parley::api
