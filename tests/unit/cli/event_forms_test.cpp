// What the command of `watch --exec` gets.
#include "tools/cli/stream/event_forms.h"

#include "base/text.h"
#include "tests/catch.h"

namespace parley::cli {
namespace {

TEST_CASE("watch --exec: a context that no variable can hold is left empty", "[cli]") {
  CommandLine line;
  client::FeedEvent event;
  event.kind = client::FeedEvent::Kind::Change;
  event.context = Bytes(98'292, 'c');  // With its name, the variable is one byte short of 128 KiB.
  CHECK(event_inputs(line, event).at(0).variables["PARLEY_CONTEXT"].value_or("").size() == 131'056);
  event.context += 'c';
  CHECK(event_inputs(line, event).at(0).variables["PARLEY_CONTEXT"].value_or("unset").empty());
  line.output = OutputForm::Json;
  CHECK(event_inputs(line, event).at(0).data.find(to_base64url(event.context)) != Bytes::npos);
}

}  // namespace
}  // namespace parley::cli
