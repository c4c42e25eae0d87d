// UserService: keeps this node's UserTable on disk, and equal to those of the other members. Each
// second it compares digests with one of them, and takes over its table if they differ. A change is
// sent to all at once. The messages are sealed, since under --insecure a connection between nodes
// may be plain; replaying one changes nothing. A driver; loop thread only.
//
// A node may have missed revocations while it was down, or lost them with its disk. So users can
// log in only after it has tried to ask all members. If it rebuilds itself, one has to answer.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "api/auth/authenticator.h"
#include "base/crypto/seal.h"
#include "membership/peers.h"
#include "storage/store.h"

namespace parley::api {

// Question and answer of Verb::PeerUsers. If the question brings a table, the answer waits for the
// disk.
struct UserMessage {
  Bytes digest = {};
  Bytes table = {};  // empty: left out
  std::vector<std::string> fingerprints = {};
  bool insecure = false;
  bool rebuilds = false;  // and may lack revocations
  bool is_saved = false;  // the table of the question is on its disk

  Bytes encode() const;
  static std::optional<UserMessage> decode(ByteView bytes);
};

class UserService {
 public:
  struct World {
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    storage::Store& store;
    auth::Authenticator& authenticator;
    std::function<membership::ViewPtr()> view;
    std::function<bool()> rebuilds;
    std::function<void()> on_ready;
    bool insecure = false;
    Logger log = {};
  };
  // Of this node and of those that are up.
  using Answers = membership::Answers<UserMessage>;
  using Then = std::function<void(Answers)>;

  static Result<auth::UserTable> stored_in(const storage::Store& store);
  UserService(World world, const crypto::Secrets& secrets, auth::UserTable stored);
  ~UserService();

  void set_secrets(const crypto::Secrets& secrets);
  // Asks all members, unless this is ready or asking already.
  void catch_up();
  // Gives the store a table that is unsaved, since there may be no later tick.
  void flush() {
    save([](bool) {});
  }
  bool is_ready() const { return is_ready_; }
  const auth::UserTable& table() const { return table_; }

  // Takes over what the members know. `done` never comes inside the call.
  void pull(const membership::View& view, Duration timeout, Then done);
  // The table is in force here at once, and is then saved here and by the members.
  void push(const membership::View& view, const auth::UserTable& table, Duration timeout,
            Then done);

 private:
  UserMessage own_message(bool with_table) const;
  Result<UserMessage> take(const Result<Bytes>& sealed);
  void merge(const auth::UserTable& table);
  void save(std::function<void(bool is_saved)> done);
  void serve(const Bytes& sealed, const runtime::Responder& respond);
  void ask(const membership::View& view, bool with_table, Duration timeout, Then done);
  void tick();
  void compare_with(const membership::NodeRecord& other);

  const World world_;
  crypto::Seal seal_;
  std::vector<std::string> fingerprints_;
  auth::UserTable table_;
  Bytes encoded_, digest_, saved_digest_;
  bool is_ready_ = false, is_catching_up_ = false, is_comparing_ = false;
  std::size_t turn_ = 0, saves_ = 0;
  LogPause unsaved_;
  membership::Peers peers_;
  runtime::Timer timer_;
  Lifetime lifetime_;
};

}  // namespace parley::api
