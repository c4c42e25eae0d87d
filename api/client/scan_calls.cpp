// The calls for one page of a scan or of a range.
#include "api/client/client_requests.h"
#include "api/schema/client_codec.h"

namespace parley::client {

namespace {

// Cap'n Proto clears 8 KiB for a message whose size it is not told.
capnp::MessageSize page_request_size(std::size_t key_bytes) {
  return {40 + key_bytes / sizeof(capnp::word), 0};
}

template <typename Page, typename Options>
class PageCall : public ClientCall {
 public:
  PageCall(Options options, Duration timeout, Then<Page> done)
      : ClientCall({.purpose = Purpose::Read,
                    .timeout = timeout,
                    .has_dc_level = is_dc_level(options.level)}),
        options_(std::move(options)),
        done_(std::move(done)) {}

  std::string_view keyspace() const override { return options_.keyspace; }
  void finish(const CallPlan::Ending& ending) override {
    Page page = ending.attempt ? std::move(pages_[*ending.attempt]) : Page{};
    page.error = ending.error;
    page.connected = ending.connected;
    name_level(page, options_.level);
    done_(std::move(page));
  }

 protected:
  template <typename Request>
  kj::Promise<Verdict> send_as(Request request, std::size_t attempt, std::uint32_t timeout_ms) {
    write_options(options_, timeout_ms, request.initOptions());
    name_dc(request.getOptions());
    request.getOptions().setOthersLeft(others_left());
    return request.send().then([this, attempt](auto&& response) -> Verdict {
      if (auto failure = read_failure(response.getFailure())) {
        return {Outcome::NotWritten, std::move(failure)};
      }
      pages_.insert_or_assign(attempt, read_page(response.getPage()));
      return {Outcome::Ok, std::nullopt};
    });
  }

  const Options options_;

 private:
  const Then<Page> done_;
  std::map<std::size_t, Page> pages_;
};

class ScanCall final : public PageCall<ScanPage, ScanOptions> {
 public:
  using PageCall::PageCall;

  std::optional<Slot> slot(const Partitioner& partitioner) const override {
    const Bytes& prefix = options_.prefix;
    return slot_of(partitioner.is_in_one_partition(prefix) ? partitioner.token_of(prefix)
                                                           : options_.from);
  }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    auto request = to.key_value().scanRequest(page_request_size(message_bytes(options_)));
    write_scan(options_, request.initScan());
    return send_as(std::move(request), attempt, timeout_ms);
  }
};

class RangeCall final : public PageCall<RangePage, ReadOptions> {
 public:
  RangeCall(Range range, ReadOptions options, Duration timeout, Then<RangePage> done)
      : PageCall(std::move(options), timeout, std::move(done)), range_(std::move(range)) {}

  std::optional<Slot> slot(const Partitioner& partitioner) const override {
    return slot_of(partitioner.token_of(range_.prefix));
  }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    auto request = to.key_value().rangeRequest(page_request_size(message_bytes(range_)));
    write_range(range_, request.initRange());
    return send_as(std::move(request), attempt, timeout_ms);
  }

 private:
  const Range range_;
};

// It is not hedged. Each attempt lists for itself, so a second one would exceed the limit, and a
// late one would delete rows that were written after the call had returned ok.
class DeleteRangeCall final : public ClientCall {
 public:
  DeleteRangeCall(Range range, WriteOptions options, Duration timeout, Then<RangeDeletion> done)
      : ClientCall({.purpose = Purpose::Write,
                    .timeout = timeout,
                    .hedging = false,
                    .skips_slow_dial = true,
                    .has_dc_level = is_dc_level(options.level)}),
        range_(std::move(range)),
        options_(std::move(options)),
        done_(std::move(done)) {}

  std::string_view keyspace() const override { return options_.keyspace; }
  std::optional<Slot> slot(const Partitioner& partitioner) const override {
    return slot_of(partitioner.token_of(range_.prefix));
  }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    auto request = to.key_value().deleteRangeRequest(page_request_size(message_bytes(range_)));
    write_range(range_, request.initRange());
    write_options(options_, timeout_ms, request.initOptions());
    name_dc(request.getOptions());
    request.getOptions().setOthersLeft(others_left());
    return request.send().then([this, attempt](auto&& response) -> Verdict {
      const RangeDeletion& result = results_[attempt] = read_result(response.getResult());
      return {result.outcome, result.error};
    });
  }
  void finish(const CallPlan::Ending& ending) override {
    done_(settled(results_, ending, options_.level));
  }

 private:
  const Range range_;
  const WriteOptions options_;
  const Then<RangeDeletion> done_;
  std::map<std::size_t, RangeDeletion> results_;
};

}  // namespace

std::unique_ptr<ClientCall> scan_call(ScanOptions options, Duration timeout, Then<ScanPage> done) {
  // A caller that passes only `next` on would get the same rows of a partition again and again.
  auto checked = [has_after = options.after.has_value(), done = std::move(done)](ScanPage page) {
    if (!has_after && !page.after.empty()) {
      page.rows.clear();
      page.error = invalid(
          "this page ends inside a partition, as its keyspace has a separator: set "
          "ScanOptions::after, to empty for the first page "
          "and then to the `after` of the page before");
    }
    done(std::move(page));
  };
  return std::make_unique<ScanCall>(std::move(options), timeout, std::move(checked));
}

std::unique_ptr<ClientCall> range_call(Range range, ReadOptions options, Duration timeout,
                                       Then<RangePage> done) {
  return std::make_unique<RangeCall>(std::move(range), std::move(options), timeout,
                                     std::move(done));
}

std::unique_ptr<ClientCall> delete_range_call(Range range, WriteOptions options, Duration timeout,
                                              Then<RangeDeletion> done) {
  return std::make_unique<DeleteRangeCall>(std::move(range), std::move(options), timeout,
                                           std::move(done));
}

}  // namespace parley::client
