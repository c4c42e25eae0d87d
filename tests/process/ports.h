// One request, as each port spells it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "tests/process/harness.h"

namespace parley::process_test {

struct PortRequest {
  enum class Verb : std::uint8_t { Get, Put, Delete, Expire, Increment, Add };
  // Of a put or a delete. The command line has no bulk form, and sends a single request instead.
  enum class Form : std::uint8_t { Single, Bulk, Batch };
  Verb verb = Verb::Get;
  std::string key = {}, value = {};
  std::optional<Bytes> context = {};
  std::string flag = {};  // "blind", "replace" or "isDelete", for the ports that have these
  Form form = Form::Single;
  std::optional<std::string> keyspace = {}, level = {};
  std::optional<Expiry> expiry = {};
  std::optional<client::Condition> condition = {};
  bool is_in_memory = false;
  bool says_none = false;  // for an empty context, where it is text
  OpId op = {};
  unsigned deletes_before = 0;  // of the same key, in a putMany
  std::string dc = {};
};

struct PortAnswer {
  std::string outcome;    // "ok", "absent", or the code of the error
  std::string data = {};  // the number, or how many values a get has found
  Bytes context = {};
  std::string receipt = {};  // "LEVEL DC:", and the centre of each replica
};

struct RangeRequest {
  client::Range range = {};  // `after` is the port's own form of a cursor
  bool deletes = false;
  std::string level = "quorum";
};

struct RangeAnswer {
  std::string outcome;  // "ok", or the code of the error without underscores
  std::vector<client::ScannedKey> rows = {};
  std::uint64_t deleted = 0;
  Bytes next = {};
};

// Ranges use a keyspace that the Redis port can reach too.
inline constexpr const char* kRangeKeyspace = "db1";

class RangePort {
 public:
  virtual ~RangePort() = default;
  virtual RangeAnswer send_range(const RangeRequest& request) = 0;
};

class Port : public RangePort {
 public:
  virtual PortAnswer send(const PortRequest& request) = 0;
};

// To node 0. `name`: capnp, library, http or cli. A thread can have one capnp port at a time.
std::unique_ptr<Port> open_port(const std::string& name, LocalCluster& cluster);
std::unique_ptr<RangePort> open_redis_port(const LocalCluster& cluster);
// The reply of node 0 in database 1, as tests/resp_json.h gives it.
Json ask_redis(const LocalCluster& cluster, const std::string& line);

}  // namespace parley::process_test
