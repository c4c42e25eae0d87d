#include "replication/scan/copy_lister.h"

#include <algorithm>
#include <utility>

#include "replication/coordination.h"
#include "replication/peer_calls.h"
#include "replication/scan/span_plan.h"

namespace parley::replication {
namespace {

// Each answer holds a few MiB at worst.
constexpr std::size_t kMaxScanListings = 32, kMaxScanCalls = 64, kMaxRangeListings = 64;
constexpr std::size_t kSliceBytes = 1_MiB;

Error too_many() { return {ErrorCode::Overloaded, "too many scans are under way", 100}; }

}  // namespace

struct CopyLister::Listing {
  PartBuilder part;
  storage::KeyspaceNumber keyspace;
  membership::ViewPtr view;  // that admitted it
  std::uint64_t ring_digest;
  Instant hurry_at, deadline;
  std::function<void(Result<CopyPart>)> done;
};

CopyLister::CopyLister(const ReplicationWorld& world)
    : world_(world), window_(world.loop, world.rpc) {
  for (const ListCall& call : {kListCopies, kListRows}) {
    auto handle = [this, call](const runtime::RpcRequest& rpc, runtime::Responder respond) {
      auto question = call.request.decode(rpc.body);
      if (!question) return respond(question.error());
      answer({std::move(*question), rpc.ring_digest, rpc.deadline}, rpc.from, std::move(respond),
             0);
    };
    handlers_.serve_bytes(call.verb, call.admission, alive_.guard(handle));
  }
}

void CopyLister::answer(const Request& request, const NodeId& peer, runtime::Responder respond,
                        std::size_t room) {
  list(request,
       [this, request, peer, respond = std::move(respond), room](const Result<CopyPart>& part) {
         if (room > 0) window_.answered(peer, room);
         if (!part) return respond(part.error());
         if (!request.question.partitioner.separator) return respond(encode_copy_part(*part));
         const std::size_t bytes = part->bytes();
         if (room > 0 || !request.question.range || window_.has_room(peer, bytes))
           return respond(encode_rows_reply(*part));
         window_.wait(peer, bytes, request.deadline, [=, this](bool has_room) {
           has_room ? answer(request, peer, respond, bytes) : respond(too_many());
         });
       });
}

void CopyLister::ask(const PlannedOwner& to, PartQuestion question, std::uint64_t ring_digest,
                     Instant deadline, std::function<void(Result<CopyPart>)> done) {
  const bool is_scan = !question.range;
  if (to.self || (is_scan && scan_calls_ >= kMaxScanCalls)) {
    return world_.loop.post(alive_.guard(
        [this, self = to.self, request = Request{std::move(question), ring_digest, deadline},
         done = std::move(done)]() mutable {
          if (!self) return done(too_many());
          list(std::move(request), std::move(done));
        }));
  }
  ListCall call = question.partitioner.separator ? kListRows : kListCopies;
  if (is_scan) call.channel = runtime::Channel::Bulk;
  const Duration timeout = std::max<Duration>(deadline - world_.loop.now(), 1ms);
  const std::uint64_t id = ++calls_made_;
  if (is_scan) ++scan_calls_;
  auto answered = [this, id, is_scan, node = to.node,
                   done = std::move(done)](Result<CopyPart> part) {
    const auto handle = calls_.extract(id);
    if (is_scan) --scan_calls_;
    if (!part && runtime::is_silent(part.error()) && world_.call_failed) world_.call_failed(node);
    done(std::move(part));
  };
  calls_[id] = call.send(world_.rpc, {to.peer, to.node, timeout, ring_digest}, question,
                         alive_.guard(std::move(answered)));
}

Result<storage::KeyspaceNumber> CopyLister::admitted(const PartQuestion& question,
                                                     std::uint64_t ring_digest) const {
  const auto view = world_.view();
  if (view == nullptr) return not_ready();
  const auto number = keyspace_number(*view, question.keyspace);
  if (!number) return unknown_keyspace();
  const Slot first = slot_of(question.first), last = slot_of(question.last);
  const auto& owners = question.owners;
  if (!owns_span(*view, question.keyspace, first, last, ring_digest, owners) ||
      std::find(owners.begin(), owners.end(), view->self) == owners.end()) {
    return Error{ErrorCode::WrongRing, "the owners of these keys differ here"};
  }
  return *number;
}

void CopyLister::list(Request request, std::function<void(Result<CopyPart>)> done) {
  const auto keyspace = admitted(request.question, request.ring_digest);
  if (!keyspace) return done(keyspace.error());
  const bool is_range = request.question.range.has_value();
  if (is_range ? waiting_ranges_.size() >= world_.options.max_in_flight()
               : scans_ >= kMaxScanListings)
    return done(too_many());
  const Instant hurry_at = world_.loop.now() + request.question.time_most;
  auto listing = std::make_shared<Listing>(
      Listing{PartBuilder(std::move(request.question), *keyspace), *keyspace, world_.view(),
              request.ring_digest, hurry_at, request.deadline, std::move(done)});
  if (is_range) {
    waiting_ranges_.push_back(std::move(listing));
    return start_ranges();
  }
  ++scans_;
  next_slice(listing);
}

void CopyLister::start_ranges() {
  while (!waiting_ranges_.empty() && ranges_ < kMaxRangeListings) {
    const ListingPtr listing = std::move(waiting_ranges_.front());
    waiting_ranges_.pop_front();
    if (world_.loop.now() > listing->deadline) {
      world_.loop.post(alive_.guard([listing] { listing->done(too_many()); }));
      continue;
    }
    ++ranges_;
    confirm_or_list(listing);
  }
}

void CopyLister::confirm_or_list(const ListingPtr& listing) {
  const PartQuestion& question = listing->part.question();
  if (!question.expected) return next_slice(listing);
  auto then = [this, listing,
               expected = question.expected->sum](const Result<std::optional<std::uint64_t>>& sum) {
    if (!sum) return end(*listing, sum.error());
    if (*sum != expected) return next_slice(listing);
    end(*listing, CopyPart{.rows = {}, .is_confirmed = true});
  };
  world_.store.sum_page(interval_to_sum(question, *question.expected, listing->keyspace),
                        alive_.guard(std::move(then)));
}

void CopyLister::next_slice(const ListingPtr& listing) {
  auto then = [this, listing](Result<std::vector<storage::ListedRecord>> records) {
    if (!records) return end(*listing, records.error());
    if (!listing->part.take_slice(std::move(*records)))
      return end(*listing, listing->part.finish());
    if (world_.loop.now() >= listing->hurry_at) listing->part.hurry();
    next_slice(listing);
  };
  PartBuilder& part = listing->part;
  using Mode = storage::RecordScan::Mode;
  storage::RecordScan scan{part.rest(), part.records_wanted(), kSliceBytes, part.detail_wanted()};
  if (const auto& range = part.question().range)
    scan.mode = range->is_reverse ? Mode::Backward : Mode::Forward;
  world_.store.scan(std::move(scan), alive_.guard(std::move(then)));
}

void CopyLister::end(Listing& listing, Result<CopyPart> part) {
  const PartQuestion& question = listing.part.question();
  --(question.range ? ranges_ : scans_);
  start_ranges();
  // Records that have been handed over and erased meanwhile must not pass for missing ones.
  if (world_.view() != listing.view) {
    if (const auto owned = admitted(question, listing.ring_digest); !owned) part = owned.error();
  }
  listing.done(std::move(part));
}

}  // namespace parley::replication
