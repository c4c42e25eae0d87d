#include "base/log.h"
#include "base/metric.h"
#include "base/option.h"
#include "tests/catch.h"

using namespace parley;

namespace {

struct SomeOptions : OptionGroup {
  SomeOptions() : OptionGroup("some") {}
  DurationOption pause{*this, "pause", 1s, {10ms, 1min}, "A pause."};
  CountOption count{*this, "count", 3, {1, 10}, "A count."};
  CountOption bytes_most{*this, "bytes_most", 1, {0, UINT64_MAX}, "Bytes."};
  Option<bool> flag{*this, "flag", false, {false, true}, "A flag."};
};

struct CollectingSink final : LogSink {
  bool wants(LogLevel level) const override { return level >= LogLevel::Info; }
  void write(LogLevel, std::string_view floor, std::string_view event,
             const std::vector<LogField>& fields) override {
    std::string line = std::string(floor) + " " + std::string(event);
    for (const auto& field : fields) line += " " + std::string(field.name) + "=" + field.value;
    lines.push_back(line);
  }
  std::vector<std::string> lines;
};

}  // namespace

TEST_CASE("option: durations are read and written with their unit") {
  CHECK(*parse_duration("250ms") == 250ms);
  CHECK(*parse_duration("2s") == 2s);
  CHECK(*parse_duration("1m") == 60s);
  CHECK(*parse_duration("3h") == std::chrono::hours(3));
  CHECK(duration_text(1500ms) == "1500ms");
  CHECK(duration_text(2s) == "2s");
  CHECK(duration_text(0s) == "0s");
  CHECK(duration_text(90min) == "90m");
  CHECK(duration_text(49h) == "49h");
  for (const auto* bad : {"", "s", "-1s", "1.s", ".5s", "1..5s", "1 fortnight", "1s 2", "1,5s",
                          "0.0000000001s", "99999999999999999999s", "9223372036854775807h",
                          "106751d 24h", "2s2s", "30m 1h", "1 min 1 m", "1 ms s", "5s us"}) {
    INFO(bad);
    CHECK_FALSE(parse_duration(bad).ok());
  }
  CHECK(parse_duration("10").error().message.find("10s or 10ms") != std::string::npos);
  CHECK(parse_duration("5M").error().message.find("a minute is m") != std::string::npos);
}

TEST_CASE("option: durations as people write them") {
  for (const auto& [typed, means] :
       std::vector<std::pair<const char*, Duration>>{{"10 s", 10s},
                                                     {" 10s\n", 10s},
                                                     {"1h30m", 90min},
                                                     {"1 h 30 min", 90min},
                                                     {"1d", 24h},
                                                     {"2 days", 48h},
                                                     {"1.5s", 1500ms},
                                                     {"0.25 ms", 250us},
                                                     {"250MS", 250ms},
                                                     {"10 Seconds", 10s},
                                                     {"500 milliseconds", 500ms},
                                                     {"500msec", 500ms},
                                                     {"500\u00b5s", 500us},
                                                     {"500\u03bcs", 500us},
                                                     {"5 mins", 5min},
                                                     {"2 hrs", 2h},
                                                     {"30secs", 30s},
                                                     {"1w 1d", 8 * 24h},
                                                     {"1m 90s", 150s},
                                                     {"0", 0s}}) {
    INFO(typed);
    REQUIRE(parse_duration(typed).ok());
    CHECK(*parse_duration(typed) == means);
  }
}

TEST_CASE("option: what counts bytes takes units, what counts else does not") {
  SomeOptions options;
  for (const auto& [typed, means] :
       std::vector<std::pair<const char*, std::uint64_t>>{{"65536", 65536},
                                                          {" 65536 ", 65536},
                                                          {"1MiB", 1048576},
                                                          {"1 MB", 1048576},
                                                          {"512KB", 524288},
                                                          {"1.5 gib", 1610612736},
                                                          {"65536 bytes", 65536},
                                                          {"64K", 65536},
                                                          {"64k", 65536},
                                                          {"1M", 1048576},
                                                          {"1Mi", 1048576},
                                                          {"7 B", 7}}) {
    INFO(typed);
    REQUIRE(options.bytes_most.set_text(typed).ok());
    CHECK(options.bytes_most() == means);
  }
  for (const auto* bad :
       {"", "1 kilo", "1MiB 2", "1MiB 2KiB", "0.3KiB", "-1KB", "MiB", "20000000TiB", "1,000"}) {
    INFO(bad);
    const auto refused = options.bytes_most.set_text(bad);
    REQUIRE_FALSE(refused.ok());
    CHECK(refused.error().message.find("bytes such as") != std::string::npos);
  }
  CHECK_FALSE(options.count.set_text("1KiB").ok());
}

