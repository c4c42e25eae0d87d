// The part of kv_codec.h that translates scans and ranges.
#include "api/capnp/kv_codec.h"
#include "api/schema/client_codec.h"

namespace parley::api {
namespace {

using replication::ScanReply;
using replication::ScanRequest;

// Scan and Range have these fields in common.
Result<ScanRequest> read_listing(auto in) {
  using replication::ScanWants;
  ScanRequest out;
  out.filter.prefix = client::bytes_of(in.getPrefix());
  out.after = client::bytes_of(in.getAfter());
  switch (in.getWants()) {
    case schema::Scan::Wants::KEYS: out.wants = ScanWants::Keys; break;
    case schema::Scan::Wants::VALUES: out.wants = ScanWants::Values; break;
    case schema::Scan::Wants::COUNT: out.wants = ScanWants::Count; break;
    default:
      return Error{ErrorCode::Unsupported,
                   "this version of Parley does not know what the scan wants"};
  }
  return out;
}

// ScanPage and RangePage have these fields in common.
void write_listing(const ScanReply& reply, auto out) {
  auto rows = out.initRows(client::count(reply.rows.size()));
  for (unsigned i = 0; i < reply.rows.size(); ++i) {
    const replication::ScannedKey& row = reply.rows[i];
    auto one = rows[i];
    one.setKey(client::data_of(row.key));
    one.setFence(row.fence);
    one.setTerm(row.term);
    if (!row.context.empty()) one.setContext(client::data_of(row.context));
    if (!row.values.empty())
      write_values(row.values, one.initValues(client::count(row.values.size())));
  }
  out.setCount(reply.count);
  if (reply.level) write_level(*reply.level, out.initLevel());
}

// `overhead`: what a row or a value is taken to need besides its bytes.
std::size_t page_bytes(const ScanReply& reply, std::size_t overhead) {
  std::size_t bytes = reply.after.size();
  for (const auto& row : reply.rows) {
    bytes += row.key.size() + row.context.size() + overhead;
    for (const auto& value : row.values)
      bytes += value.value.size() + value.version.size() + overhead;
  }
  return bytes;
}

}  // namespace

Result<ScanRequest> read_scan(schema::Scan::Reader in) {
  auto out = read_listing(in);
  if (!out) return out;
  out->rows_most = kv::rows_wanted(out->wants, in.getLimit());
  out->from = in.getFrom();
  out->with_fences = in.getWithFences();
  out->with_terms = in.getWithTerms();
  if (in.getBefore() > out->from) out->last = in.getBefore() - 1;
  out->filter.pattern = client::bytes_of(in.getPattern());
  return out;
}

Result<ScanRequest> read_range(schema::Range::Reader in) {
  auto out = read_listing(in);
  if (!out) return out;
  out->range = {client::bytes_of(in.getFrom()), client::bytes_of(in.getTo()), in.getReverse()};
  out->rows_most = kv::range_rows_wanted(out->wants, in.getLimit());
  return out;
}

void write_page(const ScanReply& reply, schema::ScanPage::Builder out) {
  write_listing(reply, out);
  out.setHasFences(reply.has_fences);
  out.setHasTerms(reply.has_terms);
  out.setNext(reply.next);
  if (!reply.after.empty()) out.setAfter(client::data_of(reply.after));
}

void write_results(const ScanReply& reply, schema::KeyValue::RangeResults::Builder out) {
  if (reply.error) return client::write_failure(*reply.error, out.initFailure());
  auto page = out.initPage();
  write_listing(reply, page);
  page.setNext(client::data_of(reply.after));
  page.setSkipped(reply.skipped);
}

std::size_t reply_bytes(const ScanReply& reply) { return 256 + page_bytes(reply, 56); }

std::size_t payload_bytes(const ScanReply& reply) { return page_bytes(reply, 0); }

}  // namespace parley::api
