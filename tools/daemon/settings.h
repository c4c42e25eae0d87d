// What parleyd can be told, and what it was told: by a flag, a variable or a key of the file.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"

namespace parley::daemon {

struct Setting {
  enum class Kind { Text, Number, NumberOrAuto, Switch, List, Seeds, Options };
  std::string name;  // as the flag has it: "data-dir"
  Kind kind;
  std::string doc;
  std::string placeholder = {};  // for its value in the help: "DIR"

  std::string variable() const;  // PARLEYD_DATA_DIR
  std::string key() const;       // data_dir
};
const std::vector<Setting>& all_settings();

struct Word {
  std::string text;
  std::string source;  // who said it, for people: "--listen", "PARLEYD_LISTEN"
};

struct OptionWord {
  std::string name;  // "membership.probe_interval"
  Word value;
};

struct Told {
  std::map<std::string, Word> words;  // by the setting's name
  std::vector<Word> seeds;            // each a list
  std::vector<OptionWord> options;    // a later one wins

  const Word* find(const std::string& name) const;
  // What was not said here, `lower` may say.
  void add_beneath(const Told& lower);
};

// "GROUP.NAME=VALUE", or several with commas.
Status read_options(const Word& word, Told& told);

}  // namespace parley::daemon
