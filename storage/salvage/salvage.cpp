#include "storage/salvage/salvage.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "storage/hints/hint_record.h"
#include "storage/lost_records.h"
#include "storage/salvage/directory_parts.h"
#include "storage/salvage/directory_writer.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

KeyspaceNumber keyspace_of_row(const KeyView& key) {
  const auto hint = hint_key_of(key);
  return hint ? hint->record.keyspace : key.keyspace;
}

ByteView set_of_hint(ByteView value) {
  return value.substr(value.size() - hint_share_of(value, value.size(), {}).bytes);
}

std::uint64_t losses_in(const FileReport& report) {
  return report.damaged + report.bad_pages + report.bad_rows;
}

void mark_salvage(DirectoryParts& all) {
  LostRecords{.salvages = 1}.add_to(all.named[LostRecords::kName]);
}

// `change` is called only if parley.db can stay in its place.
Result<FileReport> change_in_place(ClosedDirectory directory, const UseParts& change) {
  directory.read_file = read_present_format;
  return change_directory(directory, [&change](DirectoryParts& all, FileReport& report) -> Status {
    if (all.file.is_sound() && !all.runs.is_database_older()) return change(all, report);
    return Error{ErrorCode::Damaged,
                 all.files.path(DataFiles::kDatabase) + ": damaged, or older than its runs"};
  });
}

// The run counts as damaged even if all its entries can be read, as when an index has rotted.
void note_bad_run(DirectoryParts& all, const std::optional<RunName>& name) {
  if (!name) return;
  for (FoundRun& run : all.runs.parts(name->range).runs) {
    if (run.name == *name) run.search();
  }
}

std::optional<RunName> run_named_in(std::string_view text) {
  const std::string folder = kRunFolder + std::string("/");
  for (auto at = text.find(folder); at != text.npos; at = text.find(folder)) {
    text.remove_prefix(at + folder.size());
    if (const auto name = RunName::parse(text.substr(0, text.find(".db") + 3))) return name;
  }
  return std::nullopt;
}

// Superseded records may be all that is left of their keys, so they are saved first.
Status write_salvaged(DirectoryParts& all, std::uint64_t bytes,
                      const std::function<void()>& write) {
  FileReport counted_twice;
  DirectoryWriter superseded(all, counted_twice,
                             {{.with_superseded = true}, &SalvagedEntry::is_superseded});
  for (RangeNumber range = 0; range < kRanges; ++range) {
    if (all.runs.parts(range).has_superseded) superseded.plan_rewrite(range);
  }
  return write_if_room(all.files, bytes + superseded.needed_bytes(), [&] {
    if (superseded.needed_bytes() > 0) {
      all.files.make_folder(DataFiles::kDamaged);
      superseded.write_folder(all.files.new_superseded_folder());
    }
    write();
  });
}

// One range after the other, so that room is needed only for one.
Status salvage_ranges(DirectoryParts& all, FileReport& report, std::uint64_t reserve,
                      const MarkLoss& mark) {
  for (RangeNumber range = 0; range < kRanges; ++range) {
    RangeParts& parts = all.runs.parts(range);
    if (parts.is_as_entered && !parts.is_damaged()) continue;
    DirectoryWriter writer(all, report, {});
    const std::uint64_t losses = losses_in(report);
    writer.plan_flush(range);
    if (losses_in(report) > losses || !parts.is_as_entered) mark_salvage(all);
    mark(all.named, writer.uncovered());
    Status written = write_salvaged(all, writer.needed_bytes() + reserve,
                                    [&writer] { writer.commit_in_place(); });
    if (!written) return written;
    parts = {};  // deleted files keep their room while they are open
  }
  return Done{};
}

struct JointRead {
  const DirectoryVisitor& see;
  std::vector<DirectoryParts*> open = {};
  std::vector<Result<NamedValues>> named = {};
  FileReport report = {};
};

void visit_entry(const SalvagedEntry& one, const DirectoryVisitor& see) {
  const RunEntry& entry = one.entry;
  if (!is_hint_keyspace(entry.key.keyspace)) {
    see.record(entry.key.copy(), {entry.condition, Bytes(one.value), entry.digest});
  } else if (const auto hint = hint_key_of(entry.key)) {
    const HintShare share = hint_share_of(one.value, one.value.size(), {});
    const Bytes set(set_of_hint(one.value));
    see.hint({*hint, set, record_digest(hint->record.key, set), share.created, share.sole});
  }
}

