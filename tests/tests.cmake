# Tests beyond the floors' own: the tree itself, and real daemons.
include(tests/tiers.cmake)

add_custom_target(unit_tests)
foreach(floor base runtime ring values storage membership replication repair api node migration)
  if(TARGET test_${floor})
    add_dependencies(unit_tests test_${floor})
  endif()
endforeach()

parley_test_program(test_runner tests/runner/samples.cpp)
add_test(NAME runner COMMAND ${PROJECT_SOURCE_DIR}/tests/runner/runner_test.sh
                             $<TARGET_FILE:test_runner> ${PROJECT_BINARY_DIR})

# Stands in for a test that this build cannot run, so that it shows as skipped.
function(parley_skipped_test name reason)
  if(PARLEY_ASAN OR PARLEY_TSAN)
    set(reason "it does not work under a sanitizer")
  endif()
  add_test(NAME ${name} COMMAND sh -c "echo 'SKIPPED: ${name}: ${reason}' && exit 77")
  add_custom_target(test_${name})
endfunction()

# The test of the tree contains none of Parley's code, and under a sanitizer its regular expressions
# would take far longer than CI has for a share.
if(PARLEY_ASAN OR PARLEY_TSAN)
  parley_skipped_test(tidy "")
else()
  parley_test_program(test_tidy tests/tidy/tidy_test.cpp tests/tidy/links_test.cpp
                      tests/tidy/cures_test.cpp tests/tidy/rules_test.cpp
                      tests/tidy/words_test.cpp tests/tidy/going_back_test.cpp)
  add_test(NAME tidy COMMAND test_tidy)
endif()

