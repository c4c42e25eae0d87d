// OwnReads: reads at level `one` of keys that this node holds. The copy here is the whole answer,
// so they need no plan, no timers and no peers. One that fails or takes long becomes a
// ReadOperation. A driver.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/requests.h"

namespace parley::replication {

class OwnReads {
 public:
  using Done = std::function<void(ReadReply&&, ByteView key)>;
  // `pass_on` takes those that the copy here does not answer. `late`: it was asked long ago.
  using PassOn = std::function<void(ReadRequest, std::function<void(ReadReply)>, bool late)>;
  // `answered` is called before the reply of each read that the disk here has answered.
  OwnReads(Coordination& parts, PassOn pass_on, std::function<void()> answered);

  // What a read of the copy here is made from.
  struct Own {
    storage::RecordKey key;
    membership::ViewPtr view;
    Instant begun;
  };
  // nullopt: it is none of these reads.
  std::optional<Own> take(const ReadRequest& request, Instant now) const;
  // nullopt: the copy is no answer, and the read needs an operation.
  std::optional<ReadReply> reply_from(const ReadRequest& request, const Own& own,
                                      const Result<LocalCopy>& copy);
  // Of a copy that is not in memory.
  void begin(ReadRequest request, Own own, Done done);
  std::size_t under_way() const { return under_way_; }

 private:
  struct Read {
    ReadRequest request;
    Done done;
    Own own;
    bool over = false;
  };
  void finish(Read& read, const Result<LocalCopy>& copy);
  void pass_on(Read& read, bool is_late);
  void look_at_late();
  void drop_finished();

  Coordination& parts_;
  const PassOn pass_on_;
  const std::function<void()> answered_;
  std::deque<std::shared_ptr<Read>> waiting_;  // in order; finished ones may stand between
  std::size_t under_way_ = 0;
  runtime::Timer late_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