Status read_range_of_all(JointRead& read, RangeNumber range, const WantedKeyspaces& wanted) {
  const auto is_before = [](const auto& a, const auto& b) {
    return a && (!b || a->entry.key < b->entry.key);
  };
  Uncovered uncovered;
  std::deque<RangeReader> readers;
  std::vector<std::optional<SalvagedEntry>> heads;
  std::size_t i = 0;
  try {
    for (; i < read.open.size(); ++i) {
      readers.emplace_back(*read.open[i], range, read.report, uncovered).begin(wanted);
      heads.push_back(readers[i].next());
    }
    for (;; heads[i] = readers[i].next()) {
      i = static_cast<std::size_t>(std::ranges::min_element(heads, is_before) - heads.begin());
      if (!heads[i]) return Done{};
      visit_entry(*heads[i], read.see);
    }
  } catch (const SqliteError& error) {
    return open_error(read.open[i]->files.path(DataFiles::kDatabase), error);
  }
}

Status read_open_directories(JointRead& read) {
  if (read.open.empty()) return read.named.at(0).error();
  Status seen = read.see.opened ? read.see.opened(read.named) : Status(Done{});
  for (const bool hints : {true, false}) {
    for (RangeNumber range = 0; seen && range < kRanges; ++range)
      seen = read_range_of_all(read, range, {hints, !hints});
  }
  return seen;
}

// Each call keeps one directory open while it calls itself for the rest.
Status open_and_read(std::span<const ClosedDirectory> rest, JointRead& read) {
  if (rest.empty()) return read_open_directories(read);
  const DataFiles files(rest.front().settings, rest.front().path);
  bool is_open = false;
  const auto go_on = [&](DirectoryParts& all, FileReport&) {
    is_open = true;
    read.open.push_back(&all);
    read.named.emplace_back(all.named);
    return open_and_read(rest.subspan(1), read);
  };
  Result<FileReport> own = FileReport{};
  try {
    const auto lock = lock_closed(files, false);
    own = lock ? with_parts(rest.front(), files, go_on) : lock.error();
  } catch (const SqliteError& error) {
    own = open_error(files.path(DataFiles::kDatabase), error);
  }
  if (!is_open) {
    read.named.emplace_back(own.error());
    return open_and_read(rest.subspan(1), read);
  }
  if (!own) return own.error();
  read.report.bytes_before += own->bytes_before;
  read.report.bad_pages += own->bad_pages;
  read.report.bad_rows += own->bad_rows;
  return Done{};
}

}  // namespace

bool has_damaged_log(const ClosedDirectory& directory) {
  const DataFiles files(directory.settings, directory.path);
  try {
    const auto lock = lock_closed(files, false);
    return lock && (files.has_lost_commits() || PageFile(files, {}).is_log_damaged());
  } catch (const SqliteError&) {
    return false;
  }
}

std::optional<RangeNumber> damaged_range(const Error& damage) {
  const auto name = run_named_in(damage.message);
  return name ? std::optional(name->range) : std::nullopt;
}

Result<FileReport> read_directory(const ClosedDirectory& directory, const DirectoryVisitor& see) {
  return read_directories({&directory, 1}, see);
}

Result<FileReport> read_directories(std::span<const ClosedDirectory> directories,
                                    const DirectoryVisitor& see) {
  JointRead read{see};
  if (const Status done = open_and_read(directories, read); !done) return done.error();
  return read.report;
}

Result<FileReport> compact_directory(const ClosedDirectory& directory) {
  const auto compact = [](DirectoryParts& all, FileReport& report) -> Status {
    DirectoryWriter writer(all, report, {});
    for (RangeNumber range = 0; range < kRanges; ++range) writer.plan_rewrite(range);
    if (!all.file.is_sound() || report.has_forgotten() || report.damaged > 0 ||
        !writer.uncovered().is_empty()) {
      return Error{
          ErrorCode::Damaged,
          all.files.directory() +
              " is damaged; nothing was changed: start the node, which keeps what is "
              "readable when it meets the damage; if it never does, replace its disk by an "
              "empty one"};
    }
    return write_if_room(all.files, writer.needed_bytes(),
                         [&writer] { writer.replace_database(DataFiles::kCompacted); });
  };
  return change_directory(directory, compact);
}

