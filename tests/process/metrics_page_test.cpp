// docs/monitoring/metrics.md lists what nodes serve, no more and no less: names, types and labels.
#include <fstream>
#include <map>
#include <regex>
#include <set>
#include <sstream>

#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/process/sockets.h"

using namespace parley;
using namespace parley::process_test;

namespace {

struct MetricShape {
  std::string type;
  std::set<std::string> labels;
};
using MetricShapes = std::map<std::string, MetricShape>;  // by name

std::set<std::string> label_names_in(const std::string& text, const std::regex& label) {
  std::set<std::string> out;
  for (std::sregex_iterator at(text.begin(), text.end(), label), end; at != end; ++at) {
    out.insert(at->str(1));
  }
  return out;
}

MetricShapes documented_metrics() {
  const std::regex row(R"(\| `(\w+)` \| (\w+) \|([^|]*)\| .+ \|)"), label(R"(`(\w+)`)");
  std::istringstream page(local::read_file(source_dir() + "/docs/monitoring/metrics.md"));
  MetricShapes out;
  for (std::string line; std::getline(page, line);) {
    if (!line.starts_with("| `")) continue;
    INFO(line);
    std::smatch cells;
    REQUIRE(std::regex_match(line, cells, row));
    CHECK_FALSE(out.contains(cells.str(1)));
    out[cells.str(1)] = {cells.str(2), label_names_in(cells.str(3), label)};
  }
  return out;
}

// The samples of a metric follow its TYPE line.
void add_served_metrics(const std::string& scraped, MetricShapes& shapes) {
  const std::regex type(R"(# TYPE (\w+) (\w+))"), label(R"([{,](\w+)=)");
  std::istringstream lines(scraped);
  std::string name;
  for (std::string line; std::getline(lines, line);) {
    if (std::smatch words; std::regex_match(line, words, type)) {
      name = words.str(1);
      shapes[name].type = words.str(2);
    } else if (!line.starts_with("#")) {
      shapes[name].labels.merge(label_names_in(line, label));
      shapes[name].labels.erase("le");  // the bound of a histogram's bucket
    }
  }
}

// A metric with labels may appear only with its first event, so each such event happens here.
MetricShapes served_metrics() {
  const local::ScratchDirectory scratch;
  const std::string secret = scratch.path() + "/secret";
  std::ofstream(secret) << "pls_" << std::string(64, '7') << "\n";
  LocalClusterOptions options;
  options.nodes = 2;  // for calls between nodes
  options.flags = {"--allow-faults", "--redis-port", "7403", "--api-port", "7404"};
  // Some metrics exist only with a secret.
  options.flags.insert(options.flags.end(), {"--secret-file", secret, "--insecure"});
  LocalCluster cluster(options);
  REQUIRE(cluster.start());
  send_udp(cluster.address(0), 7401, "PLYS, but not sealed");
  REQUIRE(cluster.cli(0, {"put", "k", "v"}).exit_code == 0);
  REQUIRE(http_get(cluster.address(0), 7404, "/v1/status").status == 200);
  REQUIRE(http_get(cluster.address(0), 7402, "/healthz").status == 200);
  REQUIRE(send_tcp(cluster.address(0), 7403, "LPOP k\r\nQUIT\r\n", 20s).closed_by_peer);
  MetricShapes out;
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    add_served_metrics(http_get(cluster.address(i), 7402, "/metrics").body, out);
  }
  return out;
}

TEST_CASE("metrics page: it lists exactly what nodes serve", "[metrics_page]") {
  const MetricShapes documented = documented_metrics(), served = served_metrics();
  REQUIRE_FALSE(served.empty());
  for (const auto& name_and_shape : served) {
    INFO(name_and_shape.first);
    CHECK(documented.contains(name_and_shape.first));
  }
  for (const auto& [name, shape] : documented) {
    INFO(name);
    CHECK(served.contains(name));
    if (!served.contains(name)) continue;
    CHECK(shape.type == served.at(name).type);
    CHECK(shape.labels == served.at(name).labels);
  }
}

}  // namespace
