#include "replication/write/direct_write.h"

#include <utility>

#include "replication/write/route_machine.h"

namespace parley::replication {

DirectWrite::DirectWrite(Coordination& parts, WriteRequest&& request,
                         std::function<void(WriteReply&&)> reply, std::function<void()> ended)
    : parts_(parts),
      write_(std::move(request), parts.world.loop),
      reply_(std::move(reply)),
      ended_(std::move(ended)) {}

void DirectWrite::store(const Bytes& set) {
  if (auto error = make_plan()) return finish(SerialReply::failure(*error));
  write_.request.is_serial ? ask_leader(set) : make_owner_write().start_with(set);
}

void DirectWrite::mint(std::shared_ptr<CrdtUpdate> update) {
  if (auto error = make_plan()) return finish(SerialReply::failure(*error));
  if (!plan_.self)
    return finish(SerialReply::failure({ErrorCode::WrongRing, "this node does not own the key"}));
  write_.update = std::move(update);
  make_owner_write().start();
}

std::optional<Error> DirectWrite::make_plan() {
  const WriteRequest& request = write_.request;
  write_.view = parts_.world.view();
  if (write_.view == nullptr) return not_ready();
  auto plan = plan_replicas(*write_.view, request.keyspace, request.key, request.level);
  if (!plan) return plan.error();
  plan_ = std::move(*plan);
  return plan_.refusal;
}

OwnerWrite& DirectWrite::make_owner_write() {
  owes_copies_ = true;
  const auto declined = [this](Error error) {
    owes_copies_ = false;
    finish(SerialReply::failure(std::move(error)));
  };
  const auto ended = [this] {
    if (std::exchange(owes_copies_, false) && !reply_) ended_();
  };
  return owner_write_.emplace(
      parts_, write_, plan_, alive_,
      OwnerWrite::Events{[this](WriteReply&& reply) { on_owner_reply(std::move(reply)); }, declined,
                         ended});
}

void DirectWrite::on_owner_reply(WriteReply&& reply) {
  const Bytes* set = owner_write_->set_for_leader();
  set != nullptr&& reply.outcome == Outcome::Ok ? ask_leader(*set) : finish(std::move(reply));
}

void DirectWrite::ask_leader(const Bytes& set) {
  write_.trace.abandon_calls();
  auto plain = VersionSet::decode(set);
  if (!plain) return finish(SerialReply::failure(plain.error()));
  SerialRequest serial{SerialRequest::Kind::Absorb, write_.request, std::move(*plain)};
  // The leader may have replaced the value since, and kept its expiry.
  if (serial.write.touch != Touch::No) serial.kind = SerialRequest::Kind::Write;
  const auto then = [this](SerialReply&& reply) {
    if (owner_write_ && reply.error) mark_unknown(reply, *reply.error);  // owners have it
    finish(std::move(reply));
  };
  leader_call_ = std::make_unique<LeaderCall>(parts_, std::move(serial), PassOn::Yes, then);
  leader_call_->start();
}

void DirectWrite::finish(WriteReply&& reply) {
  if (reply.trace.empty()) reply.trace = write_.trace.rows();
  reply.stall.keep_longer(write_.trace.stall());
  reply_and_end(reply_, std::move(reply), alive_, [this] {
    if (!owes_copies_) ended_();
  });
}

}  // namespace parley::replication
