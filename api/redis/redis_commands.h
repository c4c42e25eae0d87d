// The commands of the Redis port. Each is one free function, and one row in the table at the end of
// the same file. Dispatch, the order within a pipeline and COMMAND all go by these rows. The
// commands of values/table.h get their rows from redis_table.cpp.
#pragma once

#include <optional>
#include <vector>

#include "api/redis/redis_session.h"
#include "api/redis/redis_topology.h"
#include "api/redis/redis_words.h"

namespace parley::api {

inline constexpr std::size_t kAnyNumber = RespReader::kWordsMost;

// The number of the words has been checked.
using RedisRun = void (*)(RedisSession&, RedisCall&&);

struct RedisRow {
  Right right;  // Read and Write are for the connection's keyspace
  RedisWord word;
  RedisRun run;
  std::string_view group, summary;  // for COMMAND DOCS
};

std::vector<RedisRow> cluster_commands();
std::vector<RedisRow> connection_commands();
std::vector<RedisRow> data_commands();
std::vector<RedisRow> database_commands();
std::vector<RedisRow> expiry_commands();
std::vector<RedisRow> info_commands();
std::vector<RedisRow> pubsub_commands();
std::vector<RedisRow> range_commands();
std::vector<RedisRow> receipt_commands();
std::vector<RedisRow> scan_commands();
std::vector<RedisRow> script_commands();
std::vector<RedisRow> sentinel_commands();
std::vector<RedisRow> table_commands();
std::vector<RedisRow> transaction_commands();
std::vector<RedisRow> transfer_commands();
std::vector<RedisRow> wait_commands();

void get_command(RedisSession& session, RedisCall&& call);
// Runs the command as its row of values/table.h.
void table_command(RedisSession& session, RedisCall&& call);
// Adds the command to the open transaction.
void queue_command(RedisSession& session, RedisCall&& call);
// The error line if the transaction cannot have several keys, or else empty.
std::string why_no_batch(const RedisSession& session, const RedisTransaction& transaction);
void exec_as_batch(RedisSession& session, const RedisExecPtr& exec, const kv::Plan& plan);
// Publishes the messages of the steps, and answers. Takes the replies of their commands, in order.
void finish_exec(RedisSession& session, const RedisExecPtr& exec, std::span<CommandReply> replies);
CommandReply publish_reply(const Result<std::size_t>& matches);
Bytes encode_messages(const RedisSession& session, const std::vector<pubsub::Delivery>& all);
// The role that ROLE, INFO and HELLO tell this connection.
RedisRole role_shown_to(const RedisSession& session);
// Empty if the connection does not listen for a new master.
Bytes encode_master_switch(const RedisSession& session, ByteView payload);
// That of the connection. But clients select no database at a sentinel, so there any one will do
// that the user may read.
std::string keyspace_of_subscription(const RedisSession& session, const std::vector<Bytes>& words);
// Keeps the receipt, and leaves it to `then` to answer the call.
void apply_and_note(RedisSession& session, const RedisCall& call, const kv::Plan& plan,
                    kv::Apply&& wanted, std::function<void(replication::ApplyReply&)> then);
// Keeps the receipt, and answers the call with what `say` makes of the reply.
void apply_commands(RedisSession& session, RedisCall&& call, const kv::Plan& plan,
                    kv::Apply&& wanted, std::function<Bytes(replication::ApplyReply&)> say);
// Counts the keys of the cluster. Past `max_counted`, or once time runs out, it estimates the rest.
// Partitions allow no estimate, so in a keyspace with a separator it leaves the rest out.
void count_keys(RedisSession& session, const kv::Plan& plan, std::size_t max_counted,
                const std::function<void(const Result<std::int64_t>&)>& then);

enum class DatabaseState : std::uint8_t { Usable, Unused, OutOfRange };
// Sets the keyspace of the connection by its database and the present setting of the cluster.
DatabaseState resolve_database(RedisSession& session);
void create_database_and_run(RedisSession& session, RedisCall&& call, RedisRun run);

// nullptr: no cluster serves it, and run_command() says why. In any case of letters.
const RedisWord* word_of(const Bytes& name);
// `refusal`: why the command is not to be carried out; its answer says so.
void run_command(RedisSession& session, RedisCall&& call, const std::optional<Error>& refusal);

// The port itself has to compile or run a script for this command.
bool runs_lua_here(const RedisWord& word, const std::vector<Bytes>& words, ScriptCache& scripts);

}  // namespace parley::api
