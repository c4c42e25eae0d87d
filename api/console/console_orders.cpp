#include "api/console/console_orders.h"

#include <algorithm>
#include <memory>
#include <set>

#include "api/console/console_machines.h"

namespace parley::api {
namespace {

client::FaultSpec cut_of(const std::string& peer) {
  client::FaultSpec fault;
  fault.peer = peer;
  fault.cut = true;
  fault.note = "console";
  return fault;
}

bool has_cut(const NodeWord& word, const std::string& peer) {
  return word.faults &&
         std::any_of(word.faults->begin(), word.faults->end(),
                     [&peer](const client::FaultRow& row) { return row.spec == cut_of(peer); });
}

std::string cut_text(const std::string& machine, const std::string& peer) {
  return machine + " passes nothing to and from " + peer;
}

// Refused: it allows no faults. Unreachable: it was not told.
bool is_untouched(const Error& error) {
  return error.code == ErrorCode::Refused || error.code == ErrorCode::Unreachable ||
         error.code == ErrorCode::Unauthenticated;
}

}  // namespace

void ConsoleOrders::learn(const ConsoleFacts& facts) {
  self_ = own_node_address(facts);
  machines_.clear();
  for (const client::StatusRow& row : facts.status.nodes)
    machines_[row.address][node_address(row)] = {row.address, row.client_port};
}

NodeWord ConsoleOrders::own_word() const {
  NodeWord word;
  word.info = admin_.info();
  if (auto faults = admin_.faults()) word.faults = std::move(*faults);
  return word;
}

Status ConsoleOrders::check(const ConsoleOrder& order) const {
  if (const auto allowed = admin_.faults(); !allowed) return allowed.error();
  for (const std::string& address : {order.a, order.b}) {
    if (address.empty() || machines_.contains(address)) continue;
    return Error{ErrorCode::NotFound, "no node has the address \"" + address.substr(0, 64) + "\""};
  }
  return parley::Done{};
}

void ConsoleOrders::carry_out(const ConsoleOrder& order, const Done<std::string>& done) {
  if (order.what == ConsoleOrder::What::Heal) return heal(ends_of(order.a, order.b), done);
  // One end is enough for both directions; this node's own can be healed whatever else is cut.
  if (order.b == admin_.info().address) return cut_unless_cut(order.b, order.a, done);
  cut_unless_cut(order.a, order.b, done);
}

ConsoleOrders::Targets ConsoleOrders::ends_of(const std::string& a, const std::string& b) const {
  Targets out;
  for (const auto& [machine, nodes] : machines_) {
    if (!b.empty() && machine != a && machine != b) continue;
    for (const auto& [address, port] : nodes) out.push_back({address, port, machine == a ? b : a});
  }
  return out;
}

template <typename T>
void ConsoleOrders::ask_all(const Targets& nodes,
                            const std::function<Result<T>(const Target&)>& here,
                            const std::function<void(const Target&, Done<T>)>& there,
                            const std::function<void(const Answers<T>&)>& done) {
  const auto answers = std::make_shared<Answers<T>>();
  for (const Target& node : nodes) {
    const Done<T> note =
        lifetime_.guard([answers, node, all = nodes.size(), done](Result<T> answer) {
          answers->emplace_back(node, std::move(answer));
          if (answers->size() == all) done(*answers);
        });
    if (node.address == self_)
      loop_.post([note, answer = here(node)] { note(answer); });
    else
      there(node, note);
  }
}

// A second fault of the same kind would have to be healed a second time.
void ConsoleOrders::cut_unless_cut(const std::string& first, const std::string& second,
                                   const Done<std::string>& done) {
  const auto then = [this, first, second, done](const Answers<NodeWord>& answers) {
    std::map<std::string, Targets> uncut;  // by machine, with the nodes that did not answer
    std::set<std::string> cutting, passing;
    for (const auto& [node, word] : answers) {
      const bool is_cut = word && has_cut(*word, node.peer);
      if (word) (is_cut ? cutting : passing).insert(node.port.address);
      if (!is_cut) uncut[node.port.address].push_back(node);
    }
    for (const std::string& machine : cutting) {
      if (!passing.contains(machine))
        return done("cut already: " + cut_text(machine, machine == first ? second : first));
    }
    cut(uncut[first], uncut[second], done);
  };
  ask_all<NodeWord>(
      ends_of(first, second), [this](const Target&) { return own_word(); },
      [this](const Target& node, Done<NodeWord> note) { lines_.word(node.port, std::move(note)); },
      then);
}

void ConsoleOrders::cut(const Targets& nodes, const Targets& fallback,
                        const Done<std::string>& done) {
  const auto then = [this, fallback, done](const Answers<std::uint64_t>& answers) {
    bool any_cut = false;
    std::string missed;
    std::optional<Error> worst;
    for (const auto& [node, id] : answers) {
      any_cut = any_cut || id.ok();
      if (id) continue;
      missed += (missed.empty() ? "; not confirmed by " : ", ") + node.address;
      if (!worst || is_untouched(*worst)) worst = id.error();
    }
    const Target& one = answers.front().first;
    if (any_cut) return done("cut: " + cut_text(one.port.address, one.peer) + missed);
    if (is_untouched(*worst) && !fallback.empty()) return cut(fallback, {}, done);
    const char* doubt = worst->code == ErrorCode::NoAnswer ? "the cut may be in force on " : "";
    done(Error{worst->code, doubt + one.port.address + ": " + worst->message});
  };
  ask_all<std::uint64_t>(
      nodes, [this](const Target& node) { return admin_.inject_fault(cut_of(node.peer)); },
      [this](const Target& node, Done<std::uint64_t> note) {
        lines_.inject(node.port, cut_of(node.peer), std::move(note));
      },
      then);
}

void ConsoleOrders::heal(const Targets& nodes, const Done<std::string>& done) {
  const auto then = [done](const Answers<std::uint64_t>& answers) {
    std::uint64_t sum = 0;
    bool any_answered = false;
    std::string silent;
    for (const auto& [node, healed] : answers) {
      if (healed) sum += *healed;
      // A node that allows no faults has none.
      if (healed || healed.error().code == ErrorCode::Refused)
        any_answered = true;
      else
        silent += (silent.empty() ? "" : ", ") + node.address;
    }
    std::string text = sum == 1 ? "1 fault healed" : std::to_string(sum) + " faults healed";
    if (!silent.empty()) text += "; no answer from " + silent + ": what is broken there stays";
    if (!any_answered) return done(Error{ErrorCode::NoAnswer, text});
    done(text);
  };
  ask_all<std::uint64_t>(
      nodes, [this](const Target& node) { return admin_.heal_faults(0, node.peer, ""); },
      [this](const Target& node, Done<std::uint64_t> note) {
        lines_.heal(node.port, node.peer, std::move(note));
      },
      then);
}

}  // namespace parley::api
