#include "api/schema/client_codec.h"

namespace parley::client {

std::size_t message_bytes(const std::vector<BatchWrite>& writes) {
  constexpr std::size_t kStructAndPadding = 96;
  std::size_t bytes = 0;
  for (const BatchWrite& write : writes) {
    bytes += kStructAndPadding + write.keyspace.size() + write.key.size();
    if (write.value) bytes += write.value->size();
  }
  return bytes;
}

void write_batch(const std::vector<BatchWrite>& writes, const Expiry& default_expiry,
                 schema::Batch::Builder out) {
  auto list = out.initWrites(count(writes.size()));
  for (unsigned i = 0; i < writes.size(); ++i) {
    const BatchWrite& write = writes[i];
    auto item = list[i];
    if (!write.keyspace.empty()) item.setKeyspace(text_for(write.keyspace));
    item.setKey(data_of(write.key));
    if (write.value) {
      item.setValue(data_of(*write.value));
      item.setType(static_cast<schema::ValueType>(write.type));
    } else if (write.is_touch) {
      item.setTouch();
    } else {
      item.setDelete();
    }
    if (write.expiry || (!default_expiry.is_never() && !item.isDelete())) {
      write_expiry(write.expiry.value_or(default_expiry), item.initExpiry());
    }
  }
}

BatchResult read_result(schema::BatchResult::Reader in) {
  return {read_result(in.getReceipt()), OpId::from_bytes(view_of(in.getOpId())).value_or(OpId{}),
          in.getWillFinish(), WallTime{in.getNowMs()}};
}

}  // namespace parley::client
