#include "api/schema/client_codec.h"

namespace parley::client {

void write_scan(const ScanOptions& options, schema::Scan::Builder out) {
  out.setFrom(options.from);
  out.setBefore(options.before);
  out.setWithFences(options.with_fences);
  out.setWithTerms(options.with_terms);
  out.setLimit(options.limit);
  switch (options.wants) {
    case ScanWants::Keys: out.setWants(schema::Scan::Wants::KEYS); break;
    case ScanWants::Values: out.setWants(schema::Scan::Wants::VALUES); break;
    case ScanWants::Count: out.setWants(schema::Scan::Wants::COUNT); break;
  }
  out.setPrefix(data_of(options.prefix));
  out.setPattern(data_of(options.pattern));
}

void write_options(const ScanOptions& options, std::uint32_t timeout_ms,
                   schema::ReadOptions::Builder out) {
  ReadOptions shared;
  shared.keyspace = options.keyspace;
  shared.level = options.level;
  shared.is_background = options.is_background;
  write_options(shared, timeout_ms, out);
}

ScanPage read_page(schema::ScanPage::Reader in) {
  ScanPage out;
  out.rows.reserve(in.getRows().size());
  for (const auto row : in.getRows()) {
    ScannedKey& key = out.rows.emplace_back();
    key.key = bytes_of(row.getKey());
    key.fence = row.getFence();
    key.term = row.getTerm();
    for (const auto value : row.getValues()) {
      key.values.push_back(read_value(value));
    }
  }
  out.count = in.getCount();
  out.has_fences = in.getHasFences();
  out.has_terms = in.getHasTerms();
  out.next = in.getNext();
  out.level = read_level(in.getLevel());
  return out;
}

}  // namespace parley::client
