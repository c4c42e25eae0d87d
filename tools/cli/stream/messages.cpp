// `parley publish` and `subscribe`.
#include <algorithm>

#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/stream/event_forms.h"
#include "tools/cli/stream/stream_pages.h"

namespace parley::cli {
namespace {

struct PublishArgs {
  Bytes channel, message;

  UsageError check(CommandLine& line) {
    if (channel.empty()) return "CHANNEL must not be empty";
    if (message != "-") return std::nullopt;
    if (line.input_taken) return "a message of - is standard input, which holds the shell's lines";
    auto read = read_standard_input(4_MiB);  // the node knows the exact limit
    if (!read) return read.error().message;
    message = std::move(*read);
    return std::nullopt;
  }
};

ExitCode publish(client::Client& client, const CommandLine& line, const PublishArgs& args) {
  client::WriteOptions options;
  options.keyspace = line.keyspace;
  options.trace = line.trace;
  const client::NumberResult result = client.publish(args.channel, args.message, options);
  if (result.error) {
    const bool is_unknown = result.outcome == client::Outcome::Unknown;
    Error error = *result.error;
    error.message.insert(0, is_unknown ? "perhaps published: " : "not published: ");
    const ExitCode code = fail_read(line, error, result.connected,
                                    {{"outcome", is_unknown ? "unknown" : "not_written"}});
    return is_unknown ? kUnknown : code;
  }
  return print_answer_line(line, {{"outcome", "ok"}, {"receivers", result.number}}, "ok");
}

struct SubscribeArgs {
  std::vector<Bytes> channels;
  bool has_patterns = false;  // in place of channels
  std::optional<std::uint32_t> limit;

  UsageError check(CommandLine&) const {
    if (limit == 0U) return "--limit must be 1 or more";
    if (std::ranges::count(channels, Bytes()) > 0) return "CHANNEL must not be empty";
    return std::nullopt;
  }
};

std::optional<Error> print_messages(client::Subscription& subscription, const CommandLine& line,
                                    const SubscribeArgs& args, const StreamEnd& end) {
  std::optional<Error> failure;
  std::uint64_t count = 0;
  for (bool has_begun = false;; has_begun = true) {
    const auto page =
        next_page<client::MessagePage>(line, subscription, end, kPageWait, has_begun, failure);
    if (!page) return failure;
    if (!has_begun) print_note("subscribed");
    if (page->has_gap) {
      print_note("parley: warning: messages may have been lost");
      if (line.output == OutputForm::Json &&
          !print_to_stream(end, "{\"event\":\"gap\"}\n", failure))
        return failure;
    }
    for (const client::ChannelMessage& message : page->messages) {
      if (!print_to_stream(end, message_line(line.output, message), failure) ||
          ++count == args.limit || end.has_come())
        return failure;
    }
  }
}

ExitCode subscribe(client::Client& client, const CommandLine& line, const SubscribeArgs& args) {
  client::SubscribeOptions options{.keyspace = line.keyspace};
  (args.has_patterns ? options.patterns : options.channels) = args.channels;
  client::Subscription subscription(client, std::move(options));
  const StreamEnd end([&subscription] { subscription.stop(); });
  const auto failure = print_messages(subscription, line, args, end);
  return end.finish(line, failure ? failed(line, *failure) : kOk);
}

}  // namespace

void declare_publish(Verb& verb) {
  auto& args = verb.define("Send a message to a channel's subscribers", publish);
  verb.argument("CHANNEL", args.channel, "The channel");
  verb.argument("MESSAGE", args.message, "The message, or - to read it from standard input");
  add_keyspace(verb);
}

void declare_subscribe(Verb& verb) {
  auto& args = verb.define("Print the messages of channels, at most once", subscribe);
  verb.argument("CHANNEL", args.channels, "The channels");
  verb.flag("--patterns", args.has_patterns,
            "Read each CHANNEL as a pattern, in which * is any text and ? one byte");
  verb.option("--limit", "N", args.limit, "End after this many messages");
  add_keyspace(verb);
}

}  // namespace parley::cli
