#include "tools/cli/tuning/dc_forecast.h"

#include <fmt/format.h>

#include <algorithm>

#include "replication/dc_levels.h"

namespace parley::cli {
namespace {

using replication::Level;

// Centres are numbered as the keyspace lists them. One without replicas comes after these.
class DcForecaster {
 public:
  DcForecaster(const std::vector<ReplicaNow>& replicas, const client::KeyspaceInfo& keyspace,
               const std::string& dc)
      : replicas_(replicas), keyspace_(keyspace), dc_(dc), own_(id_of(dc)) {
    for (const std::string& home : keyspace.homes) copies_.homes.add(id_of(home));
    for (const ReplicaNow& replica : replicas) {
      if (client::factor_in(keyspace.factors, replica.dc) == 0) continue;
      const ring::DcId id = id_of(replica.dc);
      copies_.factors.set(id, copies_.factors.of(id) + 1);
      if (replica.up) up_.set(id, up_.of(id) + 1);
      if (replica.answers) answering_.set(id, answering_.of(id) + 1);
    }
  }

  std::vector<Forecast> all_levels() const {
    std::vector<Forecast> out;
    for (const Level::Kind kind : {Level::Kind::All, Level::Kind::EachQuorum, Level::Kind::Quorum,
                                   Level::Kind::LocalQuorum, Level::Kind::One, Level::Kind::Any})
      out.push_back(of({kind}));
    for (std::uint32_t n = 1; n <= copies_.factors.of(own_); ++n)
      out.push_back(of({Level::Kind::Number, n}));
    out.push_back(of({Level::Kind::Serial}));
    return out;
  }

 private:
  ring::DcId id_of(const std::string& dc) const {
    const auto& factors = keyspace_.factors;
    return static_cast<ring::DcId>(std::ranges::find(factors, dc, &client::DcFactor::dc) -
                                   factors.begin());
  }

  ring::DcSet counted_dcs(const Level& level) const {
    const ring::DcSet dcs = replication::majorities_of(level, copies_, own_).dcs;
    if (!dcs.empty()) return dcs;
    const bool stays_here =
        replication::is_local_level(level) || (level.kind != Level::Kind::All && up_.of(own_) > 0);
    return stays_here ? ring::DcSet::only(own_) : copies_.factors.dcs();
  }

  // "3 of 3 in east, 0 of 3 in west".
  std::string counts_text(ring::Factors counts, ring::DcSet dcs) const {
    std::string text;
    for (const ring::DcId id : dcs) {
      text += fmt::format("{}{} of {} in {}", text.empty() ? "" : ", ", counts.of(id),
                          copies_.factors.of(id), keyspace_.factors[id].dc);
    }
    return text;
  }

  std::string freshness_in(ring::DcSet dcs, bool merges) const {
    std::vector<ReplicaNow> counted = replicas_;
    std::erase_if(counted, [&](const ReplicaNow& one) { return !dcs.contains(id_of(one.dc)); });
    const auto is_counted = [&](const ReplicaNow& other) {
      return !other.answers || std::ranges::count(counted, other.digest, &ReplicaNow::digest) > 0;
    };
    if (!std::ranges::all_of(replicas_, is_counted)) return "another centre differs: it may be old";
    for (const ring::DcId id : copies_.factors.dcs()) {
      if (answering_.of(id) == 0) return "it may lack writes made in " + keyspace_.factors[id].dc;
    }
    return freshness_of(replicas_, merges);
  }

  Forecast of_plain_key(const Level& level) const {
    Forecast out{replication::to_text(level),
                 replication::required_replicas(level, copies_, own_),
                 "unavailable",
                 {},
                 {},
                 {}};
    const ring::DcSet dcs = counted_dcs(level);
    if (replication::is_local_level(level) && copies_.factors.of(own_) == 0) {
      const bool fills = client::factor_in(keyspace_.later_factors, dc_) > 0;
      out.get_why = dc_ + (fills ? " is still being filled" : " has no replicas");
    } else if (!replication::is_level_met(level, copies_, own_, up_)) {
      out.get_why = counts_text(up_, dcs) + " are up";
    } else if (!replication::is_level_met(level, copies_, own_, answering_)) {
      out.get = "doubtful";
      out.get_why = counts_text(answering_, dcs) + " answer, though more are up";
    } else {
      out.get = "ok";
      out.get_why = freshness_in(dcs, out.required > 1);
    }
    out.put = out.get;
    out.put_why = out.get == "ok" ? counts_text(answering_, dcs) + " take it" : out.get_why;
    return level.kind == Level::Kind::Any ? with_hints(std::move(out), replicas_) : out;
  }

  Forecast of(const Level& level) const {
    Forecast out = of_plain_key(level);
    const bool is_serial = std::ranges::any_of(replicas_, &ReplicaNow::is_serial);
    if (level.kind == Level::Kind::Serial) return as_serial_level(std::move(out), is_serial);
    const bool is_local = replication::is_local_level(level) || level.kind == Level::Kind::One ||
                          level.kind == Level::Kind::Any;
    if (!is_serial || !is_local || out.put == "unavailable") return out;
    if (copies_.is_sole_home(own_) || copies_.factors.of(own_) == 0)
      return raised_to(std::move(out), of_plain_key({}));
    out.put = "refused";
    out.put_why = "a serial key needs quorum, in " + client::dcs_text(keyspace_.homes);
    return out;
  }

  const std::vector<ReplicaNow>& replicas_;
  const client::KeyspaceInfo& keyspace_;
  const std::string& dc_;
  const ring::DcId own_;
  membership::Distribution copies_;
  ring::Factors up_, answering_;
};

}  // namespace

std::vector<Forecast> forecast_in_dc(const std::vector<ReplicaNow>& replicas,
                                     const client::KeyspaceInfo& keyspace, const std::string& dc) {
  return DcForecaster(replicas, keyspace, dc).all_levels();
}

}  // namespace parley::cli
