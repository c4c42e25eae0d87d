// A key is deleted and its tombstones are purged. Then a backup that still has it is restored.
#include <filesystem>

#include "tools/demo/demos.h"
#include "tools/demo/scene.h"

namespace parley::demo {
namespace {

bool all_copies_are(client::Client& client, const std::string& key, client::CopyState state) {
  const auto copies = client.inspect(key);
  return copies.ok() && std::ranges::all_of(copies->replicas, [state](const auto& row) {
           return client::copy_state(row) == state;
         });
}

bool copy_disk(const std::string& from, const std::string& to) {
  std::error_code error;
  std::filesystem::remove_all(to, error);
  if (!error) std::filesystem::copy(from, to, std::filesystem::copy_options::recursive, error);
  return !error;
}

void delete_and_purge(Scene& scene, client::Client& client, const std::string& key) {
  Stage& stage = scene.stage;
  stage.title(key + " is deleted");
  const auto read = scene.traffic.get(client, key, read_at("all"));
  stage.claim(client.del(key, write_at("all", read.context)).outcome == Outcome::Ok,
              "all three nodes store a tombstone in its place");
  stage.title("The tombstones are purged");
  stage.say(
      "The nodes do that by themselves, once they have proved that none of them has the value any "
      "more. Here purge.after is 1 s; by default a tombstone stays for at least 10 minutes.");
  const auto is_erased = [&] { return all_copies_are(client, key, client::CopyState::Nothing); };
  stage.claim(eventually(seconds(30), is_erased), "no node has a record of " + key);
}

}  // namespace

void play_old_disk(Stage& stage) {
  constexpr std::size_t kRestored = 2;
  const std::string deleted = "user:ann", kept = "user:bob", name = Scene::name(kRestored);
  Scene scene(stage, 3, {"--set", "purge.after=1s"});
  if (!scene.start()) return;
  const local::ScratchDirectory scratch;
  const std::string backup = scratch.path() + "/backup";
  const std::string& disk = scene.cluster.data_dir(kRestored);
  const auto client = scene.client({0});
  scene.watch({deleted, kept});

  stage.title("Two keys are written, and the disk of " + name + " is backed up");
  for (const std::string& key : {deleted, kept}) {
    stage.claim(scene.traffic.put(*client, key, "profile", write_at("all")).outcome == Outcome::Ok,
                key + " is on all three nodes");
  }
  scene.kill({kRestored});
  stage.claim(copy_disk(disk, backup), "its data directory is copied");
  scene.bring_back({kRestored});
  delete_and_purge(scene, *client, deleted);

  stage.title(name + " is restored from the backup");
  stage.say("The backup has " + deleted + ", and no tombstone is left to say that it was deleted.");
  scene.kill({kRestored});
  stage.claim(copy_disk(backup, disk), "the old copy is put in place of its data directory");
  scene.bring_back({kRestored});
  stage.claim(std::filesystem::exists(disk + "/before-purge-1"),
              "it has set the old data aside, in the folder before-purge-1");

  stage.title("The delete stays deleted");
  scene.claim_equal(*client, {kept}, seconds(30));
  const auto restored = scene.client({kRestored});
  stage.claim(reads(scene.traffic.get(*restored, kept, read_at("one")), "profile"),
              name + " serves " + kept + ", which it has fetched from the others");
  stage.claim(
      restored->repair(true).ok() && all_copies_are(*restored, deleted, client::CopyState::Nothing),
      "after a round of anti-entropy, still no node has " + deleted);
  stage.verdict(
      "Every disk records the last purge that it took part in, and nodes take no data from one "
      "that has missed a purge. If all that share its keys are intact, its node sets it aside and "
      "fetches the current data. Nothing is erased: parley export --data-dir reads the folder.");
}

}  // namespace parley::demo
