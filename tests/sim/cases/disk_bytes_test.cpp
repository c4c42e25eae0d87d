// What requests read from the disks and write to them must not grow unnoticed. Three nodes have far
// more data than memory, and are started anew before each kind of request, so they have
// nothing cached. The values do not compress.
#include <fstream>
#include <sstream>

#include "base/codec.h"
#include "tests/paths.h"
#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

constexpr const char* kRecord = "tests/cost/disk_bytes.txt";

class CountedDisks {
 public:
  CountedDisks(std::size_t value_bytes, std::size_t keys) : value_bytes_(value_bytes), keys_(keys) {
    for (const char* address : {"127.0.8.1", "127.0.8.2", "127.0.8.3"}) {
      nodes_.push_back(std::make_unique<SimProcess>(scene_.world, scene_.kj, scene_.vfs, address,
                                                    std::vector<Endpoint>{{"127.0.8.1", 7401}},
                                                    scene_.draw(address), nullptr));
      REQUIRE(nodes_.back()->config().storage.memory_bytes.set(keys * value_bytes / 8).ok());
      nodes_.back()->disk().has_page_cache = false;
    }
  }

  // Compares the bytes of all nodes for each key with the line of the record that has this name.
  void count(const std::string& what, const std::function<void(Door&)>& work) {
    restart();
    Door door(scene_.world, nodes_.front()->client_endpoint(), scene_.draw(what));
    for (const auto& node : nodes_) node->disk().bytes_read = node->disk().bytes_written = 0;
    work(door);
    scene_.world.run_for(1s);
    std::uint64_t read = 0, written = 0, max_read = 0, max_written = 0;
    for (const auto& node : nodes_) {
      read += node->disk().bytes_read / keys_;
      written += node->disk().bytes_written / keys_;
    }
    const std::string name = std::to_string(value_bytes_) + " " + what + " ";
    std::ifstream record(source_dir() + "/" + kRecord);
    for (std::string line; std::getline(record, line);) {
      if (line.starts_with(name))
        std::istringstream(line.substr(name.size())) >> max_read >> max_written;
    }
    INFO("If the change is worth it, write this line to " << kRecord << ":\n"
                                                          << name << read << " " << written);
    CHECK((read <= max_read + max_read / 10 && written <= max_written + max_written / 10));
  }

  void restart() {
    scene_.world.run_for(20s);
    for (const auto& node : nodes_) {
      if (node->running()) node->stop([] {});
      REQUIRE(scene_.world.run_until([&] { return !node->running(); }, 60s));
      node->start();
      REQUIRE(scene_.world.run_until([&] { return node->ready(); }, 60s));
    }
    scene_.world.run_for(20s);
  }
  void kill_one() { nodes_.back()->die(Death::Kill); }

  void put(Door& door, const std::string& prefix) const {
    Random random(1);
    for (std::size_t i = 0; i < keys_; ++i) {
      ByteWriter value(value_bytes_);
      while (value.bytes().size() < value_bytes_)
        value.number(static_cast<std::uint32_t>(random.next()));
      const client::PutItem item{prefix + std::to_string(i), value.take(), std::nullopt};
      REQUIRE(door.write(item, "quorum", door.mint_op()).outcome == client::Outcome::Ok);
    }
  }
  void get(Door& door) const {
    for (std::size_t i = 0; i < keys_; ++i)
      REQUIRE(door.read("a" + std::to_string(i), "quorum").found);
  }
  void list(Door& door, bool with_values) const {
    client::ScanOptions options;
    options.level = "quorum";
    options.wants = with_values ? client::ScanWants::Values : client::ScanWants::Keys;
    std::size_t listed = 0;
    do {
      const auto page = door.list(options);
      listed += page.rows.size();
      options.from = page.next;
    } while (options.from != 0);
    REQUIRE(listed == keys_);
  }

 private:
  const std::size_t value_bytes_, keys_;
  Scene scene_{three_nodes()};
  std::vector<std::unique_ptr<SimProcess>> nodes_;
};

TEST_CASE("cost: requests read and write at most a tenth more bytes than recorded (four sizes)") {
  const auto sizes = GENERATE(
      table<std::size_t, std::size_t>({{100, 1000}, {1000, 1000}, {10'000, 400}, {1_MiB, 24}}));
  CountedDisks disks(std::get<0>(sizes), std::get<1>(sizes));
  disks.count("put", [&](Door& door) { disks.put(door, "a"); });
  disks.count("get", [&](Door& door) { disks.get(door); });
  disks.count("keys", [&](Door& door) { disks.list(door, false); });
  disks.count("export", [&](Door& door) { disks.list(door, true); });
  disks.count("start", [&](Door&) { disks.restart(); });
  disks.count("hinted-put", [&](Door& door) {
    disks.kill_one();
    disks.put(door, "b");
  });
}

}  // namespace
}  // namespace parley::sim
