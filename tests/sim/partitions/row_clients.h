// RowClients: the clients that fill partitions, read them page by page and delete ranges of them.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/eventual/client_host.h"
#include "tests/sim/partitions/row_model.h"

namespace parley::sim {

// A page of a range delete keeps its limit and advances. The violation is `order` or `stalls`.
std::optional<Violation> judge_deletion(const client::Range& range,
                                        const client::RangeDeletion& page);

class RowClients {
 public:
  explicit RowClients(Scene& scene);
  ~RowClients() { host_.alive.reset(); }
  RowClients(const RowClients&) = delete;
  RowClients& operator=(const RowClients&) = delete;

  void stop() { host_.is_stopped = true; }
  // After healing, each partition can be read in both directions. Fails as `available`.
  void must_serve();

 private:
  using Partition = std::vector<std::string>;  // its keys, in order

  void act();
  void stall_replica(const Partition& keys);
  std::size_t draw_dc();
  client::ClientCore& core(std::size_t dc);
  std::string draw_level();
  void put(const std::string& key);
  void read(const Partition& keys, const client::Range& range, const std::string& level);
  void remove(const Partition& keys, const client::Range& range, const std::string& level);
  // `done` comes after the page is judged.
  void read_page(const Partition& keys, const client::Range& range, const std::string& level,
                 const client::Then<client::RangePage>& done);
  void judge(const Partition& keys, const client::Range& range, const client::RangePage& page,
             Instant begun, std::size_t dc);
  void must_serve(const Partition& keys, bool is_reverse);

  ClientHost host_;
  std::vector<Partition> partitions_;
  std::size_t first_in_use_ = 0;  // Clients use this partition and the next one.
  std::map<std::string, RowModel> rows_;
  const SimProcess* chosen_node_ = nullptr;  // for the calls that begin now; null: any
  std::uint64_t puts_ = 0;
};

}  // namespace parley::sim
