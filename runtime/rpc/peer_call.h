// PeerCall: the description of one verb, which its callers and its handler share. It gives the
// types of the request and of the reply, who may call, and the limits. Each floor lists its calls
// in a file named peer_calls.h.
#pragma once

#include <algorithm>
#include <functional>
#include <type_traits>
#include <utility>

#include "runtime/rpc/rpc.h"

namespace parley::runtime {

// A decoder accepts any bytes, and returns InvalidArgument if they are malformed or over a limit.
template <typename Message>
struct Codec {
  Bytes (*encode)(const Message&);
  Result<Message> (*decode)(ByteView);
};

// This sends nothing, and ignores what it receives, so that a later release can add a body.
inline constexpr Codec<Done> kNoBody{[](const Done&) { return Bytes(); },
                                     [](ByteView) { return Status(Done{}); }};
inline constexpr Codec<Bytes> kRawBytes{[](const Bytes& bytes) { return bytes; },
                                        [](ByteView bytes) { return Result<Bytes>(Bytes(bytes)); }};

inline constexpr Duration kNoTimeout = Duration::max();

// A call waits for the shorter of this timeout and its description's, and must have one of them.
struct Target {
  Endpoint at;
  NodeId node = {};  // If this is nil, any node at that address may answer.
  Duration timeout = kNoTimeout;
  std::uint64_t ring_digest = 0;
};

template <typename RequestType, typename ReplyType>
struct PeerCall {
  using Request = RequestType;
  using Reply = ReplyType;
  using Respond = std::function<void(Result<Reply>)>;

  Verb verb;
  Admission admission;
  Codec<Request> request;
  Codec<Reply> reply;
  Duration max_timeout = kNoTimeout;
  Channel channel = Channel::Foreground;

  CallOptions options(const Target& to) const {
    PARLEY_CHECK(std::min(to.timeout, max_timeout) != kNoTimeout);
    return {std::min(to.timeout, max_timeout), channel, to.ring_digest, to.node};
  }

  // This is Rpc::call() with types. A malformed reply reaches `done` as its decoder's error.
  [[nodiscard]] CallHandle send(Rpc& rpc, const Target& to, const Request& message,
                                Respond done) const {
    return rpc.call(to.at, verb, request.encode(message), options(to), decoding(std::move(done)));
  }

  // These two convert between callbacks that take a reply and callbacks that take its bytes.
  Responder decoding(Respond done) const {
    return [decode = reply.decode, done = std::move(done)](const Result<Bytes>& body) {
      done(body ? decode(*body) : body.error());
    };
  }
  Respond encoding(Responder respond) const {
    return [encode = reply.encode, respond = std::move(respond)](const Result<Reply>& result) {
      respond(result ? Result<Bytes>(encode(*result)) : result.error());
    };
  }

  // Returns a handler that refuses malformed requests, and gives the others to `handle`. That has
  // one of three forms, of which the first returns its result and the others may respond later:
  //   handle(request)    handle(request, respond)    handle(rpc_request, request, respond)
  template <typename Handle>
  RpcHandler handler(Handle handle) const {
    return [call = *this, handle](const RpcRequest& in, Responder responder) {
      Result<Request> message = call.request.decode(in.body);
      if (!message) return responder(message.error());
      Respond respond = call.encoding(std::move(responder));
      if constexpr (std::is_invocable_v<Handle, Request>) {
        respond(handle(std::move(*message)));
      } else if constexpr (std::is_invocable_v<Handle, Request, Respond>) {
        handle(std::move(*message), std::move(respond));
      } else {
        handle(in, std::move(*message), std::move(respond));
      }
    };
  }
};

// The peer gave no answer at all. Only with NoAnswer may it have carried out the request.
inline bool is_silent(const Error& error) {
  return error.code == ErrorCode::Unreachable || error.code == ErrorCode::NoAnswer;
}

// The peer's release does not know the request, so it has done nothing.
inline bool is_too_old(const Error& error) { return error.code == ErrorCode::Unsupported; }

}  // namespace parley::runtime
