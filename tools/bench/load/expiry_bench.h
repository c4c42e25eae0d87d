// `parley-bench --expiry`: do rows, disk and memory level off under saturating writes that expire?
#pragma once

#include <vector>

namespace parley::bench {

// `argv[0]` is the word "--expiry". The exit codes are those of run_load(); 1: something grows.
int run_expiry_bench(int argc, char** argv);

// The last quarter's mean is at most a fifth above the peak of the first half. Something that grows
// steadily from nothing is three quarters above it.
bool has_levelled_off(const std::vector<double>& samples);

}  // namespace parley::bench