Result<FileReport> salvage_directory(const ClosedDirectory& directory, const Error& damage,
                                     std::uint64_t reserve, const MarkLoss& mark) {
  const auto bad_run = run_named_in(damage.message);
  const auto in_place = [&](DirectoryParts& all, FileReport& report) {
    note_bad_run(all, bad_run);
    return salvage_ranges(all, report, reserve, mark);
  };
  if (bad_run) {
    auto report = change_in_place(directory, in_place);
    if (report) return report;
    const ErrorCode code = report.error().code;
    if (code != ErrorCode::Damaged && code != ErrorCode::Unsupported) return report;
  }
  const auto replace = [&](DirectoryParts& all, FileReport& report) {
    note_bad_run(all, bad_run);
    DirectoryWriter writer(all, report, {});
    for (RangeNumber range = 0; range < kRanges; ++range) writer.plan_flush(range);
    mark(all.named, writer.uncovered());
    mark_salvage(all);
    if (all.files.exists(DataFiles::kDatabase))
      report.set_aside = all.files.path(all.files.aside());
    return write_salvaged(all, writer.needed_bytes() + reserve,
                          [&writer] { writer.replace_database(DataFiles::kSalvaged); });
  };
  return change_directory(directory, replace);
}

Result<FileReport> empty_directory(const ClosedDirectory& directory,
                                   const std::set<KeyspaceNumber>& kept,
                                   const std::function<void(NamedValues&)>& change,
                                   const std::function<bool(const RecordKey&, ByteView)>& leaves) {
  const auto is_kept = [&](const SalvagedEntry& one) {
    if (!kept.contains(keyspace_of_row(one.entry.key))) return false;
    if (!leaves) return true;
    const auto hint = hint_key_of(one.entry.key);
    return hint ? !leaves(hint->record, set_of_hint(one.value))
                : !leaves(one.entry.key.copy(), one.value);
  };
  const auto empty = [&](DirectoryParts& all, FileReport& report) -> Status {
    DirectoryWriter writer(all, report, {{.only = &kept}, is_kept});
    for (RangeNumber range = 0; !kept.empty() && range < kRanges; ++range)
      writer.plan_rewrite(range);
    if (losses_in(report) > 0 || !all.file.is_sound()) mark_salvage(all);
    change(all.named);
    report.set_aside = all.files.path(all.files.purged_folder());
    writer.replace_database(DataFiles::kEmptied);
    return Done{};
  };
  return change_directory(directory, empty);
}

// The folder is written first, then one range after the other, and the named values last. So after
// a power cut the next start sets aside what is left.
Result<FileReport> set_uncovered_aside(const ClosedDirectory& directory, const Uncovered& uncovered,
                                       const std::set<KeyspaceNumber>& kept,
                                       const std::function<void(NamedValues&)>& change) {
  const auto leaves = [&](const SalvagedEntry& one) {
    const KeyView& key = one.entry.key;
    if (one.is_superseded) return true;
    return (one.is_uncovered || uncovered.contains(key.token)) &&
           !kept.contains(keyspace_of_row(key));
  };
  const auto divide = [&](DirectoryParts& all, FileReport& report) {
    FileReport counted_twice;
    DirectoryWriter aside(all, counted_twice, {{.with_superseded = true}, leaves});
    std::map<RangeNumber, DirectoryWriter> rests;
    std::uint64_t largest = 0;
    for (RangeNumber range = 0; range < kRanges; ++range) {
      const std::uint64_t before = aside.needed_bytes();
      if (uncovered.touches(range)) aside.plan_rewrite(range);
      if (aside.needed_bytes() == before) continue;
      DirectoryWriter rest(all, report, {{}, std::not_fn(leaves)});
      rest.plan_rewrite(range);
      largest = std::max(largest, rest.needed_bytes());
      rests.emplace(range, std::move(rest));
    }
    if (losses_in(report) > 0) mark_salvage(all);
    return write_if_room(all.files, aside.needed_bytes() + largest, [&] {
      if (!rests.empty()) {
        const std::string folder = all.files.new_purged_folder();
        aside.write_folder(folder);
        report.set_aside = all.files.path(folder);
      }
      for (auto& [range, rest] : rests) {
        rest.commit_in_place();
        all.runs.parts(range) = {};  // closes its deleted files
      }
      change(all.named);
      DirectoryWriter(all, report, {}).commit_in_place();
    });
  };
  return change_in_place(directory, divide);
}

}  // namespace parley::storage
