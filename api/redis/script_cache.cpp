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
  by_sha1_[sha1] = scripts_.insert(scripts_.end(), {sha1, source});
  bytes_ += source.size();
  while (scripts_.size() > kMaxScripts || bytes_ > kMaxBytes) {
    bytes_ -= scripts_.front().source.size();
    by_sha1_.erase(scripts_.front().sha1);
    scripts_.pop_front();
  }
  return sha1;
}

const Bytes* ScriptCache::find(ByteView sha1) {
  const auto found = by_sha1_.find(lower_case(sha1.substr(0, 64)));
  if (found == by_sha1_.end()) return nullptr;
  scripts_.splice(scripts_.end(), scripts_, found->second);
  return &found->second->source;
}

void ScriptCache::clear() {
  by_sha1_.clear();
  scripts_.clear();
  bytes_ = 0;
}

}  // namespace parley::api
