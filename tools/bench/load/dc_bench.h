// `parley-bench --datacentres`: what a second data centre costs in local latency and in bytes
// across the WAN, and how long it takes to fill.
#pragma once

namespace parley::bench {

// `argv[0]` is the word "--datacentres". The exit codes are those of run_load().
int run_dc_bench(int argc, char** argv);

}  // namespace parley::bench
