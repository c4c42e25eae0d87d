// What an import makes of a file, as a text that tests compare.
#pragma once

#include "api/json/value_json.h"
#include "api/rows/rows.h"
#include "api/rows/text_decoder.h"
#include "base/collection.h"

namespace parley::api {

inline Bytes gzipped(ByteView text) {
  GzipWriter writer;
  const Bytes start = writer.add(text);
  return start + writer.end();
}

// "1 key=value,value@expiry; 2 !why it is refused; 3 !!why the import ends", or why nothing is
// read.
inline std::string rows_of(ByteView file, const ImportWords& words = {}) {
  ImportOptions options;
  const Status read = options.read(words);
  const auto text = read ? decode_text(file, kMaxImportBytes, options) : read.error();
  const auto reader = text ? read_rows(text->substr(0, kStartBytes), options) : text.error();
  if (!reader) return reader.error().message;
  std::string out;
  (*reader)->add(*text);
  (*reader)->end();
  while (const auto row = (*reader)->next()) {
    out += (out.empty() ? "" : "; ") + std::to_string(row->line) + " ";
    out += row->wrong.empty() ? row->key + "=" : (row->is_fatal ? "!!" : "!") + row->wrong;
    for (std::size_t i = 0; i < row->values.size(); ++i)
      out += (i == 0 ? "" : ",") + value_text({row->values[i], "", {}, 0, row->type_of(i)});
    if (row->type_of(0) != ValueType::String) out += std::string(" ") + to_text(row->type_of(0));
    if (const auto expiry = row->expiry_of(0)) out += "@" + std::to_string(expiry->millis);
    if (row->is_fatal) break;
  }
  return out;
}

}  // namespace parley::api
