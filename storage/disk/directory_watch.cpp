#include "storage/disk/directory_watch.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "storage/hints/hint_record.h"
#include "storage/run/run_remains.h"

namespace parley::storage {
namespace {

constexpr const char* kWatchedLog = "parley.db-wal";

std::set<KeyspaceNumber> keyspaces_in(RunFiles& folder) {
  std::set<KeyspaceNumber> out;
  for (const RunName& name : folder.list()) {
    try {
      const RunPtr run = Run::open(folder, name);
      for (const auto& [keyspace, counts] : run->head().keyspaces) {
        if (!is_hint_keyspace(keyspace)) out.insert(keyspace);
      }
    } catch (const SqliteError&) {
      return {};  // it is cut, is still being copied, or belongs to another user
    }
  }
  return out;
}

}  // namespace

DirectoryWatch::DirectoryWatch(const StoreContext& context, const std::string& directory,
                               RunFiles& runs, OverwriteCheck& overwrites,
                               std::vector<StrayFolder>& strays, std::function<void()> close)
    : context_(context),
      files_(context.settings, directory),
      runs_(runs),
      overwrites_(overwrites),
      strays_(strays),
      close_(std::move(close)),
      timer_(context.loop),
      jobs_(context, 1, JobQueue::Priority::Normal) {
  if (context.settings.watch_interval == 0s) return;
  for (const char* name : {DataFiles::kDatabase, kWatchedLog}) {
    const FileStatus file = files_.status(name);
    if (file.error == 0) opened_[name] = {file.st_dev, file.st_ino};
  }
  Seen seen;
  look(seen);
  seen.failure ? look_later() : act_on(seen);
}

void DirectoryWatch::stop() {
  timer_.cancel();
  jobs_.stop();
}

// An open file keeps its number, so no other one can have it.
bool DirectoryWatch::is_replaced(const std::string& name) const {
  if (!opened_.contains(name)) return false;
  const FileStatus file = files_.status(name);
  if (file.error != 0) return file.error == ENOENT || file.error == ENOTDIR || file.error == ESTALE;
  return opened_.at(name) != FileId(file.st_dev, file.st_ino);
}

std::optional<Error> DirectoryWatch::interference() const {
  const auto gone = [this](const char* name, const char* advice) {
    return Error{ErrorCode::Internal,
                 files_.path(name) +
                     " was deleted, moved or replaced while the node ran, so it stops: " + advice};
  };
  constexpr const char* kPutBack =
      "put it back, or start the node without it, which then has only what other replicas can give "
      "it";
  if (opened_.empty()) return std::nullopt;
  if (is_replaced(DataFiles::kDatabase)) return gone(DataFiles::kDatabase, kPutBack);
  if (is_replaced(kWatchedLog)) return gone(kWatchedLog, "start it again without that file");
  if (runs_.has_runs() && !files_.exists(kRunFolder)) return gone(kRunFolder, kPutBack);
  if (!overwrites_.is_overwritten()) return std::nullopt;
  return Error{ErrorCode::Damaged,
               files_.path(DataFiles::kDatabase) + ": overwritten while the node ran"};
}

void DirectoryWatch::look_later() {
  timer_.after(context_.settings.watch_interval, [this] {
    const auto seen = std::make_shared<Seen>();
    seen->strays = strays_;
    const auto step = [this, seen] {
      look(*seen);
      return true;
    };
    jobs_.add({"watch", step, [this, seen](const Status&) { act_on(*seen); }});
  });
}

// A run has to be missed twice, so that no salvage begins amid the removal of the whole directory.
void DirectoryWatch::look(Seen& seen) {
  seen.failure = interference();
  if (seen.failure) {
    seen.lacks_only_log = is_replaced(kWatchedLog) && !is_replaced(DataFiles::kDatabase);
    return;
  }
  try {
    StrayFolder stuck{files_.path(kRunFolder)};
    for (const RunName& name : std::exchange(amiss_, runs_.set_strays_aside())) {
      if (name.is_key_file || std::ranges::count(amiss_, name) == 0) continue;
      if (runs_.is_missing(name)) name.damaged("is missing");
      if (files_.exists(name.path())) ++stuck.runs;
    }
    seen.strays = list_strays(seen.strays);
    if (stuck.runs > 0) seen.strays.insert(seen.strays.begin(), std::move(stuck));
  } catch (const SqliteError& error) {
    // Other errors, such as a lack of descriptors, say nothing about the store's own files.
    if (error.corrupt()) seen.failure = log_failure(context_.log, "read", error);
  }
}

void DirectoryWatch::act_on(Seen& seen) {
  if (seen.lacks_only_log) close_();
  if (seen.failure) return context_.fatal(*seen.failure);
  for (const StrayFolder& folder : seen.strays) {
    if (std::ranges::count(strays_, folder) == 0)
      context_.log.warn("store.stray_runs", {{"folder", folder.path}, {"runs", folder.runs}});
  }
  strays_ = std::move(seen.strays);
  look_later();
}

std::vector<StrayFolder> DirectoryWatch::list_strays(const std::vector<StrayFolder>& known) const {
  std::vector<StrayFolder> out;
  for (const std::string& name : files_.stray_folders()) {
    std::error_code unknown;
    const std::string path = std::filesystem::absolute(files_.path(name), unknown);
    const std::string inside = name + "/" + kRunFolder;
    if (!files_.exists(inside) || files_.open(inside).open_error() == EACCES) continue;
    RunFiles folder(files_.settings(), path, 1_MiB);
    const std::size_t runs = folder.list().size();
    if (runs == 0) continue;
    const auto before = std::ranges::find(known, path, &StrayFolder::path);
    const bool is_known = before != known.end() && before->runs == runs;
    out.push_back({path, runs, is_known ? before->keyspaces : keyspaces_in(folder)});
  }
  return out;
}

}  // namespace parley::storage
