#include "tools/cli/backup/saved_users.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/command_text.h"
#include "base/text.h"
#include "tools/cli/backup/generations.h"

namespace parley::cli::backup {
namespace {

// The flags of `user grant` for those rights of `wanted` that `held` does not include.
std::vector<std::string> lacking_rights(const client::User& wanted, const client::User& held) {
  std::vector<std::string> flags;
  if (held.admin) return flags;
  const auto has = [](const auto& names, const std::string& name) {
    return std::ranges::count(names, name) > 0;
  };
  for (const std::string& name : wanted.read) {
    if (has(held.read, name) || has(held.write, name) || has(held.read, client::kAllKeyspaces))
      continue;
    flags.push_back(name == client::kAllKeyspaces ? "--read-all" : "--read=" + name);
  }
  for (const std::string& name : wanted.write) {
    if (!has(held.write, name)) flags.push_back("--write=" + name);
  }
  if (wanted.observe && !held.observe) flags.emplace_back("--observe");
  if (wanted.admin) flags.emplace_back("--admin");
  return flags;
}

}  // namespace

bool is_secured(client::Client& client, const CommandLine& line) {
  if (!line.credentials.password.empty() || !line.credentials.secret_file.empty()) return true;
  const auto nodes = client.security();  // with --insecure, they ask for no login
  return nodes && !nodes->empty();
}

Result<client::Gathered<client::SavedUser>> ask_for_users(client::Client& client,
                                                          Patience& patience) {
  // Unauthenticated means a connection without TLS, which waiting does not change.
  auto users = client.saved_users();
  if (!users && users.error().code != ErrorCode::Unauthenticated)
    users = patiently(patience, [&] { return client.saved_users(); });
  if (!users) return Error{users.error().code, "--users: " + users.error().message};
  if (std::ranges::contains(users->rows, Bytes(), &client::SavedUser::password_hash)) {
    return Error{ErrorCode::Unsupported,
                 "--users: a node gives no hashes of passwords, so upgrade it to 0.6 or later"};
  }
  return users;
}

Status RestoreUsers::plan(client::Client& client, const Manifest& manifest) {
  manifest_ = &manifest;
  if (!args_.users) {
    if (manifest.users && !manifest.users->empty() && args_.keyspace.empty())
      warnings_.add(
          "the saved users are left out: --users --missing adds them, before the applications "
          "start");
    return Done{};
  }
  if (!manifest.users) {
    return invalid(generation_text(manifest) +
                   " was saved without --users: leave that out, or take a generation that parley "
                   "backup list shows with users");
  }
  auto users = ask_for_users(client, patience_);
  if (!users) return users.error();
  present_ = std::move(users->rows);
  return Done{};
}

// Another keyspace of the same name may hold the data of other people.
client::User RestoreUsers::with_restored_rights(client::User user) {
  std::vector<std::string> others;
  for (auto* names : {&user.read, &user.write}) {
    for (const std::string& name : std::exchange(*names, {})) {
      if (name == client::kAllKeyspaces) {
        names->push_back(name);
      } else if (manifest_->find(name) != nullptr) {
        names->push_back(args_.target_of(name));
      } else {
        others.push_back(key_text(name));
      }
    }
  }
  if (!others.empty()) {
    warnings_.add(fmt::format("user {} gets no right to keyspaces that are not restored: {}",
                              user.name, comma_list(others)));
  }
  return user;
}

void RestoreUsers::note_difference(const std::string& name, const std::string& text) {
  differing_.push_back(name);
  warnings_.add("user " + name + " " + text);
}

Status RestoreUsers::add(client::Client& client) {
  std::vector<std::string> pending;
  for (const client::SavedUser& saved : *manifest_->users) {
    const client::SavedUser wanted{with_restored_rights(saved.user), saved.password_hash};
    const std::string& name = wanted.user.name;
    const auto is_namesake = [&name](const auto& one) { return one.user.name == name; };
    if (std::ranges::any_of(present_, is_namesake)) {
      compare(wanted);
    } else if (lacking_rights(wanted.user, {}).empty()) {
      warnings_.add("user " + name + " is left out, since it would have no right");
    } else if (args_.is_dry_run) {
      added_.push_back(name);
      if (wanted.user.admin) warnings_.add("user " + name + " would be an admin");
    } else {
      has_begun_ = true;
      const auto change = patiently(patience_, [&] { return client.add_saved_user(wanted); });
      if (change) {
        added_.push_back(name);
        pending = change->pending;  // each change carries the earlier ones
      } else if (change.error().code == ErrorCode::InvalidArgument) {
        note_difference(name, "is not added: " + change.error().message);
      } else {
        return Error{change.error().code, "user " + name + ": " + change.error().message};
      }
    }
  }
  if (!pending.empty())
    warnings_.add("the users have not reached " + comma_list(pending) +
                  " yet, and will by themselves");
  return Done{};
}

void RestoreUsers::compare(const client::SavedUser& wanted) {
  const std::string& name = wanted.user.name;
  const auto same =
      std::ranges::find(present_, wanted.password_hash, &client::SavedUser::password_hash);
  if (same == present_.end() || same->user.name != name) {
    return note_difference(name, "exists with another password, and keeps that and its rights");
  }
  const auto lacking = lacking_rights(wanted.user, same->user);
  if (lacking.empty()) return unchanged_.push_back(name);
  note_difference(name, "exists with fewer rights than were saved: " +
                            command_text("user grant", {name}, lacking) + " gives them back");
}

std::string RestoreUsers::text() const {
  return fmt::format("{} user{} {}{}, {} were there already{}", added_.size(),
                     added_.size() == 1 ? "" : "s", args_.is_dry_run ? "would be added" : "added",
                     added_.empty() ? "" : " (" + comma_list(added_) + ")", unchanged_.size(),
                     differ() ? fmt::format(", {} are not as saved", differing_.size()) : "");
}

Json RestoreUsers::json() const {
  return {{"added", added_}, {"unchanged", unchanged_}, {"differing", differing_}};
}

}  // namespace parley::cli::backup
