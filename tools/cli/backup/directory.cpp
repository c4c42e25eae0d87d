#include "tools/cli/backup/directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <fstream>
#include <set>

#include "tools/cli/transfer/whole_file.h"

namespace parley::cli::backup {
namespace {

namespace fs = std::filesystem;

constexpr const char* kManifestName = "manifest.json";
constexpr const char* kUnfinishedName = "parley-unfinished";
constexpr const char* kRemovedSuffix = ".parley-removed";
constexpr std::uint64_t kMaxManifestBytes = 256_MiB;

Error system_failure(ErrorCode code, const char* action, const fs::path& path) {
  const std::string why = std::strerror(errno);
  return {code, std::string("cannot ") + action + " " + path.string() + ": " + why};
}

std::string generation_name(std::uint64_t number) {
  return "generation-" + std::to_string(number) + ".json";
}

Result<Manifest> read_manifest(const fs::path& path) {
  const auto text = read_whole(path);
  if (!text) return text.error();
  auto manifest = decode_manifest(*text);
  if (manifest) return manifest;
  return Error{manifest.error().code, path.string() + " " + manifest.error().message};
}

Status write_manifest(const fs::path& path, const Manifest& manifest) {
  return write_whole(path, encode_manifest(manifest), manifest.users.has_value());
}

bool is_same_backup(const Manifest& one, const Manifest& other) {
  return one.cluster_id == other.cluster_id && one.only_keyspace == other.only_keyspace;
}

// Only its owner may enter it, since it holds all data.
bool make_private_directory(const fs::path& path) {
  if (mkdir(path.c_str(), 0700) != 0) return errno == EEXIST;
  const int parent = ::open((path / "..").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (parent < 0) return true;
  fsync(parent);
  close(parent);
  return true;
}

}  // namespace

Result<std::set<std::string>> names_in(const fs::path& path) {
  std::set<std::string> names;
  std::error_code error;
  for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error))
    names.insert(at->path().filename());
  if (error) return invalid("cannot list " + path.string() + ": " + error.message());
  return names;
}

Status write_whole(const fs::path& path, ByteView text, bool is_private) {
  WholeFile file(path.string(), is_private);
  Status written = file.open();
  if (written) written = file.write(text);
  return written ? file.keep() : written;
}

Result<std::string> read_whole(const fs::path& path) {
  std::error_code error;
  const std::uint64_t size = fs::file_size(path, error);
  if (error) return invalid("cannot read " + path.string() + ": " + error.message());
  if (size > kMaxManifestBytes) return invalid(path.string() + " is too large for a backup");
  std::string text(size, '\0');
  const OpenFile file(std::fopen(path.c_str(), "rbe"));
  if (file && std::fread(text.data(), 1, size, file.get()) == size) return text;
  return system_failure(ErrorCode::InvalidArgument, "read", path);
}

Result<std::unique_ptr<Directory>> Directory::open(const std::string& path, Use use) {
  // A folder that existed before, such as a mount point, may be open to all.
  if (use == Use::Write || use == Use::Prune) umask(0077);
  if (use == Use::Write && !make_private_directory(path))
    return system_failure(ErrorCode::InvalidArgument, "create", path);
  std::unique_ptr<Directory> directory(new Directory(path));
  if (const Status locked = directory->lock(use); !locked) return locked.error();
  if (const Status loaded = directory->load(use); !loaded) return loaded.error();
  return directory;
}

Directory::~Directory() {
  if (descriptor_ >= 0) close(descriptor_);
}

Status Directory::lock(Use use) {
  descriptor_ = ::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor_ < 0 && errno == ENOTDIR) {
    return invalid(path_.string() + " is no directory: single files are for export and import");
  }
  if (descriptor_ < 0) return system_failure(ErrorCode::InvalidArgument, "open", path_);
  if (use == Use::List) return Done{};
  // Some network file systems have no locks, and backups to them must work too.
  const int kind = use == Use::Read ? LOCK_SH : LOCK_EX;
  if (flock(descriptor_, kind | LOCK_NB) == 0 || errno != EWOULDBLOCK) return Done{};
  return invalid(path_.string() + " is in use by another backup or restore: wait until it ends");
}

void Directory::load_generations(const std::set<std::string>& names) {
  for (const std::string& name : names) {
    std::uint64_t number = 0;
    std::from_chars(name.data() + (name.find('-') + 1), name.data() + name.size(), number);
    if (name != generation_name(number)) continue;
    auto manifest = read_manifest(path_ / name);
    if (manifest && manifest->generation == number) {
      generations_[number] = std::move(*manifest);
    } else {
      damage_[name] = manifest ? (path_ / name).string() + " holds another generation"
                               : manifest.error().message;
      unreadable_.insert(number);
      if (manifest || manifest.error().code == ErrorCode::Unsupported || !read_whole(path_ / name))
        doubt_ = damage_[name];
    }
  }
  if (!generations_.empty()) finished_ = generations_.rbegin()->second;
}

