// What is to be written of a row, seen what its key holds already. An import only adds, unless it
// is told to replace: so it can be repeated at any time. Pure.
#pragma once

#include <optional>
#include <vector>

#include "api/client.h"
#include "api/rows/rows.h"

namespace parley::cli {

using api::Row;

inline constexpr std::size_t kMaxToldLines = 1000;  // in the JSON of an import

struct ImportTerms {
  bool replaces = false;        // what is there gives way
  bool one_value = false;       // the last writer wins: a key has no siblings
  Expiry expiry = {};           // of values for which the row has none
  Bytes run_id = {};            // random
  bool spans_dcs = false;       // the keyspace has replicas in several data centres
  bool names_replaced = false;  // each row that replaces another value is named
  bool last_wins = false;       // a row may replace an earlier one of the file
};

struct ImportStep {
  enum class What {
    Nothing,  // all of it is there
    Write,
    Keep,    // another value or expiry is there, and stays
    Refuse,  // the cluster cannot hold it
  };
  What what = What::Nothing;
  std::vector<client::PutItem> writes = {};
  const char* why_kept = "";
};

// Below a majority an import reads each key twice: from all live replicas, and then from a majority
// if it can. This gives the read that the row goes by, or the error of either.
client::ReadResult choose_read(client::ReadResult live, client::ReadResult majority);

// `there`: a read that has succeeded.
ImportStep plan_import(const Row& row, const client::ReadResult& there, const ImportTerms& terms);

}  // namespace parley::cli
