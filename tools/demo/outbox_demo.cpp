// An outbox: the worker is killed between sending and deleting a message, and the coordinator
// between the two writes of a batch.
#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>

#include "tools/demo/demos.h"
#include "tools/demo/scene.h"

namespace parley::demo {
namespace {

// At the message $HOLD it waits for its worker to be killed.
constexpr const char* kOutboxHandler = R"(
order=order:${PARLEY_KEY#mail:}
"$PARLEY" get "$order"
echo "$order" >> "$SENT"
while [ "$PARLEY_KEY" = "$HOLD" ]; do kill -0 $PPID; sleep 0.1; done
"$PARLEY" del "$PARLEY_KEY" --context "$PARLEY_CONTEXT"
)";

class OutboxShop {
 public:
  explicit OutboxShop(Stage& stage) : stage_(stage), scene_(stage, 5) {}

  void run() {
    if (!scene_.start()) return;
    reader_ = scene_.client(scene_.others_than({kCoordinator}));
    if (!take_orders() || !kill_worker() || !kill_coordinator()) return;
    recover();
    stage_.verdict(
        "A batch is logged before any of it is written, so others finish what a dead coordinator "
        "began. A message stays a key until it is sent, so the next worker finds it. The price: "
        "for a while an order was there alone, and a receiver has to drop repeats.");
  }

 private:
  using Keys = std::set<std::string>;
  static constexpr std::size_t kCoordinator = 0;
  static constexpr int kFirstOrders = 10, kHeldOrder = kFirstOrders + 1;
  static constexpr seconds kTimeout{30};

  static std::string order_key(int id) { return fmt::format("order:{}", id); }
  static std::string mail_key(int id) { return fmt::format("mail:{}", id); }
  static std::vector<client::BatchWrite> writes_of(int id) {
    return {{.key = order_key(id), .value = "a book"}, {.key = mail_key(id), .value = "thank you"}};
  }
  static client::WriteOptions patient() {
    client::WriteOptions options;
    options.timeout = kTimeout;
    return options;
  }

  bool place(int id) {
    orders_.insert(order_key(id));
    return !scene_.client({kCoordinator})->batch(writes_of(id), patient()).error;
  }

  void start_worker(const std::string& hold) {
    const std::string parley = local::program_folder() + "/parley";
    const std::string handler = folder_.path() + "/handler";
    std::ofstream(handler) << kOutboxHandler;
    const std::vector<std::string> command = {parley,
                                              "watch",
                                              "mail:",
                                              "--from",
                                              "start",
                                              "--only",
                                              "put",
                                              "--attempts",
                                              "10",
                                              "--exec",
                                              "sh -e '" + handler + "'"};
    // A login that the user has set is for another cluster.
    const std::vector<std::string> environment = {
        "PARLEY=" + parley,
        "SENT=" + sent_file_,
        "HOLD=" + hold,
        "PARLEY_ENDPOINTS=" + scene_.cluster.client_endpoint(kCoordinator + 1),
        "PARLEY_SECRET_FILE=",
        "PARLEY_PASSWORD_FILE=",
        "PARLEY_PASSWORD=",
        "PARLEY_CA_FILE="};
    worker_.emplace(command, "", "", environment);
  }

  std::multiset<std::string> sent() const {
    std::multiset<std::string> orders;
    std::istringstream lines(local::read_file(sent_file_));
    for (std::string line; std::getline(lines, line);) orders.insert(line);
    return orders;
  }

  // nullopt: they could not be listed.
  std::optional<Keys> stored(const std::string& prefix) {
    Keys keys;
    client::ScanOptions options;
    options.prefix = prefix;
    do {
      const client::ScanPage page = reader_->scan(options);
      if (page.error) return std::nullopt;
      for (const auto& row : page.rows) keys.insert(row.key);
      options.from = page.next;
    } while (options.from != 0);
    return keys;
  }

  bool wait_until_all_are_sent() {
    return eventually(kTimeout, [this] {
      const auto messages = sent();
      return Keys(messages.begin(), messages.end()) == orders_ && stored("mail:") == Keys();
    });
  }

  bool coordinator_owns(const std::string& key) {
    const Side owners = scene_.owners_of(key);
    return std::find(owners.begin(), owners.end(), kCoordinator) != owners.end();
  }

  bool take_orders() {
    stage_.title("A shop writes each order with its message, in one batch");
    start_worker(mail_key(kHeldOrder));
    bool are_taken = true;
    for (int id = 1; id <= kFirstOrders; ++id) are_taken = are_taken && place(id);
    return stage_.claim(are_taken, fmt::format("n1 coordinates {} orders: ok", kFirstOrders)) &&
           stage_.claim(wait_until_all_are_sent(),
                        "a worker (parley watch --exec) sends and deletes their messages");
  }

  bool kill_worker() {
    stage_.title("The worker dies between sending and deleting");
    const bool is_sent = place(kHeldOrder) && eventually(kTimeout, [this] {
                           return sent().contains(order_key(kHeldOrder));
                         });
    worker_.reset();
    const std::string mail = mail_key(kHeldOrder);
    return stage_.claim(is_sent && scene_.traffic.get(*reader_, mail, read_at("quorum")).found,
                        "kill -9 of the worker: " + mail + " is sent, and still stored");
  }

  // The coordinator holds a copy of the order and none of the message, which its links delay.
  bool kill_coordinator() {
    stage_.title("The coordinator dies in the middle of a batch");
    int id = kHeldOrder + 1;
    while (id < 1000 && (!coordinator_owns(order_key(id)) || coordinator_owns(mail_key(id)))) ++id;
    const std::string order = order_key(id), mail = mail_key(id);
    client::FaultSpec slow;
    slow.direction = "out";
    slow.traffic = "peer";
    slow.delay_ms = 400;
    stage_.claim(scene_.inject(kCoordinator, slow), "what n1 sends now takes 400 ms");
    const auto shop = scene_.client({kCoordinator});
    shop->batch_async(writes_of(id), patient(), [](const client::BatchResult&) {});
    orders_.insert(order);
    const bool is_seen =
        eventually(kTimeout, [&] { return shop->get(order, read_at("one")).found; });
    if (!stage_.claim(is_seen, "a reader at n1 sees " + order)) return false;
    scene_.kill({kCoordinator});
    scene_.watch({order});
    const auto message = scene_.traffic.get(*reader_, mail, read_at("quorum"));
    stage_.say(
        fmt::format("The shop gives up. A read of {} finds {}.", mail, values_text(message)));
    return true;
  }

  void recover() {
    stage_.title("n1 stays dead, and a new worker starts");
    start_worker("");
    bool are_sent = false;
    const Seconds took = timed([&] { are_sent = wait_until_all_are_sent(); });
    stage_.claim(are_sent, fmt::format("after {:.1f} s no order lacks its message", took.count()));
    stage_.claim(eventually(seconds(5), [this] { return stored("order:") == orders_; }),
                 fmt::format("all {} orders are stored", orders_.size()));
    stage_.claim(sent().count(order_key(kHeldOrder)) > 1,
                 mail_key(kHeldOrder) + " was sent again: delivery is at least once");
  }

  Stage& stage_;
  Scene scene_;
  const local::ScratchDirectory folder_;
  const std::string sent_file_ = folder_.path() + "/sent";
  std::unique_ptr<client::Client> reader_;
  std::optional<local::Process> worker_;
  Keys orders_;
};

}  // namespace

void play_outbox(Stage& stage) { OutboxShop(stage).run(); }

}  // namespace parley::demo
