#include "tools/bench/load/summary.h"

#include <cmath>

#include "tests/catch.h"
#include "tools/bench/load/report.h"

namespace parley::bench {
namespace {

Row measured(double per_second, double cpu, double disk) {
  Row row;
  row.values[Row::PerSecond] = 2 * per_second;  // before the flush, which the summary counts
  row.values[Row::Sustained] = per_second;
  row.values[Row::P99] = 7.126;
  row.values[Row::ServerCpu] = cpu;
  row.values[Row::DiskPerPut] = disk;
  row.values[Row::Peak] = 99.96;
  return row;
}

TEST_CASE("summary: a load is one row of rounded figures (no peer)") {
  Population population;
  population.sizes.value = 1_MiB;
  population.one_down = true;
  Report report(false, population);
  CHECK(markdown_summary(report.summary(), "").empty());
  report.add({0, "put quorum", "8x1"}, measured(123.4, 15'678, 6'291'456), {});
  report.add({0, "get one", "8x1"}, measured(1'234'567, 3, std::nan("")), {});
  CHECK(markdown_summary(report.summary(), "") ==
        "| values | request | shape | requests a second | p99 | CPU a request "
        "| disk writes a put | peak memory of a node |\n"
        "|---|---|---|--:|--:|--:|--:|--:|\n"
        "| 1 MiB, one replica down | put quorum | 8x1 | 123 | 7.13 ms | 15,700 µs "
        "| 6.29 MB | 100 MB |\n"
        "| 1 MiB, one replica down | get one | 8x1 | 1,230,000 | 7.13 ms | 3 µs | | 100 MB |\n");
}

TEST_CASE("summary: ratios are medians of the rounds' ratios, and failures are listed") {
  Report report(false, {});
  const Cell ours{0, "put quorum", "64x1"}, theirs{1, "SET", "64x1"};
  report.pair(ours.work, theirs);
  Trouble late;
  late.not_ok["timeout"] = 1;
  for (const double cpu : {40.0, 60.0, 90.0}) report.add(ours, measured(1000, cpu, 2650), {});
  for (const double cpu : {20.0, 60.0, 60.0}) report.add(theirs, measured(4000, cpu, 530), late);
  // The run ended before the peer's turn.
  report.pair("get one", {1, "GET", "64x1"});
  report.add({0, "get one", "64x1"}, measured(0, HUGE_VAL, std::nan("")), late);
  CHECK(markdown_summary(report.summary(), "Redis") ==
        "| values | request | shape | requests a second | × Redis | p99 | CPU a request "
        "| × Redis | disk writes a put | × Redis | peak memory of a node |\n"
        "|---|---|---|--:|--:|--:|--:|--:|--:|--:|--:|\n"
        "| 100 B | put quorum | 64x1 | 1,000 | 0.25 | 7.13 ms | 60 µs | 1.50 "
        "| 2.65 kB | 5.00 | 100 MB |\n"
        "| 100 B | get one | 64x1 | 0 | | 7.13 ms | | | | | 100 MB |\n\n"
        "- 100 B, put quorum, 64x1, on Redis: 3 timeout\n"
        "- 100 B, get one, 64x1: 1 timeout\n");
}

}  // namespace
}  // namespace parley::bench
