// `parley put` and `del`.
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/serial/command_output.h"
#include "tools/cli/verbs/key_output.h"
#include "tools/cli/verbs/key_write.h"
#include "values/key_state.h"
#include "values/limits.h"

namespace parley::cli {
namespace {

// Standard input is read up to this; the server's own limit is smaller and says so itself.
constexpr std::size_t kMaxStdinBytes = 64_MiB;

struct PutArgs : KeyArgs {
  KeyWrite write;
  client::Condition condition;
  std::optional<std::string> context, if_version, fence;
  std::string durability = "fsync";
  ExpiryOption expiry;
  OpIdOption op;

  bool has_condition() const { return condition.if_absent || if_version || fence; }

  UsageError check(CommandLine& line) {
    if (auto wrong = expiry.check()) return wrong;
    if (auto wrong = check_key()) return wrong;
    if (auto wrong = check_write(line)) return wrong;
    if (auto wrong = check_level(line)) return wrong;
    if (auto wrong = op.check()) return wrong;
    return check_condition();
  }

  UsageError check_write(const CommandLine& line) {
    write.key = key;
    write.expiry = expiry.value;
    if (auto wrong = read_context(context, write)) return wrong;
    const std::string word = lower_case(trimmed(durability));
    write.memory_durability = word == "memory";
    if (!write.memory_durability && word != "fsync") {
      return "--durability must be fsync or memory, not '" + word + "'";
    }
    const int given = (write.replace ? 1 : 0) + (write.blind ? 1 : 0) + (context ? 1 : 0);
    if (given > 1) return "--context, --replace and --blind exclude each other";
    if (write.value != "-") return std::nullopt;
    if (line.input_taken) return "a value of - is standard input, which holds the shell's lines";
    auto value = read_standard_input(kMaxStdinBytes);
    if (!value) return value.error().message;
    write.value = std::move(*value);
    return std::nullopt;
  }

  UsageError check_condition() {
    if (if_version) {
      if (condition.if_absent) return "--if-absent and --if-version exclude each other";
      condition.if_version = trimmed(*if_version);
      if (condition.if_version.find(':') == std::string::npos) {
        return "--if-version wants a version as `get -c serial` prints it, not '" + *if_version +
               "'";
      }
    }
    if (fence) {
      const auto token = typed_integer<std::uint64_t>(*fence);
      if (!token || *token >= values::kMaxToken) {
        return "--fence wants the token of a lock, not '" + *fence + "'";
      }
      condition.fence = token;
    }
    if (!has_condition()) {
      if (op.text) return "--op-id needs a condition, such as --if-version";
      return std::nullopt;
    }
    if (context || write.blind || write.replace) {
      return "a write with a condition replaces all values, and takes no --context, --replace or "
             "--blind";
    }
    if (write.memory_durability) return "a write with a condition takes no --durability memory";
    return std::nullopt;
  }
};

ExitCode put_or_del(client::Client& client, const CommandLine& line, const PutArgs& args) {
  if (!args.has_condition()) {
    return with_kept_context(line, args.write, [&](KeyWrite& write, client::WriteResult& written) {
      return write_key(client, line, write, written);
    });
  }
  const auto options = write_options(line, args.expiry.value, args.op);
  const client::ApplyResult result =
      args.write.value ? client.put_if(args.key, *args.write.value, args.condition, options)
                       : client.del_if(args.key, args.condition, options);
  return forget_context(line, args.key,
                        result.error ? print_failure(line, result, *result.error, args.op)
                                     : print_write(line, result));
}

PutArgs& define_write(Verb& verb, const char* summary) {
  PutArgs& args = verb.define(summary, put_or_del);
  args.declare_key(verb);
  add_level_and_trace(verb);
  add_at_least(verb);
  verb.option("--context", "TOKEN", args.context,
              "Replace the values of the read that printed this context");
  verb.option("--durability", "fsync|memory", args.durability,
              "Acknowledge the write once it is on disk, or once it is in memory [fsync]");
  verb.flag("--replace", args.write.replace, "Replace all concurrent values (siblings) of the key");
  verb.flag("--blind", args.write.blind, "Write without reading first, which may add a sibling");
  return args;
}

void add_conditions(Verb& verb, PutArgs& args) {
  verb.option("--if-version", "VERSION", args.if_version,
              "Write only if the key still has this version");
  verb.option("--fence", "TOKEN", args.fence,
              "Write only if no higher token of a lock has written the key");
  args.op.declare(verb);
}

}  // namespace

void declare_put(Verb& verb) {
  PutArgs& args = define_write(verb, "Write a value");
  verb.argument("VALUE", args.write.value,
                "The value, or - to read it from standard input; put -- before a value that "
                "begins with a dash");
  verb.flag("--if-absent", args.condition.if_absent, "Write only if the key has no value");
  add_conditions(verb, args);
  args.expiry.declare_ttl(
      verb, "Let the value expire after this time, such as 30m or never [the keyspace's TTL]");
  args.expiry.declare_time(verb);
}

void declare_del(Verb& verb) { add_conditions(verb, define_write(verb, "Delete a key")); }

}  // namespace parley::cli
