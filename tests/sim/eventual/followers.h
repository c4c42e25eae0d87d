// Followers of the feed. They fall asleep, and go on from their position at other nodes. Some logs
// are so small that they are trimmed meanwhile, and some are turned off for a moment.
#pragma once

#include "api/client/page_source.h"
#include "tests/sim/eventual/client_host.h"
#include "tests/sim/eventual/feed_mirror.h"

namespace parley::sim {

class Followers {
 public:
  explicit Followers(ClientHost& host);

  void start();
  void stored(const std::string& key, const replication::VersionSet& set);
  // After healing each one comes to the final state of its keys, and ends.
  void must_catch_up();
  // In a cluster at rest, those go on that follow a key whose loss ends.
  void resume();
  void must_learn_reused();

 private:
  using Contexts = std::map<std::string, replication::VersionVector>;
  struct Follower {
    std::uint32_t keyspace = 1;
    client::WatchOptions options;
    std::unique_ptr<client::PageSource<client::FeedPage>> stream;
    std::optional<Contexts> before;  // what stores had been given when its first page came
    FeedMirror mirror;
    Instant opened;  // its stream
    std::string last_error;
    ClientHost::Dc dc;
    Scopes scopes = only(kQuorumScope);  // at which it may have been served
    std::vector<std::string> reused;     // keys that were empty when it resumed
  };
  void stop();
  void resize_log();
  void move_to_any_dc(Follower& follower);
  void pull(Follower& follower);
  void take(Follower& follower, const client::FeedPage& page);
  bool is_followed(const Follower& follower, const std::string& key) const;
  std::string name_of(const Follower& follower) const;
  bool is_blocked(const Follower& follower);
  void must_learn(const Follower& follower, const std::string& key, Instant limit);

  ClientHost& host_;
  std::vector<Follower> followers_;
  std::map<std::string, StoredVersions> stored_;
  Lifetime pulls_;
};

}  // namespace parley::sim
