#include "tools/cli/backup/directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <set>

#include "tools/cli/backup/part_file.h"
#include "tools/cli/transfer/whole_file.h"

namespace parley::cli::backup {
namespace {

namespace fs = std::filesystem;

constexpr const char* kManifestName = "manifest.json";
constexpr const char* kUnfinishedName = "parley-unfinished";
constexpr std::uint64_t kMaxManifestBytes = 256_MiB;

Error system_failure(ErrorCode code, const char* action, const fs::path& path) {
  const std::string why = std::strerror(errno);
  return {code, std::string("cannot ") + action + " " + path.string() + ": " + why};
}

std::set<std::string> names_in(const fs::path& path) {
  std::set<std::string> names;
  std::error_code error;
  for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error))
    names.insert(at->path().filename());
  return names;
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

Status write_whole(const fs::path& path, ByteView text) {
  WholeFile file(path.string());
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
  // Some network file systems have no locks, and backups to them must work too.
  const int kind = use == Use::Write ? LOCK_EX : LOCK_SH;
  if (flock(descriptor_, kind | LOCK_NB) == 0 || errno != EWOULDBLOCK) return Done{};
  return invalid(path_.string() + " is in use by another backup or restore: wait until it ends");
}

Status Directory::load(Use use) {
  std::set<std::string> names = names_in(path_);
  if (names.contains(kManifestName)) {
    const auto text = read_whole(path_ / kManifestName);
    if (!text) return text.error();
    auto manifest = decode_manifest(*text);
    if (!manifest) {
      return invalid((path_ / kManifestName).string() + " " + manifest.error().message +
                     (use == Use::Write ? "; name an empty directory" : ""));
    }
    finished_ = std::move(*manifest);
    return Done{};
  }
  if (use == Use::Read) {
    return invalid(path_.string() + (has_unfinished()
                                         ? " holds an unfinished backup: run parley backup again"
                                         : " is no backup: it has no manifest.json"));
  }
  names.erase("lost+found");
  if (names.empty() || has_unfinished()) return Done{};
  return invalid(path_.string() + " holds other files and no backup: name an empty directory");
}

bool Directory::has_unfinished() const {
  std::error_code error;
  return fs::is_directory(path_ / kUnfinishedName, error);
}

fs::path Directory::file_of(const std::string& keyspace, std::size_t number,
                            const Part& part) const {
  return path_ / part_name(keyspace, number, part);
}

Status Directory::begin() const {
  if (make_private_directory(path_ / kUnfinishedName)) return Done{};
  return system_failure(ErrorCode::Internal, "write to", path_);
}

fs::path Directory::draft() const { return path_ / kUnfinishedName / "part"; }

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
  const SavedKeyspace* kept = finished_.find(keyspace.name);
  if (before && before->checksum != part.checksum &&
      (kept == nullptr || kept->parts[number].checksum != before->checksum))
    unlink(file_of(keyspace.name, number, *before).c_str());
  return Done{};
}

Status Directory::finish(const Manifest& manifest) const {
  if (fsync(descriptor_) != 0 && errno != EINVAL)
    return system_failure(ErrorCode::Internal, "sync", path_);
  if (Status kept = write_whole(path_ / kManifestName, encode_manifest(manifest)); !kept)
    return kept;
  // What cannot be removed does no harm, and the next backup tries again.
  std::error_code ignored;
  fs::remove_all(path_ / kUnfinishedName, ignored);
  std::set<std::string> unused = names_in(path_);
  for (const SavedKeyspace& keyspace : manifest.keyspaces) {
    for (std::size_t i = 0; i < kParts; ++i)
      unused.erase(part_name(keyspace.name, i, keyspace.parts[i]));
  }
  for (const std::string& name : unused) {
    if (is_part_name(name)) fs::remove(path_ / name, ignored);
  }
  return Done{};
}

}  // namespace parley::cli::backup
