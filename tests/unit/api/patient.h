// Facts of a healthy cluster, and tables of what the doctor finds once they are changed.
#pragma once

#include "api/doctor/diagnosis.h"
#include "tests/catch.h"

namespace parley::api::doctor {

using client::RingChangeKind;
inline constexpr std::int64_t kHourMs = 3'600'000, kDayMs = 24 * kHourMs,
                              kTodayMs = 20'000 * kDayMs;

// A healthy cluster with a member for each letter of `racks`. Member i is "pod-i" at 10.0.0.i, and
// the members have equal parts of the ring, in their order.
struct Patient : Facts {
  explicit Patient(const std::string& racks, bool spreads = true) {
    now = {kTodayMs};
    std::vector<ring::RingRecord> records;
    for (std::size_t i = 0; i < racks.size(); ++i) {
      NodeId id;
      id.octets[15] = static_cast<std::uint8_t>(i + 1);
      client::StatusRow& row = status.nodes.emplace_back();
      row.address = "10.0.0." + std::to_string(i);
      row.name = row.asked_name = "pod-" + std::to_string(i);
      row.node = to_text(id);
      row.status = "UN";
      row.rack = racks.substr(i, 1);
      row.tokens = 1;
      row.version = "0.7.0";
      row.has_clock = true;
      row.load_bytes = row.free_bytes = 500_MiB;
      row.capacity_bytes = 1000_MiB;
      const auto slot = static_cast<Slot>(i * kSlotCount / racks.size());
      records.push_back({id, 1, ring::RingStatus::Normal, row.rack, {slot}, spreads});
    }
    ring = ring::Ring::build(records);
    status.spreads_over_racks = spreads;
    self.name = "pod-0";
    keyspace(3, "quorum", "quorum");
  }

  client::StatusRow& at(std::size_t i) { return status.nodes.at(i); }
  void keyspace(std::uint32_t factor, const char* read, const char* write) {
    live_keyspaces = {{"carts", "", "siblings", read, write, factor}};
  }
  client::KeyspaceInfo& carts() { return live_keyspaces.front(); }
  void levels(const char* both) { carts().read_level = carts().write_level = both; }
  void stop(std::initializer_list<std::size_t> members) {
    for (const std::size_t i : members) at(i).status = "DN";
  }
  void lag(std::size_t holder, std::size_t peer, std::int64_t ms) {
    repair.rows.push_back({at(holder).address, at(peer).address, ms, 0, 0, false, true, 0,
                           at(holder).dc, at(peer).dc, ms});
  }
  void hint(std::size_t i, std::uint64_t sole, std::int64_t age_ms) {
    hints.rows.push_back({"10.0.0.0", at(i).address, at(i).node, 5, sole, 100, age_ms});
  }
  void compared(std::int64_t last_ms, std::int64_t known_ms) {
    repair.rows.push_back({"10.0.0.0", "10.0.0.1", last_ms, 0, 0, false, true, known_ms});
  }
  void moves(std::size_t i, RingChangeKind kind, const char* letters) {
    at(i).status = letters;
    change.kind = kind;
    change.nodes = {{at(i).address, at(i).node}};
  }
};

// `verdict` is the severity and the ids. `words` stand in some summary or cure.
inline void check_diagnosis(const Facts& facts, const std::string& verdict,
                            const std::string& words) {
  const client::Diagnosis diagnosis = diagnose(facts);
  std::string got = diagnosis.severity, text;
  for (const client::Finding& finding : diagnosis.findings) {
    got += " " + finding.id;
    text += finding.summary + "\n" + finding.cure + "\n";
    CHECK_FALSE(finding.cure.empty());
  }
  CAPTURE(text, words);
  CHECK(got == verdict);
  CHECK(text.find(words) != std::string::npos);
}

struct Symptom {
  const char *verdict, *words;
  void (*apply)(Patient&);
};

inline void check_symptoms(std::initializer_list<Symptom> rows,
                           const Patient& healthy = Patient("abc")) {
  for (const Symptom& row : rows) {
    INFO("row " << &row - rows.begin());
    Patient patient = healthy;
    row.apply(patient);
    check_diagnosis(patient, row.verdict, row.words);
  }
}

}  // namespace parley::api::doctor
