#include "tests/sim/truth/truth.h"

#include <algorithm>
#include <set>
#include <utility>

#include "replication/version/absorbing.h"
#include "ring/ring.h"
#include "storage/sqlite/sqlite_schema.h"
#include "storage/sqlite/sqlite_statement.h"
#include "tests/sim/truth/disk_reader.h"
#include "tests/sim/truth/ledger.h"

namespace parley::sim {
namespace {

using replication::VersionSet;

constexpr const char* kScratch = "/truth";
constexpr const char* kDatabase = "parley.db";
constexpr std::size_t kNameMost = kValueMark.size() + 11;  // "write w4294967295;"

// A new row of the journal may begin amid the name in a deleted one, and its size or its number may
// read as a semicolon. Then the header of that row follows, where the value would have gone on.
bool is_cut_by_row(ByteView file, std::size_t name_at) {
  const std::size_t end = file.find(';', name_at) + 1;
  const std::size_t header = file.substr(end, 5).find(ByteView("\3\0", 2));
  if (name_at < 4 || header == ByteView::npos) return false;
  const std::size_t value_end =
      name_at + ByteReader(file.substr(name_at - 4)).number<std::uint32_t>();
  return value_end > end + header ||
         (value_end > end && file[value_end - 1] != '.' && file[value_end - 1] != ',');
}

// The writes whose values, or parts of them with the name, are in the file.
std::set<WriteNumber> names_in(const Bytes& file) {
  std::set<WriteNumber> out;
  for (std::size_t at = file.find(kValueMark); at != Bytes::npos;
       at = file.find(kValueMark, at + 1)) {
    const auto write = write_of(ByteView(file).substr(at, kNameMost));
    if (write && !is_cut_by_row(file, at)) out.insert(*write);
  }
  return out;
}

// A hint is a record whose key begins with its target and the keyspace, and whose value begins
// with 9 bytes of its own.
Result<DurableCopy> copy_in(const Result<DiskContents>& contents, const std::string& key) {
  if (!contents) return contents.error();
  const Bytes bare = bare_key(key);
  DurableCopy out;
  for (const auto& [stored, copy] : contents->records) {
    ByteReader in(stored.key);
    const ByteView target = in.raw(is_hint(stored) ? 16 : 0);
    const auto keyspace = is_hint(stored) ? in.number<std::uint32_t>() : stored.keyspace;
    if (in.raw(in.left()) != bare || keyspace != keyspace_of(key)) continue;
    if (target.empty()) out.condition = copy.condition;
    if (copy.condition != storage::Condition::Sound) continue;
    auto set = VersionSet::decode(ByteView(copy.value).substr(target.empty() ? 0 : 9));
    if (const auto node = NodeId::from_bytes(target)) {
      if (set) out.hints.push_back({*node, std::move(*set)});
      continue;
    }
    if (!set) return set.error();
    out.record = std::move(*set);
  }
  return out;
}

}  // namespace

Truth::Truth(SimVfs& vfs, History& history, Random random, std::uint64_t sampling)
    : vfs_(vfs),
      history_(history),
      random_(std::move(random)),
      sampling_(sampling),
      scratch_(random_.fork("scratch")) {
  vfs_.mount(kScratch, scratch_);
}

Truth::~Truth() = default;

void Truth::add(const std::string& address, const std::string& directory, SimDisk& disk) {
  nodes_.erase(address);
  nodes_.emplace(address, NodeDisk{directory, &disk, Synced(disk, kDatabase), nullptr, 0});
}

void Truth::committed(const std::string& address, const std::string& key,
                      const replication::VersionVector& context) {
  const auto node = nodes_.find(address);
  if (node != nodes_.end()) node->second.synced.committed(key, context);
}

void Truth::hint_gone(const std::string& address, const std::string& name) {
  const auto node = nodes_.find(address);
  if (node != nodes_.end()) node->second.synced.forget(name);
}

void Truth::lost(const std::string& address) {
  const auto node = nodes_.find(address);
  if (node != nodes_.end()) node->second.synced.forget();
}

Result<DurableCopy> Truth::look(const std::string& address, const std::string& key) {
  ++looks_;
  return copy_in(read(address, history_.token_of_key(key)), key);
}

Result<DiskContents> Truth::contents(const std::string& address) {
  if (!nodes_.contains(address)) return Error{ErrorCode::NotFound, "it is another node's disk now"};
  return read(address, std::nullopt);
}

Result<DiskContents> Truth::read(const std::string& address, std::optional<Token> only) {
  NodeDisk& node = nodes_.at(address);
  // Usually all that is written is durable: then the file itself can be read, and need not be
  // copied.
  const bool in_place = node.disk->is_durable_as_read(kDatabase);
  if (!in_place) scratch_.restore(node.disk->durable_image(kDatabase));
  const std::string path = (in_place ? node.directory : kScratch) + "/" + kDatabase;
  std::unique_ptr<DiskReader> once;
  auto& reader = in_place ? node.reader_of(node.disk->life()) : once;
  auto faults = std::exchange(node.disk->faults, {});  // what is to fail, fails for the node
  Result<DiskContents> out = DiskContents{};
  try {
    if (!reader) reader = std::make_unique<DiskReader>(path, *node.disk);
    out = reader->read(only);
    if (!out->wrong_sum.empty()) history_.fail("sums", "", address + ": " + out->wrong_sum);
  } catch (const storage::SqliteError& error) {
    reader.reset();
    out = storage::open_error(path, error);
  }
  node.disk->faults = std::move(faults);
  return out;
}

std::unique_ptr<DiskReader>& Truth::NodeDisk::reader_of(std::uint64_t life) {
  if (reader_life != life) reader.reset();
  reader_life = life;
  return reader;
}

void Truth::forget(const std::string& address) { nodes_.erase(address); }

bool Truth::is_synced(const std::string& address, const std::string& name,
                      const replication::VersionVector& context) {
  const auto node = nodes_.find(address);
  return node != nodes_.end() && node->second.synced.covers(name, context);
}

// Rot cannot have struck a record that has a later version in it.
bool Truth::may_have_rotted(const std::string& address, const Claim& claim) const {
  Instant written{};
  for (const auto& [actor, counter] : claim.context.entries())
    written = std::max(written, first_stored({actor, counter}));
  return history_.losses().is_lost(address, written) &&
         history_.excuses.use("unseen_rot", address, Period::since(written));
}

Truth::Proof Truth::prove_copy(const std::string& address, const Claim& claim) {
  if (!claim.look && is_synced(address, claim.key, claim.context)) return Proof::Shown;
  const Excuses& excuses = history_.excuses;
  if (excuses.use_if("lost_disk", history_.losses().reach(address, claim.begun)) ||
      excuses.use_if("gave_back", history_.losses().gave_back(address, claim.key, claim.begun)))
    return Proof::Excused;
  if (!nodes_.contains(address)) return Proof::None;
  const auto copy = look(address, claim.key);
  if (copy.ok() && copy->condition == storage::Condition::Damaged)
    return may_have_rotted(address, claim) ? Proof::Excused : Proof::None;
  if (!copy.ok())
    return excuses.use("unseen_rot", address, Period::since(claim.begun)) ? Proof::Excused
                                                                          : Proof::None;
  const bool has_it =
      copy->record.context().covers(claim.context) && shows_latest(claim.key, copy->record);
  return has_it ? Proof::Shown : Proof::None;
}

Truth::Proof Truth::prove_hint(const std::string& holder, const std::string& target,
                               const Claim& claim) {
  const Excuses& excuses = history_.excuses;
  if (excuses.use_if("unclear_holder", NodeNames::is_unclear(holder))) return Proof::Excused;
  if (hints(holder, target, claim)) return Proof::Shown;
  // A hint that was delivered in the meantime is with its target.
  if (const Proof proof = prove_copy(target, claim); proof != Proof::None) return proof;
  const Period call = Period::since(claim.begun);
  const bool is_excused =
      excuses.use_if("lost_disk", history_.losses().reach(holder, claim.begun)) ||
      excuses.use("erased_hint", hint_place(holder, target, claim.key), call) ||
      excuses.use("dropped_hints", hint_place(holder, target), call) ||
      (excuses.covers("unseen_rot", holder, call) && nodes_.contains(holder) &&
       excuses.use_if("unseen_rot", !look(holder, claim.key).ok()));
  return is_excused ? Proof::Excused : Proof::None;
}

bool Truth::shows_latest(const std::string& key, const VersionSet& set) const {
  return !history_.is_lww(key) || history_.stamps.shows_latest(key, set);
}

bool Truth::hints(const std::string& address, const std::string& target, const Claim& claim) {
  if (!nodes_.contains(address)) return false;
  const bool synced = is_synced(address, hint_name(target, claim.key), claim.context);
  if (synced && !claim.look) return true;
  const auto copy = look(address, claim.key);
  return copy.ok() && std::any_of(copy->hints.begin(), copy->hints.end(), [&](const auto& hint) {
           const bool same = !address_of || address_of(hint.target) == target;
           return same && hint.set.context().covers(claim.context) &&
                  shows_latest(claim.key, hint.set);
         });
}

void Truth::judge(const WriteRecord& write, const client::WriteResult& result) {
  const bool look = random_.below(sampling_) == 0;
  const auto dot = parse_dot(result.version);
  if (write.memory || !dot) return;
  replication::VersionVector context;
  context.add(*dot);
  const Claim claim{write.key, context, write.begun, look};
  for (const auto& replica : result.replicas) {
    const bool is_hinted = replica.state == "hinted";
    if (!is_hinted && replica.state != "durable") continue;
    const Proof proof = is_hinted ? prove_hint(replica.hint_holder, replica.address, claim)
                                  : prove_copy(replica.address, claim);
    history_.excuses.count("claims", proof != Proof::Excused);
    if (proof != Proof::None) continue;
    history_.fail("untrue", write.key,
                  name_of(write.number) + " is said to be " +
                      (is_hinted ? "hinted by " + replica.hint_holder + " for " : "durable at ") +
                      replica.address + ", and the disk does not have it");
  }
}

// A read whose count is a majority: as many replicas hold durably what it shows.
void Truth::judge(const ReadRecord& read) {
  if (scopes_of(read.level, read.replicas) == 0) return;
  if (read.context.empty()) return;
  std::vector<std::string> owners = history_.owners(read.key);
  if (owners.empty()) {  // They are not known while the ring may change.
    for (const auto& [address, node] : nodes_) {
      if (history_.may_hold(address, read.key)) owners.push_back(address);
    }
  }
  const bool look = random_.below(sampling_) == 0;
  const Claim claim{read.key, read.context, read.begun, look};
  std::size_t holders = 0;
  const auto are_enough = [&](const auto& holds) {
    DcCounts have{};
    for (const std::string& owner : owners) have[history_.dc_of(owner)] += holds(owner) ? 1 : 0;
    holders = Spread{have}.total();
    const auto is_met = [&](const Spread& one) {
      return one.is_met(read.level, read.replicas.dc, have);
    };
    const Spreads* spreads = read.replicas.spreads;
    return holders >= read.result.required &&
           (spreads == nullptr || std::ranges::any_of(spreads->all(), is_met));
  };
  if (are_enough([&](auto& owner) { return is_synced(owner, claim.key, claim.context); }) && !look)
    return;
  if (are_enough([&](auto& owner) { return prove_copy(owner, claim) != Proof::None; })) return;
  history_.fail("untrue", read.key,
                "a read at " + read.level + " showed what only " + std::to_string(holders) +
                    " replicas hold durably");
}

std::vector<std::optional<FinalState>> Truth::judge_end(const std::vector<std::string>& keys) {
  std::vector<Copies> copies(keys.size());
  for (const auto& [address, node] : nodes_) {
    const auto all = contents(address);
    for (std::size_t i = 0; i < keys.size(); ++i) copies[i].emplace(address, copy_in(all, keys[i]));
  }
  std::vector<std::optional<FinalState>> out;
  out.reserve(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) out.push_back(judge_end(keys[i], copies[i]));
  return out;
}

std::optional<FinalState> Truth::judge_end(const std::string& key, const Copies& copies) {
  std::optional<VersionSet> first;
  for (const std::string& owner : history_.owners(key)) {
    if (!nodes_.contains(owner)) continue;
    const auto& copy = copies.at(owner);
    const bool sound = copy.ok() && copy->condition != storage::Condition::Damaged;
    if (!sound && history_.excuses.use_if("beyond_repair", history_.has_lost_only_copy(key)))
      return std::nullopt;
    if (!sound || (first && *first != copy->record)) {
      history_.fail("converge", key, "the disk of " + owner + " is unlike that of other owners");
      return std::nullopt;
    }
    first = copy->record;
  }
  if (!first) return std::nullopt;
  judge_strays(key, copies, *first);
  FinalState out;
  out.context = first->context();
  for (const auto& sibling : first->siblings()) {
    if (sibling.tombstone && replication::is_dropped_attempt(sibling)) {
      out.dropped.insert(sibling.dot);
      continue;
    }
    const auto write = history_.write_with(sibling.op);
    if (!write) {
      history_.fail("phantom", key, "the end has a sibling of an operation that nobody asked for");
      continue;
    }
    out.siblings.push_back({*write, sibling.dot, sibling.tombstone});
    if (!sibling.tombstone) out.elements.merge(elements_of(sibling.value));
  }
  return out;
}

// Whoever is no owner has nothing, unless others joined: what a node owned before stays on its
// disk. A hint may have come a moment ago, for an owner that was slow to ack, and then it says
// nothing new. What is kept for a node that never comes back stays; it may be all that there is of
// a write whose outcome is unknown.
void Truth::judge_strays(const std::string& key, const Copies& copies, const VersionSet& held) {
  const auto& owners = history_.owners(key);
  for (const auto& [address, copy] : copies) {
    if (!copy.ok()) continue;
    const bool owner = std::count(owners.begin(), owners.end(), address) > 0;
    if (!owner && copy->condition != storage::Condition::Missing) {
      const bool was_owner =
          history_.owners_changed && (!history_.may_own || history_.may_own(address, key));
      if (!history_.excuses.use_if("former_owner", was_owner))
        history_.fail("stray", key, address + " holds a copy and is no owner");
    }
    for (const auto& hint : copy->hints) {
      if (held.context().covers(hint.set.context())) continue;
      const bool is_for_lost = address_of && !nodes_.contains(address_of(hint.target));
      if (history_.excuses.use_if("lost_member", is_for_lost)) continue;
      history_.fail("stray", key, "a hint on the disk of " + address + " holds what no owner has");
    }
  }
}

// api/parley.capnp, Outcome.notWritten: no replica has it nor ever will. So no disk ever had it.
void Truth::judge_refused() {
  const auto& writes = history_.writes();
  for (const auto& [address, node] : nodes_) {
    std::set<WriteNumber> there;
    for (const auto& [name, file] : node.disk->files())
      there.merge(names_in(searchable(name, file->written)));
    for (const WriteNumber number : there) {
      if (number >= writes.size() || !writes[number].never()) continue;
      history_.fail("ghost", writes[number].key,
                    name_of(number) + " was not_written, and the disk of " + address + " had it");
    }
  }
}

}  // namespace parley::sim
