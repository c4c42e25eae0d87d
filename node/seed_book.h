// SeedBook: what the seeds that an operator named mean now. Names are resolved anew for as long as
// somebody asks, since a container that is started again has another address. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "base/log.h"
#include "membership/seeds.h"
#include "membership/view.h"
#include "runtime/loop.h"
#include "runtime/resolver.h"

namespace parley::node {

// Members that are down may have moved to where only their names lead.
bool misses_members(const membership::ViewPtr& view);

class SeedBook {
 public:
  struct Self {
    Endpoint listens_at, reached_at;
    std::vector<std::string> machine_addresses = {};  // where listens_at is a wildcard
  };
  // `resolver`: null where there are no names. `looking`: does this node miss others? Then
  // names are resolved every few seconds, else every minute.
  SeedBook(const std::vector<Endpoint>& seeds, Self self, runtime::Resolver* resolver,
           std::function<bool()> looking, runtime::Loop& loop, Logger log);

  // Once there has been an answer to each name, or none for a moment; at once without names. Once.
  void when_heard(std::function<void()> done);
  // The latest answers; a name has none until the first has come.
  membership::Seeds now();
  // Whether some seed is another node, or has no address at present. If none is, names are
  // resolved anew for later calls, since membership does not ask while all members are up.
  bool may_name_others();

 private:
  struct Entry {
    Endpoint said;
    std::vector<Endpoint> at = {};
    bool asking = false, heard = false;
    std::optional<Instant> asked_at = {}, complained_at = {};
  };
  Endpoint as_told(const Endpoint& place) const;
  void ask(std::size_t entry);
  void heard(Entry& entry, const Result<runtime::Addresses>& said);
  void take(Entry& entry, const Result<runtime::Addresses>& said);
  void tell();

  const Self self_;
  runtime::Resolver* const resolver_;
  const std::function<bool()> looking_;
  runtime::Loop& loop_;
  const Logger log_;
  std::vector<Entry> entries_;
  std::function<void()> when_heard_;
  runtime::Timer patience_;
  Lifetime lifetime_;
};

}  // namespace parley::node
