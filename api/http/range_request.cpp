#include "api/http/range_request.h"

#include <utility>
#include <vector>

#include "api/http/query.h"
#include "base/text.h"

namespace parley::api {
namespace {

using replication::ScanWants;

// RangeQuery collects the parameters of one request.
struct RangeQuery {
  bool deletes = false;
  ListRequest request = {};
  replication::KeyRange range = {};
  bool has_values = true, counts = false;

  Status read(const std::string& name, const std::string& text) {
    if (name == "level") return read_level(text, request.options.level);
    if (name == "dc") return read_dc(text, request.options.dc);
    if (name == "timeout") return read_timeout(text, request.options.timeout);
    if (name == "priority") return read_priority(text, request.options.is_background);
    if (name == "durability") return read_durability(text, request.options.durability);
    if (name == "reverse") return read_switch(name, text, range.is_reverse);
    if (name == "values") return read_switch(name, text, has_values);
    if (name == "count") return read_switch(name, text, counts);
    if (name == "limit") return read_row_limit(text);
    if (name == "after") {
      request.scan.after = from_base64url(text);
    } else if (name == "prefix") {
      request.scan.filter.prefix = text;
    } else {
      // An unset variable in a script must not widen a delete to the whole partition.
      if (deletes && text.empty()) return invalid(name + " is empty: give a key, or leave it out");
      (name == "from" ? range.from : range.to) = text;
    }
    return Done{};
  }

  // A program that trims a partition may compute 0, which must not stand for the default.
  Status read_row_limit(const std::string& text) {
    if (Status valid = read_limit(text, request.scan.rows_most); !valid) return valid;
    if (request.scan.rows_most == 0) return invalid("limit must be 1 or more");
    return Done{};
  }
};

}  // namespace

Result<ListRequest> read_range_request(std::string keyspace, std::string_view query, bool deletes) {
  std::vector<std::string> known = {"prefix", "from",  "to",      "reverse",  "limit",
                                    "after",  "level", "timeout", "priority", "dc"};
  if (deletes) {
    known.emplace_back("durability");
  } else {
    known.insert(known.end(), {"values", "count"});
  }
  RangeQuery given{deletes};
  replication::ScanRequest& scan = given.request.scan;
  scan.rows_most = 0;
  scan.after.emplace();
  const Status read = read_parameters(query, known, std::bind_front(&RangeQuery::read, &given));
  if (!read) return read.error();
  if (!scan.after || (!scan.after->empty() && !scan.after->starts_with(scan.filter.prefix))) {
    return invalid(
        "after must be the cursor of the page before; to begin at a key, use from or to");
  }
  scan.wants = given.counts       ? ScanWants::Count
               : given.has_values ? ScanWants::Values
                                  : ScanWants::Keys;
  scan.rows_most = kv::range_rows_wanted(scan.wants, scan.rows_most);
  scan.range = std::move(given.range);
  given.request.keyspace = std::move(keyspace);
  return std::move(given.request);
}

}  // namespace parley::api
