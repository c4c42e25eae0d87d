#include "replication/scan/copy_lister.h"

#include <algorithm>
#include <utility>

#include "replication/coordination.h"
#include "replication/replica/replica_codec_part.h"
#include "replication/scan/span_plan.h"

namespace parley::replication {
namespace {

// Each answer holds a few MiB at worst.
constexpr std::size_t kListingsMost = 32, kCallsMost = 64;
constexpr std::size_t kSliceBytes = 1_MiB;

Error too_many() { return {ErrorCode::Overloaded, "too many scans are under way", 100}; }

}  // namespace

struct CopyLister::Listing {
  PartBuilder part;
  storage::KeyInterval rest;
  Instant end;
  std::function<void(Result<CopyPart>)> done;
};

CopyLister::CopyLister(const ReplicationWorld& world) : world_(world) {
  world_.rpc.serve(
      runtime::Verb::ListCopies, runtime::Admission::Members,
      alive_.guard([this](const runtime::RpcRequest& rpc, const runtime::Responder& respond) {
        const auto question = decode_part_question(rpc.body);
        if (!question) return respond(question.error());
        list(*question, rpc.ring_digest, [respond](const Result<CopyPart>& part) {
          respond(part ? Result<Bytes>(encode_copy_part(*part)) : part.error());
        });
      }));
}

CopyLister::~CopyLister() {
  world_.rpc.serve(runtime::Verb::ListCopies, runtime::Admission::Members, nullptr);
}

void CopyLister::ask(const PlannedOwner& to, const PartQuestion& question,
                     std::uint64_t ring_digest, Instant deadline,
                     std::function<void(Result<CopyPart>)> done) {
  if (to.self || calls_.size() >= kCallsMost) {
    return world_.loop.post(
        alive_.guard([this, self = to.self, question, ring_digest, done = std::move(done)] {
          if (!self) return done(too_many());
          list(question, ring_digest, done);
        }));
  }
  runtime::CallOptions options;
  options.timeout = std::max<Duration>(deadline - world_.loop.now(), 1ms);
  options.channel = runtime::Channel::Bulk;
  options.ring_digest = ring_digest;
  options.callee = to.node;
  const std::uint64_t id = ++calls_made_;
  calls_[id] = world_.rpc.call(
      to.peer, runtime::Verb::ListCopies, encode_part_question(question), options,
      alive_.guard([this, id, node = to.node, done = std::move(done)](const Result<Bytes>& answer) {
        const auto handle = calls_.extract(id);
        if (answer) return done(decode_copy_part(*answer));
        const ErrorCode code = answer.error().code;
        const bool silent = code == ErrorCode::Unreachable || code == ErrorCode::NoAnswer;
        if (silent && world_.call_failed) world_.call_failed(node);
        done(answer.error());
      }));
}

Result<storage::KeyspaceNumber> CopyLister::admitted(const PartQuestion& question,
                                                     std::uint64_t ring_digest) const {
  const auto view = world_.view();
  if (view == nullptr || view->ring == nullptr) return not_ready();
  const auto number = keyspace_number(*view, question.keyspace);
  if (!number) return unknown_keyspace(*view);
  const Slot first = slot_of(question.first), last = slot_of(question.last);
  const auto& owners = question.owners;
  if (!owns_span(*view, question.keyspace, first, last, ring_digest, owners) ||
      std::find(owners.begin(), owners.end(), view->self) == owners.end()) {
    return Error{ErrorCode::WrongRing, "the owners of these keys differ here"};
  }
  return *number;
}

void CopyLister::list(const PartQuestion& question, std::uint64_t ring_digest,
                      std::function<void(Result<CopyPart>)> done) {
  const auto keyspace = admitted(question, ring_digest);
  if (!keyspace) return done(keyspace.error());
  if (listings_ >= kListingsMost) return done(too_many());
  ++listings_;
  auto ended = [this, done = std::move(done)](Result<CopyPart> part) {
    --listings_;
    done(std::move(part));
  };
  next_slice(std::make_shared<Listing>(
      Listing{PartBuilder(question),
              storage::KeyInterval::of_tokens(*keyspace, question.first, question.last),
              world_.loop.now() + question.time_most, std::move(ended)}));
}

void CopyLister::next_slice(const ListingPtr& listing) {
  world_.store.scan_interval(
      listing->rest, listing->part.records_wanted(), kSliceBytes, listing->part.detail_wanted(),
      alive_.guard([this, listing](const Result<std::vector<storage::ListedRecord>>& records) {
        on_slice(listing, records);
      }));
}

void CopyLister::on_slice(const ListingPtr& listing,
                          const Result<std::vector<storage::ListedRecord>>& records) {
  if (!records) return listing->done(records.error());
  const bool more = !records->empty() &&
                    std::all_of(records->begin(), records->end(), [&listing](const auto& record) {
                      return listing->part.take(record);
                    });
  if (!more) return listing->done(listing->part.finish());
  if (world_.loop.now() >= listing->end) listing->part.hurry();
  listing->rest.after = records->back().key;
  next_slice(listing);
}

}  // namespace parley::replication