// The copy of this manifest must not take the place of another generation.
Status Directory::take_newest(Manifest newest, Use use) {
  const bool collides =
      has_finished() && finished_.generation == newest.generation &&
      (!is_same_backup(finished_, newest) || finished_.began_at != newest.began_at);
  if (collides && (use == Use::Write || use == Use::Prune)) {
    return invalid((path_ / kManifestName).string() + " and " + generation_name(newest.generation) +
                   " are of different backups: move the wrong one away");
  }
  finished_ = std::move(newest);
  Manifest copy = without_sums(finished_);
  needs_copy_ = generations_[finished_.generation] != copy;
  generations_[finished_.generation] = std::move(copy);
  unreadable_.erase(finished_.generation);
  return Done{};
}

Status Directory::load(Use use) {
  auto listed = names_in(path_);
  if (!listed) return listed.error();
  std::set<std::string>& names = *listed;
  load_generations(names);
  auto newest = read_manifest(path_ / kManifestName);
  if (newest && newest->generation < finished_.generation)
    newest = invalid((path_ / kManifestName).string() + " is outdated");
  if (newest) return take_newest(std::move(*newest), use);
  if (has_finished() && newest.error().code != ErrorCode::Unsupported) {
    damage_[kManifestName] = newest.error().message;
    return Done{};
  }
  if (names.contains(kManifestName))
    return invalid(newest.error().message + (use == Use::Write ? "; name an empty directory" : ""));
  if (use != Use::Write) {
    return invalid(path_.string() + (has_unfinished()
                                         ? " holds an unfinished backup: run parley backup again"
                                         : " is no backup: it has no manifest.json"));
  }
  names.erase("lost+found");
  if (names.empty() || has_unfinished()) return Done{};
  return invalid(path_.string() + " holds other files and no backup: name an empty directory");
}

std::uint64_t Directory::next_generation() const {
  return 1 + std::max(has_finished() ? finished_.generation : 0,
                      unreadable_.empty() ? 0 : *unreadable_.rbegin());
}

bool Directory::has_unfinished() const {
  std::error_code error;
  return fs::is_directory(path_ / kUnfinishedName, error);
}

PartPaths Directory::paths(const std::string& keyspace, std::size_t number) const {
  return {path_, path_ / kUnfinishedName, keyspace, number};
}

Status Directory::begin() const {
  if (make_private_directory(path_ / kUnfinishedName)) return Done{};
  return system_failure(ErrorCode::Internal, "write to", path_);
}

fs::path Directory::note_of(const SavedKeyspace& keyspace, std::size_t number) const {
  return path_ / kUnfinishedName / (keyspace.name + "." + std::to_string(number) + ".json");
}

std::optional<Part> Directory::noted(const SavedKeyspace& keyspace, std::size_t number) const {
  const auto text = read_whole(note_of(keyspace, number));
  auto part = text ? decode_note(*text, keyspace.id) : text.error();
  if (!part) return std::nullopt;
  return std::move(*part);
}

// Notes are not synced: one that is lost or torn only has its part read again.
Status Directory::note(const SavedKeyspace& keyspace, std::size_t number, const Part& part) const {
  const std::optional<Part> before = noted(keyspace, number);
  const fs::path path = note_of(keyspace, number);
  const std::string text = encode_note(part, keyspace.id);
  const OpenFile file(std::fopen(path.c_str(), "wbe"));
  if (!file || std::fputs(text.c_str(), file.get()) < 0 || std::fflush(file.get()) != 0)
    return system_failure(ErrorCode::Internal, "write", path);
  if (!before || !unreadable_.empty()) return Done{};
  SavedFiles unused = before->files();
  const auto spare = [&unused](const Part& needed) {
    for (const SavedFile& kept : needed.files())
      std::erase_if(unused, [&](const SavedFile& one) { return one.checksum == kept.checksum; });
  };
  spare(part);
  if (const SavedKeyspace* kept = finished_.find(keyspace.name)) spare(kept->parts[number]);
  for (const auto& [generation, manifest] : generations_) {
    if (const SavedKeyspace* kept = manifest.find(keyspace.name)) spare(kept->parts[number]);
  }
  const FileNames added = unused.empty() ? FileNames() : added_files();
  for (const SavedFile& one : unused) {
    const std::string name = part_name(keyspace.name, number, one);
    if (added.contains(name)) unlink((path_ / name).c_str());
  }
  return Done{};
}

