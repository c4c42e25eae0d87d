// The call between nodes that wait for their cluster's upgrade (runtime/rpc/peer_call.h).
#pragma once

#include "migration/layout/saved_records.h"
#include "runtime/rpc/peer_call.h"

namespace parley::migration {

// Two such nodes tell each other what they have merged.
inline constexpr runtime::PeerCall<SavedRecords, SavedRecords> kSavedRecords{
    runtime::Verb::SavedRecords,
    runtime::Admission::Strangers,
    {encode_saved_records, decode_saved_records},
    {encode_saved_records, decode_saved_records}};

}  // namespace parley::migration
