#include "api/kv/connection_room.h"

#include "api/kv/serve_options.h"
#include "base/log_pause.h"
#include "tests/catch.h"

namespace parley::api {
namespace {

TEST_CASE("connection room: all that is wanted, where as many files may be open", "[api][room]") {
  for (const std::size_t files : {0U, 20'000U, 1169U}) {
    const ConnectionRoom room = room_for_connections(files, 5, 1024);
    CHECK(room.clients == 1024);
    CHECK(room.operators == 16);
    CHECK(room.monitors == 64);
    CHECK(room.files_wanted == 1169);
  }
}

TEST_CASE("connection room: files are kept for peers and the disk", "[api][room]") {
  for (const std::size_t files : {100U, 128U, 256U, 1024U}) {
    for (const std::size_t peers : {0U, 2U, 5U}) {
      const ConnectionRoom room = room_for_connections(files, peers, 1024);
      INFO(files << " files, " << peers << " peers");
      CHECK(room.clients + room.operators + room.monitors + 40 + 5 * peers <= files);
      CHECK(room.clients >= 4);
      CHECK(room.monitors >= 4);
      CHECK(room_for_connections(room.files_wanted, peers, 1024).operators == 16);
    }
  }
}

TEST_CASE("connection room: a few of each, however little there is, and no more than wanted",
          "[api][room]") {
  for (const std::size_t files : {1U, 20U, 40U, 50U}) {
    const ConnectionRoom room = room_for_connections(files, 100, 1024);
    CHECK(room.clients == 4);
    CHECK(room.monitors == 4);
  }
  CHECK(room_for_connections(20, 3, 1).clients == 1);
  CHECK(room_for_connections(0, 3, 1).clients == 1);
  CHECK(room_for_connections(0, 3, 1).operators == 0);
}

TEST_CASE("connection room: the one that was quiet longest gives way", "[api][room]") {
  const Instant now = Instant{} + 1000s;
  const auto guest = [now](std::uint64_t id, const char* host, Duration quiet, bool busy = false) {
    return Guest{id, host, now - quiet, busy};
  };
  const std::vector<Guest> mixed = {guest(1, "a", 5s), guest(2, "b", 9s, true), guest(3, "c", 7s),
                                    guest(4, "d", 100ms)};
  CHECK(who_gives_way(mixed, "new", now, 1s) == 3);
  CHECK(who_gives_way(mixed, "new", now, 6s) == 3);
  CHECK(who_gives_way(mixed, "new", now, 8s) == std::nullopt);
  CHECK(who_gives_way({}, "new", now, 0s) == std::nullopt);
  // Who has just come is about to ask.
  const Guest fresh{5, "e", now - 900ms, false, false};
  CHECK(who_gives_way({fresh, guest(6, "f", 30ms)}, "new", now, kQuietAtOnce) == std::nullopt);
  CHECK(who_gives_way({fresh, guest(6, "f", 950ms)}, "new", now, kQuietAtOnce) == std::nullopt);
  CHECK(who_gives_way({fresh, guest(6, "f", 1s)}, "new", now, kQuietAtOnce) == 6);
  CHECK(who_gives_way({guest(6, "f", 30ms)}, "new", now, kQuietAtOnce) == 6);
  CHECK(who_gives_way({fresh}, "new", now, kQuietAtOnce) == std::nullopt);
  CHECK(who_gives_way({fresh}, "new", now + 100ms, kQuietAtOnce) == 5);
  // One host has half of the places: it takes none of the others'.
  const std::vector<Guest> crowd = {guest(1, "a", 50s), guest(2, "x", 2s), guest(3, "x", 3s),
                                    guest(4, "b", 40s)};
  CHECK(who_gives_way(crowd, "x", now, 1s) == 3);
  CHECK(who_gives_way(crowd, "x", now, 4s) == std::nullopt);
  CHECK(who_gives_way(crowd, "a", now, 1s) == 1);
}

TEST_CASE("log pause: the first time, then once in a pause with how often", "[api][room]") {
  LogPause pause(60s);
  const Instant start = Instant{} + 1s;
  CHECK(pause.count(start) == 1);
  for (int i = 1; i < 60; ++i) CHECK(pause.count(start + i * 1s) == std::nullopt);
  CHECK(pause.count(start + 60s) == 60);
  CHECK(pause.count(start + 600s) == 1);
}

TEST_CASE("connection room: the HTTP API takes thousands where descriptors allow", "[api][room]") {
  const ServeOptions usual;
  for (const std::size_t files : {1024U, 1500U, 4096U, 65536U}) {
    const ConnectionRoom room =
        room_for_connections(files, 2, usual.max_connections(), usual.max_api_connections());
    CHECK(room.api + room.clients + room.operators + room.monitors + 50 <= files);
    if (files >= 1500) CHECK(room.clients == 1024);
    if (files >= 4096) CHECK(room.api > 2900);
  }
}

}  // namespace
}  // namespace parley::api
