// ConsoleOrders: cuts and heals links for the console. A link joins two machines, so an order goes
// to all their nodes. A driver.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "api/admin/cluster_admin.h"
#include "api/console/console_lines.h"
#include "base/lifetime.h"

namespace parley::api {

class ConsoleOrders {
 public:
  // No callback comes inside its call.
  template <typename T>
  using Done = std::function<void(Result<T>)>;

  ConsoleOrders(ClusterAdmin& admin, runtime::Loop& loop, ConsoleLines& lines)
      : admin_(admin), loop_(loop), lines_(lines) {}

  // Orders go to the nodes of the latest facts.
  void learn(const ConsoleFacts& facts);
  bool knows_nodes() const { return !machines_.empty(); }
  NodeWord own_word() const;

  Status check(const ConsoleOrder& order) const;
  // The order has passed check().
  void carry_out(const ConsoleOrder& order, const Done<std::string>& done);

 private:
  struct Target {
    std::string address;  // its node_address()
    Endpoint port;
    std::string peer = {};  // at the other end of the link; empty: all
  };
  using Targets = std::vector<Target>;
  template <typename T>
  using Answers = std::vector<std::pair<Target, Result<T>>>;

  // The nodes of both machines. Without `b` they are all nodes, since each has a link to `a`.
  Targets ends_of(const std::string& a, const std::string& b) const;
  template <typename T>
  void ask_all(const Targets& nodes, const std::function<Result<T>(const Target&)>& here,
               const std::function<void(const Target&, Done<T>)>& there,
               const std::function<void(const Answers<T>&)>& done);

  void cut_unless_cut(const std::string& first, const std::string& second,
                      const Done<std::string>& done);
  // `fallback` is cut instead if it is certain that none of `nodes` was.
  void cut(const Targets& nodes, const Targets& fallback, const Done<std::string>& done);
  void heal(const Targets& nodes, const Done<std::string>& done);

  ClusterAdmin& admin_;
  runtime::Loop& loop_;
  ConsoleLines& lines_;
  std::map<std::string, std::map<std::string, Endpoint>>
      machines_;  // by address and node_address()
  std::string self_;
  Lifetime lifetime_;
};

}  // namespace parley::api
