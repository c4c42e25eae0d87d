#include "repair/anti_entropy/sync_service.h"

#include <algorithm>

#include "membership/layout/layout.h"
#include "repair/anti_entropy/descent_run.h"
#include "repair/hints/hint_route.h"
#include "repair/local_copies.h"
#include "repair/ownership.h"
#include "repair/portions.h"
#include "repair/wan/wan_window.h"

namespace parley::repair {
namespace {

constexpr std::size_t kServedMost = 64;
constexpr std::size_t kMaxRemoteRequests = 8 * WanWindow::kMaxCalls;
constexpr std::size_t kReplyBytesMost = 4_MiB;
constexpr std::size_t kSmallStoreBytes = 8_KiB;  // as of a read repair: its answer never waits
constexpr std::size_t kListedPerSum = 8;         // keys that cost as much as the sum of an interval

Error not_yet() { return {ErrorCode::NotReady, "not a member yet", 1000}; }
Error other_ring() { return {ErrorCode::WrongRing, "the rings differ; compare later"}; }
// Of a comparison that began in another stage, or with another life of this node.
bool is_outdated(const runtime::RpcRequest& request, const membership::View& view) {
  return request.ring_digest != SharedCache::question_tag(view, view.self);
}
Error no_keyspace() { return {ErrorCode::NotFound, "no such keyspace here"}; }

Result<ListOrder> order_of(const runtime::RpcRequest& request, ListRequest asked,
                           const membership::View& view) {
  const auto keyspace = keyspace_number(view, asked.keyspace);
  if (!keyspace) return no_keyspace();
  if (is_outdated(request, view)) return other_ring();
  return ListOrder{*keyspace,
                   partitioner_of(view, *keyspace),
                   std::move(asked.slots),
                   std::move(asked.after),
                   std::min<std::size_t>(asked.keys_most, kListEntriesMost),
                   std::min<std::size_t>(asked.bytes_most, kReplyBytesMost)};
}

}  // namespace

SyncService::SyncService(const RepairWorld& world, SlotIndex& index, SharedCache& cache,
                         WanThrottle& throttle, HintRelay& relay,
                         std::function<void(const NodeId&, bool)> compared)
    : world_(world),
      index_(index),
      cache_(cache),
      compared_(std::move(compared)),
      relay_(relay),
      wan_requests_(world.loop, throttle),
      pace_(copy_job(world)),
      timer_(world.loop) {}

void SyncService::start() {
  serve(kSyncCompare, &SyncService::compare);
  serve(kSyncList, &SyncService::list);
  serve(kSyncListSets, &SyncService::list_with_sets);
  serve(kSyncIntervals, &SyncService::intervals);
  serve(kSyncFetch, &SyncService::fetch);
  serve(kSyncStore, &SyncService::store);
  serve(kDeliverHints, &SyncService::take_hints);
}

template <typename Call, typename Handler>
void SyncService::serve(const Call& call, Handler handler) {
  const auto dispatch = [this, call, handler](const runtime::RpcRequest& request,
                                              const runtime::Responder& respond) {
    const auto view = world_.view();
    if (view == nullptr) return respond(not_yet());
    auto asked = call.request.decode(request.body);
    if (!asked) return respond(asked.error());
    (this->*handler)(request, std::move(*asked), view, respond);
  };
  auto admit = [this, dispatch, stores = std::is_same_v<Call, StoreCall>](
                   const runtime::RpcRequest& request, const runtime::Responder& respond) {
    const auto view = world_.view();
    const bool is_remote = view != nullptr && !view->is_local(request.from);
    std::size_t* const serving = is_remote ? &serving_remote_ : &serving_;
    if (*serving >= (is_remote ? kMaxRemoteRequests : kServedMost))
      return respond(Error{ErrorCode::Overloaded, "too many repair requests", 100});
    ++*serving;
    const runtime::Responder answered = alive_.guard([serving, respond](Result<Bytes> reply) {
      --*serving;
      respond(std::move(reply));
    });
    if (!is_remote || stores) return dispatch(request, answered);
    wan_requests_.add(request, answered, dispatch);
  };
  handlers_.serve_bytes(call.verb, call.admission, std::move(admit));
}

void SyncService::when_free(Instant deadline, const runtime::Responder& respond,
                            runtime::Task task) {
  waiting_.push_back({deadline, respond, std::move(task)});
  if (waiting_.size() == 1) go_on();
}

// A page has to last for a round trip, which is long to another centre and to a saturated node.
std::size_t SyncService::page_keys(std::size_t wanted, bool is_remote) {
  const std::size_t keys_of_copy = is_remote ? 64 : 16;
  return std::min(wanted, keys_of_copy * pace_.portion(kMinPortion, kListEntriesMost));
}

void SyncService::go_on() {
  while (!waiting_.empty()) {
    const Instant now = world_.loop.now();
    const bool is_late = now >= waiting_.front().deadline;
    const Duration wait = is_late ? Duration{0} : pace_.wait();
    if (wait > Duration{0}) return timer_.after(wait, [this] { go_on(); });
    const Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    if (is_late) {
      next.respond(Error{ErrorCode::Expired, "clients came first"});
    } else {
      next.task();
    }
  }
}

// Whoever was admitted before shall be in the answer: a node that has started again continues its
// epochs when it has all that its earlier life sent (docs/internals/requests.md).
void SyncService::compare(const runtime::RpcRequest& request, CompareRequest asked,
                          const membership::ViewPtr&, const runtime::Responder& respond) {
  const bool is_first = asked.groups.empty();
  auto answer = alive_.guard([this, asked = std::move(asked), from = request.from,
                              ring_digest = request.ring_digest,
                              respond] { this->answer(asked, from, ring_digest, respond); });
  if (!is_first) return answer();
  world_.replica.after_merges(std::move(answer));
}

void SyncService::answer(const CompareRequest& asked, const NodeId& from, std::uint64_t ring_digest,
                         const runtime::Responder& respond) {
  const auto view = world_.view();
  if (view == nullptr) return respond(not_yet());
  const auto keyspace = keyspace_number(*view, asked.keyspace);
  if (!keyspace) return respond(no_keyspace());
  if (ring_digest != SharedCache::question_tag(*view, view->self)) return respond(other_ring());
  // Whoever joins takes all that this node acknowledged under the earlier ring. So that must be
  // over for good, also after a crash.
  if (!view->ring_saved) {
    return respond(Error{ErrorCode::WrongRing, "the ring is not on disk yet; compare later"});
  }
  const auto shared = cache_.get(*view, *keyspace, from);
  auto reply = answer_compare(asked, *shared, index_,
                              view->is_local(from) ? kCompareGroupsMost : kMaxWanGroups);
  if (!reply) return respond(reply.error());
  const auto* self = view->find(view->self);
  reply->is_incomplete = (self != nullptr && !self->record.serves) || has_damage();
  reply->next_keyspace = view->layout->next_keyspace_number;
  // One equal keyspace says nothing of the others.
  if (asked.groups.empty() && (!reply->equal || view->keyspaces.size() == 1))
    compared_(from, reply->equal);
  respond(encode_compare_reply(*reply));
}

void SyncService::list(const runtime::RpcRequest& request, ListRequest asked,
                       const membership::ViewPtr& view, const runtime::Responder& respond) {
  auto wanted = order_of(request, std::move(asked), *view);
  if (!wanted) return respond(wanted.error());
  when_free(request.deadline, respond,
            [this, order = std::move(*wanted), respond,
             is_remote = !view->is_local(request.from)]() mutable {
              order.keys_most = page_keys(order.keys_most, is_remote);
              list_slots(world_.store, index_, alive_, std::move(order),
                         [this, respond](Result<ListReply> reply) {
                           if (!reply) return respond(reply.error());
                           pace_.charge(weight_of_listing(reply->keys.size()));
                           respond(encode_list_reply(*reply));
                         });
            });
}

void SyncService::list_with_sets(const runtime::RpcRequest& request, ListRequest asked,
                                 const membership::ViewPtr& view,
                                 const runtime::Responder& respond) {
  auto wanted = order_of(request, std::move(asked), *view);
  if (!wanted) return respond(wanted.error());
  when_free(request.deadline, respond, [this, order = std::move(*wanted), respond]() mutable {
    order.keys_most = pace_.portion(kMinPortion, order.keys_most);
    list_sets(world_.store, alive_, order, [this, respond](const Result<ListReply>& page) {
      if (!page) return respond(page.error());
      Bytes reply = encode_list_sets_reply(*page);
      pace_.charge(weight_of_copies(page->keys.size(), reply.size()));
      respond(std::move(reply));
    });
  });
}

void SyncService::intervals(const runtime::RpcRequest& request, IntervalRequest asked,
                            const membership::ViewPtr& view, const runtime::Responder& respond) {
  const auto keyspace = keyspace_number(*view, asked.keyspace);
  if (!keyspace) return respond(no_keyspace());
  if (is_outdated(request, *view)) return respond(other_ring());
  std::size_t sums = 0;
  for (AskedInterval& one : asked.intervals) {
    one.interval.after.keyspace = *keyspace;
    if (one.interval.last) one.interval.last->keyspace = *keyspace;
    if (one.sum) ++sums;
  }
  auto answer = [this, order = std::move(asked), partitioner = partitioner_of(*view, *keyspace),
                 sums, respond, is_remote = !view->is_local(request.from)]() mutable {
    order.max_keys = static_cast<std::uint32_t>(
        page_keys(std::min<std::size_t>(order.max_keys, kListEntriesMost), is_remote));
    order.max_bytes = std::min<std::uint32_t>(order.max_bytes, kReplyBytesMost);
    answer_intervals(
        world_.store, alive_, token_function(partitioner), std::move(order),
        [this, respond, sums](const Result<IntervalReply>& reply) {
          if (!reply) return respond(reply.error());
          pace_.charge(weight_of_listing(reply->page.keys.size() + sums * kListedPerSum));
          respond(encode_interval_reply(*reply));
        });
  };
  when_free(request.deadline, respond, std::move(answer));
}

void SyncService::fetch(const runtime::RpcRequest& request, FetchRequest asked,
                        const membership::ViewPtr& view, const runtime::Responder& respond) {
  const auto keyspace = keyspace_number(*view, asked.keyspace);
  if (!keyspace) return respond(no_keyspace());
  if (is_outdated(request, *view)) return respond(other_ring());
  ReadOrder order{*keyspace, partitioner_of(*view, *keyspace), std::move(asked.keys),
                  std::min<std::size_t>(asked.bytes_most, kReplyBytesMost)};
  when_free(request.deadline, respond, [this, order = std::move(order), respond]() mutable {
    order.keys.resize(pace_.portion(kMinPortion, order.keys.size()));
    read_copies(world_.store, alive_, std::move(order),
                [this, respond](Result<std::vector<FetchedCopy>> copies) {
                  if (!copies) return respond(copies.error());
                  const std::size_t count = copies->size();
                  const Bytes reply = encode_fetch_reply({std::move(*copies)});
                  pace_.charge(weight_of_copies(count, reply.size()));
                  respond(reply);
                });
  });
}

void SyncService::store(const runtime::RpcRequest& request, const StoreRequest& asked,
                        const membership::ViewPtr&, const runtime::Responder& respond) {
  // Taken at once, as whoever compares itself with this node has to find it; the answer waits.
  const std::size_t copies = asked.copies.size(), bytes = request.body.size();
  merge_all(asked, true,
            [this, copies, bytes, deadline = request.deadline, respond](Result<Bytes> reply) {
              pace_.charge(weight_of_copies(copies, bytes));
              if (bytes <= kSmallStoreBytes) return respond(reply);
              when_free(deadline, respond, [respond, reply = std::move(reply)] { respond(reply); });
            });
}

// A hint is over once it is stored, so it must be with an owner of today.
void SyncService::take_hints(const runtime::RpcRequest& request, const StoreRequest& asked,
                             const membership::ViewPtr& view, const runtime::Responder& respond) {
  if (!takes_hints(*view, request.ring_digest))
    return respond(Error{ErrorCode::WrongRing, "the layouts differ; deliver later"});
  const auto keyspace = keyspace_number(*view, asked.keyspace);
  if (keyspace && !view->is_local(request.from))
    return relay_.take(view, *keyspace, asked.copies, respond);
  merge_all(asked, false, respond);
}

void SyncService::merge_all(const StoreRequest& asked, bool early,
                            const runtime::Responder& respond) {
  const auto view = world_.view();
  if (view == nullptr) return respond(not_yet());
  const auto keyspace = keyspace_number(*view, asked.keyspace);
  if (!keyspace) return respond(no_keyspace());
  merge_copies(
      world_, alive_, *view, *keyspace, asked.copies,
      [respond](const StoreReply& reply) { respond(encode_store_reply(reply)); }, early);
}

}  // namespace parley::repair
