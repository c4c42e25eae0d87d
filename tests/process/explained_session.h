// Compares `parley consistency explain --at-least` with what gets then do.
#pragma once

#include "base/text.h"
#include "tests/process/harness.h"

namespace parley::process_test {

struct ExplainedSession {
  // Writes through a node, and keeps the context.
  void put(std::size_t node, const std::string& value, const std::string& level = "one") {
    const auto written =
        cluster.client({node}, 20s, false)->put(key, value, {.level = level, .keyspace = keyspace});
    REQUIRE_FALSE(written.error);
    tokens.push_back(written.context);
  }

  Json explain(std::size_t node) const {
    std::vector<std::string> words = {"consistency", "explain",   key, "-k",
                                      keyspace,      "--timeout", "3s"};
    for (const Bytes& token : tokens)
      words.insert(words.end(), {"--at-least", to_base64url(token)});
    const auto said = cli_json(cluster, node, words);
    INFO(said.err);
    REQUIRE(said.exit_code == 0);
    return said.json;
  }

  // Returns true, false or null for each node, in the order of the nodes.
  Json satisfying(const Json& said) const {
    Json out;
    for (std::size_t i = 0; i < cluster.size(); ++i) {
      for (const Json& row : said.at("replicas")) {
        if (row.at("address") == cluster.address(i)) out.push_back(row.at("satisfies"));
      }
    }
    return out;
  }

  static Json get_at(const Json& said, const std::string& level) {
    for (const Json& row : said.at("levels")) {
      if (row.at("level") == level) return row.at("get");
    }
    return nullptr;
  }

  // The gets repair what they meet.
  void check_gets(std::size_t node, const Json& said) const {
    const auto client = cluster.client({node}, 20s, false);
    for (const Json& row : said.at("levels")) {
      const Json& level = row.at("level");
      const auto read =
          client->get(key, {.level = level.is_number() ? level.dump() : level.get<std::string>(),
                            .keyspace = keyspace,
                            .at_least = tokens});
      CAPTURE(node, row.dump());
      CHECK(row.at("get").at("outcome") == (read.error         ? to_text(read.error->code)
                                            : read.is_degraded ? "degraded"
                                                               : "ok"));
    }
  }

  LocalCluster& cluster;
  std::string keyspace = "default", key = "city";
  std::vector<Bytes> tokens = {};
};

}  // namespace parley::process_test
