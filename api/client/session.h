// Session: calls that carry the contexts of the earlier calls of their key.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/client/client.h"

namespace parley::client {

// Calls that never silently read an older state of a key than the session has written or read.
//
// They work like those of the Client, and ask one replica if that one is fresh enough. If none is,
// the result `is_degraded`. If one is out of reach, the error is Unavailable, unless `or_level`
// allows a marked result. Options with `at_least` are refused, since the session sets that.
//
// Threads may share a session, and each call builds on those that had ended when it began. The
// client must outlive its sessions.
class Session {
 public:
  // Continues the session that has made `token`, and sends nothing. The token may come from a
  // browser: a bad one gives an empty session.
  explicit Session(Client& client, std::string_view token = {});
  // Forgets all keys. Nothing of a session is kept on the nodes.
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Returns the session as text for a cookie, which is empty while it holds no key. The least
  // recently used keys are left out if it would exceed `max_size` characters, or 16384. So is a key
  // that does not fit by itself.
  std::string token(std::size_t max_size = 2048) const;
  // Tells whether token() has all that the session holds of the key.
  bool token_holds(ByteView key, std::string_view keyspace = "default",
                   std::size_t max_size = 2048) const;
  // Tells whether the token was malformed, or the cluster has refused one of its contexts, as after
  // a truncation. That context was then dropped, and the call's result marked.
  bool has_bad_token() const;

  // Works like Client::get().
  ReadResult get(Bytes key, ReadOptions options = {});
  // Works like Client::get_batch().
  std::vector<ReadResult> get_batch(const std::vector<Bytes>& keys,
                                    const ReadOptions& options = {});
  // Works like Client::put(). With `replace`, it replaces at least what the session has written or
  // read. Where the last writer wins, any put wins over that.
  WriteResult put(Bytes key, const Bytes& value, WriteOptions options = {});
  // Works like Client::del(). Without a context, it deletes at least what the session has written
  // or read.
  WriteResult del(Bytes key, WriteOptions options = {});
  // Works like Client::update().
  WriteResult update(Bytes key, const UpdateFunction& function, WriteOptions options = {});

  // Works like Client::add().
  NumberResult add(Bytes key, std::int64_t by = 1, WriteOptions options = {});
  // Works like Client::total().
  NumberResult total(Bytes key, ReadOptions options = {});
  // Works like Client::add_members().
  NumberResult add_members(Bytes key, const std::vector<Bytes>& members, WriteOptions options = {});
  // Works like Client::remove_members().
  NumberResult remove_members(Bytes key, const std::vector<Bytes>& members,
                              WriteOptions options = {});
  // Works like Client::members().
  MembersResult members(Bytes key, ReadOptions options = {});
  // Works like Client::set_fields().
  NumberResult set_fields(Bytes key, const Fields& fields, WriteOptions options = {});
  // Works like Client::add_to_field().
  NumberResult add_to_field(Bytes key, const Bytes& field, std::int64_t by = 1,
                            WriteOptions options = {});
  // Works like Client::remove_fields().
  NumberResult remove_fields(Bytes key, const std::vector<Bytes>& fields,
                             WriteOptions options = {});
  // Works like Client::change_fields().
  TotalsResult change_fields(Bytes key, const FieldChanges& changes, WriteOptions options = {});
  // Works like Client::fields().
  FieldsResult fields(Bytes key, ReadOptions options = {});

 private:
  struct State;
  template <typename Options>
  class Steps;

  Client& client_;
  std::unique_ptr<State> state_;
};

}  // namespace parley::client
