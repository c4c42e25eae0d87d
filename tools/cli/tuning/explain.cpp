// `parley consistency explain`.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "base/print_stderr.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/tuning/dc_forecast.h"
#include "tools/cli/verbs/key_output.h"
#include "tools/cli/verbs/machine_counts.h"
#include "tools/cli/verbs/one_node.h"
#include "tools/cli/verbs/own_dc.h"

namespace parley::cli {
namespace {

// Returns nullptr without tokens.
const client::SessionRead* session_read_of(const client::InspectResult& inspected,
                                           const Forecast& one) {
  const auto& reads = inspected.session_reads;
  const auto found = std::ranges::find(reads, one.level, &client::SessionRead::level);
  return found == reads.end() ? nullptr : &*found;
}

// A number does what the name does that needs as many of the same replicas.
bool is_named_above(const Forecast& one, const std::vector<Forecast>& levels, bool has_dcs) {
  return std::ranges::any_of(levels, [&](const Forecast& named) {
    return one.level == std::to_string(named.required) &&
           (named.level == "one" || named.level == "local_quorum" ||
            (!has_dcs && (named.level == "quorum" || named.level == "all")));
  });
}

// The addresses of those that join, leave or shift.
std::vector<std::string> changing_nodes(const client::ClusterStatus& status) {
  return addresses_where(status, [](const auto& node) { return !node.status.ends_with('N'); });
}

Json json_of(const client::InspectResult& inspected, const std::vector<ReplicaNow>& replicas,
             const std::vector<Forecast>& levels, const client::KeyspaceInfo& keyspace) {
  Json rows = Json::array();
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    const auto& row = inspected.replicas[i];
    rows.push_back({{"address", row.address},
                    {"up", replicas[i].up},
                    {"state", state_of(row)},
                    {"version", row.version},
                    {"digest", row.digest},
                    {"hints_pending", row.hints_pending}});
    if (!row.dc.empty()) rows.back()["dc"] = row.dc;
    if (!inspected.session_reads.empty())
      rows.back()["satisfies"] = replicas[i].answers ? Json(row.satisfies) : Json();
  }
  Json verdicts = Json::array();
  for (const Forecast& one : levels) {
    Json entry = {{"level", level_json(one.level)}, {"required", one.required}};
    entry["get"] = {{"outcome", one.get}, {"why", one.get_why}};
    if (const auto* read = session_read_of(inspected, one))
      entry["get"]["replicas"] = read->replicas;
    entry["put"] = {{"outcome", one.put}, {"why", one.put_why}};
    verdicts.push_back(std::move(entry));
  }
  return {{"replicas", std::move(rows)},
          {"levels", std::move(verdicts)},
          {"default_read", level_json(keyspace.read_level)},
          {"default_write", level_json(keyspace.write_level)}};
}

// What one node says of a key and of the others: views of two nodes must not mix.
struct OneView {
  client::KeyspaceInfo keyspace;
  client::ClusterStatus status;
  client::InspectResult inspected;
  std::string dc;  // of that node; empty without centres
};

Result<OneView> ask_one(const CommandLine& line, client::ClientOptions options, const Bytes& key,
                        const std::string& endpoint) {
  options.dc.clear();
  options.endpoints = {endpoint};
  const auto client = client::Client::make(std::move(options));
  if (!client) return client.error();
  auto keyspace = (*client)->keyspace(line.keyspace);
  if (!keyspace) return keyspace.error();
  auto status = (*client)->status();
  if (!status) return status.error();
  auto inspected = (*client)->inspect(key, line.keyspace, line.at_least);
  if (!inspected) return inspected.error();
  auto dc = own_dc(**client, line, *status);
  if (!dc) return dc.error();
  return OneView{std::move(*keyspace), std::move(*status), std::move(*inspected), std::move(*dc)};
}

void warn_of_changes(const OneView& view, const std::vector<std::string>& changing) {
  const std::string effect =
      ": if the replicas of this key change, near the end a level has to be met among both the "
      "earlier and the later ones, whatever this table says";
  if (!changing.empty()) print_note(changing.front() + " joins, leaves or moves" + effect);
  if (view.keyspace.later_factor != 0) print_note("the factor is changing" + effect);
  for (const std::string& address : view.status.missed_change) {
    print_note(address +
               " has missed a change: until it has caught up, level all may be refused for the "
               "keys that it has gained or lost");
  }
}

// The first endpoint that answers.
Result<OneView> ask_first(const CommandLine& line, const client::ClientOptions& options,
                          const Bytes& key, std::string& asked) {
  Result<OneView> view = Error{ErrorCode::Unreachable, "no endpoint"};
  for (const std::string& endpoint : options.endpoints) {
    asked = endpoint;
    view = ask_one(line, options, key, endpoint);
    if (view || view.error().code != ErrorCode::Unreachable) break;
  }
  return view;
}

// With --dc, a node of that centre.
Result<OneView> ask_in_dc(const CommandLine& line, const Bytes& key, std::string& asked) {
  Result<OneView> view = ask_first(line, client_options(line), key, asked);
  if (!view || view->dc.empty() || line.dc.empty() || line.dc == view->dc) return view;
  if (const Status exists = check_dc_exists(view->status, line.dc); !exists) return exists.error();
  client::ClientOptions options = client_options(line, view->status);
  options.endpoints = endpoints_in_dc(view->status, line.dc);
  return ask_first(line, options, key, asked);
}

void print_replicas(const OneView& view, const std::vector<ReplicaNow>& replicas) {
  const bool has_dcs = !view.dc.empty(), has_tokens = !view.inspected.session_reads.empty();
  Rows rows = {{"REPLICA", "HERE", "STATE", "DIGEST", "HINTS"}};
  if (has_dcs) rows.back().emplace_back("DC");
  if (has_tokens) rows.back().emplace_back("SATISFIES");
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    const auto& row = view.inspected.replicas[i];
    rows.push_back({row.address, replicas[i].up ? "up" : "down", state_of(row), row.digest,
                    std::to_string(row.hints_pending)});
    if (has_dcs) rows.back().push_back(row.dc);
    if (has_tokens)
      rows.back().emplace_back(!replicas[i].answers ? "unknown" : row.satisfies ? "yes" : "no");
  }
  print_table(rows);
}

