#include "replication/write/owner_catch_up.h"

#include <utility>

namespace parley::replication {

OwnerCatchUp::OwnerCatchUp(Coordination& parts, const WriteRequest& write, const ReplicaPlan& plan,
                           std::size_t owner, std::function<void(Result<SessionMark>)> done)
    : parts_(parts),
      plan_(plan),
      owner_(plan_.owners[owner]),
      deadline_(write.deadline),
      done_(std::move(done)) {
  ReadRequest read{write.keyspace, write.key, {Level::Kind::One, 0}, deadline_};
  read.at_least = write.at_least;
  const auto then = [this](ReadReply&& reply) {
    reply.values.clear();
    parts_.world.loop.post(alive_.guard([this, reply = std::move(reply)] { on_read(reply); }));
  };
  read_.emplace(parts_, std::move(read), false, then, [] {}).start();
}

void OwnerCatchUp::on_read(const ReadReply& read) {
  if (read.error) {
    Error error = *read.error;
    error.message.insert(0, "not written, as the read before it failed: ");
    return std::exchange(done_, nullptr)(std::move(error));
  }
  const auto mark = SessionMark::of(read);
  if (read.is_serial || read_->merged().empty() || read_->is_held_by(owner_.node))
    return std::exchange(done_, nullptr)(mark);
  const Instant now = parts_.world.loop.now();
  const Duration wait = std::min<Duration>(
      parts_.world.options.replica_timeout() + parts_.slow_owners.round_trip(owner_),
      (deadline_ - now) / 2);
  const Bytes set = read_->merged().encode();
  OutgoingCopy copy(plan_, set, storage::Durability::Fsync);
  parts_.peers.store_copy(
      owner_, copy, now + wait, alive_.guard([this, mark](const Status& stored) {
        if (stored || stored.error().code == ErrorCode::SerialKey)
          return std::exchange(done_, nullptr)(mark);
        const ErrorCode code = stored.error().code;
        std::exchange(done_, nullptr)(
            Error{code == ErrorCode::WrongRing ? code : ErrorCode::Unreachable,
                  "not written, as " + owner_.peer.address +
                      " could not be brought up to date: " + stored.error().message});
      }));
}

}  // namespace parley::replication
