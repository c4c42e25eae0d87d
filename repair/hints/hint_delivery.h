// HintDelivery: streams the hints kept here to targets that are up, in key order, and erases what
// they acked. Few batches are under way, on the bulk connection. They go at the node's background
// pace, because erasing hints lengthens the commits that clients wait for.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/lifetime.h"
#include "repair/copy_store.h"
#include "repair/hints/hint_batches.h"
#include "repair/hints/hint_route.h"
#include "repair/wan/wan_window.h"
#include "repair/world.h"

namespace parley::repair {

class HintDelivery {
 public:
  // `left_over(node)`: a hint for this node is of no use; anti-entropy should meet it.
  HintDelivery(const RepairWorld& world, CopySender& sender,
               std::function<void(const NodeId&)> left_over);

  void start();
  // A target may have come up: look now, not only after hint_retry.
  void look_soon();

 private:
  using Rows = std::shared_ptr<std::vector<storage::HintRow>>;
  struct Stream {
    std::optional<storage::HintKey> after;
    bool wraps = false;  // it has not begun with the first hint
    bool listing = false;
    bool ended = false;                      // nothing more to list, or stopped until the next look
    std::size_t in_flight = 0, erasing = 0;  // calls and erasures, and the latter alone
    std::optional<WanWindow> window;         // for a target in another data centre
    runtime::WorkToken work;
    HintBatches batches;
    bool drains = false;    // the listing has reached its end, and `batches` has more
    bool hands_on = false;  // the target is down, and this node leaves: only copies go to others
    bool has_met_sole = false;
  };

  void look();
  bool has_room(const Stream& stream) const;
  std::size_t batch_bytes(const Stream& stream) const;
  void pump(const NodeId& target);
  bool is_urgent(const NodeId& target) const;  // its hints do not give way to clients
  void pump_all();
  void on_listed(const NodeId& target, Result<std::vector<storage::HintRow>> listed);
  void queue(Stream& stream, std::vector<storage::HintRow> listed);
  void send_batch(const NodeId& target);
  void send(const NodeId& target, Rows rows);
  void on_sent(const NodeId& target, const Rows& rows, const Result<StoreReply>& reply);
  void erase(const NodeId& target, const storage::HintRow& row);
  // To the owners of their keys (hint_route.h), then erase.
  void readdress(const NodeId& target, std::vector<storage::HintRow> rows);
  void send_to_owner(const NodeId& target, const NodeId& owner, const Rows& rows,
                     const std::shared_ptr<std::vector<HintRoute>>& routes,
                     const std::vector<std::size_t>& which);
  // It stays, unless this node leaves.
  void useless(const storage::HintRow& row, const char* why);
  void refused(const storage::HintKey& last);
  void drop(const NodeId& target);
  bool leaves() const;
  void stop(const NodeId& target);
  void release(const NodeId& target);

  const RepairWorld& world_;
  CopySender& sender_;
  std::function<void(const NodeId&)> left_over_;
  std::map<NodeId, Stream> streams_;
  // Where the next stream begins, so that hints which a target refuses hold up no later ones.
  std::map<NodeId, storage::HintKey> resumes_after_;
  std::set<storage::HintKey> reported_;  // useless hints that were logged
  bool started_ = false;
  runtime::Pacer::Job pace_, urgent_pace_;  // each of all such streams together
  runtime::Timer timer_, pace_timer_;

  Counter delivered_;
  Counter readdressed_;
  Counter useless_;
  Lifetime alive_;
};

}  // namespace parley::repair