TEST_CASE("option: a rate of bytes takes units (its name has no 'bytes')") {
  OptionGroup group("some");
  CountOption rate{group, "max_rate", 1, {0, UINT64_MAX}, "At most this many bytes a second."};
  REQUIRE(rate.set_text("32MiB").ok());
  CHECK(rate() == 33'554'432);
}

TEST_CASE("option: bounds hold, and a refused value changes nothing") {
  SomeOptions options;
  CHECK(options.options().size() == 4);
  CHECK(options.pause() == 1s);
  CHECK(options.pause.set_text("200ms").ok());
  CHECK(options.pause() == 200ms);
  const auto refused = options.pause.set_text("1ms");
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().message == "pause must be 10ms to 1m, not 1ms");
  CHECK(options.pause() == 200ms);
  CHECK_FALSE(options.count.set_text("eleven").ok());
  CHECK_FALSE(options.count.set_text("11").ok());
  CHECK(options.count.set_text("10").ok());
  CHECK(options.flag.set_text("true").ok());
  CHECK(options.flag.set_text("Off").ok());
  CHECK_FALSE(options.flag());
  CHECK(options.flag.set_text("yes").ok());
  CHECK_FALSE(options.flag.set_text("perhaps").ok());
  CHECK(options.flag.text() == "true");
}

TEST_CASE("metric: the exposition format, families and escaping") {
  MetricRegistry registry;
  Counter plain(registry, "plain_total", "Plain.");
  MetricFamily<Counter> by_kind(registry, "kinds_total", "By kind.", {"kind"});
  Gauge gauge(registry, "level", "A level.", [] { return 1.5; });
  Histogram latency(registry, "latency_seconds", "Latency.");
  plain.add();
  by_kind.with({"a"}).add(2);
  by_kind.with({"b\"\\"}).add();
  by_kind.with({"a"}).add();
  latency.record(60us);
  latency.record(20s);
  const std::string text = registry.render();
  for (const auto* line :
       {"# TYPE parley_plain_total counter\nparley_plain_total 1\n",
        "parley_kinds_total{kind=\"a\"} 3\n", "parley_kinds_total{kind=\"b\\\"\\\\\"} 1\n",
        "# HELP parley_level A level.\n# TYPE parley_level gauge\nparley_level 1.5\n",
        "parley_latency_seconds_bucket{le=\"5e-05\"} 0\n",
        "parley_latency_seconds_bucket{le=\"0.0001\"} 1\n",
        "parley_latency_seconds_bucket{le=\"10\"} 1\n",
        "parley_latency_seconds_bucket{le=\"+Inf\"} 2\n", "parley_latency_seconds_count 2\n"}) {
    INFO(line << "\n" << text);
    CHECK(text.find(line) != std::string::npos);
  }
}

TEST_CASE("metric: a total is of all labels together") {
  MetricRegistry registry;
  MetricFamily<Counter> by_kind(registry, "kinds_total", "By kind.", {"kind"});
  Gauge gauge(registry, "level", "A level.", [] { return 1.5; });
  Gauge other(registry, "level", "A level.", [] { return 2.0; }, {{"of", "b"}});
  Histogram latency(registry, "latency_seconds", "Latency.");
  by_kind.with({"a"}).add(2);
  by_kind.with({"b"}).add();
  CHECK(registry.total("kinds_total") == 3);
  CHECK(registry.total("level") == 3.5);
  CHECK_FALSE(registry.total("latency_seconds"));
  CHECK_FALSE(registry.total("parley_level"));
}

TEST_CASE("log: fields keep their names, and a logger without a sink drops all") {
  CollectingSink sink;
  const Logger log(sink, "ring");
  log.debug("not.wanted");
  log.info("thing.happened", {{"count", 3}, {"flag", true}, {"text", "a b"}});
  log.on_floor("storage").warn("other", {{"at", Endpoint{"127.0.0.1", 5}}});
  Logger().error("nowhere");
  REQUIRE(sink.lines.size() == 2);
  CHECK(sink.lines[0] == "ring thing.happened count=3 flag=true text=a b");
  CHECK(sink.lines[1] == "storage other at=127.0.0.1:5");
}
