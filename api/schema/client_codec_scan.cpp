#include "api/schema/client_codec.h"

namespace parley::client {

namespace {

schema::Scan::Wants wants_in_schema(ScanWants wants) {
  switch (wants) {
    case ScanWants::Values: return schema::Scan::Wants::VALUES;
    case ScanWants::Count: return schema::Scan::Wants::COUNT;
    case ScanWants::Keys: break;
  }
  return schema::Scan::Wants::KEYS;
}

std::vector<ScannedKey> read_scanned_keys(capnp::List<schema::ScanPage::Row>::Reader in) {
  std::vector<ScannedKey> out;
  out.reserve(in.size());
  for (const auto row : in) {
    ScannedKey& key = out.emplace_back();
    key.key = bytes_of(row.getKey());
    key.fence = row.getFence();
    key.term = row.getTerm();
    if (row.hasContext()) key.context = bytes_of(row.getContext());
    for (const auto value : row.getValues()) key.values.push_back(read_value(value));
  }
  return out;
}

}  // namespace

std::size_t message_bytes(const ScanOptions& options) {
  return options.prefix.size() + options.pattern.size() +
         (options.after ? options.after->size() : 0);
}

std::size_t message_bytes(const Range& range) {
  return range.prefix.size() + range.from.size() + range.to.size() + range.after.size();
}

void write_scan(const ScanOptions& options, schema::Scan::Builder out) {
  out.setFrom(options.from);
  out.setBefore(options.before);
  out.setWithFences(options.with_fences);
  out.setWithTerms(options.with_terms);
  out.setLimit(options.limit);
  out.setWants(wants_in_schema(options.wants));
  // Nodes of 0.6 refuse some pages without these two.
  out.setKnowsAfter(true);
  out.setKnowsMaps(true);
  if (options.after && !options.after->empty()) out.setAfter(data_of(*options.after));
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
  out.rows = read_scanned_keys(in.getRows());
  out.count = in.getCount();
  out.has_fences = in.getHasFences();
  out.has_terms = in.getHasTerms();
  out.next = in.getNext();
  out.after = bytes_of(in.getAfter());
  out.level = read_level(in.getLevel());
  return out;
}

void write_range(const Range& range, schema::Range::Builder out) {
  out.setPrefix(data_of(range.prefix));
  out.setFrom(data_of(range.from));
  out.setTo(data_of(range.to));
  out.setReverse(range.reverse);
  out.setLimit(range.limit);
  out.setAfter(data_of(range.after));
  out.setWants(wants_in_schema(range.wants));
}

RangePage read_page(schema::RangePage::Reader in) {
  return {.rows = read_scanned_keys(in.getRows()),
          .count = in.getCount(),
          .next = bytes_of(in.getNext()),
          .level = read_level(in.getLevel()),
          .skipped = in.getSkipped()};
}

}  // namespace parley::client
