#include "tests/sim/world/sim_process.h"

#include <utility>

#include "api/admin/fault_desk.h"
#include "base/check.h"
#include "node/node_store.h"
#include "storage/sqlite/sqlite_settings.h"
#include "tests/sim/world/machine_port.h"

namespace parley::sim {
namespace {

// One that begins again for ever, in no time, would keep the run for ever.
constexpr std::uint64_t kLivesMost = 1000;

// Says whose lines they are.
class NamedLog final : public LogSink {
 public:
  NamedLog(LogSink& sink, std::string name) : sink_(sink), name_(std::move(name)) {}
  bool wants(LogLevel level) const override { return sink_.wants(level); }
  void write(LogLevel level, std::string_view floor, std::string_view event,
             const std::vector<LogField>& fields) override {
    sink_.write(level, name_ + " " + std::string(floor), event, fields);
  }

 private:
  LogSink& sink_;
  const std::string name_;
};

}  // namespace

SimProcess::SimProcess(fake::World& world, runtime::KjPort& kj, SimVfs& vfs, std::string address,
                       std::vector<Endpoint> seeds, Random random, LogSink* log)
    : world_(world),
      kj_(kj),
      vfs_(vfs),
      name_(std::move(address)),
      address_(name_),
      directory_("/" + name_),
      host_(&world.node(address_)),
      operator_(world.node("operator")),
      disk_(random.fork("disk")),
      random_(std::move(random)),
      log_(log == nullptr ? nullptr : std::make_unique<NamedLog>(*log, name_)) {
  config_.listen = address_;
  config_.data_dir = directory_;
  config_.seeds = std::move(seeds);
  vfs.mount(directory_, disk_);
}

SimProcess::~SimProcess() {
  if (running()) die(Death::Kill);
}

void SimProcess::share_machine_of(SimProcess& other) {
  machine_ = other.machine_;
  machine_->add(*this);
}

// What was wrong with the clocks or the processor of the old machine stays behind.
void SimProcess::move(const std::string& address) {
  PARLEY_CHECK(!running());
  host_->loop().set_wall_skew(Duration{0});
  host_->loop().set_rate(1);
  host_->set_turn_cost(0ms);
  world_.sites().place(address, world_.sites().of(address_));
  address_ = config_.listen = address;
  host_ = &world_.node(address);
}

void SimProcess::start() {
  PARLEY_CHECK(!running());
  PARLEY_CHECK(++lives_ < kLivesMost);
  world_.power_on(*host_);
  disk_.kill();  // whoever has watched the last life must open the files anew
  ready_ = false;
  failed_.reset();
  metrics_ = std::make_unique<MetricRegistry>();
  const Logger log = log_ == nullptr ? Logger{} : Logger(*log_, "storage");
  storage::SqliteSettings settings = vfs_.settings(directory_);
  settings.copies_named = expects_bad_pages;
  if (watches_disk) settings.watch_interval = 1s;
  settings.run_sizes = run_sizes;
  settings.batch_time = disk_delay;
  const auto fatal = [this](const Error& error) {
    if (error.code == ErrorCode::Damaged) damage_ = error;
    fail(error);
  };
  auto store = node::open_node_store(
      config_, {settings, std::exchange(damage_, {}), fatal, {}, on_salvage, expects_bad_pages},
      host_->loop(), log, *metrics_);
  if (!store.ok()) {
    failed_ = store.error();
    return;
  }
  store_ = store->get();
  if (tap) *store = tap(std::move(*store));
  node::NodeEvents events;
  events.ready = [this](const std::string&) { ready_ = true; };
  events.failed = [this](const Error& error) { fail(error); };
  events.restart = [this](const Error& error) {
    if (error.code == ErrorCode::StaleCopy && on_other_boot) on_other_boot(error);
    // As the daemon does it: in a later turn, and in a world of its own.
    operator_.loop().post(alive_.guard([this, life = lives_] {
      // Who was told to stop goes on with that (tools/daemon/ending.h).
      if (life != lives_ || !running() || stopping_) return;
      bury();
      start();
    }));
  };
  events.left = [this] { stop(left_); };
  events.stall = [this](Duration span) {
    host_->pause();
    operator_.loop().start_timer(world_.now() + span, alive_.guard([this, life = lives_] {
      if (life == lives_ && host_->paused()) host_->resume();
    }));
  };
  if (machine_->is_shared()) machine_->configure(*this, events);
  if (make_network) network_ = make_network();
  runtime::Network& network = network_ ? *network_ : host_->network();
  if (is_further()) machine_port_ = std::make_unique<MachinePort>(network, config_);
  node_ = node::make_node(config_, std::move(*store), host_->loop(),
                          machine_port_ ? *machine_port_ : network, kj_, random_.fork("life"), log,
                          *metrics_, std::move(events));
}

void SimProcess::set_secrets(const crypto::Secrets& secrets) {
  config_.keys.secrets = secrets;
  node_->keys_changed();
}

WallTime SimProcess::wall() {
  auto* const desk = fault_desk();
  return desk == nullptr ? host_->loop().wall() : desk->loop().wall();
}

void SimProcess::fail(const Error& error) {
  failed_ = error;
  if (error.code == ErrorCode::StaleCopy && on_other_boot) on_other_boot(error);
  if (on_end) on_end();
}

void SimProcess::die(Death how) {
  if (on_end) on_end();
  if (how == Death::PowerCut) {
    disk_.power_cut();
  } else {
    disk_.kill();
  }
  world_.kill(*host_, how == Death::PowerCut);
  bury();
}

// The signal waits while the process stands still. What ends there is destroyed in a later turn, as
// the daemon does it; streams end behind what was sent on them, and the store closes its files.
void SimProcess::stop(std::function<void()> ended) {
  PARLEY_CHECK(running());
  if (stopping_) return;
  stopping_ = world_.now();
  host_->loop().post([this, ended = std::move(ended)] {
    node_->stop([this, ended] {
      operator_.loop().post(alive_.guard([this, ended, life = lives_] {
        if (life != lives_ || !running()) return;
        if (on_end) on_end();
        bury();
        if (ended) ended();  // nobody waits for a copy that finds that its node has left
      }));
    });
  });
}

void SimProcess::heed(client::RingOrder order) {
  host_->loop().post([this, order = std::move(order)] { node_->heed(order, [](const auto&) {}); });
}

void SimProcess::propose(membership::LayoutEdit edit, membership::LayoutProposer::Chosen done) {
  if (!takes_orders()) return;
  host_->loop().post([this, edit = std::move(edit), done = std::move(done)] {
    if (auto* layouts = node_->layouts()) layouts->propose({edit}, done);
  });
}

membership::LayoutPtr SimProcess::layout() const {
  const membership::ViewPtr view = node_ ? node_->view() : nullptr;
  return view ? view->layout : nullptr;
}

void SimProcess::leave(std::function<void()> left) {
  left_ = std::move(left);
  heed({client::RingWord::Leave, {}, {}});
}

void SimProcess::shift(const std::string& rack, std::uint32_t vnodes) {
  heed({client::RingWord::Shift, {}, rack, vnodes});
}

void SimProcess::enable_racks(std::vector<std::string> nodes, std::vector<std::string> racks) {
  heed({client::RingWord::EnableRacks, std::move(nodes), {}, 0, {}, std::move(racks)});
}

void SimProcess::abort_racks() { heed({client::RingWord::AbortRacks, {}, {}}); }

void SimProcess::stay() { heed({client::RingWord::Undo, {}, {}}); }

void SimProcess::remove(const std::string& lost, bool keep) {
  heed({keep ? client::RingWord::Keep : client::RingWord::Remove, {lost}, {}});
}

void SimProcess::recover(std::vector<std::string> lost) {
  heed({client::RingWord::Recover, std::move(lost), {}});
}

bool SimProcess::has_member(const std::string& address) const {
  bool is_gone = false;
  if (node_) {
    node_->heed({client::RingWord::TellRemoval, {address}, {}}, [&is_gone](const auto& state) {
      is_gone = !state.ok() && state.error().code == ErrorCode::NotFound;
    });
  }
  return !is_gone;
}

std::string SimProcess::leaves() const {
  std::string said;
  if (node_) {
    node_->heed({client::RingWord::Tell, {}, {}},
                [&said](const auto& state) { said = state.ok() ? *state : ""; });
  }
  return said;
}

bool SimProcess::is_moving() const {
  if (!layout()) return false;
  const membership::ViewPtr view = node_->view();
  const ring::RingRecord& ring = view->find(view->self)->record.ring;
  return ring.has_left() || ring.goes() || ring.shifts();
}

void SimProcess::bury() {
  commits_ = commits();
  store_ = nullptr;
  node_.reset();
  machine_port_.reset();
  network_.reset();
  world_.bury(*host_);
  ready_ = false;
  stopping_.reset();
}

}  // namespace parley::sim
