#include "replication/read/read_reply.h"

#include <vector>

#include "replication/version/context_token.h"
#include "replication/version/write_context.h"

namespace parley::replication {

Result<ReadReply> read_reply(const membership::View& view, const ReadRequest& request,
                             const VersionSet& set) {
  ReadReply reply;
  reply.outcome = Outcome::Ok;
  const std::vector<Sibling> several =
      set.siblings().size() > 1 ? set.visible() : std::vector<Sibling>();
  for (const Sibling& sibling : several.empty() ? set.siblings() : several) {
    if (!sibling.is_understood()) {
      return Error{ErrorCode::Unsupported,
                   "the value was written by a later version of Parley than this node runs: "
                   "upgrade " +
                       view.find(view.self)->record.address};
    }
    if (sibling.tombstone) continue;
    reply.values.push_back({sibling.value, to_text(sibling.dot)});
  }
  reply.found = !reply.values.empty();
  if (!set.empty()) {
    reply.context = seal_context(view.cluster_key, request.keyspace, request.key,
                                 {context_of_read(set), set.stamp()});
  }
  return reply;
}

}  // namespace parley::replication