# parleyd's own words: what it makes of flags, variables and files.
file(GLOB daemon_tests CONFIGURE_DEPENDS tests/unit/daemon/*.cpp)
parley_test_program(test_daemon ${daemon_tests})
target_link_libraries(test_daemon PRIVATE parley_local parley_daemon)
if(URING_FOUND)
  target_link_libraries(test_daemon PRIVATE PkgConfig::URING)
  target_compile_definitions(test_daemon PRIVATE PARLEY_HAS_URING)
endif()
add_test(NAME unit.daemon COMMAND test_daemon)

# What a store's memory really takes, with the allocator of parleyd.
if(PARLEY_ALLOCATOR AND NOT PARLEY_ASAN AND NOT PARLEY_TSAN)
  parley_test_program(test_heap tests/heap/heap_test.cpp)
  target_link_libraries(test_heap PRIVATE parley_storage ${PARLEY_ALLOCATOR})
  add_test(NAME heap COMMAND test_heap)
  set_tests_properties(heap PROPERTIES TIMEOUT 900)
else()
  parley_skipped_test(heap "it needs tcmalloc")
endif()

file(GLOB cli_tests CONFIGURE_DEPENDS tests/unit/cli/*.cpp)
parley_test_program(test_cli ${cli_tests})
target_link_libraries(test_cli PRIVATE parley_cli)
add_test(NAME unit.cli COMMAND test_cli)
add_dependencies(unit_tests test_cli)

file(GLOB bench_tests CONFIGURE_DEPENDS tests/unit/bench/*.cpp)
parley_test_program(test_bench ${bench_tests})
target_link_libraries(test_bench PRIVATE parley_load)
add_test(NAME unit.bench COMMAND test_bench)
add_dependencies(unit_tests test_bench)
add_test(NAME bench.large COMMAND env PYTHONPATH=${PROJECT_SOURCE_DIR}/tools/bench/large
                                  python3 -B ${PROJECT_SOURCE_DIR}/tests/unit/bench/large_test.py)

# What a program links against that uses the client library.
set(PARLEY_CLIENT_LINK
    "-lparley_api_client -lparley_api_schema -lparley_ring -lparley_runtime \
-lparley_base -lcapnp-rpc -lcapnp -lkj-async -lkj -lxxhash -lssl -lcrypto -lspdlog -lfmt -lpthread")

# Archives of a sanitizer build want its runtime.
if(PARLEY_ASAN)
  string(APPEND PARLEY_CLIENT_LINK " -fsanitize=address,undefined")
elseif(PARLEY_TSAN)
  string(APPEND PARLEY_CLIENT_LINK " -fsanitize=thread")
endif()

function(parley_process_tests)
  # Programs of other people are compiled there, and have no sanitizer's runtime.
  if(PARLEY_ASAN OR PARLEY_TSAN)
    foreach(name install package fetch_content)
      parley_skipped_test(process.${name} "")
    endforeach()
  endif()
  if(NOT TARGET parley-bench)
    parley_skipped_test(process.load "it needs Google Benchmark")
  endif()
  file(GLOB tests CONFIGURE_DEPENDS tests/process/*_test.cpp)
  file(GLOB harness CONFIGURE_DEPENDS tests/process/*.cpp)
  list(REMOVE_ITEM harness ${tests})
  add_library(parley_process_harness STATIC ${harness})
  target_link_libraries(parley_process_harness PUBLIC parley_local nlohmann_json::nlohmann_json
                        $<TARGET_NAME_IF_EXISTS:Catch2::Catch2>)
  target_compile_definitions(parley_process_harness
                             PRIVATE PARLEY_EXAMPLE_LINK="${PARLEY_CLIENT_LINK}")
  parley_test_files(process 400 ${tests})
  parley_compile_fastest(parley_process_harness test_process test_process_core)
  target_link_libraries(test_process_core PRIVATE parley_process_harness)
  add_dependencies(test_process_core parleyd parley)
  target_sources(test_process PRIVATE tools/demo/traffic.cpp)
  target_link_libraries(test_process PRIVATE parley_process_harness parley_storage_harness)
  foreach(name hour_ahead clock_leap failing_step many_cores)
    add_library(${name} MODULE tests/process/preload/${name}.cpp)
    add_dependencies(test_process ${name})
  endforeach()
  add_dependencies(test_process install-files)
  if(TARGET parley-bench)
    add_dependencies(test_process parley-bench)
  endif()
endfunction()
parley_process_tests()
set_tests_properties(process.readme PROPERTIES TIMEOUT 900)  # it compiles a floor
set_tests_properties(process.pages PROPERTIES TIMEOUT 900)  # it runs the whole manual
set_tests_properties(process.kubernetes PROPERTIES TIMEOUT 900)
# It compiles the client library.
set_tests_properties(process.fetch_content PROPERTIES TIMEOUT 900)

# The Python client, with one ctest test for each file, and one for the newest Python.
function(parley_python_tests)
  add_executable(cpp_client tests/libraries/cpp/adapter.cpp)
  target_link_libraries(cpp_client PRIVATE parley_api_client nlohmann_json::nlohmann_json)
  parley_compile_fastest(cpp_client)
  file(GLOB sources CONFIGURE_DEPENDS tests/python/*_test.py)
  foreach(source ${sources} newest)
    get_filename_component(stem ${source} NAME_WE)
    string(REGEX REPLACE "_test$" "" tag ${stem})
    if(PARLEY_ASAN OR PARLEY_TSAN)
      parley_skipped_test(python.${tag} "")
    else()
      add_test(NAME python.${tag}
               COMMAND ${PROJECT_SOURCE_DIR}/tests/python/run.sh $<TARGET_FILE_DIR:parleyd> ${tag})
      set_tests_properties(python.${tag} PROPERTIES TIMEOUT 600)
    endif()
  endforeach()
endfunction()
parley_python_tests()
set_tests_properties(python.package python.newest python.libraries
                     PROPERTIES TIMEOUT 900)

# The archive beside the shared library that a target stands for; so both are of one version.
function(parley_archive_of out target name)
  get_target_property(shared ${target} LOCATION)
  get_filename_component(folder "${shared}" DIRECTORY)
  unset(found)  # a caller's variable of this name would be taken for the answer
  find_library(found lib${name}.a PATHS ${folder} NO_DEFAULT_PATH NO_CACHE)
  set(${out} ${found} PARENT_SCOPE)
endfunction()

# Much of a run is the processor waiting for code and for small objects: the libraries
# are linked as archives, without a table of jumps, and the allocator hands out again at once what
# was freed last. All of them or none: half of KJ in the program and half beside it would be two.
# Only mold is asked: GNU ld takes no archives that stand before what needs them.
function(parley_link_whole target)
  if(PARLEY_ASAN OR PARLEY_TSAN OR NOT PARLEY_LINK_WHOLE)  # sanitizers bring their own allocator
    return()
  endif()
  set(plain "${target} links shared libraries and the system's allocator, and is slower: no")
  if(NOT PARLEY_MOLD)
    message(STATUS "${plain} mold")
    return()
  endif()
  find_library(allocator libtcmalloc_minimal.a NO_CACHE)
  if(NOT allocator)
    message(STATUS "${plain} libtcmalloc_minimal.a (libgoogle-perftools-dev)")
    return()
  endif()
  set(archives)
  foreach(name capnp-rpc capnp-json capnp kj-http kj-async kj sqlite3)
    set(library CapnProto::${name})
    if(name STREQUAL sqlite3)
      set(library SQLite3::SQLite3)
    endif()
    parley_archive_of(archive ${library} ${name})
    if(NOT archive)
      message(STATUS "${plain} archive of ${library}")
      return()
    endif()
    list(APPEND archives ${archive})
  endforeach()
  target_link_options(${target} PRIVATE -Wl,--as-needed)
  target_link_libraries(${target} PRIVATE
    -Wl,--whole-archive ${allocator} -Wl,--no-whole-archive ${archives} ZLIB::ZLIB m)
  # A program that needs one of them as a shared library after all works too, and is slower.
  add_test(NAME sim.linked-whole.${target}
           COMMAND ${CMAKE_OBJDUMP} -p $<TARGET_FILE:${target}>)
  set_tests_properties(sim.linked-whole.${target} PROPERTIES
    FAIL_REGULAR_EXPRESSION "NEEDED +lib(capnp|kj|sqlite3)")
endfunction()

# The same seeds every time: a change that breaks one has broken it for certain.
function(parley_sim_seeds suffix first count)
  if(NOT ARGN MATCHES "--features" AND NOT suffix STREQUAL ".drawn")
    # These clients have sets of their own.
    list(APPEND ARGN --crdt-deletes no --own-writes no --many-gets no)
  endif()
  # A sanitizer's build is twenty times slower: it looks at memory, not at histories.
  if(PARLEY_ASAN OR PARLEY_TSAN)
    math(EXPR count "${count} / 10 + 2")
  elseif(count LESS 4)
    list(APPEND ARGN --min-judged 25)  # one lost centre can take most writes of so few runs
  else()
    list(APPEND ARGN --min-judged 50)
  endif()
  # A set has these features only if it asks for them. The mode `restore` draws its own.
  foreach(feature partitions dcs machines delays chains)
    if(NOT ARGN MATCHES "${feature}|restore")
      list(APPEND ARGN --${feature} no)
    endif()
  endforeach()
  set(run ${parley_launcher} $<TARGET_FILE:parley-sim> --jobs 1 --shrink 30 ${ARGN})
  # The suite runs the first quarter of a large set, and the share `seeds` runs the rest.
  if(count GREATER_EQUAL 15 AND NOT (PARLEY_ASAN OR PARLEY_TSAN))
    math(EXPR rest "${count} * 3 / 4")
    math(EXPR count "${count} - ${rest}")
    math(EXPR next "${first} + ${count}")
    add_test(NAME sim.seeds${suffix}.rest COMMAND ${run} --first ${next} --seeds ${rest})
    set_tests_properties(sim.seeds${suffix}.rest PROPERTIES TIMEOUT 1200)
  endif()
  add_test(NAME sim.seeds${suffix} COMMAND ${run} --first ${first} --seeds ${count})
  set_tests_properties(sim.seeds${suffix} PROPERTIES TIMEOUT 1200)
endfunction()

# Whole clusters in virtual time: the program, and the tests of its parts.
function(parley_sim_tests)
  file(GLOB sources CONFIGURE_DEPENDS tests/sim/*/*.cpp)
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.cpp$")
  list(FILTER sources EXCLUDE REGEX "(_test|/mutants/[a-z_]+)\\.cpp$")
  # The deciders of backup and restore, and a machine's report, without the rest of their programs.
  list(APPEND sources tools/cli/backup/intervals.cpp tools/cli/backup/reuse.cpp
                      tools/cli/transfer/import_plan.cpp tools/daemon/machine/node_report.cpp)
  add_library(parley_simulator STATIC ${sources})
  target_link_libraries(parley_simulator PUBLIC parley_fake_world parley_node)
  add_library(parley_sim_main OBJECT tests/sim/main.cpp)
  target_link_libraries(parley_sim_main PUBLIC parley_simulator CLI11::CLI11)
  parley_compile_fast(parley_sim_main)
  add_executable(parley-sim tests/sim/mutants/no_hunt.cpp)
  target_link_libraries(parley-sim PRIVATE parley_sim_main)
  parley_link_whole(parley-sim)
  # Time is virtual here, so these tests give way to those in real time. Their timeout is only for
  # one that hangs: a thousand members take minutes.
  set(parley_launcher nice -n 7)
  parley_test_files(sim 1200 ${tests})
  # This explorer spends its time in the code of its own file, so that is optimised too.
  if(PARLEY_ASAN)
    get_source_file_property(group tests/sim/cases/explorer_test.cpp COMPILED_IN)
    set_property(SOURCE ${PROJECT_BINARY_DIR}/groups/${group} PROPERTY COMPILE_OPTIONS -O1)
  endif()
  target_link_libraries(test_sim PRIVATE parley_simulator)
  target_link_libraries(test_sim_core PRIVATE parley_simulator)
  # The loss of most disks excuses some writes, so this set has to fail.
  add_test(NAME sim.judges_too_little COMMAND sh -c "\"$@\" || echo refused" sh
           $<TARGET_FILE:parley-sim> --seeds 2 --features none --faults recover --seconds 20
           --clients 1 --shrink 0 --min-judged 100)
  set_tests_properties(sim.judges_too_little PROPERTIES PASS_REGULAR_EXPRESSION
                       "too little was judged: [0-9]+ % of writes.* 0 failures.refused")
  # All features at once, so that every pair meets; then as `./dev sim` draws them.
  parley_sim_seeds(.all_features 1 2 --clients 1 --seconds 20
    --features racks,changes,sizes,purges,secured,serial,eventual,names)
  parley_sim_seeds(.drawn 101 10 --seconds 30)
  # The clients of serial keys and batches take most of a run's time, and have sets of their own.
  set(plain --serial no --eventual no)
  parley_sim_seeds("" 4000001 200 ${plain})
  parley_sim_seeds(.repeat 4001001 25 ${plain} --twice)
  parley_sim_seeds(.move 4002001 20 ${plain} --faults move,kill,stop,pause,cut)
  parley_sim_seeds(.copies 4003001 20 ${plain} --faults copies,factor,keyspaces,kill,cut)
  # Nodes join, leave, are removed and get other places, one after the other.
  set(crashes kill,power-cut,pause,cut,restarts,stop,one-way,partial)
  set(busy --seconds 120 --clients 1 --change-pause 600 --pause 20000)
  parley_sim_seeds(.changes 4004001 15 ${plain} ${busy}
    --faults leave,shift,factor,hand-over,wipe,${crashes})
  # The same while addresses change, and disks, links and clocks fail.
  parley_sim_seeds(.changes_amid_moves 4005001 15 ${plain} --change-pause 1500 --pause 5000
    --faults leave,shift,move,kill,cut,disk-error,disk-full,loss,corrupt,firewall,skew,drift)
  parley_sim_seeds(.names 4014001 8 --features names --clients 1 --seconds 30
    --faults wipe,join,${crashes})
  # Machines are upgraded from the last release one by one, and some go back to it in between.
  parley_sim_seeds(.upgrade 1 8 --features names --faults upgrade,wipe,keyspaces --nodes 4
    --seconds 25 --pause 9000 --clients 1 --mode safety)
  parley_sim_seeds(.absent 4006001 20 ${plain} --seconds 10 --faults absent,factor)
  # TLS, sealed gossip, users and rotations, with an outsider on the network.
  parley_sim_seeds(.secured 4007001 3 ${plain} --secured yes --seconds 40 --twice)
  # All disks fill up at once, also while the ring changes.
  parley_sim_seeds(.full 4008001 15 ${plain} --faults all-full,keyspaces,kill,power-cut,cut)
  parley_sim_seeds(.changes_amid_full 4009001 10 ${plain} --faults all-full,leave,shift,kill)
  # Half of the nodes or more are lost for ever, again and again.
  parley_sim_seeds(.recover 4010001 10 ${plain} --faults recover,${crashes})
  # Keys and values of all sizes.
  parley_sim_seeds(.sizes 1000001 6 ${plain} --sizes yes)
  # Pages turn to zeros on several nodes at once.
  parley_sim_seeds(.bad_pages 4013001 15 ${plain} --keys 40 --faults bad-pages,kill,power-cut,cut)
  # Serial keys: under the faults that seeds draw, and while owners change and lose their disks.
  set(serial --serial yes --eventual no --clients 1 --seconds 30)
  parley_sim_seeds(.serial 5000001 16 ${serial})
  parley_sim_seeds(.serial_changes 5000101 6 ${serial}
    --faults leave,shift,factor,hand-over,wipe,${crashes})
  parley_sim_seeds(.serial_bad_pages 5000201 2 ${serial} --twice --faults bad-pages,power-cut,cut)
  # Batches, CRDTs and followers, in the same way.
  set(eventual --eventual yes --clients 1 --seconds 30)
  parley_sim_seeds(.eventual 6000001 12 ${eventual})
  parley_sim_seeds(.eventual_changes 6000106 4 ${eventual} --twice
    --faults leave,shift,factor,keyspaces,hand-over,wipe,${crashes})
  # Faults that a node cannot see by itself.
  parley_sim_seeds(.clocks 1 10 --features purges --clients 1 --seconds 45
    --faults freeze,clock-fix,long-one-way)
  parley_sim_seeds(.clocks_back 4 3 --features purges,serial,eventual --clients 1 --seconds 30
    --faults clock-back --pause 1000)
  # Sorted partitions: with drawn features and faults, with all features, while owners change, and
  # while sort keys rot.
  set(short --clients 1 --seconds 25)
  parley_sim_seeds(.partitions 8000001 12 --partitions yes ${plain} --sizes no ${short})
  parley_sim_seeds(.partitions_all_features 8000101 1 --clients 1 --seconds 15 --twice
    --features racks,changes,sizes,purges,secured,serial,eventual,names,partitions)
  parley_sim_seeds(.partitions_changes 8000201 6 --features partitions,purges ${short}
    --faults leave,shift,factor,hand-over,wipe,${crashes})
  parley_sim_seeds(.partitions_rot 8000301 8 --features partitions ${short} --faults bad-pages,cut)
  # Data centres: with drawn features and faults, with all clients, and while they come and go.
  parley_sim_seeds(.dcs 9000001 9 --dcs yes ${plain} --sizes no --secured no --seconds 25)
  parley_sim_seeds(.dcs_all_clients 9000101 1 --nodes 5 --clients 2 --seconds 10
    --features racks,changes,purges,serial,eventual,names,partitions,dcs)
  parley_sim_seeds(.dcs_changes 9000201 2 --features dcs --seconds 40 --twice
    --faults dc-changes,dc-loss,dc-cut,factor,hand-over)
  # Machines of several nodes: with drawn features and faults, with all clients in centres, while
  # they come and go, and with wrong clocks.
  parley_sim_seeds(.machines 10000001 6 --machines yes ${plain} --sizes no --secured no ${short})
  parley_sim_seeds(.machines_all_clients 10000102 2 --nodes 4 --clients 1 --seconds 10
    --features racks,changes,purges,serial,eventual,names,partitions,dcs,machines)
  parley_sim_seeds(.machines_changes 10000201 3 --features machines ${short} --twice
    --faults absent,leave,shift,wipe,kill,pause,cut)
  parley_sim_seeds(.machines_clocks 10000301 2 --features machines,purges --nodes 3 ${short}
    --faults freeze,clock-fix)
  # Chained, repeated and equal writes over unequal links: with drawn features and faults, without
  # faults, and on CRDTs and serial keys.
  parley_sim_seeds(.chains 11000001 6 --chains yes --delays yes ${plain} --sizes no --secured no
    --seconds 25)
  parley_sim_seeds(.chains_without_faults 11000101 4 --features chains,delays --faults none
    --seconds 25 --twice)
  parley_sim_seeds(.chains_all_clients 11000201 2 --features chains,delays,serial,eventual ${short})
  # Maps, and deletes and puts of CRDTs: beside purges, amid an upgrade, and in centres.
  parley_sim_seeds(.crdt_deletes 12000001 8 --features crdt-deletes,purges,partitions --rule siblings
    ${short})
  parley_sim_seeds(.crdt_deletes_upgrade 12000101 3 --features crdt-deletes --rule siblings
    --clients 1 --seconds 35 --faults upgrade,wipe,cut,kill --twice)
  parley_sim_seeds(.crdt_deletes_dcs 12000201 2 --features crdt-deletes,dcs --rule siblings ${short})
  # Sessions: beside purges and changes of the ring, amid an upgrade, and in centres.
  parley_sim_seeds(.own_writes 100 10 --features own-writes,purges,changes,delays --clients 1
    --seconds 30)
  parley_sim_seeds(.own_writes_upgrade 13000101 2 --features own-writes ${short} --twice
    --faults upgrade,wipe,cut,kill)
  parley_sim_seeds(.own_writes_all_clients 13000201 2 --features own-writes,serial,eventual ${short})
  parley_sim_seeds(.own_writes_dcs 2000 2 --features own-writes,purges,changes,delays,dcs ${short})
  # Grouped gets: beside purges and changes of the ring, amid an upgrade, and in centres.
  parley_sim_seeds(.many_gets 14000001 8 --features many-gets,purges,changes,delays ${short})
  parley_sim_seeds(.many_gets_upgrade 14000101 3 --features many-gets --clients 1 --seconds 35
    --faults upgrade,wipe,cut,kill --twice)
  parley_sim_seeds(.many_gets_dcs 14000201 2 --features many-gets,dcs ${short})
  # Lasting faults. Three seeds have all kinds, and a set fails if it has never judged some rule.
  parley_sim_seeds(.doctor 1 9 --mode doctor --secured no)
  parley_sim_seeds(.doctor_dcs 101 3 --mode doctor --features dcs,names)
  parley_sim_seeds(.doctor_machines 201 3 --mode doctor --features machines,names)
  parley_sim_seeds(.restore 1 14 --mode restore)
  parley_sim_seeds(.stop 1 9 --mode stop --secured no)
  parley_sim_seeds(.stop_dcs 101 3 --mode stop --features dcs,names)
  parley_sim_seeds(.stop_machines 201 3 --mode stop --features machines,names)
  if(NOT PARLEY_ASAN AND NOT PARLEY_TSAN)
    set_tests_properties(sim.seeds.restore PROPERTIES FAIL_REGULAR_EXPRESSION "restores:[^\n]* 0 ")
    set_tests_properties(sim.seeds.doctor sim.seeds.doctor_dcs sim.seeds.doctor_machines
                         sim.seeds.stop sim.seeds.stop_dcs sim.seeds.stop_machines
                         PROPERTIES FAIL_REGULAR_EXPRESSION "doctor:[^\n]* 0 ")
  endif()