Status Directory::sync() const {
  if (fsync(descriptor_) == 0 || errno == EINVAL) return Done{};
  return system_failure(ErrorCode::Internal, "sync", path_);
}

Status Directory::copy_manifest() {
  if (!needs_copy_) return Done{};
  const std::uint64_t number = finished_.generation;
  Status copied = write_manifest(path_ / generation_name(number), generations_.at(number));
  needs_copy_ = !copied;
  return copied;
}

Status Directory::finish(const Manifest& manifest) {
  // Locks do not reach other hosts on every file system.
  if (access((path_ / generation_name(manifest.generation)).c_str(), F_OK) == 0)
    return invalid("another backup has added a generation to " + path_.string() + " meanwhile");
  Status done = copy_manifest();
  if (done) done = sync();
  if (done) done = write_manifest(path_ / kManifestName, manifest);
  if (!done) return done;
  finished_ = manifest;
  generations_[manifest.generation] = without_sums(manifest);
  needs_copy_ = true;
  // Notes that cannot be removed do no harm, and the next backup tries again.
  std::error_code ignored;
  if (remove_unused(added_files())) fs::remove_all(path_ / kUnfinishedName, ignored);
  return Done{};
}

FileNames Directory::added_files() const {
  FileNames names;
  std::ifstream list(path_ / kUnfinishedName / kAddedFilesName);
  for (std::string name; std::getline(list, name);) names.insert(name);
  return names;
}

FileNames Directory::unused_parts(FileNames names) const {
  for (const auto& [number, manifest] : generations_) {
    for (const auto& [name, size] : manifest.files()) names.erase(name);
  }
  for (const auto& [name, size] : finished_.files()) names.erase(name);
  std::erase_if(names, [](const std::string& name) {
    return !is_part_name(name) || name.find('/') != std::string::npos;
  });
  return names;
}

Result<FileNames> Directory::strays() const {
  auto names = names_in(path_);
  if (!names) return names;
  for (const std::string& name : added_files()) names->erase(name);
  return unused_parts(std::move(*names));
}

Status Directory::remove_file(const std::string& name) const {
  if (unlink((path_ / name).c_str()) == 0 || errno == ENOENT) return Done{};
  return system_failure(ErrorCode::Internal, "remove", path_ / name);
}

Status Directory::remove_unused(const FileNames& names) const {
  for (const std::string& name : unused_parts(names)) {
    if (Status removed = remove_file(name); !removed) return removed;
  }
  return Done{};
}

Status Directory::check_removable() const {
  if (!doubt_.empty()) return invalid(doubt_ + "; repair that file, or move it away");
  for (const auto& [number, manifest] : generations_) {
    if (is_same_backup(manifest, finished_)) continue;
    return invalid((path_ / generation_name(number)).string() +
                   " and the newest generation are of different backups: move the wrong one away");
  }
  return Done{};
}

// A generation's file is renamed first and removed last, so that it tells the next run what is left
// to remove.
Status Directory::remove(const GenerationNumbers& numbers) {
  PARLEY_CHECK(!numbers.contains(finished_.generation) &&
               std::ranges::includes(numbers, unreadable_));
  // A run that was killed may have left the newest manifest unsynced.
  if (Status synced = sync(); !synced) return synced;
  const auto names = names_in(path_);
  if (!names) return names.error();
  FileNames obsolete = added_files(), manifests;
  const auto add_files = [&obsolete](const Manifest& manifest) {
    for (const auto& [name, size] : manifest.files()) obsolete.insert(name);
  };
  for (const std::string& name : *names) {
    if (name.ends_with(".sums")) obsolete.insert(name);
    if (!name.ends_with(kRemovedSuffix)) continue;
    const auto manifest = read_manifest(path_ / name);
    if (!manifest || !is_same_backup(*manifest, finished_) ||
        name != generation_name(manifest->generation) + kRemovedSuffix)
      continue;
    add_files(*manifest);
    manifests.insert(name);
  }
  for (const std::uint64_t number : numbers) {
    const std::string name = generation_name(number), later = name + kRemovedSuffix;
    const bool is_readable = unreadable_.erase(number) == 0;
    // A full disk may refuse even the new name.
    if (is_readable && rename((path_ / name).c_str(), (path_ / later).c_str()) == 0) {
      manifests.insert(later);
    } else if (Status removed = remove_file(name); !removed) {
      return removed;
    }
    if (is_readable) add_files(generations_.extract(number).mapped());
  }
  Status done = sync();
  if (done) done = remove_unused(obsolete);
  for (const std::string& name : manifests) {
    if (done) done = remove_file(name);
  }
  return done;
}

}  // namespace parley::cli::backup
