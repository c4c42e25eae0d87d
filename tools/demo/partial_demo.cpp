// A partial partition: two nodes cannot reach each other, and both reach the third.
#include <fmt/format.h>

#include <algorithm>

#include "tools/demo/demos.h"
#include "tools/demo/scene.h"

namespace parley::demo {
namespace {

constexpr std::size_t kBridge = 0, kLeftEnd = 1, kRightEnd = 2;

bool serves_quorum(Scene& scene, const Side& nodes, const std::string& prefix) {
  return std::ranges::all_of(nodes, [&](std::size_t node) {
    const auto client = scene.client({node});
    const std::string key = prefix + Scene::name(node);
    return scene.traffic.put(*client, key, "paid", write_at("quorum")).outcome == Outcome::Ok &&
           reads(scene.traffic.get(*client, key, read_at("quorum")), "paid");
  });
}

// Whether all nodes are up, and exactly these links are broken, each in this direction.
bool shows_broken(Scene& scene, const std::vector<Side>& links) {
  const auto status = scene.client({kBridge})->status();
  if (!status || !status->no_answer.empty()) return false;
  std::vector<Side> shown;
  for (const client::StatusRow& row : status->nodes) {
    if (row.status != "UN") return false;
    for (const client::StatusRow& to : status->nodes) {
      if (std::ranges::count(row.broken_links, to.node, &client::BrokenLink::node) > 0)
        shown.push_back({scene.cluster.index_of(row.address), scene.cluster.index_of(to.address)});
    }
  }
  return std::ranges::is_permutation(shown, links);
}

void show_named_link(Scene& scene) {
  scene.stage.title("Up and reachable are two things");
  const bool is_shown = eventually(seconds(30), [&] {
    return shows_broken(scene, {{kLeftEnd, kRightEnd}, {kRightEnd, kLeftEnd}});
  });
  scene.stage.claim(is_shown, "status: all three are up, and n2 and n3 cannot reach each other");
  std::string summary;
  const bool is_found = eventually(seconds(10), [&] {
    const auto diagnosis = scene.client({kBridge})->doctor();
    if (!diagnosis) return false;
    const auto found = std::ranges::find(diagnosis->findings, "link_broken", &client::Finding::id);
    if (found != diagnosis->findings.end()) summary = found->summary;
    return !summary.empty();
  });
  scene.stage.claim(is_found, "the doctor of n1, whose own links work, says: " + summary);
}

void show_who_can_stop(Scene& scene) {
  scene.stage.title("Which node can stop for maintenance?");
  for (const std::size_t end : {kLeftEnd, kRightEnd}) scene.claim_can_stop(end, kBridge);
  std::string reason;
  eventually(seconds(10), [&] {
    const auto verdict = scene.can_stop(kBridge, kBridge);
    if (!verdict || verdict->reports.size() < scene.cluster.size()) return false;
    if (!verdict->can_stop) reason = verdict->reasons.front();
    return true;
  });
  scene.stage.claim(reason.find("not reachable") != std::string::npos,
                    "can-stop n1: no, " + reason);
}

}  // namespace

void play_partial(Stage& stage) {
  Scene scene(stage, 3);
  if (!scene.start()) return;
  scene.watch({"order:n2", "order:n3"});
  stage.title("The link between n2 and n3 is cut; both still reach n1");
  stage.claim(scene.cut_apart({kLeftEnd}, {kRightEnd}), "the cut is there");
  stage.claim(serves_quorum(scene, scene.everybody(), "order:"),
              "put and get at quorum: ok through each of the three");
  show_named_link(scene);
  show_who_can_stop(scene);

  stage.title("n1 is stopped all the same");
  stage.claim(scene.cluster.terminate(kBridge) == 0, "it stopped cleanly");
  auto brief = read_at("quorum");
  brief.timeout = seconds(1);
  for (const std::size_t end : {kLeftEnd, kRightEnd}) {
    stage.claim(is_unavailable(scene.traffic.get(*scene.client({end}), "order:n1", brief)),
                fmt::format("get at quorum through {}: unavailable", Scene::name(end)));
  }

  stage.title("The link heals, and n1 returns");
  stage.claim(scene.client({kLeftEnd})->heal_faults(0, "").ok() &&
                  scene.client({kRightEnd})->heal_faults(0, "").ok(),
              "the cut is gone");
  scene.bring_back({kBridge});
  stage.claim(eventually(seconds(30), [&] { return shows_broken(scene, {}); }),
              "status: no link is broken");
  scene.claim_can_stop(kBridge, kBridge);
  stage.claim(scene.cluster.terminate(kBridge) == 0 &&
                  serves_quorum(scene, {kLeftEnd, kRightEnd}, "later:"),
              "n1 stops again, and this time quorum goes on through n2 and n3");
  stage.verdict(
      "One broken link costs no quorum, but it uses up the spare replica, although every node is "
      "up. So Parley names the link, and `parley can-stop` asks each node whom it reaches before "
      "you take one away.");
}

}  // namespace parley::demo