endfunction()
parley_sim_tests()

include(tests/sim/mutants/mutants.cmake)

# What a put and a get cost, counted in instructions. They differ with compilers and libraries: the
# record is of Debian 12.
function(parley_cost_test)
  find_program(valgrind valgrind NO_CACHE)
  find_path(headers valgrind/callgrind.h NO_CACHE)
  if(PARLEY_ASAN OR PARLEY_TSAN OR PARLEY_COVERAGE OR NOT valgrind OR NOT headers
     OR NOT CMAKE_BUILD_TYPE STREQUAL RelWithDebInfo OR NOT CapnProto_VERSION VERSION_LESS 1)
    foreach(name cost cost.machines)
      parley_skipped_test(${name} "it needs valgrind, capnp 0.x and a plain RelWithDebInfo build")
    endforeach()
    return()
  endif()
  add_executable(counted_requests tests/cost/counted_requests.cpp)
  target_link_libraries(counted_requests PRIVATE parley_simulator parley_load)
  add_executable(counted_partition tests/cost/counted_partition.cpp)
  target_link_libraries(counted_partition PRIVATE parley_fake_world parley_fake_store parley_storage)
  parley_test_program(test_cost tests/cost/cost_test.cpp)
  target_link_libraries(test_cost PRIVATE parley_local)
  add_dependencies(test_cost counted_requests)
  add_test(NAME cost COMMAND test_cost)
  set_tests_properties(cost PROPERTIES TIMEOUT 400)
  add_test(NAME cost.machines COMMAND test_cost [machines])
  set_tests_properties(cost.machines PROPERTIES TIMEOUT 400)
endfunction()
parley_cost_test()

add_test(NAME unit.wan_fill COMMAND test_repair [wan_fill])
set_tests_properties(unit.wan_fill PROPERTIES TIMEOUT 600)

get_property(tests DIRECTORY PROPERTY TESTS)
set_tests_properties(${tests} PROPERTIES SKIP_RETURN_CODE 77)  # tests/catch_main.cpp
foreach(test ${tests})
  parley_schedule(${test})
endforeach()

# The test of the runner compares these two lists.
get_property(targets DIRECTORY PROPERTY BUILDSYSTEM_TARGETS)
file(WRITE ${PROJECT_BINARY_DIR}/test_names.txt "${tests};")
file(WRITE ${PROJECT_BINARY_DIR}/target_names.txt "all;${targets};")
