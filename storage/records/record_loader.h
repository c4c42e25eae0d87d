// Brings single records into the memtable, and answers gets. A record that is not there is known at
// once if the cached filters rule it out, or if an inline read finds it. Otherwise it is *loaded*
// by a reader's thread. Meanwhile all that concerns this record waits, so it cannot change, and
// other records do not wait. Loop only.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "storage/memtable/memtable.h"
#include "storage/read/reader.h"

namespace parley::storage {

class RecordLoader {
 public:
  // It must not add a record to the memtable, nor call a client.
  using Loaded = std::function<void(const Result<Memtable::Place>&)>;

  RecordLoader(const StoreContext& context, Memtable& memtable, Reader& reader,
               ReadSources::DamageMet damage_met);

  // As in Store.
  const Found* known(const RecordKey& key);
  void get(const RecordKey& key, Completion<Found> done);
  std::uint64_t known_digest(const RecordKey& key);

  // nullptr: it has to be loaded.
  Memtable::Place find(const RecordKey& key);
  // Of a record that the memtable lacks. The calls for one record are answered in their order.
  void load(const RecordKey& key, Loaded loaded) {
    waiting_for(key).changes.push_back(std::move(loaded));
  }
  // Answers each load() by a blocking read, and then reads nothing more.
  void finish();

 private:
  struct Waiting {
    std::vector<Completion<Found>> gets;
    std::vector<Loaded> changes;
  };
  using Loading = std::map<RecordKey, Waiting>;

  const Version* committed(const RecordKey& key);
  Memtable::Place read_inline(const RecordKey& key);
  void get_unread(const RecordKey& key, Completion<Found> done);
  Waiting& waiting_for(const RecordKey& key);
  void loaded(Loading::iterator at, Result<RunLookup> lookup);
  Result<Memtable::Place> learn(const RecordKey& key, Result<RunLookup> lookup);

  const StoreContext& context_;
  Memtable& memtable_;
  Reader& reader_;
  const ReadSources::DamageMet damage_met_;
  const std::size_t max_gets_;
  const Version absent_{RecordKey{}, Found{}};  // for all keys that the filters rule out
  Found shown_;                                 // a small record, to the last one who asked
  Loading loading_;
  std::size_t gets_ = 0;  // that wait there
  bool is_finished_ = false;
};

}  // namespace parley::storage
