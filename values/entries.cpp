#include "values/entries.h"

#include <algorithm>
#include <bit>
#include <numeric>

#include "base/codec.h"
#include "base/collection.h"
#include "base/glob.h"
#include "base/hash.h"

namespace parley::values {
namespace {

constexpr std::size_t kEntryWork = 32, kGlobByteWork = 32, kGlobPartWork = 4096;
// Every page reads the whole value from the replicas, so small pages would only multiply the work.
constexpr std::size_t kMinScanPage = 512;

class EntryReader {
 public:
  explicit EntryReader(KeyState& state)
      : state_(state), stored_(state.value ? *state.value : ByteView()), in_(stored_) {
    next();
  }

  bool at_end() const { return !in_.ok(); }
  ByteView name() const { return name_; }
  ByteView value() const { return value_; }
  // The stored form from this entry on.
  ByteView rest() const { return stored_.substr(offset_); }

  void next() {
    offset_ = stored_.size() - in_.left();
    name_ = in_.sized();
    if (has_fields(state_.type)) value_ = in_.sized();
    state_.work += kEntryWork + name_.size();
  }

  // Skips the entries before this name, and tells whether it is there.
  bool seek(ByteView name) {
    while (!at_end() && name_ < name) next();
    return !at_end() && name_ == name;
  }

 private:
  KeyState& state_;
  ByteView stored_, name_, value_;
  ByteReader in_;
  std::size_t offset_ = 0;
};

std::size_t work_to_sort(std::size_t count) {
  return 2 * kEntryWork * count * static_cast<std::size_t>(std::bit_width(count));
}

// A scan goes in the order of these numbers, and its cursor is the next one. They depend on nothing
// but the name, so no change makes a scan miss or repeat an entry. JavaScript holds 53 bits.
std::uint64_t scan_position(ByteView name) { return hash64(name) >> 11; }

// The cursor after a page that begins at `cursor`; 0 if the page has all the rest.
std::uint64_t end_of_page(KeyState& state, std::uint64_t cursor, std::size_t count) {
  std::vector<std::uint64_t> positions;
  for (EntryReader in(state); !in.at_end(); in.next()) {
    const std::uint64_t position = scan_position(in.name());
    if (position >= cursor) positions.push_back(position);
    state.work += 4 * kEntryWork;
  }
  if (positions.size() <= count) return 0;
  const auto last = positions.begin() + static_cast<std::ptrdiff_t>(count - 1);
  std::nth_element(positions.begin(), last, positions.end());
  return *last + 1;
}

Reply scan_page(KeyState& state, std::uint64_t cursor, std::size_t count, ByteView pattern) {
  const std::uint64_t end = end_of_page(state, cursor, count);
  const Glob glob(pattern);
  state.work += pattern.size() * kGlobPartWork;
  std::vector<ByteView> strings;
  for (EntryReader in(state); !in.at_end(); in.next()) {
    const std::uint64_t position = scan_position(in.name());
    if (position < cursor || (end != 0 && position >= end)) continue;
    state.work += in.name().size() * kGlobByteWork;
    if (!glob.matches(in.name())) continue;
    strings.push_back(in.name());
    if (state.type == ValueType::Hash) strings.push_back(in.value());
  }
  Reply page = strings_reply(Kind::Array, strings);
  if (!page) return page;
  CommandReply reply{.kind = Kind::Array, .items = {string_reply(std::to_string(end))}};
  reply.items.push_back(std::move(*page));
  return reply;
}

}  // namespace

std::vector<ByteView> all_strings(KeyState& state) {
  std::vector<ByteView> strings;
  for (EntryReader in(state); !in.at_end(); in.next()) {
    strings.push_back(in.name());
    if (has_fields(state.type)) strings.push_back(in.value());
  }
  state.work += strings.size() * kEntryWork;
  return strings;
}

std::optional<ByteView> find_entry(KeyState& state, ByteView name) {
  EntryReader in(state);
  if (!in.seek(name)) return std::nullopt;
  return in.value();
}

std::vector<std::optional<ByteView>> find_entries(KeyState& state, Arguments names) {
  std::vector<std::size_t> order(names.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, [names](std::size_t a, std::size_t b) { return names[a] < names[b]; });
  state.work += work_to_sort(names.size());
  std::vector<std::optional<ByteView>> found(names.size());
  EntryReader in(state);
  for (const std::size_t i : order) {
    if (in.seek(names[i])) found[i] = in.value();
  }
  return found;
}

std::size_t edit_entries(KeyState& state, ValueType type, std::vector<EntryEdit> edits) {
  std::ranges::stable_sort(edits, {}, &EntryEdit::name);
  EntryReader in(state);
  ByteWriter out(in.rest().size());
  state.work += work_to_sort(edits.size()) + in.rest().size();
  std::size_t count = 0;
  bool has_set_field = false;
  for (std::size_t i = 0; i < edits.size(); ++i) {
    const EntryEdit& edit = edits[i];
    if (i + 1 < edits.size() && edits[i + 1].name == edit.name) continue;
    const ByteView rest = in.rest();
    const bool was_there = in.seek(edit.name);
    out.raw(rest.substr(0, rest.size() - in.rest().size()));
    if (was_there) in.next();
    while (!edit.keeps_siblings && !in.at_end() && in.name() == edit.name) in.next();
    if (was_there != edit.value.has_value()) ++count;
    if (!edit.value) continue;
    out.sized(edit.name);
    if (!has_fields(type)) continue;
    out.sized(*edit.value);
    has_set_field = true;
  }
  if (count == 0 && !has_set_field) return 0;
  out.raw(in.rest());
  if (out.bytes().empty() && !is_crdt(type)) {
    erase(state);
  } else {
    store(state, type, out.take());
  }
  return count;
}

Reply remove_entries(KeyState& state, ValueType type, Arguments names) {
  if (auto mismatch = mismatch_of(state, type)) return *mismatch;
  std::vector<EntryEdit> edits;
  edits.reserve(names.size());
  for (const Bytes& name : names) edits.push_back({name, std::nullopt});
  return count_reply(edit_entries(state, type, std::move(edits)));
}

Reply scan_entries(KeyState& state, ValueType type, Arguments arguments) {
  const auto cursor = parse_unsigned(arguments[0]);
  if (!cursor) return error_reply("ERR invalid cursor");
  if (auto mismatch = mismatch_of(state, type)) return *mismatch;
  std::size_t count = kMinScanPage;
  ByteView pattern = "*";
  // Redis does not look at the options if the key is absent.
  for (std::size_t i = 1; state.value && i < arguments.size(); i += 2) {
    if (i + 1 == arguments.size()) return syntax_error();
    if (is_word(arguments[i], "MATCH")) {
      pattern = arguments[i + 1];
      continue;
    }
    if (!is_word(arguments[i], "COUNT")) return syntax_error();
    const auto wanted = parse_integer(arguments[i + 1]);
    if (!wanted) return not_an_integer();
    if (*wanted < 1) return syntax_error();
    count = std::max(kMinScanPage, static_cast<std::size_t>(*wanted));
  }
  if (pattern.size() > Glob::kBytesMost) {
    return error_reply("ERR a pattern has at most " + std::to_string(Glob::kBytesMost) + " bytes");
  }
  return scan_page(state, *cursor, count, pattern);
}

}  // namespace parley::values
