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
  std::string flag = {};  // "blind" or "replace", for the ports that have these
  Form form = Form::Single;
  std::optional<std::string> keyspace = {}, level = {};
  std::optional<Expiry> expiry = {};
  std::optional<client::Condition> condition = {};
  bool is_in_memory = false;
  bool says_none = false;  // for an empty context, where it is text
  OpId op = {};
  unsigned deletes_before = 0;  // of the same key, in a putMany
};

struct PortAnswer {
  std::string outcome;    // "ok", "absent", or the code of the error
  std::string data = {};  // the number, or how many values a get has found
  Bytes context = {};
};

class Port {
 public:
  virtual ~Port() = default;
  virtual PortAnswer send(const PortRequest& request) = 0;
};

// To node 0. `name`: capnp, library, http or cli. A thread can have one capnp port at a time.
std::unique_ptr<Port> open_port(const std::string& name, LocalCluster& cluster);

}  // namespace parley::process_test
