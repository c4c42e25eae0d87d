#include "tests/sim/world/level_setter.h"

#include "api/client/admin_call.h"
#include "api/schema/client_codec.h"

namespace parley::sim {
namespace {

constexpr Duration kPauseMost = 8s;
constexpr Duration kTimeout = 2s;

client::AdminAsk<client::KeyspaceInfo> question(const DefaultLevels& levels) {
  const auto fill = [levels](auto& out) {
    out.setName("default");
    client::write_level(levels.read, out.initReadLevel());
    client::write_level(levels.write, out.initWriteLevel());
  };
  const auto read = [](auto in) { return client::read_struct(in.getKeyspace()); };
  return client::admin_ask(&client::AdminClient::setConsistencyRequest, fill, read);
}

}  // namespace

LevelSetter::LevelSetter(fake::World& world, const std::vector<Endpoint>& nodes, Random random,
                         bool halves, Defaults& defaults, const client::LoginSource& login)
    : world_(world),
      host_(world.node("127.0.8.2")),
      random_(std::move(random)),
      halves_(halves),
      defaults_(defaults) {
  for (const Endpoint& node : nodes) {
    cores_.push_back(std::make_unique<client::ClientCore>(std::vector{node}, false, host_.loop(),
                                                          host_.network(),
                                                          random_.fork(node.address), login));
  }
}

void LevelSetter::set_later() {
  const auto pause = random_.below(static_cast<std::uint64_t>(kPauseMost.count()));
  host_.loop().start_timer(world_.now() + Duration(static_cast<std::int64_t>(pause)),
                           alive_.guard([this] {
                             if (stopped_) return;
                             set();
                             set_later();
                           }));
}

void LevelSetter::stop() {
  if (halves_) set_each_alone();
  stopped_ = true;
}

void LevelSetter::set() {
  const auto kind = halves_ ? random_.below(4) : 0;
  if (kind == 3) return set_each_alone();
  DefaultLevels levels{draw_level(), draw_level()};
  if (kind == 1) levels.write.clear();
  if (kind == 2) levels.read.clear();
  set(levels, random_.below(cores_.size()));
}

// At one moment, by way of two nodes.
void LevelSetter::set_each_alone() {
  const std::size_t node = random_.below(cores_.size());
  set({draw_level(), ""}, node);
  set({"", draw_level()}, (node + 1) % cores_.size());
}

void LevelSetter::set(const DefaultLevels& levels, std::size_t node) {
  const std::size_t change = defaults_.begin(levels, world_.now());
  ++open_;
  cores_[node]->run(client::admin_call(question(levels), kTimeout, false,
                                       alive_.guard([this, change](const auto& result) {
                                         defaults_.end(change, result.ok(), world_.now());
                                         --open_;
                                       }),
                                       client::Purpose::Change));
}

std::string LevelSetter::draw_level() { return levels_[random_.below(levels_.size())]; }

}  // namespace parley::sim
