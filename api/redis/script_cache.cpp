#include "api/redis/script_cache.h"

#include "base/text.h"
#include "values/script/script.h"

namespace parley::api {

Result<std::string> ScriptCache::add(const Bytes& source) {
  if (source.size() > values::kMaxScriptBytes) {
    return Error{ErrorCode::TooLarge, "TOOLARGE written=no: a script has at most " +
                                          std::to_string(values::kMaxScriptBytes) + " bytes"};
  }
  std::string sha1 = values::script_sha1(source);
  if (find(sha1) != nullptr) return sha1;
  if (const Status compiled = values::check_script(source); !compiled) return compiled.error();
  keep(sha1, source);
  if (shared_ != nullptr) shared_->put(sha1, source);
  return sha1;
}

Result<std::string> ScriptCache::load(const Bytes& source) {
  auto sha1 = add(source);
  if (sha1 && shared_ != nullptr && !shared_->get(*sha1)) shared_->put(*sha1, source);
  return sha1;
}

const Bytes& ScriptCache::keep(const std::string& sha1, Bytes source) {
  bytes_ += source.size();
  by_sha1_[sha1] = scripts_.insert(scripts_.end(), {sha1, std::move(source)});
  while (scripts_.size() > kMaxScripts || bytes_ > kMaxBytes) {
    bytes_ -= scripts_.front().source.size();
    by_sha1_.erase(scripts_.front().sha1);
    scripts_.pop_front();
  }
  return scripts_.back().source;
}

const Bytes* ScriptCache::find(ByteView sha1) {
  if (shared_ != nullptr && generation_ != shared_->generation()) {
    generation_ = shared_->generation();
    forget_all();
  }
  const std::string name = lower_case(sha1.substr(0, 64));
  const auto found = by_sha1_.find(name);
  if (found == by_sha1_.end()) {
    auto source = shared_ == nullptr ? std::nullopt : shared_->get(name);
    return source ? &keep(name, std::move(*source)) : nullptr;
  }
  scripts_.splice(scripts_.end(), scripts_, found->second);
  return &found->second->source;
}

void ScriptCache::clear() {
  if (shared_ != nullptr) shared_->clear();
  forget_all();
}

void ScriptCache::forget_all() {
  by_sha1_.clear();
  scripts_.clear();
  bytes_ = 0;
}

}  // namespace parley::api
