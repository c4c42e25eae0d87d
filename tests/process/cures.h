// Cure: one finding of `parley doctor`, whose commands a test runs as they are printed.
//
//   Cure cure(cluster, 0, "node_loss");
//   cure.run("keyspace alter");
//   cure.await_gone();
//
// tests/tidy demands such lines, with the id and the verb as literals, for each command that a rule
// can print.
#pragma once

#include <map>
#include <string>

#include "tests/process/harness.h"

namespace parley::process_test {

struct CureTyping {
  std::map<std::string, std::string> fill = {};  // what stands for a placeholder such as DIR
  std::string options = {};                      // such as "--yes", after a plan has asked for it
  int exit_code = 0;
};

class Cure {
 public:
  // Waits until the doctor of node `ask` has the finding, with `text` in its summary or cure.
  Cure(LocalCluster& cluster, std::size_t ask, std::string id, const std::string& text = "");
  // Fails the test unless await_gone() was called.
  ~Cure();
  Cure(const Cure&) = delete;
  Cure& operator=(const Cure&) = delete;

  const Json& finding() const { return finding_; }
  std::string text() const { return finding_.at("cure"); }

  // Runs the first command of the cure that begins with `parley VERB`, or with VERB itself, in a
  // shell whose environment names the node and the secret. Returns all that it printed.
  std::string run(const std::string& verb, const CureTyping& typing = {}) const;
  // Waits until the doctor answers without the finding.
  void await_gone();

 private:
  LocalCluster& cluster_;
  const std::size_t ask_;
  const std::string id_;
  Json finding_;
  bool is_gone_ = false;
};

// Runs a line in the same shell, and returns all that it printed.
std::string run_line(LocalCluster& cluster, std::size_t ask, std::string line,
                     const CureTyping& typing = {});

}  // namespace parley::process_test
