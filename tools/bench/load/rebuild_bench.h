// `parley-bench --rebuild`: how fast a node is replaced or joins, and what clients notice of it.
#pragma once

namespace parley::bench {

// `argv[0]` is the word "--rebuild". The exit codes are those of run_load().
int run_rebuild_bench(int argc, char** argv);

}  // namespace parley::bench
