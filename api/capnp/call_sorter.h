// CallSorter: who answers a message of a client, the short way (short_way.h) or Cap'n Proto's RPC
// library. Pure.
//
// The rule: a question has one owner, from the message that asks it until its Return has left and
// its Finish has come, whichever is last; and whatever names a question goes to its owner. The
// short way becomes the owner of a put, delete, get, range, apply or batch, if it is free, if
// nobody owns the question's id, and if the target is the KeyValue service, as keyValue() gave it
// to this client, who still has a reference to it or names that answer. It also gets every call on
// an answer of its own: no such answer holds a capability, so it refuses them. All else is the
// library's, which is always right and only dearer: what is not known here, what is malformed, and
// all questions of a client from the moment on when it has too many that are not finished. An id
// that is asked with while the short way owns it ends the connection, as the library ends it for
// its own ids.
#pragma once

#include <capnp/rpc.capnp.h>

#include <cstddef>
#include <cstdint>
#include <optional>

#include "api/capnp/question_table.h"

namespace parley::api {

class CallSorter {
 public:
  enum class Way : std::uint8_t {
    Library,
    // The short way's, which owes a Return from now on:
    Put,
    Delete,
    Get,
    Apply,
    Range,
    Batch,
    NoCapability,  // an exception
    Cancelled,     // `canceled`, now: the question is over
    // The short way's, with nothing to do: a Finish of what was answered.
    Finished,
    // Not permitted.
    IdInUse,
  };
  // `serial` tells a question from a later one with the same id.
  struct Sorted {
    Way way = Way::Library;
    std::uint32_t question = 0;
    std::uint64_t serial = 0;
  };

  // `unfinished_most`: questions that are followed at once.
  explicit CallSorter(std::size_t unfinished_most = 65536) : unfinished_most_(unfinished_most) {}

  // A message of the client. `free`: the short way may take new questions. Throws kj::Exception
  // where the message is malformed; then it is the library's.
  Sorted sort(capnp::rpc::Message::Reader message, bool free);
  // The same for a Finish of this question, if it is the short way's; else nothing has happened.
  std::optional<Sorted> finish_ours(std::uint32_t id);
  // One from Put to Batch, if the call is one that the short way takes when it is free.
  std::optional<Way> way_if_free(capnp::rpc::Call::Reader call);
  // The short way cannot read the question after all: it becomes the library's.
  void give_up(const Sorted& asked);
  // The short way is about to send its Return. False: it was cancelled, and nothing may be sent.
  bool answer(const Sorted& asked);
  // A message that the library sends.
  void note_written(capnp::rpc::Message::Reader message);

 private:
  struct Question {
    std::uint64_t serial = 0;  // 0: the library's
    bool returned = false, finished = false;
    bool asks_service = false;  // keyValue()
    bool brought_service = false;
  };
  Sorted sort_call(capnp::rpc::Call::Reader call, bool free);
  Sorted sort_finish(capnp::rpc::Finish::Reader finish);
  // A new question, the library's at first. nullptr: it can be nobody else's, because the library
  // has one of this id already, or because there are too many to follow.
  Question* follow(std::uint32_t id);
  bool is_ours(std::uint32_t id);
  bool is_service(capnp::rpc::MessageTarget::Reader target);
  void release_service(std::uint64_t references);

  const std::size_t unfinished_most_;
  QuestionTable<Question> questions_;
  std::uint64_t serials_ = 0;
  bool overflown_ = false;
  std::optional<std::uint32_t> service_;  // what KeyValue is called on this connection
  std::uint64_t references_ = 0;          // the client has at least so many to it
};

}  // namespace parley::api