ExitCode consistency_explain(const CommandLine& line, const KeyArgs& args) {
  std::string asked;
  const auto view = ask_in_dc(line, args.key, asked);
  if (!view) return failed(line, view.error());
  const auto replicas = replicas_now(view->inspected, view->status);
  const bool has_dcs = !view->dc.empty();
  auto levels = has_dcs ? forecast_in_dc(replicas, view->keyspace, view->dc) : forecast(replicas);
  for (Forecast& one : levels) {
    if (const auto* read = session_read_of(view->inspected, one))
      one = in_session(one, *read, replicas.size());
  }
  const auto changing = changing_nodes(view->status);
  if (line.output == OutputForm::Json) {
    Json out = json_of(view->inspected, replicas, levels, view->keyspace);
    out["changing"] = changing;
    out["serial"] = std::ranges::any_of(replicas, &ReplicaNow::is_serial);
    if (has_dcs) out.update({{"dc", view->dc}, {"homes", view->keyspace.homes}});
    print_json(out);
    return kOk;
  }
  std::vector<std::vector<std::string>> table = {{"LEVEL", "NEEDS", "", "NOW", "WHY"}};
  for (const Forecast& one : levels) {
    if (is_named_above(one, levels, has_dcs)) continue;
    const std::string needs = one.level == "any" ? "1 or a hint" : std::to_string(one.required);
    table.push_back({one.level, needs, "get", one.get, one.get_why});
    table.push_back({"", "", "put", one.put, one.put_why});
  }
  print_replicas(*view, replicas);
  print_line("");
  print_table(table);
  print_stderr("as %s sees it now; the default levels are get %s, put %s\n", asked.c_str(),
               view->keyspace.read_level.c_str(), view->keyspace.write_level.c_str());
  if (has_dcs) {
    print_note("local levels count in " + view->dc + ", and quorum in " +
               comma_list(view->keyspace.homes));
  }
  note_serial_key(view->inspected);
  if (line.at_least.empty() && !line.at_least_texts.empty())
    print_note("--at-least is empty, so it demands nothing");
  if (!line.at_least.empty() && std::ranges::any_of(replicas, &ReplicaNow::is_serial))
    print_note("--at-least promises nothing for a serial key: read it at quorum or serial");
  warn_of_changes(*view, changing);
  return kOk;
}

}  // namespace

void declare_consistency_explain(Verb& verb) {
  auto& args =
      verb.define("Explain what each level would answer for a key now", consistency_explain);
  verb.argument("KEY", args.key, "The key");
  verb.flag("--hex", args.hex, "Read KEY as hexadecimal");
  add_at_least(verb, nullptr);
}

}  // namespace parley::cli
